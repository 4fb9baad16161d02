// Sends the writes of one client, so that the cluster runs each once, and all in their order.
//
// A node runs its queue in order, but a killed node keeps what it has accepted until it starts again. So the
// writer remembers the accepted writes until it knows that they have run. Before another node gets a new write,
// the writer asks that node which of them have not run, and sends those again with their idempotency keys.
// It never repeats a write only to learn its outcome, because the cluster may have forgotten the key.
//
// A limited user may not ask for outcomes, so the writer sends that user's writes with `wait`.

import { randomUUID } from "node:crypto";

import { OutcomeUnknown, RequestError, type StatementError } from "./errors.ts";
import { Lost, type Nodes, nodeTimeout, type Response, timeUntil, Transient } from "./nodes.ts";
import { type Body, errorIn } from "./values.ts";

const PENDING_WRITES_MAX = 10_000;
const PENDING_CHARACTERS_MAX = 16 << 20;
// For an older write, the state `unknown` may mean that the cluster has forgotten it.
const PENDING_MS_MAX = 600_000;

/** A node has accepted this queued write. */
export interface Receipt {
  readonly key: string;
  /**
   * Resolves when the write is stored. Throws StatementError if it has failed, and OutcomeUnknown if no node has
   * told its outcome within `timeout` milliseconds. Then you may call wait() again.
   */
  wait(timeout?: number): Promise<void>;
}

class Write {
  /** It ends where more parameters can follow. */
  readonly path: string;
  readonly key: string;
  /** It is emptied when the writer will not send it again. */
  body: string;
  mayBeStored = false;
  acceptedAt = 0;
  node = "";
  number = "";
  hasRun = false;
  error: StatementError | undefined;

  constructor(path: string, body: string, key: string = randomUUID()) {
    if (!/^[!-~]{1,255}$/.test(key)) throw new RangeError("an idempotency key has 1 to 255 visible ASCII characters");
    this.path = path;
    this.body = body;
    this.key = key;
  }
}

/** Writes take turns, in the order of their calls. */
export class Writer {
  readonly #nodes: Nodes;
  #lastTurn: Promise<unknown> = Promise.resolve();
  // Only the call whose turn it is changes these.
  readonly #pending: Write[] = []; // accepted, and not known to have run; oldest first
  #pendingCharacters = 0;
  #holder: string | undefined; // the URL of the node whose queue has all pending writes
  #mayLookUp: boolean | undefined;
  #lastSuccess = 0;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Returns the body of the response, which may have a statement's error. */
  execute(path: string, body: string, key: string | undefined): Promise<Body> {
    const write = new Write(path, body, key);
    return this.#retryInTurn(write, async (url) => {
      await this.#catchUp(url);
      return (await this.#post(url, write)).body;
    });
  }

  /** `hasDeadLetter`: whether the node keeps the write even if it fails with `wait`. */
  async queue(path: string, body: string, key: string | undefined, hasDeadLetter: boolean): Promise<Receipt> {
    const write = new Write(path, body, key);
    await this.#retryInTurn(write, async (url, deadline) => {
      const mayLookUp = this.#mayLookUp ?? (await this.#askForPermission(url));
      await this.#catchUp(url);
      await this.#makeSpace(url, deadline);
      await this.#enqueue(url, write, !mayLookUp);
      // Not earlier, because an invalid token also gets status 401.
      this.#mayLookUp = mayLookUp;
      if (mayLookUp) {
        write.acceptedAt = performance.now();
        this.#pending.push(write);
        this.#pendingCharacters += write.body.length;
      } else {
        write.body = "";
        // Or a caller who never waits would lose the write unnoticed.
        if (write.error && !hasDeadLetter) throw write.error;
      }
    });
    return { key: write.key, wait: (timeout = this.#nodes.timeout) => this.#wait(write, timeout) };
  }

  /** Resolves when the writes that were called so far have ended. */
  idle(): Promise<unknown> {
    return this.#lastTurn;
  }

  async #wait(write: Write, timeout: number): Promise<void> {
    const deadline = performance.now() + Math.max(10, timeout);
    const attempt = async (url: string) => {
      if (write.body && this.#holder !== url) await this.#inTurn(() => this.#catchUp(url));
      const state = await this.#lookUp(url, write, deadline);
      await this.#inTurn(async () => this.#note(url, write, state));
    };
    try {
      if (!write.hasRun) await this.#nodes.retry(attempt, deadline);
    } catch (error) {
      throw error instanceof RequestError ? new OutcomeUnknown(write.key, error) : error;
    }
    if (write.error) throw write.error;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastTurn.then(work);
    this.#lastTurn = result.catch(() => {}); // the caller gets the error
    return result;
  }

  #retryInTurn<T>(write: Write, attempt: (url: string, deadline: number) => Promise<T>): Promise<T> {
    const calledAt = performance.now();
    return this.#inTurn(async () => {
      // The wait for earlier writes counts only while they fail, so that an outage builds no backlog.
      const deadline = Math.max(calledAt, this.#lastSuccess) + this.#nodes.timeout;
      try {
        const result = await this.#nodes.retry((url) => attempt(url, deadline), deadline);
        this.#lastSuccess = performance.now();
        return result;
      } catch (error) {
        throw error instanceof RequestError && write.mayBeStored ? new OutcomeUnknown(write.key, error) : error;
      }
    });
  }

  /** Returns only a response that accepts the write, or has its outcome. */
  async #post(url: string, write: Write, parameters = ""): Promise<Response> {
    try {
      const response = await this.#nodes.request(url, write.path + parameters, write.body, write.key);
      checkWrite(url, response);
      return response;
    } catch (error) {
      if (error instanceof Lost) write.mayBeStored = true;
      throw error;
    }
  }

  async #enqueue(url: string, write: Write, waits: boolean): Promise<void> {
    const timeout = nodeTimeout(this.#nodes.attemptTime);
    const { headers, body } = await this.#post(url, write, timeout + (waits ? "&wait" : ""));
    write.node = String(headers["x-rqlite-node"] ?? "");
    write.number = String(headers["x-rqlite-sequence-number"] ?? "");
    // While its dead letters are full, a node reports an error also without `wait`.
    const error = errorIn(body);
    if (error || waits) [write.error, write.hasRun] = [error, true];
  }

  async #askForPermission(url: string): Promise<boolean> {
    try {
      await this.#nodes.request(url, "/db/queue?sequence_number=0");
      return true;
    } catch (error) {
      if (error instanceof RequestError && (error.status === 401 || error.status === 403)) return false;
      throw error;
    }
  }

  /**
   * Returns the write's state. Without a time to wait `until`, the node answers alone, because the accepting node
   * may be silent.
   */
  async #lookUp(url: string, write: Write, until?: number): Promise<string> {
    let path = `/db/queue?sequence_number=${write.number}`;
    if (until !== undefined) {
      const ms = Math.min(this.#nodes.attemptTime, timeUntil(until));
      path += `&wait&${nodeTimeout(ms)}` + (write.node && `&node=${write.node}`);
    }
    const { body } = await this.#nodes.request(url, path);
    if (body.state === undefined) throw new Lost(`${url}: status 200, but not from a node`);
    if (body.state === "applied" || body.state === "failed") [write.error, write.hasRun] = [errorIn(body), true];
    return body.state;
  }

  /** Takes the result of a wait. Throws unless the write has run. */
  #note(url: string, write: Write, state: string): void {
    if (write.hasRun) return this.#forgetThrough(write);
    // A power cut has lost the write, or its node is down behind a proxy.
    if (state === "unknown" && write.body) this.#holder = undefined;
    throw new Transient(`${url}: the write's state is ${state}`);
  }

  /** Afterwards, each pending write has run, or is in the queue of this node. */
  async #catchUp(url: string): Promise<void> {
    while (this.#pending[0] && performance.now() - this.#pending[0].acceptedAt > PENDING_MS_MAX) {
      this.#forgetThrough(this.#pending[0]);
    }
    if (this.#holder === url) return;
    this.#holder = undefined;
    for (const write of this.#pending.toReversed()) {
      await this.#lookUp(url, write);
      if (write.hasRun) {
        this.#forgetThrough(write);
        break;
      }
    }
    for (const write of this.#pending) await this.#enqueue(url, write, false);
    this.#holder = url;
  }

  async #makeSpace(url: string, deadline: number): Promise<void> {
    while (this.#pending.length >= PENDING_WRITES_MAX || this.#pendingCharacters >= PENDING_CHARACTERS_MAX) {
      // The older half has usually run, so that this costs one request and no wait.
      const write = this.#pending[this.#pending.length >> 1]!;
      this.#note(url, write, await this.#lookUp(url, write, deadline));
    }
  }

  #forgetThrough(write: Write): void {
    for (const each of this.#pending.splice(0, this.#pending.indexOf(write) + 1)) {
      this.#pendingCharacters -= each.body.length;
      each.body = "";
    }
  }
}

/** Throws unless the response accepts the write, or has its outcome. */
function checkWrite(url: string, { status, headers, body }: Response): void {
  // A network's sign-in page has status 200 too.
  if (!body.results && !headers["x-rqlite-sequence-number"]) throw new Lost(`${url}: status 200, but not from a node`);
  if (body.error === undefined) return;
  const outcome = headers["x-rqlite-outcome"];
  if (headers["idempotency-replayed"] && outcome !== "unknown") return;
  throw new (outcome === "not-stored" ? RequestError : Lost)(`${url}: ${body.error}`, status);
}
