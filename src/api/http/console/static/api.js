// Talks to the node that served this page.

// A path of the API, from the page's own: a proxy may serve all of it under a prefix.
export const apiUrl = (path) => `..${path}`;

const PERMISSIONS = {
  "/status": "status", "/nodes": "status", "/metrics": "status", "/metrics/samples": "status",
  "/activity": "leader-ops",
  "/db/query": "query", "/db/sql": "query", "/db/request": "query and execute",
  "/db/script": "query and execute", "/db/queue": "execute", "/db/queue/failed": "query and execute",
  "/db/dry-run": "query and execute", "/db/history": "history", "/db/history/jobs": "history",
  "/db/undo": "history, and execute to undo", "/db/watch": "query",
  "/db/execute": "execute", "/db/backup": "backup", "/db/load": "load", "/boot": "load",
};

const IN_PLAIN_ENGLISH = [
  [/leader not found|no leader/, "The cluster has no leader at the moment, so this cannot be done. " +
    "An election usually takes about a second. If this lasts, most voters are down or unreachable."],
  [/store not open/, "The node is still starting. Try again in a moment."],
  [/^stale read$/, "This node's data may be older than the freshness that you asked for."],
  [/^leadership lost/, "The leader changed meanwhile, and it is unknown whether this was done. " +
    "Look before you repeat it."],
];

// With this header, a missing permission has status 403 and no text. After a 401, the browser would
// forget the password.
export const HEADERS = {"X-Rqlite-Console": "1"};

export const UNAUTHORIZED = 401;

// What went wrong with a request. `status` is 0 if no response came, and 401 for a missing permission.
// `text` is the body of the response.
export class Failure extends Error {
  constructor(path, code, text) {
    const status = code === 403 && !text ? 401 : code;
    super(explain(path, status, text));
    this.status = status;
    this.text = text;
  }
}

function explain(path, status, text) {
  if (status === 0) return "The node does not answer. It may be stopped or unreachable.";
  if (status === UNAUTHORIZED) {
    const permission = PERMISSIONS[path.split(/\?|\/\d/)[0]];
    return `Your user may not do this: it needs the permission ${permission}.`;
  }
  const error = errorIn(text);
  if (error && !error.startsWith("<")) return inPlainEnglish(error);
  return `The node, or a proxy in front of it, answered with status ${status}.`;
}

// The error in a response, if there is one: of the request, or of its first statement that failed.
export function errorIn(text) {
  try {
    const {error, results = []} = JSON.parse(text);
    return error ?? results.find((result) => result.error)?.error;
  } catch {
    return text.trim();  // not JSON: only errors are plain text
  }
}

export function inPlainEnglish(error) {
  return IN_PLAIN_ENGLISH.find(([pattern]) => pattern.test(error))?.[1] ?? error;
}

// crypto.randomUUID() is missing on a page that came without TLS.
export const uniqueName = () => `console-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;

/**
 * The text of the response. `wait` limits the time for it, in milliseconds. If `signal` ends the
 * request, its reason is thrown. Requests with the same `key` take effect only once.
 * @param {string} method
 * @param {string} path
 * @param {{body?: string, wait?: number, signal?: AbortSignal, key?: string}} [options]
 */
export const ask = async (method, path, options) => (await exchange(method, path, options)).text;

/**
 * The same with the headers.
 * @param {string} method
 * @param {string} path
 * @param {{body?: string, wait?: number, signal?: AbortSignal, key?: string}} [options]
 */
async function exchange(method, path, {body, wait, signal, key} = {}) {
  // A body has to say that it is JSON: for a browser it is text, which the server would take for SQL.
  const headers = body === undefined ? {...HEADERS} : {...HEADERS, "Content-Type": "application/json"};
  if (key) headers["Idempotency-Key"] = key;
  const limit = wait && AbortSignal.timeout(wait);
  let reply;
  let text;
  try {
    reply = await fetch(apiUrl(path), {method, headers, body, signal: signal ?? limit});
    text = await reply.text();
  } catch {
    signal?.throwIfAborted();
    throw new Failure(path, 0, "");
  }
  if (!reply.ok) throw new Failure(path, reply.status, text);
  return {text, headers: reply.headers};
}

// An integer that a number of JavaScript cannot hold exactly.
export class Digits {
  constructor(digits) { this.digits = digits; }
  toString() { return this.digits; }
}

const LONG_INTEGER = /(?<![\d.])\d{16,}(?![\d.eE])/;

// Parses results with every digit of every integer: those that need it become `Digits`.
export function parseExactly(text) {
  if (!LONG_INTEGER.test(text)) return JSON.parse(text);
  // Strings are matched as a whole, so that the digits in them stay as they are.
  const reply = JSON.parse(text.replace(
    /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.])-?\d{16,}(?![\d.eE])/g, (token) =>
      token[0] === '"' || Number.isSafeInteger(Number(token)) ? token : `{"digits":"${token}"}`));
  for (const result of reply.results ?? []) {
    // For a million rows, this takes a fraction of the time that JSON.parse() takes to do it.
    for (const values of [result, ...result.values ?? []]) {
      for (const key in values) {
        if (values[key]?.digits) values[key] = new Digits(values[key].digits);
      }
    }
  }
  return reply;
}

/**
 * Runs statements, each a text or a list of a text and its parameters. Throws if the request failed
 * as a whole; a statement that failed has an `error` in its result. With `mayFail`, the caller looks
 * at the `error` of the whole, and `isNotStored` tells whether that has certainly changed nothing.
 * @param {string} path
 * @param {unknown[]} statements
 * @param {{signal?: AbortSignal, mayFail?: boolean, key?: string}} [options]
 */
export async function run(path, statements, {signal, mayFail = false, key} = {}) {
  const target = `${path}${path.includes("?") ? "&" : "?"}verbatim`;  // values as they are stored
  const {text, headers} = await exchange("POST", target, {body: JSON.stringify(statements), signal, key});
  const reply = parseExactly(text);
  if (reply.error && !mayFail) throw new Error(inPlainEnglish(reply.error));
  reply.isNotStored = headers.get("X-Rqlite-Outcome") === "not-stored";
  reply.isReplayed = headers.has("Idempotency-Replayed");
  return reply;
}

const CANCEL_EVERY_MS = 100;

/**
 * As run(), but `signal` asks the node to cancel the statements, and the reply says what became of
 * them. Only if the node cannot do that, the request ends with the signal's reason.
 * @param {string} path
 * @param {unknown[]} statements
 * @param {AbortSignal} [signal]
 */
export async function runUntilCancelled(path, statements, signal) {
  signal?.throwIfAborted();
  const key = uniqueName();
  const connection = new AbortController();
  // Again and again, because a write can be cancelled only once it has turned out to be long.
  const cancel = async () => {
    while (!connection.signal.aborted) {
      try {
        await ask("POST", `/db/cancel?key=${key}`);
        return;
      } catch (failure) {
        if (!(failure instanceof Failure) || failure.status !== 404) connection.abort(signal?.reason);
      }
      await new Promise((resolve) => { setTimeout(resolve, CANCEL_EVERY_MS); });
    }
  };
  signal?.addEventListener("abort", cancel, {signal: connection.signal});
  try {
    return await run(path, statements, {signal: connection.signal, key});
  } finally {
    connection.abort();
  }
}

// Runs one statement, and throws if it failed.
export async function runOne(path, statement, options = {}) {
  const [result] = (await run(path, [statement], options)).results;
  if (result.error) throw new Error(result.error);
  return result;
}

// Sends `body`, a file, or receives one, and tells how many bytes have come so far: fetch() would not.
export function transfer(method, path, {body, type, responseType = "text", onSent, onReceived}) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.upload.onprogress = (event) => onSent?.(event.loaded, event.total);
    request.upload.onload = () => onSent?.(1, 1);
    request.onprogress = (event) => onReceived?.(event.loaded);
    request.onerror = () => reject(new Failure(path, 0, ""));
    request.onload = async () => {
      if (request.status === 200) return resolve(request.response);
      const text = responseType === "blob" ? await request.response.text() : request.response;
      return reject(new Failure(path, request.status, text));
    };
    request.open(method, apiUrl(path));
    request.responseType = responseType;
    for (const [name, value] of Object.entries(HEADERS)) request.setRequestHeader(name, value);
    if (type) request.setRequestHeader("Content-Type", type);
    request.send(body);
  });
}

export const quoted = (name) => `"${name.replaceAll('"', '""')}"`;
