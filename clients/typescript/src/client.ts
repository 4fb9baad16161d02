// The calls of an application.

import { RequestError } from "./errors.ts";
import { type ClientOptions, Declined, Lost, Nodes, timeUntil } from "./nodes.ts";
import { type Body, decodeResult, encodeRows, encodeStatements, errorIn } from "./values.ts";
import type { Parameters, Result, Row, Statement } from "./values.ts";
import { type Receipt, Writer } from "./writer.ts";

export type Level = "none" | "weak" | "linearizable" | "strong" | "auto";

export interface WriteOptions {
  /** The idempotency key. Default: a random one. */
  key?: string;
}

const AS_STORED = "verbatim&blob_array";

/**
 * Sends each write with an idempotency key, and repeats it on any node, so that the cluster runs it once.
 *
 * The cluster runs the writes of one client in the order of their calls, whether or not you await each.
 * A call throws RequestError if it had no effect, StatementError if a statement has failed, and
 * OutcomeUnknown if its write may be stored.
 */
export class Client {
  readonly #nodes: Nodes;
  readonly #writer: Writer;

  constructor(urls: string | readonly string[], options: ClientOptions = {}) {
    this.#nodes = new Nodes(typeof urls === "string" ? [urls] : urls, options);
    this.#writer = new Writer(this.#nodes);
  }

  /** Queues an INSERT for each row. If a row fails, the others are stored, unless `transaction` is set. */
  async send(
    table: string,
    rows: Iterable<object>,
    { transaction, key }: WriteOptions & { transaction?: boolean } = {},
  ): Promise<Receipt> {
    const path = `/db/rows/${encodeURIComponent(table)}?${transaction ? "transaction&" : ""}`;
    return this.#writer.queue(path, encodeRows(rows), key, true);
  }

  async queue(sql: string, parameters: Parameters = [], { key }: WriteOptions = {}): Promise<Receipt> {
    return this.#writer.queue("/db/execute?queue&", encodeStatements([[sql, parameters]]), key, false);
  }

  /** Queues the statements as one transaction. */
  async queueBatch(statements: readonly Statement[], { key }: WriteOptions = {}): Promise<Receipt> {
    return this.#writer.queue("/db/execute?queue&transaction&", encodeStatements(statements), key, false);
  }

  /** Resolves when the write is stored. */
  async execute(sql: string, parameters: Parameters = [], { key }: WriteOptions = {}): Promise<Result> {
    const body = encodeStatements([[sql, parameters]]);
    return decodeResult(resultsIn(await this.#writer.execute(`/db/execute?${AS_STORED}`, body, key)).at(-1));
  }

  /** Runs the statements as one transaction, and resolves when that is stored. */
  async executeBatch(statements: readonly Statement[], { key }: WriteOptions = {}): Promise<Result[]> {
    const path = `/db/execute?transaction&${AS_STORED}`;
    return resultsIn(await this.#writer.execute(path, encodeStatements(statements), key)).map(decodeResult);
  }

  /** Does not wait for queued writes: await wait() of the last receipt first. Nothing checks the type `R`. */
  async query<R = Row>(
    sql: string,
    parameters: Parameters = [],
    { level = "weak" }: { level?: Level } = {},
  ): Promise<R[]> {
    const statements = encodeStatements([[sql, parameters]]);
    const deadline = performance.now() + this.#nodes.timeout;
    const attempt = async (url: string) => {
      // A slow query looks like a silent node, and would be as slow on the next one.
      const ms = Math.max(this.#nodes.attemptTime, timeUntil(deadline));
      const path = `/db/query?${AS_STORED}&level=${encodeURIComponent(level)}&timeout=${ms}ms`;
      const { status, body } = await this.#nodes.request(url, path, statements, undefined, ms);
      if (body.error !== undefined) throw new Declined(`${url}: ${body.error}`, status);
      if (!body.results) throw new Lost(`${url}: status 200, but not from a node`);
      return body;
    };
    const result = resultsIn(await this.#nodes.retry(attempt, deadline)).at(-1);
    if (result?.values && new Set(result.columns).size !== result.columns?.length) {
      throw new RequestError("two columns have the same name: rename one with AS");
    }
    return decodeResult(result).rows as R[];
  }

  /** Closes the connections after the writes in progress. The nodes still run what they have accepted. */
  async close(): Promise<void> {
    await this.#writer.idle();
    this.#nodes.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function resultsIn(body: Body) {
  const error = errorIn(body);
  if (error) throw error;
  return body.results ?? [];
}
