// Sends HTTP requests to the nodes of a cluster, and repeats them on the next node.

import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { text as readText } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { TLSSocket } from "node:tls";

import { RequestError } from "./errors.ts";
import { type Body, parseBody } from "./values.ts";

// A router may forget an idle connection, and a request on it would then wait for its whole timeout.
const IDLE_MS_MAX = 5000;
const PAUSE_MS_MAX = 1000;
const ERROR_CHARACTERS_MAX = 500;

export interface ClientOptions {
  /** If it is a function, the client calls it for each request. */
  token?: string | (() => string | Promise<string>);
  user?: string;
  password?: string;
  /** A PEM file with authorities, which replace the system's. */
  caFile?: string;
  /** How many milliseconds a call keeps trying. Default: 30,000. */
  timeout?: number;
}

export interface Response {
  status: number;
  headers: Record<string, string | string[] | undefined>;
  body: Body;
}

/** An attempt has failed, and another one may succeed. */
export class Transient extends RequestError {}

/** The request may have reached a node, but its outcome has not come back. */
export class Lost extends Transient {}

/** A later attempt on this node would fail again, but another node may succeed. */
export class Declined extends Transient {}

/** It follows no redirect and uses no proxy, so credentials go only to `urls`. */
export class Nodes {
  readonly timeout: number;
  readonly #urls: string[];
  readonly #token: ClientOptions["token"];
  readonly #basic: string | undefined;
  readonly #plain = new http.Agent({ keepAlive: true, timeout: IDLE_MS_MAX });
  readonly #tls: https.Agent;
  // The client stays with one node, because only one node's queue keeps an order.
  #current = 0;

  constructor(urls: readonly string[], { token, user, password = "", caFile, timeout = 30_000 }: ClientOptions) {
    if (urls.length === 0) throw new RangeError("the client needs the URL of a node");
    if (!(timeout > 0 && timeout <= 86_400_000)) {
      throw new RangeError("the timeout must be more than 0 milliseconds, and at most a day");
    }
    if (token !== undefined && (user !== undefined || password)) {
      throw new RangeError("pass either a token, or a user and a password");
    }
    this.timeout = timeout;
    this.#urls = urls.map(checkedUrl);
    this.#token = token;
    this.#basic = user === undefined ? undefined : Buffer.from(`${user}:${password}`).toString("base64");
    const ca = caFile === undefined ? undefined : readFileSync(caFile);
    this.#tls = new https.Agent({ keepAlive: true, timeout: IDLE_MS_MAX, ca });
  }

  /** Calls `attempt` with one node after another, while it throws Transient. */
  async retry<T>(attempt: (url: string) => Promise<T>, deadline: number): Promise<T> {
    let last = new RequestError("earlier writes have used up the timeout");
    const declined = new Set<string>();
    for (let failures = 1, pause = 50; performance.now() < deadline; failures++) {
      const index = this.#current;
      const url = this.#urls[index]!;
      try {
        return await attempt(url);
      } catch (failure) {
        if (!(failure instanceof Transient)) throw failure;
        last = failure;
      }
      // Unless another call has left the node already.
      if (this.#current === index) this.#current = (index + 1) % this.#urls.length;
      if (last instanceof Declined) declined.add(url);
      if (this.#urls.every((each) => declined.has(each))) break;
      if (failures % this.#urls.length === 0) {
        // Random, so that the clients of a failed node do not all return at once.
        await sleep(Math.min((pause * (1 + Math.random())) / 2, timeUntil(deadline)));
        pause = Math.min(2 * pause, PAUSE_MS_MAX);
      }
    }
    throw new RequestError(last.message, last.status);
  }

  /**
   * A silent node leaves time for two others. The last attempt gets as much, because a shorter one would time out,
   * and make the outcome unknown without need.
   */
  get attemptTime(): number {
    return Math.ceil(this.timeout / 3);
  }

  /** One attempt, which ends after `ms` of silence. It throws unless the status is 200. */
  async request(url: string, path: string, body?: string, key?: string, ms = this.attemptTime): Promise<Response> {
    const headers: Record<string, string> = { "Content-Type": "application/json" };
    const [scheme, secret] = await this.#credentials();
    if (secret) headers["Authorization"] = `${scheme} ${secret}`;
    if (key) headers["Idempotency-Key"] = key;
    const [response, content] = await this.#exchange(url, path, ms, body, headers);
    const status = response.statusCode!;
    if (status === 200) return { status, headers: response.headers, body: parseBody(content) };
    // A proxy's error page may repeat the request's headers.
    const text = (secret ? content.replaceAll(secret, "...") : content).trim();
    const message = `${url}: status ${status} ${text.slice(0, ERROR_CHARACTERS_MAX)}`.trim();
    throw new (errorClass(status, "x-rqlite-version" in response.headers))(message, status);
  }

  close(): void {
    this.#plain.destroy();
    this.#tls.destroy();
  }

  async #credentials(): Promise<[string, string | undefined]> {
    if (this.#token === undefined) return ["Basic", this.#basic];
    const token = (typeof this.#token === "string" ? this.#token : await this.#token()).trim();
    if (!/^[!-~]+$/.test(token)) {
      throw new RequestError("the token is empty, or has characters other than visible ASCII");
    }
    return ["Bearer", token];
  }

  #exchange(url: string, path: string, ms: number, body: string | undefined, headers: Record<string, string>) {
    const { promise, resolve, reject } = Promise.withResolvers<[http.IncomingMessage, string]>();
    const hasTls = url.startsWith("https:");
    const request = (hasTls ? https : http).request(url + path, {
      method: body === undefined ? "GET" : "POST",
      headers,
      agent: hasTls ? this.#tls : this.#plain,
      timeout: this.attemptTime, // until it is connected
    });
    let isConnected = false;
    const onConnected = () => {
      isConnected = true;
      request.setTimeout(ms);
    };
    // The error leaves out its cause, which may hold the request's headers.
    const fail = (error: Error & { code?: string }) => {
      const reason = error.message || error.code;
      if (isConnected) return reject(new Lost(`${url}: no response: ${reason}`));
      const isUntrusted = (request.socket as TLSSocket | null)?.authorizationError;
      reject(new (isUntrusted ? Declined : Transient)(`${url}: ${reason}`));
    };
    request.on("socket", (socket) => {
      if (request.reusedSocket) onConnected();
      else socket.once(hasTls ? "secureConnect" : "connect", onConnected);
    });
    request.on("timeout", () => request.destroy(new Error("timed out")));
    request.on("error", fail);
    request.on("response", (response) => readText(response).then((text) => resolve([response, text]), fail));
    request.end(body);
    return promise;
  }
}

export function timeUntil(deadline: number): number {
  return Math.max(1, Math.ceil(deadline - performance.now()));
}

/** The parameter with which a node responds before the client gives up the attempt. */
export function nodeTimeout(ms: number): string {
  return `timeout=${Math.ceil(ms * 0.75)}ms`;
}

/** The errors leave out the URL, which may have a password. */
function checkedUrl(url: string): string {
  if (/[@?#\s]/.test(url)) throw new RangeError("a node's URL cannot have credentials or parameters");
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) {
    throw new RangeError("a node's URL has the form https://host:4001");
  }
  return new URL(url).href.replace(/\/+$/, "");
}

function errorClass(status: number, isFromNode: boolean): typeof RequestError {
  if (status === 429 || (status === 503 && isFromNode)) return Transient;
  // A proxy may fail after a node has taken the request. 202 and 408 mean that the request still waits.
  if (status < 300 || status === 408 || (status >= 500 && status !== 501)) return Lost;
  return RequestError;
}
