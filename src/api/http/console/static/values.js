// SQLite's values as the API sends them with `blob_array`, and how people read them.

import {Digits} from "./api.js";

export const isNumber = (value) => typeof value === "number" || value instanceof Digits;
export const isBlob = (value) => Array.isArray(value);

// The literal that SQL has for a blob.
export const blobLiteral = (blob) =>
  `x'${blob.map((byte) => byte.toString(16).padStart(2, "0")).join("")}'`;

export const textOf = (value) => (isBlob(value) ? blobLiteral(value) : String(value));

// SQLite's order: NULL, numbers, texts, blobs.
const rank = (value) => (value === null ? 0 : isNumber(value) ? 1 : isBlob(value) ? 3 : 2);

const comparable = (value) =>
  (value instanceof Digits ? BigInt(value.digits) : isBlob(value) ? blobLiteral(value) : value);

export function compare(one, other) {
  if (typeof one === "number" && typeof other === "number") return one - other;
  if (rank(one) !== rank(other)) return rank(one) - rank(other);
  const [a, b] = [comparable(one), comparable(other)];
  return a < b ? -1 : a > b ? 1 : 0;
}

const csvLine = (fields) => `${fields.join(",")}\r\n`;

function csvField(value) {
  if (value === null) return "";
  // A spreadsheet would run such a text as a formula, with or without quotes.
  const isFormula = typeof value === "string" && /^(\s*[=+\-@]|[\t\r])/.test(value);
  const text = (isFormula ? "'" : "") + textOf(value);
  // The quotes tell an empty text from NULL.
  return text === "" || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

// Files, line by line: the text of a large result may be too long for one string.

export function* csv({columns, values = []}) {
  yield csvLine(columns.map(csvField));
  for (const row of values) yield csvLine(row.map(csvField));
}

const base64 = (blob) => btoa(blob.map((byte) => String.fromCharCode(byte)).join(""));

function jsonValue(value) {
  if (value instanceof Digits) return value.digits;
  return JSON.stringify(isBlob(value) ? base64(value) : value);
}

// The API's own form, with every digit.
export function* json({columns, types, values = []}) {
  yield `{\n  "columns": ${JSON.stringify(columns)},\n  "types": ${JSON.stringify(types)},\n`;
  yield '  "values": [';
  let separator = "\n";
  for (const row of values) {
    yield `${separator}    [${row.map(jsonValue).join(", ")}]`;
    separator = ",\n";
  }
  yield "\n  ]\n}\n";
}
