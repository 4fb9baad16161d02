// The TypeScript client's side of adapters.py.

import { createInterface } from "node:readline";
import { inspect } from "node:util";

import { Client } from "rqlitepp";

const handles = [];

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

function untagged(_, value) {
  const make = { int: BigInt, float: Number, bytes: (text) => Buffer.from(text, "hex") }[value?.$];
  return make ? make(value.text) : value;
}

function tagged(_, value) {
  if (typeof value === "bigint") return { $: "int", text: String(value) };
  if (typeof value === "number" && Math.abs(value) >= 2 ** 53) return { $: "float", text: String(value) };
  if (value instanceof Uint8Array) return { $: "bytes", text: Buffer.from(value).toString("hex") };
  if (value instanceof Client || value?.wait) return { $: "handle", number: handles.push(value) - 1, key: value.key };
  if (value?.rowsAffected === undefined) return value;
  return { rows_affected: value.rowsAffected, last_insert_id: value.lastInsertId, rows: value.rows };
}

function described(error) {
  const kind = error instanceof TypeError || error instanceof RangeError ? "Invalid" : error.name;
  const { message, status = null, index = null, code = null, key } = error;
  return { kind, message, status, index, code, key, shown: inspect(error, { depth: 9 }) };
}

function call(target, method, args, named) {
  const options = Object.fromEntries(Object.entries(named).map(([name, value]) => [camelCase(name), value]));
  if (options.timeout) options.timeout *= 1000;
  switch (method) {
    case "Client":
      return new Client(...args, options);
    case "pass_time": {
      const now = performance.now.bind(performance);
      performance.now = () => now() + 1000 * args[0];
      return null;
    }
    case "wait":
      return handles[target].wait(options.timeout);
    case "queue":
    case "execute":
    case "query":
      return handles[target][method](args[0], args[1], options);
    default:
      return handles[target][camelCase(method)](...args, options);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  let reply;
  try {
    reply = { returned: await call(...JSON.parse(line, untagged)) };
  } catch (error) {
    reply = { raised: described(error) };
  }
  console.log(JSON.stringify(reply, tagged));
}
