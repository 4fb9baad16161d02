// @ts-check
// The part of the Queue page that shows the dead letters of all members, and resends or discards them.

import {ask} from "./api.js";
import {isSelectable, letterGroups, selectionOf} from "./letter_groups.js";
import {parseLetter, statementsView} from "./letter_rows.js";
import {actionButton, arrange, byId, confirmed, count, element, table} from "./page.js";
import {POLL_TIMEOUT} from "./poll.js";

/** @import {Group} from "./letter_groups.js" */
/** @import {Letter} from "./letter_rows.js" */
/** @import {Queues} from "./queue.js" */

const LETTERS_SHOWN_MAX = 20; // of each node
/** @type {Group} */
const ALL_LETTERS = {user: "", table: "", error: "", otherError: "", rows: 0, letters: 0};

/** @type {Group | undefined} The one whose letters are listed, in place of the oldest of all. */
let chosen;
/** @type {() => Promise<void>} */
let refreshPage;
// What the two parts show. One that has not changed stays in place, and keeps the focus.
let shownSummary = "";
let shownList = "";
/** @type {Group[]} */
let groups = [];
/** @type {{node: string, last: string}[]} The number of the last letter, for each node that has some. */
let lastLetters = [];
/** @type {string[]} */
let silentNodes = [];

/**
 * Behind a load balancer, the next request may reach another node.
 * @param {string} node
 */
const lettersOf = (node) => `/db/queue/failed?node=${encodeURIComponent(node)}`;

/**
 * Why the letter should not simply be resent, if there is a reason.
 * @param {Letter} letter
 */
const riskOf = (letter) =>
  letter.may_have_been_stored
    ? "may have been stored"
    : letter.depends_on_stored && "depends on statements that are stored";

/** @param {Letter} letter */
async function resendLetter(letter) {
  const question = `Request ${letter.number} ${riskOf(letter)}. Check the database first.`;
  if (riskOf(letter) && !(await confirmed(question, "Resend it"))) return "";
  const {stored, failed, skipped} = JSON.parse(
    await ask("POST", `${lettersOf(letter.node)}&force&sequence_number=${letter.number}`),
  );
  if (skipped) throw new Error(`Request ${letter.number} is larger than the write queue.`);
  const outcome = failed ? "failed again" : "is no longer a dead letter";
  return `Request ${letter.number} ${stored ? "is stored" : outcome}.`;
}

/** @param {Letter} letter */
async function discardLetter(letter) {
  if (!(await confirmed(`Request ${letter.number} will be lost for good.`, "Discard it"))) return "";
  const {removed} = JSON.parse(await ask("DELETE", `${lettersOf(letter.node)}&sequence_number=${letter.number}`));
  return `Request ${letter.number} ${removed ? "is discarded" : "was no longer a dead letter"}.`;
}

/** @param {Record<string, number>} counts */
const resentText = ({stored = 0, failed = 0, skipped = 0}) =>
  `${count(stored, "request")} stored, ${failed} failed again, ${skipped} skipped.`;

const hasUsers = () => groups.some(({user, users}) => user || users);

/** @param {Group} group */
const describe = ({user, table: name, error}) =>
  (user ? ` of “${user}”` : hasUsers() ? " of all users" : "") +
  (name && ` for “${name}”`) +
  (error && ` with the error “${error}”`);

/**
 * @typedef {object} Selection the letters of a group that the user has seen
 * @property {{node: string, path: string, counts: Record<string, number>}[]} parts
 * @property {number} selected by the nodes' count, which may exceed that of the summary
 * @property {number} removable
 * @property {string[]} troubles with the other nodes
 */

/** @param {Record<string, number>[]} all */
function sumOf(all) {
  /** @type {Record<string, number>} */
  const sums = {};
  for (const [name, value] of all.flatMap(Object.entries)) sums[name] = (sums[name] ?? 0) + value;
  return sums;
}

/** @param {Group} group @returns {Promise<Selection>} */
async function select(group) {
  const troubles = silentNodes.map((node) => `Node ${node} does not respond, so any letters stay there.`);
  const parts = [];
  for (const {node, last} of lastLetters) {
    const path = `${lettersOf(node)}&to=${last}${selectionOf(group)}`;
    try {
      parts.push({node, path, counts: JSON.parse(await ask("GET", `${path}&count`, POLL_TIMEOUT))});
    } catch (error) {
      troubles.push(`The letters of node ${node} stay: ${/** @type {Error} */ (error).message}`);
    }
  }
  const {selected = 0, removable = 0} = sumOf(parts.map(({counts}) => counts));
  if (!selected) throw new Error(troubles.join("\n") || `There are no dead letters${describe(group)}.`);
  return {parts: parts.filter(({counts}) => counts.selected), selected, removable, troubles};
}

/**
 * Goes on after a node has failed, and then throws an error that also says what was done.
 * @param {"POST" | "DELETE"} method @param {Selection} selection
 * @param {(sums: Record<string, number>) => string} describeSums
 */
async function changeAll(method, {parts, troubles}, describeSums) {
  const done = [];
  const failures = [];
  for (const {node, path, counts} of parts) {
    try {
      done.push(JSON.parse(await ask(method, path)));
    } catch (error) {
      const {message, text} = /** @type {import("./api.js").Failure} */ (error);
      // A resend that ends early has counts beside its error.
      if (text?.startsWith('{"stored"')) done.push({...JSON.parse(text), error: 0});
      failures.push(`Up to ${count(counts.selected, "letter")} of node ${node} remain: ${message}`);
    }
  }
  const outcome = [describeSums(sumOf(done)), ...failures, ...troubles];
  if (outcome.length > 1) throw new Error(outcome.join("\n"));
  return outcome[0];
}

/** @param {Group} group */
async function resendGroup(group) {
  const selection = await select(group);
  const question = `Queue ${count(selection.selected, "dead letter")}${describe(group)} again?`;
  return (await confirmed(question, "Resend them")) ? changeAll("POST", selection, resentText) : "";
}

/**
 * `table` discards no letter that also writes to another table. A group of such letters is selected without
 * its table, if that adds no letter.
 * @param {Group} group
 */
async function selectRemovable(group) {
  const exact = await select(group);
  if (exact.removable) return exact;
  const wider = await select({...group, table: ""});
  if (!wider.removable) throw new Error("These letters have other errors, too. Correct those, and resend first.");
  if (wider.selected === exact.selected) return wider;
  throw new Error("These letters also write to other tables. Discard the other groups with this error first.");
}

/** @param {Group} group */
async function discardGroup(group) {
  const selection = await selectRemovable(group);
  const {selected, removable} = selection;
  const question = `${count(removable, "dead letter")}${describe(group)} will be lost for good.`;
  if (!(await confirmed(question, "Discard them"))) return "";
  const rest = removable < selected ? " Letters that also have another table or error stay." : "";
  return changeAll("DELETE", selection, ({removed = 0}) => `${count(removed, "dead letter")} discarded.${rest}`);
}

/** @param {Group} [group] */
async function choose(group) {
  chosen = group;
  return "";
}

/** @param {string} name @param {() => Promise<string>} work returns what to tell the user */
const action = (name, work) =>
  actionButton(name, byId("letter-trouble"), async () => {
    const outcome = /** @type {HTMLElement} */ (byId("letter-outcome"));
    outcome.replaceChildren();
    try {
      outcome.textContent = await work();
    } finally {
      refreshPage();
    }
  });

/** @param {HTMLElement[]} buttons */
const actions = (...buttons) => element("span", {class: "actions"}, ...buttons);

/** @param {string} error @param {string} [other] */
const errorsOf = (error, other) => (other ? `${error}; also: ${other}` : error);

/** @param {Group} group */
const groupRow = (group) => [
  group.user || (hasUsers() ? element("i", {}, group.users ? "all users" : "others") : ""),
  group.table,
  errorsOf(group.error, group.otherError) || element("i", {}, "all errors"),
  group.rows,
  group.letters,
  isSelectable(group)
    ? actions(
        action("Show", () => choose(group)),
        action("Resend…", () => resendGroup(group)),
        action("Discard…", () => discardGroup(group)),
      )
    : "",
];

/** @param {Queues} queues */
function showSummary(queues) {
  const full = queues.filter(([, queue]) => queue.dead_letters_full).map(([node]) => node);
  const place = /** @type {HTMLElement} */ (byId("letter-summary"));
  // While a sender keeps failing, only the counts change, and a button must stay under the pointer.
  const shape = JSON.stringify([full, groups.map((each) => selectionOf(each) + each.otherError).sort()]);
  if (shape === shownSummary) {
    for (const row of place.querySelectorAll("tbody tr")) {
      const group = groups.find((each) => selectionOf(each) === row.getAttribute("data-group"));
      row.children[3].textContent = String(group?.rows);
      row.children[4].textContent = String(group?.letters);
    }
    return;
  }
  shownSummary = shape;
  arrange(
    place,
    full.map((node) =>
      element("p", {class: "error"}, `The dead letters of node ${node} are full: it refuses failing requests.`),
    ),
  );
  if (!groups.length) return;
  place.append(
    table(["User", "Table", "Error", "Rows", "Letters", "Actions"], groups.map(groupRow), "Dead letters by error"),
    element("p", {}, action("Resend all…", () => resendGroup(ALL_LETTERS))),
  );
  place.querySelectorAll("tbody tr").forEach((row, i) => row.setAttribute("data-group", selectionOf(groups[i])));
}

/** @param {Letter} letter */
function letterRow(letter) {
  const notes = [letter.transaction && "one transaction", riskOf(letter)].filter(Boolean).join(", ");
  return [
    element("span", {}, letter.time.replace(/\.\d+/, ""), element("small", {}, letter.number)),
    letter.user ?? "",
    errorsOf(letter.error, letter.other_error) + (notes && ` (${notes})`),
    statementsView(letter),
    actions(
      action("Resend", () => resendLetter(letter)),
      action("Discard", () => discardLetter(letter)),
    ),
  ];
}

/** @param {string} node @param {number} total of all its letters */
async function letterList(node, total) {
  const selection = chosen ? selectionOf(chosen) : "";
  const text = await ask("GET", `${lettersOf(node)}&limit=${LETTERS_SHOWN_MAX}${selection}`, POLL_TIMEOUT);
  const rows = text
    .split("\n")
    .filter(Boolean)
    .map((line) => letterRow({...parseLetter(line), node}));
  if (!rows.length) return [];
  const isCut = rows.length === LETTERS_SHOWN_MAX && total > rows.length;
  const amount = isCut ? `The oldest ${rows.length} dead letters` : count(rows.length, "dead letter");
  return [
    element("h3", {}, `${amount}${chosen ? describe(chosen) : ""} on node ${node}`),
    table(["Accepted", "User", "Error", "Content", "Actions"], rows, `Dead letters of node ${node}`),
  ];
}

/** @param {Queues} queues */
async function showList(queues) {
  const selection = chosen && selectionOf(chosen);
  chosen = groups.find((each) => selectionOf(each) === selection);
  const listed = queues.filter(([, queue]) => queue.dead_letters);
  // New letters come at the end, so they change no list that is cut. The user's own actions clear this.
  const state = JSON.stringify([
    chosen && [selection, Math.min(chosen.letters, LETTERS_SHOWN_MAX * listed.length)],
    listed.map(([node, queue]) => [node, Math.min(queue.dead_letters, LETTERS_SHOWN_MAX + 1)]),
  ]);
  if (state === shownList) return;
  const lists = await Promise.all(listed.map(([node, queue]) => letterList(node, queue.dead_letters)));
  shownList = state;
  arrange(byId("letters"), [
    ...(chosen ? [element("p", {}, action("Show the letters of all groups", choose))] : []),
    ...(lists.length ? lists.flat() : [element("p", {}, "The nodes report no dead letters.")]),
  ]);
}

/** @param {Queues} queues @param {() => Promise<void>} refresh asks the nodes again */
export async function showLetters(queues, refresh) {
  refreshPage = () => {
    shownList = "";
    return refresh();
  };
  const before = groups.reduce((sum, each) => sum + each.letters, 0);
  groups = letterGroups(queues);
  lastLetters = queues
    .filter(([, queue]) => queue.dead_letters)
    .map(([node, queue]) => ({node, last: queue.last_dead_letter}));
  silentNodes = queues.filter(([, queue]) => queue.error).map(([node]) => node);
  // Somebody else has resent or discarded letters.
  if (groups.reduce((sum, each) => sum + each.letters, 0) < before) shownList = "";
  showSummary(queues);
  await showList(queues);
}
