// The page about the statements that run now, and those that took longest.

import {ask} from "./api.js";
import {arrange, attempt, button, byId, count, duration, element, whileShown} from "./page.js";
import {planTree} from "./result.js";
import {explain} from "./script.js";

const SQL_SHOWN_MAX = 1000;  // characters

const shown = new Map();  // the items of both lists, so that they stay in place and keep the focus

function time(seconds) {
  if (seconds >= 60) return duration(seconds * 1000);
  return seconds < 1 ? `${Math.round(seconds * 1000)} ms` : `${Number(seconds.toPrecision(3))} s`;
}

const stopButton = (id) => button("Stop", attempt(byId("activity-trouble"), async () => {
  await ask("POST", `/activity?stop=${id}`);
  await refresh();
}));

function makeItem(sql, ...buttons) {
  const facts = element("small");
  const place = element("div", {"aria-live": "polite"});
  const plan = button("Show the plan", attempt(byId("activity-trouble"), async () => {
    place.replaceChildren(planTree((await explain(sql)).values ?? []));
  }));
  const text = sql.slice(0, SQL_SHOWN_MAX) + (sql.length > SQL_SHOWN_MAX ? "…" : "");
  return {facts, item: element("li", {}, element("code", {}, text),
                               element("p", {class: "buttons"}, facts, plan, ...buttons), place)};
}

function show(place, entries, nothing) {
  const items = entries.map(([key, facts, make]) => {
    if (!shown.has(key)) shown.set(key, make());
    const {facts: text, item} = shown.get(key);
    text.textContent = facts;
    return item;
  });
  arrange(place, items);
  if (!items.length) place.append(element("li", {}, nothing));
}

const sender = ({user, client, forwarded, mcp_tool: tool}) =>
  `${user ? `${user} at ` : ""}${client}${forwarded ? ", through that node" : ""}` +
  (tool ? `, with the MCP tool ${tool}` : "");

async function refresh() {
  const {running, slowest, applying} = JSON.parse(await ask("GET", "/activity"));
  const own = applying && running.find((each) => each.stop === applying.request);
  const writer = own ? sender(own) : applying?.user;
  const writes = (applying?.long ? [applying] : []).map((each) => [`write ${each.request}`,
    `${time(each.seconds)}, ${writer ? `${writer}, ` : ""}all other writes wait for it`,
    () => makeItem(each.sql, stopButton(each.request))]);
  const others = running.filter((each) => each !== own).map((each) => [`running ${each.id} ${each.stop}`,
    `${time(each.seconds)}, ${sender(each)}`, () => makeItem(each.sql, each.stop ? stopButton(each.stop) : "")]);
  show(byId("running"), [...writes, ...others], "No request runs on this node.");
  show(byId("slowest"), slowest.map((each) => [`slow ${each.sql}`,
    `${time(each.seconds)}, ${each.kind}, ${count(each.runs, "slow run")}, ` +
    `${time(each.total_seconds)} in all, the last one ${time(each.ended_seconds_ago)} ago`, () => makeItem(each.sql)]),
       "No statement took longer than 10 ms in the last hour.");
  for (const [key, {item}] of shown) if (!item.isConnected) shown.delete(key);
}

// Returns what begins when the page is opened.
export const startActivity = () => whileShown("activity", refresh);
