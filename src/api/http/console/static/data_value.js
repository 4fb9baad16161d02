// @ts-check
// Values with their storage class: how the Data page reads them from results and from the user.

/**
 * `text` has the digits of a number, a text itself, or the bytes of a blob in hex. The type "bytes" is
 * TEXT that is not valid Unicode, also in hex. If `text` is only a prefix, `size` counts all bytes.
 * @typedef {"null" | "integer" | "real" | "text" | "blob" | "bytes"} Type
 * @typedef {{type: Type, text: string, size?: number}} Value
 * @typedef {"integer" | "real" | "numeric" | "text" | "none"} Affinity
 */

/** @type {Value} */
export const NULL = {type: "null", text: ""};

const INTEGER = /^[+-]?\d+$/;
const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const BOOLEANS = ["0 1", "f t", "false true", "False True", "FALSE TRUE"].map((pair) => pair.split(" "));
const NESTING_MAX = 40; // of JSON that is indented

/** @param {{type: string}} value */
export const isNumeric = ({type}) => type === "integer" || type === "real";

/** @param {Value} a @param {Value} b */
export const isSame = (a, b) => a.type === b.type && a.text === b.text && a.size === b.size;

/**
 * A row's value in the column of this name.
 * @template T @param {{name: string}[]} columns @param {T[]} values @param {string | undefined} name
 */
export const valueIn = (columns, values, name) => values[columns.findIndex((each) => each.name === name)];

/** @param {string} text */
const isInteger = (text) => INTEGER.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);

/** @param {number} number @returns {Value} */
function real(number) {
  const text = Object.is(number, -0) ? "-0" : String(number).replace("Infinity", "9e999");
  return {type: "real", text: INTEGER.test(text) ? `${text}.0` : text};
}

/** @param {string} hex */
export function bytesOf(hex) {
  return new Uint8Array(hex.length / 2).map((_, i) => parseInt(hex.slice(2 * i, 2 * i + 2), 16));
}

/**
 * Reads what `encoded` of data_sql.js selects.
 * @param {string | number | null} cell @param {string} encoding @returns {Value}
 */
export function decode(cell, encoding) {
  if (cell === null) return NULL;
  if (typeof cell === "number") return real(cell);
  const [type, number, hex] = cell.split(":");
  if (type === "integer") return {type, text: number};
  const size = hex.length / 2 < Number(number) ? Number(number) : undefined;
  if (type === "blob") return {type, text: hex.toLowerCase(), size};
  try {
    // A prefix may end within a character, which a stream holds back.
    const decoder = new TextDecoder(encoding, {fatal: true, ignoreBOM: true});
    return {type: "text", text: decoder.decode(bytesOf(hex), {stream: Boolean(size)}), size};
  } catch {
    return {type: "bytes", text: hex.toLowerCase(), size};
  }
}

/**
 * Throws if `text` is not of this type.
 * @param {string} type @param {string} text @returns {Value}
 */
export function parse(type, text) {
  const trimmed = text.trim();
  switch (type) {
    case "null":
      return NULL;
    case "text":
      return {type, text};
    case "integer":
      if (!isInteger(trimmed)) throw new Error("This is not an integer of up to 64 bits.");
      return {type, text: String(BigInt(trimmed))};
    case "real":
      if (!DECIMAL.test(trimmed)) throw new Error("This is not a number.");
      return real(Number(trimmed));
    case "blob":
    case "bytes": {
      const hex = text.replace(/\s/g, "").toLowerCase();
      if (hex.length % 2 || /[^\da-f]/.test(hex)) throw new Error("Enter two hex digits for each byte.");
      return {type, text: hex};
    }
    default:
      throw new Error(`There is no type ${type}.`);
  }
}

/**
 * The type for input where no earlier value decides.
 * @param {string} text @param {Affinity} affinity
 */
export function guessType(text, affinity) {
  if (affinity === "text" || !DECIMAL.test(text.trim())) return "text";
  if (affinity === "none" && /^(0\d|\+|\s)/.test(text)) return "text"; // such as a phone number
  return INTEGER.test(text.trim()) && affinity !== "real" ? "integer" : "real";
}

/**
 * True or false, spelled like `sample`; nothing if one of the two is other text.
 * @param {string} text
 */
export function booleanIn(text, sample = "0") {
  const index = ["false", "true"].indexOf(text.trim().toLowerCase());
  return BOOLEANS.find((pair) => pair.includes(sample))?.[index];
}

/**
 * What a column stores for the value. Throws if SQLite would turn a text into a number, or the reverse.
 * @param {Value} value @param {Affinity} affinity @returns {Value}
 */
export function asStored(value, affinity) {
  if (affinity === "none") return value;
  if (affinity === "text") {
    if (isNumeric(value)) throw new Error("This column stores numbers as TEXT.");
    return value;
  }
  if (value.type === "text" && DECIMAL.test(value.text.trim())) {
    throw new Error("This column would store this text as a number. Choose INTEGER or REAL.");
  }
  if (!isNumeric(value)) return value;
  const number = Number(value.text);
  if (affinity === "real") return real(number);
  const becomesInteger = value.type === "real" && Number.isInteger(number) && Math.abs(number) < 2 ** 63;
  return becomesInteger ? {type: "integer", text: String(BigInt(number))} : value;
}

/**
 * The value as in SQL, for people to read.
 * @param {Value} value
 */
export function literal({type, text, size}) {
  if (type === "null") return "NULL";
  if (isNumeric({type})) return text;
  return `${type === "text" ? "" : "x"}'${text.replaceAll("'", "''")}${size ? "…" : ""}'`;
}

/**
 * Indents a JSON object or array, and returns nothing for other text. It moves only white space:
 * JSON.stringify() would round long numbers, and drop repeated keys.
 * @param {string} text
 */
export function formattedJson(text) {
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const line = (step = 0) => `\n${"  ".repeat(Math.min((depth += step), NESTING_MAX))}`;
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\[\]|\{\}|[[\]{},:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + line(1);
    if (token === "}" || token === "]") return line(-1) + token;
    return token === "," ? token + line() : token === ":" ? ": " : token.trim();
  });
}
