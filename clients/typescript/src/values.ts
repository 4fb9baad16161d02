// Turns JavaScript's values into the JSON of requests, and results back into values.

import { StatementError } from "./errors.ts";

/** An integer in a result is a bigint only if a number cannot hold it exactly. */
export type Value = null | number | bigint | string | Uint8Array;
export type Parameters = readonly (Value | boolean)[] | Readonly<Record<string, Value | boolean>>;
export type Statement = string | readonly [sql: string, parameters: Parameters];
export type Row = Record<string, Value>;

export interface Result {
  rowsAffected: number;
  /** 0 with RETURNING. */
  lastInsertId: number | bigint;
  /** The rows of RETURNING. */
  rows: Row[];
}

/** A statement's result, in the form that the parameters `verbatim` and `blob_array` select. */
interface RawResult {
  columns?: string[];
  values?: (Value | number[])[][];
  rows_affected?: number;
  last_insert_id?: number | bigint;
  error?: string;
  error_v2?: { sqlite?: { extended_code: number } };
}

export interface Body {
  results?: RawResult[];
  error?: string;
  state?: string;
}

// TypeScript's library does not declare these parts of JSON yet.
const json = JSON as unknown as {
  rawJSON(text: string): unknown;
  parse(text: string, reviver: (name: string, value: unknown, context: { source: string }) => unknown): unknown;
};

const BLOB_LITERAL = /^\s*x'([\da-f]{2})*'\s*$/i;
// Its group is the name of a parameter. The other branches skip strings, quoted names and comments.
const NAMED_PARAMETER = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|\/\*.*?\*\/|(?<![\w$])[:@$]([\p{L}\p{N}_]+)/gsu;

export function encodeRows(rows: Iterable<object> | object): string {
  const list = Symbol.iterator in rows ? [...(rows as Iterable<object>)] : [rows];
  if (!list.every(isRecord)) throw new TypeError("a row is an object with a key for each column");
  return toJson(list);
}

export function encodeStatements(statements: readonly Statement[]): string {
  return toJson(statements.map((each) => (typeof each === "string" ? each : withParameters(...each))));
}

function withParameters(sql: string, parameters: Parameters): unknown[] {
  if (Array.isArray(parameters)) return [sql, ...Array.from(parameters, parameter)];
  if (!isRecord(parameters)) throw new TypeError("parameters are an array or an object");
  for (const [, name] of sql.matchAll(NAMED_PARAMETER)) {
    // The node would take a missing one for NULL.
    if (name && !Object.hasOwn(parameters, name)) throw new RangeError(`the parameter ${name} has no value`);
  }
  return [sql, Object.fromEntries(Object.entries(parameters).map(([name, value]) => [name, parameter(value)]))];
}

function parameter(value: unknown): unknown {
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString("hex")}'`;
  if (typeof value === "string" && BLOB_LITERAL.test(value)) {
    throw new RangeError("the node would take a text of the form x'00' for a BLOB: pass its bytes to CAST(? AS TEXT)");
  }
  if (value !== null && !["number", "bigint", "string", "boolean"].includes(typeof value)) {
    throw new TypeError(`SQLite has no type for ${kindOf(value)}`);
  }
  return value;
}

/** Refuses what the node would store as another value. */
function toJson(root: unknown): string {
  return JSON.stringify(root, function (this: Record<string, unknown>, name: string, value: unknown) {
    const original = this[name]; // before its toJSON()
    if (ArrayBuffer.isView(original) || original instanceof ArrayBuffer) {
      throw new TypeError("a row cannot have a BLOB: pass it as a parameter of a statement");
    }
    if (original instanceof Date && value === null) throw new RangeError("a date is invalid");
    if (typeof value === "bigint") {
      if (BigInt.asIntN(64, value) !== value) throw new RangeError("an integer has more than 64 bits");
      return json.rawJSON(String(value));
    }
    if (typeof value === "number") {
      if (!Number.isFinite(value)) throw new RangeError(`JSON has no number ${value}`);
      // Without an exponent, the node would take the rounded digits for an exact integer.
      return Math.abs(value) > Number.MAX_SAFE_INTEGER ? json.rawJSON(value.toExponential()) : value;
    }
    if (typeof value === "string" && !value.isWellFormed()) throw new RangeError("a text has a lone surrogate");
    if (!["Object", "Array", "String", "Boolean", "Null", "Undefined"].includes(kindOf(value))) {
      throw new TypeError(`JSON has no type for ${kindOf(value)}`);
    }
    return value;
  });
}

function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function isRecord(value: unknown): boolean {
  return kindOf(value) === "Object";
}

/** Empty unless `text` is a JSON object. */
export function parseBody(text: string): Body {
  try {
    // A reviver is slow, and only an integer of 16 digits needs one.
    const parsed: unknown = /\d{16}/.test(text) ? json.parse(text, exactInteger) : JSON.parse(text);
    return isRecord(parsed) ? (parsed as Body) : {};
  } catch {
    return {};
  }
}

function exactInteger(_name: string, value: unknown, { source }: { source: string }): unknown {
  return typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
}

export function errorIn(body: Body): StatementError | undefined {
  for (const [index, result] of (body.results ?? []).entries()) {
    if (result.error !== undefined) {
      return new StatementError(result.error, index, result.error_v2?.sqlite?.extended_code);
    }
  }
  return body.error === undefined ? undefined : new StatementError(body.error);
}

export function decodeResult({ columns = [], values = [], ...effect }: RawResult = {}): Result {
  const rows = values.map((row) =>
    Object.fromEntries(row.map((value, i) => [columns[i], Array.isArray(value) ? Uint8Array.from(value) : value])),
  );
  // With RETURNING, the node reports only the rows.
  return { rowsAffected: effect.rows_affected ?? rows.length, lastInsertId: effect.last_insert_id ?? 0, rows };
}
