// The page about this node's write queue and its dead letters.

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

// Why the letter should not simply be resent, if there is a reason.
const riskOf = (letter) => letter.may_have_been_stored ? "may have been stored" :
  letter.depends_on_stored && "depends on statements that are stored";

async function resend(letter) {
  const question = `Request ${letter.number} ${riskOf(letter)}. Check the database first.`;
  if (riskOf(letter) && !await confirmed(question, "Resend it")) return "";
  const {stored, failed, skipped} =
    JSON.parse(await ask("POST", `/db/queue/failed?force&sequence_number=${letter.number}`));
  if (skipped) throw new Error(`Request ${letter.number} is larger than the write queue.`);
  const outcome = failed ? "failed again" : "is no longer a dead letter";
  return `Request ${letter.number} ${stored ? "is stored" : outcome}.`;
}

async function discard(letter) {
  if (!await confirmed(`Request ${letter.number} will be lost for good.`, "Discard it")) return "";
  await ask("DELETE", `/db/queue/failed?sequence_number=${letter.number}`);
  return `Request ${letter.number} is discarded.`;
}

function letterRow(letter) {
  const action = (name, work) => button(name, attempt(byId("letter-trouble"), async () => {
    byId("letter-outcome").textContent = await work(letter);
    await refresh();
  }));
  const notes = [letter.transaction && "one transaction", riskOf(letter)].filter(Boolean).join(", ");
  return [element("span", {}, action("Resend", resend), " ", action("Discard", discard)),
          letter.number, letter.time.replace(/\.\d+/, ""), letter.error + (notes && ` (${notes})`),
          letter.statements];
}

async function showLetters(total) {
  if (!total) return byId("letters").replaceChildren(element("p", {}, "This node has no dead letters."));
  const lines = (await ask("GET", `/db/queue/failed?limit=${LETTERS_SHOWN_MAX}`)).split("\n");
  const rows = lines.filter(Boolean).map(parseLetter).map(letterRow);
  return byId("letters").replaceChildren(
    element("p", {}, `${rows.length < total ? `The oldest ${rows.length} of ` : ""}` +
                     `${count(total, "dead letter")} on this node.`),
    table(["Actions", "Number", "Accepted", "Error", "Statements"], rows, "Dead letters"));
}

async function refresh() {
  const queue = JSON.parse(await ask("GET", "/db/queue"));
  const spool = `${bytes(queue.spool_bytes)} of ${bytes(queue.spool_max_bytes)}`;
  byId("queue-state").replaceChildren(table(
    ["Waiting", "Backlog on disk", "In flight", "Oldest", "Spool"],
    [[queue.depth, queue.backlog, queue.in_flight, queue.oldest_age.replace(/\.\d+/, ""),
      queue.spool_max_bytes ? spool : "disabled"]], "Write queue"));
  // A list that has not changed stays in place, and keeps the focus.
  const counts = `${queue.dead_letters} ${queue.failed_requests}`;
  if (counts !== listed) await showLetters(queue.dead_letters);
  listed = counts;
}

// Returns what begins when the page is opened.
export const startQueue = () => whileShown("queue", refresh);
