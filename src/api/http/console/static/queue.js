// The page about this node's write queue, and the dead letters of all members.

import {ask} from "./api.js";
import {attempt, button, byId, bytes, confirmed, count, element, table, whileShown} from "./page.js";

const LETTERS_SHOWN_MAX = 50;

let listed = null;  // the queue's counts when the letters were listed

// The node writes `<` as \u003c.
const readable = (json) =>
  json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (text) => JSON.stringify(JSON.parse(text)));

// JavaScript would round the sequence number and the integers in the statements, so both stay text.
function parseLetter(line) {
  const key = ',"statements":';  // a quote inside a string is escaped, so this is the field
  const at = line.indexOf(key);
  return {...JSON.parse(`${line.slice(0, at)}}`), number: /\d+/.exec(line)[0],
          statements: readable(line.slice(at + key.length, -1))};
}

// Behind a load balancer, the next request may reach another node.
const lettersOf = (node) => `/db/queue/failed?node=${encodeURIComponent(node)}`;

// Why the letter should not simply be resent, if there is a reason.
const riskOf = (letter) => letter.may_have_been_stored ? "may have been stored" :
  letter.depends_on_stored && "depends on statements that are stored";

async function resend(letter) {
  const question = `Request ${letter.number} ${riskOf(letter)}. Check the database first.`;
  if (riskOf(letter) && !await confirmed(question, "Resend it")) return "";
  const {stored, failed, skipped} =
    JSON.parse(await ask("POST", `${lettersOf(letter.node)}&force&sequence_number=${letter.number}`));
  if (skipped) throw new Error(`Request ${letter.number} is larger than the write queue.`);
  const outcome = failed ? "failed again" : "is no longer a dead letter";
  return `Request ${letter.number} ${stored ? "is stored" : outcome}.`;
}

async function discard(letter) {
  if (!await confirmed(`Request ${letter.number} will be lost for good.`, "Discard it")) return "";
  await ask("DELETE", `${lettersOf(letter.node)}&sequence_number=${letter.number}`);
  return `Request ${letter.number} is discarded.`;
}

async function resendAll() {
  const {stored, failed, skipped} = JSON.parse(await ask("POST", "/db/queue/failed?all"));
  return `${count(stored, "request")} stored, ${failed} failed again, ${skipped} skipped.`;
}

const action = (name, work, letter) => button(name, attempt(byId("letter-trouble"), async () => {
  byId("letter-outcome").textContent = await work(letter);
  await refresh();
}));

function letterRow(letter) {
  const notes = [letter.transaction && "one transaction", riskOf(letter)].filter(Boolean).join(", ");
  return [element("span", {}, action("Resend", resend, letter), " ", action("Discard", discard, letter)),
          letter.number, letter.time.replace(/\.\d+/, ""), letter.error + (notes && ` (${notes})`),
          letter.statements];
}

// `queues` has pairs of a node's id and its state.
function showSummary(queues) {
  const rows = queues.flatMap(([node, queue]) => (queue.dead_letter_summary ?? []).map(
    (each) => [node, each.user ?? "", each.table, each.rows, each.error]));
  const warnings = queues.flatMap(([node, queue]) =>
    queue.error ? [`Node ${node} does not respond: ${queue.error}`] :
      queue.dead_letters_full ? [`The dead letters of node ${node} are full: it refuses failing requests.`] : []);
  byId("letter-summary").replaceChildren(...warnings.map((text) => element("p", {class: "error"}, text)));
  if (!rows.length) return;
  byId("letter-summary").append(table(["Node", "User", "Table", "Rows", "Error"], rows, "Dead letters by error"),
                                element("p", {}, action("Resend all", resendAll)));
}

async function letterList([node, {dead_letters: total}]) {
  const lines = (await ask("GET", `${lettersOf(node)}&limit=${LETTERS_SHOWN_MAX}`)).split("\n");
  const rows = lines.filter(Boolean).map((line) => letterRow({...parseLetter(line), node}));
  return [element("p", {}, `${rows.length < total ? `The oldest ${rows.length} of ` : ""}` +
                           `${count(total, "dead letter")} on node ${node}.`),
          table(["Actions", "Number", "Accepted", "Error", "Statements"], rows, `Dead letters of node ${node}`)];
}

async function showLetters(queues) {
  showSummary(queues);
  const lists = await Promise.all(queues.filter(([, queue]) => queue.dead_letters).map(letterList));
  byId("letters").replaceChildren(
    ...lists.length ? lists.flat() : [element("p", {}, "The nodes report no dead letters.")]);
}

async function refresh() {
  const queue = JSON.parse(await ask("GET", "/db/queue?all"));
  const spool = `${bytes(queue.spool_bytes)} of ${bytes(queue.spool_max_bytes)}`;
  byId("queue-state").replaceChildren(table(
    ["Node", "Waiting", "Backlog on disk", "In flight", "Oldest", "Spool"],
    [[queue.node, queue.depth, queue.backlog, queue.in_flight, queue.oldest_age.replace(/\.\d+/, ""),
      queue.spool_max_bytes ? spool : "disabled"]], "Write queue"));
  const queues = Object.entries({...queue.other_nodes, [queue.node]: queue}).sort();
  // A list that has not changed stays in place, and keeps the focus.
  const counts = JSON.stringify(queues.map(([node, each]) => [node, each.dead_letters, each.dead_letter_summary]));
  if (counts !== listed) await showLetters(queues);
  listed = counts;
}

// Returns what begins when the page is opened.
export const startQueue = () => whileShown("queue", refresh);
