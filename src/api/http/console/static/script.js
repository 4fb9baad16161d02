// Runs a text with any number of SQL statements.

import {ask, inPlainEnglish, run, runUntilCancelled, UNAUTHORIZED} from "./api.js";

export const IS_WRITE = "attempt to change database via query operation";

// A statement without its comments and quotes, for the patterns below.
const wordsOf = (sql) => sql.slice(0, 10000).replace(/--.*|\/\*[^]*?\*\/|["'`[\]]/g, " ");
const matches = (pattern) => (sql) => pattern.test(wordsOf(sql));
const isPragma = matches(/^pragma\b/i);
const setsForeignKeys = matches(/^pragma\s+(\w+\s*\.\s*)?foreign_keys\s*[=(]/i);
const isControl = matches(/^(begin|commit|end|rollback|savepoint|release)\b/i);
const looksLikeRead = matches(/^(select|values|with|explain|pragma|begin|commit)\b/i);
const isFrame = matches(/^(begin|commit|end)\b/i);

// The node takes the text apart, because it knows SQLite's rules.
export async function statementsOf(text, signal) {
  const reply = await ask("POST", "/db/sql?split", {body: JSON.stringify([text]), signal});
  const {results} = JSON.parse(reply);
  if (!results.length) throw new Error("There is no statement in this text.");
  // Stray text would make the statement after it fail, perhaps a BEGIN, while the others run. A
  // single statement may as well fail by itself, or be a query with a / on a line of its own.
  const isHarmless = ({error, original}) => results.length === 1 && (error || looksLikeRead(original));
  const wrong = results.find((each) => each.script_error && !isHarmless(each));
  if (wrong) {
    const start = wrong.original.replace(/\s+/g, " ").slice(0, 80);
    throw new Error(`Nothing was run: ${wrong.error ?? wrong.script_error} in ` +
      `statement ${results.indexOf(wrong) + 1}: ${start}`);
  }
  return results.map((each) => each.original);
}

// The statements as one transaction, in place of their own BEGIN and COMMIT. Those that the page
// adds have no `sql`. A text that has savepoints or a ROLLBACK keeps its own transactions.
function asOneTransaction(statements) {
  if (statements.some((sql) => isControl(sql) && !isFrame(sql))) return null;
  if (/^begin/i.test(statements.findLast(isFrame) ?? "")) return null;  // the node rolls it back
  // PRAGMA foreign_keys has no effect in a transaction.
  const inner = statements.filter((sql) => !isFrame(sql));
  const first = inner.findIndex((sql) => !isPragma(sql));
  const last = inner.findLastIndex((sql) => !isPragma(sql));
  if (inner.some((sql, i) => first < i && i < last && setsForeignKeys(sql))) {
    throw new Error("Nothing was run: PRAGMA foreign_keys has no effect inside a transaction. " +
      "Move it to the start, or do not run the text as one transaction.");
  }
  const isBefore = (sql, i) => (i < first || first < 0) && setsForeignKeys(sql);
  return [...inner.filter(isBefore).map(stepOf), {text: "BEGIN"},
          ...inner.filter((sql, i) => !isBefore(sql, i)).map(stepOf), {text: "COMMIT"}];
}

const stepOf = (sql) => ({sql, text: sql});

// A script stops at its first error.
const bailFor = (texts) => texts.length > 1 ? "&bail" : "";

// All statements are one request, and so have one connection.
async function send(texts, parameters, signal) {
  const to = (path, statements = texts, more = "") => runUntilCancelled(
    `${path}?timings&blob_array&raft_index${parameters}${more}`, statements, signal);
  try {
    return await to("/db/script", texts, bailFor(texts));
  } catch (failure) {
    if (failure.status !== UNAUTHORIZED) throw failure;
    // For this, the permission `query` is enough.
    const read = texts.every(looksLikeRead) && await to("/db/query");
    if (read && !read.results.some((result) => result.error === IS_WRITE)) return read;
    // One text has one connection, too, but only one result.
    const reply = await to("/db/execute", [texts.join("\n;\n")]).catch((next) => {
      throw next.status === UNAUTHORIZED ? failure : next;
    });
    // eslint-disable-next-line preserve-caught-error -- `failure` did not cause this error
    if (reply.results[0].error) throw new Error(reply.results[0].error);
    return {...reply, results: texts.map(() => ({}))};
  }
}

// Unlike send(), this never tries another route: all others would execute the statements.
async function sendDry(texts, parameters, signal) {
  const reply = await run(`/db/dry-run?script&timings&blob_array${bailFor(texts)}${parameters}`,
                          texts, {signal, mayFail: true});
  if (!reply.changes) throw new Error(inPlainEnglish(reply.error ?? "The node sent no preview."));
  return reply;
}

// The first step of the transaction that is open before steps[end]; `end` if none is.
function startOfTransaction(steps, end) {
  let start = end;
  let open = [];  // the names of savepoints; "" stands for BEGIN
  steps.slice(0, end).forEach(({text}, i) => {
    if (!isControl(text)) return;
    const words = wordsOf(text).toLowerCase().match(/[^\s;]+/g);
    const level = open.lastIndexOf(words.at(-1));
    if (!open.length) start = i;
    if (words[0] === "begin") open.push("");
    else if (words[0] === "savepoint") open.push(words.at(-1));
    else if (words[0] === "release") open = level < 0 ? open : open.slice(0, level);
    else open = words.includes("to") ? open.slice(0, level + 1) : [];
  });
  return open.length ? start : end;
}

// Returns what became of each statement, {sql, result}, and the time that it took. Statements that a
// failure has kept from running, or has rolled back, have no result. `atomic`: the whole text is one
// transaction. `options` are parameters of the API. `isDry`: nothing is stored, and `preview` tells
// what would be. `write` names it in history, if it was stored.
export async function runScript(text, {atomic, options, signal, isDry = false}) {
  const statements = await statementsOf(text, signal);
  const isAtomic = atomic && statements.length > 1;
  const steps = (isAtomic && asOneTransaction(statements)) || statements.map(stepOf);
  const {results, time, error, changes, schema_changed: schemaChanged, warnings, raft_index: index} =
    await (isDry ? sendDry : send)(steps.map((step) => step.text), options, signal);
  const preview = isDry && {changes, schemaChanged, warnings, error};
  if (error) return {outcomes: [], seconds: time, preview};
  const last = results.length - 1;
  const undone = results[last].error ? startOfTransaction(steps, last) : last;
  const outcomes = steps.flatMap(({sql, text}, i) => {
    const result = i < undone || i === last ? results[i] : undefined;
    const isShown = result?.error || (sql && !isFrame(sql));
    return isShown ? [{sql: text, result}] : [];
  });
  // A strong read has an index, too.
  const mayHaveWritten = !options.includes("strong") || !statements.every(looksLikeRead);
  const write = mayHaveWritten && outcomes.some(({result}) => result && !result.error) && index;
  return {outcomes: outcomes.length ? outcomes : [{sql: text, result: {}}], seconds: time, preview, write};
}

// The plan of a text. If it has parameters, they are NULL. Each of its statements gets its own EXPLAIN, or
// those after the first would run.
export async function explain(sql, options) {
  const plans = [];
  for (const statement of await statementsOf(sql, options?.signal)) plans.push(await explainOne(statement, options));
  return plans;
}

async function explainOne(sql, options) {
  const text = /^explain\b/i.test(sql) ? sql : `EXPLAIN QUERY PLAN ${sql}`;
  // This node's own copy will do, and there need not be a leader.
  const send = async (...parameters) =>
    (await run("/db/query?level=none", [[text, ...parameters]], options)).results[0];
  let plan = await send();
  const wanted = plan.error?.match(/^not enough args to execute query: want (\d+)/);
  if (wanted) plan = await send(...Array(Number(wanted[1])).fill(null));
  if (plan.error) throw new Error(plan.error);
  return plan;
}
