// @ts-check
// The part of the Queue page that shows the dead letters of all members, and resends or discards them.

import {ask} from "./api.js";
import {isSelectable, letterGroups, selectionOf} from "./letter_groups.js";
import {parseLetter, statementsView} from "./letter_rows.js";
import {attempt, button, byId, confirmed, count, element, table} from "./page.js";

/** @import {Group} from "./letter_groups.js" */
/** @import {Letter} from "./letter_rows.js" */
/** @import {Queues} from "./queue.js" */

const LETTERS_SHOWN_MAX = 20; // of each node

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
  await ask("DELETE", `${lettersOf(letter.node)}&sequence_number=${letter.number}`);
  return `Request ${letter.number} is discarded.`;
}

/** @param {Record<string, number>} counts */
const resentText = ({stored, failed, skipped}) =>
  `${count(stored, "request")} stored, ${failed} failed again, ${skipped} skipped.`;

const resendAll = async () => resentText(JSON.parse(await ask("POST", "/db/queue/failed?all")));

const hasUsers = () => groups.some(({user}) => user);

/** @param {Group} group */
const describe = ({user, table: name, error}) =>
  (user ? ` of “${user}”` : hasUsers() ? " of all users" : "") +
  (name && ` for “${name}”`) +
  (error && ` with the error “${error}”`);

/**
 * Sends a request to each path, and adds up the counts of the responses.
 * @param {string} method @param {string[]} paths
 */
async function askAll(method, paths) {
  /** @type {Record<string, number>} */
  const sums = {};
  for (const path of paths) {
    const counts = JSON.parse(await ask(method, path));
    for (const name in counts) sums[name] = (sums[name] ?? 0) + counts[name];
  }
  return sums;
}

/**
 * The paths that select the group's present letters on each node, and what the nodes count there. That may
 * be more than the summary has for the group.
 * @param {Group} group
 */
async function select(group) {
  const paths = lastLetters.map(({node, last}) => `${lettersOf(node)}&to=${last}${selectionOf(group)}`);
  const {selected = 0, removable = 0} = await askAll("GET", paths.map((path) => `${path}&count`));
  if (!selected) throw new Error(`There are no dead letters${describe(group)}.`);
  return {paths, selected, removable};
}

/** @param {Group} group */
async function resendGroup(group) {
  const {paths, selected} = await select(group);
  const question = `Queue ${count(selected, "dead letter")}${describe(group)} again?`;
  return (await confirmed(question, "Resend them")) ? resentText(await askAll("POST", paths)) : "";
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
  const {paths, selected, removable} = await selectRemovable(group);
  const question = `${count(removable, "dead letter")}${describe(group)} will be lost for good.`;
  if (!(await confirmed(question, "Discard them"))) return "";
  const {removed} = await askAll("DELETE", paths);
  const rest = removable < selected ? " Letters that also have another table or error stay." : "";
  return `${count(removed, "dead letter")} discarded.${rest}`;
}

/** @param {Group} [group] */
async function choose(group) {
  chosen = group;
  return "";
}

/** @param {string} name @param {() => Promise<string>} work returns what to tell the user */
const action = (name, work) =>
  button(
    name,
    attempt(byId("letter-trouble"), async () => {
      byId("letter-outcome")?.replaceChildren(await work());
      await refreshPage();
    }),
  );

/** @param {HTMLElement[]} buttons */
const actions = (...buttons) => element("span", {class: "actions"}, ...buttons);

/** @param {string} error @param {string} [other] */
const errorsOf = (error, other) => (other ? `${error}; also: ${other}` : error);

/** @param {Group} group */
const groupRow = (group) => [
  group.user || (hasUsers() ? element("i", {}, "others") : ""),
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
  place.replaceChildren(
    ...full.map((node) =>
      element("p", {class: "error"}, `The dead letters of node ${node} are full: it refuses failing requests.`),
    ),
  );
  if (!groups.length) return;
  place.append(
    table(["User", "Table", "Error", "Rows", "Letters", "Actions"], groups.map(groupRow), "Dead letters by error"),
    element("p", {}, action("Resend all", resendAll)),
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
  const text = await ask("GET", `${lettersOf(node)}&limit=${LETTERS_SHOWN_MAX}${selection}`);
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
  byId("letters")?.replaceChildren(
    chosen ? element("p", {}, action("Show the letters of all groups", choose)) : "",
    ...(lists.length ? lists.flat() : [element("p", {}, "The nodes report no dead letters.")]),
  );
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
  // Somebody else has resent or discarded letters.
  if (groups.reduce((sum, each) => sum + each.letters, 0) < before) shownList = "";
  showSummary(queues);
  await showList(queues);
}
