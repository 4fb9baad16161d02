// The page about tables, views, indexes and triggers. There may be thousands: the page asks for their
// names alone, shows some of them, and looks into those that are opened.

import {quoted, run, runOne} from "./api.js";
import {linkTo} from "./data_place.js";
import {actionButton, arrange, attempt, byId, confirmed, copyButton, count, element, keepInUrl, recall,
  remember, table} from "./page.js";

const SHOWN_AT_ONCE = 100;
const COUNTED_AT_ONCE = 10;

const OBJECTS = "SELECT type, name, tbl_name FROM sqlite_master " +
  "WHERE name NOT LIKE 'sqlite\\_%' ESCAPE '\\'";
const COLUMNS = "SELECT name, type, \"notnull\", dflt_value, pk, hidden FROM pragma_table_xinfo(?)";
// SQLite lists the indexes of UNIQUE constraints under names of its own, and without their text.
const UNIQUE = `SELECT group_concat(c.name, ', ' ORDER BY c.seqno) FROM pragma_index_list(?) i,
  pragma_index_info(i.name) c WHERE i.origin = 'u' GROUP BY i.name`;
const TEXTS = "SELECT type, name, sql FROM sqlite_master WHERE name IN (SELECT value FROM json_each(?))";
// The tables whose rows a foreign key action can reach from a table.
const REACHED = `WITH RECURSIVE
  link AS MATERIALIZED (SELECT m.name, k."table" AS parent, k.on_delete = 'CASCADE' AS deletes
    FROM sqlite_master m, pragma_foreign_key_list(m.name) k
    WHERE m.type = 'table' AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')),
  reached(name, deletes) AS (SELECT ?1, 1 UNION
    SELECT l.name, l.deletes FROM reached r, link l WHERE r.deletes AND l.parent = r.name COLLATE NOCASE)
  SELECT DISTINCT name FROM reached WHERE name <> ?1 ORDER BY name`;

const inOrder = new Intl.Collator("en", {numeric: true}).compare;  // t2 comes before t10
const isRead = (object) => object.type === "table" || object.type === "view";

let objects;  // missing until they were read
let counting = new AbortController();
let items = [];  // of those that are shown: {object, details, summary, number, isFilled}
let shownMax = SHOWN_AT_ONCE;

const kind = () => document.querySelector("#kinds input:checked").value;

async function cascadeWarning({type, name}) {
  if (type !== "table") return "";
  // A user who may drop the table need not have the right to ask about the others.
  const tables = await runOne("/db/query", [REACHED, name])
    .then(({values = []}) => values.map(([each]) => `“${each}”`).join(", "), () => "tables that refer to it");
  return tables && `If foreign keys are on, this also deletes or changes rows in ${tables}. ` +
    "If they are off, those rows lose their parents. ";
}

function dropButton(object) {
  return actionButton(`Drop this ${object.type}`, byId("schema-trouble"), async () => {
    const question = `Drop the ${object.type} “${object.name}”? ${await cascadeWarning(object)}` +
      "If history is on, you can undo this on the History page.";
    if (!await confirmed(question, "Drop")) return;
    await runOne("/db/execute", `DROP ${object.type.toUpperCase()} ${quoted(object.name)}`);
    await refresh();
  }, {class: "danger"});
}

function columnsTable(object, result) {
  if (result.error) return element("p", {class: "error"}, result.error);
  const rows = (result.values ?? []).map(([name, type, notNull, preset, key, hidden]) =>
    [name, type, notNull ? "yes" : "", hidden > 1 ? "generated" : preset ?? "", key ? String(key) : ""]);
  return table(["Column", "Type", "Not null", "Default", "Primary key"], rows,
               `Columns of ${object.name}`);
}

// SQLite ignores the case of ASCII letters in names.
const folded = (name) => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());

function relatives(object, {values: unique = []}) {
  const ours = objects.filter((each) => folded(each.table) === folded(object.name) && !isRead(each));
  return [...unique.map(([columns]) => `unique (${columns})`), ...ours.map((each) => `${each.type} ${each.name}`)]
    .map((text) => element("li", {}, text));
}

function fill(item, [columns, unique] = [], sql = "") {
  const {object} = item;
  const body = element("div", {class: "body"});
  if (isRead(object)) body.append(columnsTable(object, columns));
  else body.append(element("p", {}, "On ", element("bdi", {}, object.table)));
  if (isRead(object)) body.append(element("ul", {class: "relatives"}, ...relatives(object, unique)));
  if (sql) body.append(element("pre", {tabindex: "0"}, sql));
  const link = element("a", {href: linkTo({table: object.name, filters: []})}, "Open in Data");
  body.append(element("p", {class: "buttons"}, isRead(object) ? link : "",
                      sql ? copyButton("Copy the SQL", () => sql) : "", dropButton(object)));
  arrange(item.details, [item.summary, body]);
}

// Opens the items, and fills those that are empty yet, with one request for all.
async function open(wanted) {
  const empty = wanted.filter((item) => !item.isFilled);
  for (const item of empty) item.isFilled = true;
  for (const item of wanted) item.details.open = true;
  if (!empty.length) return;
  const read = empty.filter((item) => isRead(item.object));
  try {
    const {results} = await run("/db/query", [
      [TEXTS, JSON.stringify(empty.map((item) => item.object.name))],
      ...read.flatMap((item) => [[COLUMNS, item.object.name], [UNIQUE, item.object.name]])]);
    if (results[0].error) throw new Error(results[0].error);
    const texts = new Map((results[0].values ?? []).map(([type, name, sql]) =>
      [`${type} ${name}`, sql]));
    const columns = new Map(read.map((item, i) => [item, results.slice(2 * i + 1, 2 * i + 3)]));
    for (const item of empty) {
      fill(item, columns.get(item), texts.get(`${item.object.type} ${item.object.name}`));
    }
  } catch (error) {
    for (const item of empty) {
      item.isFilled = false;
      item.details.open = false;
    }
    throw error;
  }
}

function makeItem(object) {
  const item = {object, isFilled: false, number: element("span", {class: "count"})};
  item.summary = element("summary", {}, element("bdi", {}, object.name), item.number);
  const openIt = attempt(byId("schema-trouble"), () => open([item]));
  item.details = element("details", {toggle: () => {
    if (item.details.open && !item.isFilled) openIt();
  }}, item.summary);
  return item;
}

// A few at a time, so that the first ones need not wait for the largest. It ends the scans of an earlier call.
async function countRows() {
  counting.abort();
  counting = new AbortController();
  const {signal} = counting;
  const left = items.filter((item) => isRead(item.object) && !item.number.textContent);
  while (left.length && !byId("schema").hidden) {
    const some = left.splice(0, COUNTED_AT_ONCE);
    const statements = some.map((item) => `SELECT COUNT(*) FROM ${quoted(item.object.name)}`);
    const reply = await run("/db/query?level=none", statements, {signal}).catch((error) => {
      if (!signal.aborted) throw error;
    });
    if (signal.aborted) return;
    some.forEach((item, i) => {
      const {error, values} = reply.results[i];
      item.number.textContent = error ? "cannot be read" : count(values[0][0], "row");
    });
  }
}

const filtered = () => {
  const text = byId("filter").value.trim().toLowerCase();
  return objects.filter((each) => each.type === kind() && each.name.toLowerCase().includes(text));
};

// Shows the first objects of the chosen kind. Those that were shown before stay as they are.
function show() {
  const matching = filtered();
  const before = new Map(items.map((item) => [item.object, item]));
  items = matching.slice(0, shownMax).map((object) => before.get(object) ?? makeItem(object));
  arrange(byId("objects"), items.map((item) => item.details));
  const left = matching.length - items.length;
  byId("more").hidden = !left;
  byId("more").textContent = `Show ${Math.min(left, SHOWN_AT_ONCE)} more of ${left.toLocaleString("en")}`;
  const plural = kind() === "index" ? "indexes" : `${kind()}s`;
  const nothing = byId("filter").value.trim() ? "No name contains this." : `There are no ${plural}.`;
  byId("no-objects").textContent = items.length ? "" : nothing;
  return byId("count-rows").checked ? countRows() : undefined;
}

function showFromBeginning() {
  shownMax = SHOWN_AT_ONCE;
  keepInUrl("schema", {kind: kind() !== "table" && kind(), filter: byId("filter").value});
  return objects ? show() : refresh();
}

// Leaves open what was open, and fills it before it is shown, so that the page does not jump.
async function refresh() {
  const {values = []} = await runOne("/db/query", OBJECTS);
  const key = (object) => `${object.type} ${object.name}`;
  const wereOpen = new Set(items.filter((item) => item.details.open).map((item) => key(item.object)));
  objects = values.map(([type, name, of]) => ({type, name, table: of}))
    .sort((one, other) => inOrder(one.name, other.name));
  const opened = objects.filter((object) => wereOpen.has(key(object))).map(makeItem);
  await open(opened);
  items = opened;
  for (const input of byId("kinds").querySelectorAll("input")) {
    const number = objects.filter((each) => each.type === input.value).length;
    input.parentElement.querySelector("small").textContent = number.toLocaleString("en");
  }
  await show();
}

// Returns what opens the page with the parameters of a URL.
export function startSchema() {
  const trouble = byId("schema-trouble");
  const counts = byId("count-rows");
  counts.checked = recall("count", false);
  counts.addEventListener("change", attempt(trouble, async () => {
    remember("count", counts.checked);
    if (counts.checked) return objects ? countRows() : refresh();
    counting.abort();
    for (const item of items) item.number.textContent = "";
    return undefined;
  }));
  byId("refresh").addEventListener("click", attempt(trouble, refresh));
  byId("filter").addEventListener("input", attempt(trouble, showFromBeginning));
  byId("kinds").addEventListener("change", attempt(trouble, showFromBeginning));
  byId("more").addEventListener("click", attempt(trouble, () => {
    shownMax += SHOWN_AT_ONCE;
    return show();
  }));
  byId("expand").addEventListener("click", attempt(trouble, () => open(items)));
  byId("collapse").addEventListener("click", () => {
    for (const item of items) item.details.open = false;
  });
  addEventListener("hashchange", () => {
    if (!location.hash.startsWith("#schema")) counting.abort();
  });
  return attempt(trouble, (parameters) => {
    const query = new URLSearchParams(parameters);
    const inputs = [...byId("kinds").elements];
    (inputs.find((input) => input.value === query.get("kind")) ?? inputs[0]).checked = true;
    byId("filter").value = query.get("filter") ?? "";
    return refresh();
  });
}
