// The errors of the package, by what the caller may assume afterwards.

/** The base of the other errors. */
export class ClientError extends Error {}

/** A node has refused the request, or no node has taken it in time. The request had no effect. */
export class RequestError extends ClientError {
  override name = "RequestError";
  /** The status of the last response, if there was one. */
  readonly status: number | undefined;

  constructor(message: string, status?: number) {
    super(message);
    this.status = status;
  }
}

/** The cluster has run the request, and a statement or a row has failed. */
export class StatementError extends ClientError {
  override name = "StatementError";
  /** The index of the first statement or row that has failed. */
  readonly index: number | undefined;
  /** SQLite's extended result code. */
  readonly code: number | undefined;

  constructor(message: string, index?: number, code?: number) {
    super(message);
    this.index = index;
    this.code = code;
  }
}

/** The write may be stored, now or later. Repeat it only with `key`. */
export class OutcomeUnknown extends ClientError {
  override name = "OutcomeUnknown";
  readonly key: string;

  constructor(key: string, cause: RequestError) {
    super(`the outcome is unknown, so repeat the write only with the key ${key}: ${cause.message}`);
    this.key = key;
  }
}
