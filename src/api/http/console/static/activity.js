// The page about the statements that run now, and those that took longest.

import {ask} from "./api.js";
import {actionButton, arrange, byId, count, duration, element} from "./page.js";
import {POLL_TIMEOUT, Poll} from "./poll.js";
import {planTree} from "./result.js";
import {explain} from "./script.js";

const SQL_SHOWN_MAX = 1000;  // characters
const OUTCOME_SHOWN_MS = 30000;
const HELD_MS = 5000;
const NOT_FOUND = 404;

const trouble = byId("activity-trouble");
const poll = new Poll("activity", refresh);

function time(seconds) {
  if (seconds >= 60) return duration(seconds * 1000);
  return seconds < 1 ? `${Math.round(seconds * 1000)} ms` : `${Number(seconds.toPrecision(3))} s`;
}

// A statement in one of the lists. It stays in place while its values change, and so keeps the focus.
class Item {
  #entry;
  #code = element("code");
  #facts = element("small", {role: "status", "aria-live": "off"});
  #plan = element("div", {"aria-live": "polite"});
  #stop = actionButton("Stop", trouble, () => this.#askToStop());
  #stoppedAt = 0;

  element = element("li", {}, this.#code, element("p", {class: "buttons"},
    actionButton("Show the plan", trouble, () => this.#showPlan()), this.#stop, this.#facts), this.#plan);

  // `stop` is what /activity takes to end it, if it can be ended.
  show(entry) {
    const {sql, facts, stop} = entry;
    if (this.#stoppedAt) return;
    if (sql !== this.#entry?.sql) {
      this.#code.textContent = sql.slice(0, SQL_SHOWN_MAX) + (sql.length > SQL_SHOWN_MAX ? "…" : "");
      this.#plan.replaceChildren();
    }
    this.#entry = entry;
    this.#facts.textContent = facts;
    this.#stop.hidden = !stop;
    this.#stop.ariaDisabled = null;
    this.element.classList.remove("ended");
  }

  get showsOutcome() { return Date.now() - this.#stoppedAt < OUTCOME_SHOWN_MS; }

  end(outcome = "It has ended.") {
    if (this.#stoppedAt) return;
    this.#stop.ariaDisabled = "true";
    this.#facts.textContent = outcome;
    this.element.classList.add("ended");
  }

  async #showPlan() {
    const {sql} = this.#entry;
    const plans = await explain(sql);
    if (sql === this.#entry.sql) this.#plan.replaceChildren(...plans.map(({values = []}) => planTree(values)));
  }

  async #askToStop() {
    const {stop} = this.#entry;
    const isWrite = stop.includes(".");
    const outcome = await ask("POST", `/activity?stop=${stop}`).then(
      () => (isWrite ? "Cancelled; nothing is stored." : "Stopped."),
      (failure) => {
        if (failure.status !== NOT_FOUND) throw failure;
        return isWrite ? "It had already ended, so it may be stored." : "It had already ended.";
      });
    this.#facts.ariaLive = "polite";
    this.end(outcome);
    this.#stoppedAt = Date.now();
    poll.now();
  }
}

// The items of a list, by a key that no other statement ever has.
class List {
  #place;
  #nothing;
  #items = new Map();
  #pointedAt = 0;

  constructor(id, nothing) {
    this.#place = byId(id);
    this.#nothing = element("li", {}, nothing);
    this.#place.addEventListener("pointermove", () => { this.#pointedAt = Date.now(); });
  }

  // While the user points into the list, no item moves: a click must hit what the user saw.
  show(entries) {
    const isHeld = Date.now() - this.#pointedAt < HELD_MS;
    const listed = new Map(entries.map((entry) => [entry.key, this.#items.get(entry.key) ?? new Item()]));
    for (const entry of entries) listed.get(entry.key).show(entry);
    const kept = [...this.#items].filter(([key, item]) => listed.has(key) || isHeld || item.showsOutcome);
    for (const [key, item] of kept) if (!listed.has(key)) item.end();
    this.#items = kept.some(([key]) => !listed.has(key)) || isHeld ? new Map([...kept, ...listed]) : listed;
    arrange(this.#place, [...[...this.#items.values()].map((item) => item.element),
                          ...(listed.size ? [] : [this.#nothing])]);
  }
}

const runningList = new List("running", "No request runs on this node.");
const slowestList = new List("slowest", "No statement took longer than 10 ms in the last hour.");

const sender = ({user, client, forwarded, mcp_tool: tool}) =>
  `${user ? `${user} at ` : ""}${client}${forwarded ? ", through that node" : ""}` +
  (tool ? `, with the MCP tool ${tool}` : "");

function runningEntries({running, applying}) {
  const own = applying && running.find((each) => each.stop === applying.request);
  const entries = running.map((each) =>
    ({key: each.id, sql: each.sql, stop: each.stop, facts: `${time(each.seconds)}, ${sender(each)}`}));
  if (!applying?.long) return entries;
  const writer = own ? sender(own) : applying.user;
  return [{key: own?.id ?? applying.request, sql: applying.sql, stop: applying.request,
           facts: `${time(applying.seconds)}, ${writer ? `${writer}, ` : ""}all other writes wait for it`},
          ...entries.filter(({key}) => key !== own?.id)];
}

const slowEntry = (each) => ({key: each.sql, sql: each.sql,
  facts: `${time(each.seconds)}, ${each.kind}, ${count(each.runs, "slow run")}, ${time(each.total_seconds)} in ` +
    `all, the last one ${each.stopped ? "was stopped " : ""}${time(each.ended_seconds_ago)} ago`});

async function refresh() {
  const activity = JSON.parse(await ask("GET", "/activity", POLL_TIMEOUT));
  runningList.show(runningEntries(activity));
  slowestList.show(activity.slowest.map(slowEntry));
}

// Returns what begins when the page is opened.
export const startActivity = () => () => poll.now();
