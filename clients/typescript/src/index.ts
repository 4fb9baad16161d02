// A client for the write queue of rqlite++. docs/guides/clients.md in its repository is the guide.

export { Client, type Level, type WriteOptions } from "./client.ts";
export { ClientError, OutcomeUnknown, RequestError, StatementError } from "./errors.ts";
export type { ClientOptions } from "./nodes.ts";
export type { Parameters, Result, Row, Statement, Value } from "./values.ts";
export type { Receipt } from "./writer.ts";
