// Completes words in the SQL editor: columns of the tables in the text, tables, and keywords.

import {quoted, run, runOne} from "./api.js";
import {byId, element} from "./page.js";

const SHOWN_MAX = 8;
const TEXT_MAX = 100000;  // characters; in longer texts, looking for the place to complete takes long

const KEYWORDS = `ALTER TABLE|ANALYZE|AND|ASC|BEGIN|BETWEEN|CASE|CAST|CHECK|COLLATE|COLUMN|COMMIT
CONFLICT|CONSTRAINT|COUNT|CREATE INDEX|CREATE TABLE|CREATE TRIGGER|CREATE VIEW|CROSS JOIN
CURRENT_TIMESTAMP|DEFAULT|DELETE FROM|DESC|DISTINCT|DROP|ELSE|END|EXCEPT|EXISTS|EXPLAIN QUERY PLAN
FOREIGN KEY|FROM|FULL JOIN|GLOB|GROUP BY|HAVING|INNER JOIN|INSERT INTO|INTEGER|INTERSECT|JOIN
LEFT JOIN|LIKE|LIMIT|NOT NULL|NULL|OFFSET|ORDER BY|OVER|PARTITION BY|PRAGMA|PRIMARY KEY|RECURSIVE
REFERENCES|REPLACE|RETURNING|RIGHT JOIN|ROLLBACK|SELECT|THEN|UNION ALL|UNIQUE|UPDATE|USING|VACUUM
VALUES|WHEN|WHERE|WITH`.split(/[|\n]/);

const editor = byId("sql");
const list = byId("completions");

let tables = [];
let columns = new Map();  // of the tables that the text names, by the table's name in lower case
let chosen = -1;
let reading = null;  // while the tables are read

// Read from this node, which has them even without a leader.
async function readTables() {
  columns = new Map();
  const {values = []} = await runOne("/db/query?level=none",
                                     "SELECT name FROM sqlite_master WHERE type IN ('table', 'view')");
  tables = values.flat();
}

// Returns whether there are new ones.
async function readColumns() {
  const words = new Set(editor.value.toLowerCase().match(/[^\s"'`.,;()[\]]+/g));
  const missing = tables.filter((name) => words.has(name.toLowerCase()) &&
                                          !columns.has(name.toLowerCase()));
  if (!missing.length) return false;
  const {results} = await run("/db/query?level=none", missing.map((name) =>
    ["SELECT name FROM pragma_table_xinfo(?)", name]));
  missing.forEach((name, i) => columns.set(name.toLowerCase(), (results[i].values ?? []).flat()));
  return true;
}

const named = (name) => (/^[a-z_]\w*$/i.test(name) ? name : quoted(name));

// The start of the word before the cursor, and the table before its dot.
function wordAtCursor() {
  const before = editor.value.slice(0, editor.selectionStart);
  const [, table, word] = before.match(/(?:([\p{L}_][\p{L}\p{N}_$]*)\.)?([\p{L}\p{N}_$]*)$/u);
  const quotes = before.replace(/--.*\n/g, "").match(/'/g) ?? [];
  return {table: table?.toLowerCase(), word, isCode: !/--.*$/.test(before) && quotes.length % 2 === 0};
}

function candidates() {
  const {table, word, isCode} = wordAtCursor();
  if (!isCode || (word.length < 2 && table === undefined)) return [];
  const isLower = word === word.toLowerCase();
  const ofTables = columns.get(table) ?? [...columns.values()].flat();
  const all = [...ofTables, ...(table === undefined ? tables : [])].map(named);
  if (table === undefined) all.push(...KEYWORDS.map((each) => (isLower ? each.toLowerCase() : each)));
  const start = word.toLowerCase();
  const fitting = all.filter((each) => each.replace('"', "").toLowerCase().startsWith(start));
  return fitting.includes(word) ? [] : [...new Set(fitting)].slice(0, SHOWN_MAX);
}

function close() {
  list.hidden = true;
  list.replaceChildren();
  choose(-1);
}

function choose(index) {
  chosen = index;
  [...list.children].forEach((each, i) => each.setAttribute("aria-selected", String(i === chosen)));
  if (chosen < 0) editor.removeAttribute("aria-activedescendant");
  else editor.setAttribute("aria-activedescendant", list.children[chosen].id);
}

function accept(text) {
  const end = editor.selectionStart;
  editor.setSelectionRange(end - wordAtCursor().word.length, end);
  document.execCommand("insertText", false, text);
  close();
}

// Puts the list below the word: a copy of the text, in a box like the editor's, shows where that is.
function place() {
  const start = editor.selectionStart - wordAtCursor().word.length;
  const mark = element("span", {}, "|");
  const copy = element("div", {class: "copy"}, editor.value.slice(0, start), mark);
  copy.style.width = `${editor.offsetWidth}px`;
  editor.after(copy);
  const top = mark.offsetTop + mark.offsetHeight - editor.scrollTop;
  list.style.top = `${Math.min(top, editor.offsetHeight)}px`;
  list.style.left = `${Math.min(mark.offsetLeft, editor.offsetWidth - list.offsetWidth)}px`;
  copy.remove();
}

function show() {
  const found = candidates();
  close();
  if (!found.length) return;
  list.append(...found.map((text, i) => element("li", {
    id: `completion${i}`, role: "option", "aria-selected": "false",
    mousedown: (event) => event.preventDefault(),  // the editor keeps the focus
    click: () => accept(text),
  }, text)));
  list.hidden = false;
  place();
}

function press(event) {
  if (list.hidden || event.ctrlKey || event.metaKey || event.altKey || event.shiftKey) return close();
  const all = list.children;
  const actions = {
    ArrowDown: () => choose((chosen + 1) % all.length),
    ArrowUp: () => choose((Math.max(chosen, 0) - 1 + all.length) % all.length),
    Tab: () => accept(all[Math.max(chosen, 0)].textContent),
    Enter: chosen < 0 ? null : () => accept(all[chosen].textContent),
    Escape: close,
  };
  const action = actions[event.key];
  if (!action) return undefined;
  event.preventDefault();
  return action();
}

// Shows what is known, and again when there is more.
async function complete() {
  if (editor.value.length > TEXT_MAX) return close();
  show();
  const waits = Boolean(reading);
  await reading;
  if ((await readColumns() || waits) && document.activeElement === editor) show();
  return undefined;
}

export function startCompletion() {
  editor.addEventListener("focus", async function read() {
    try {
      reading = readTables();
      await reading;
    } catch (error) {
      // The browser would ask for another login each time.
      if (error.status === 401) editor.removeEventListener("focus", read);
    }
    reading = null;
  });
  editor.addEventListener("blur", close);
  editor.addEventListener("click", close);
  editor.addEventListener("keydown", press);
  editor.addEventListener("input", () => complete().catch(() => {}));
}
