// The page about how the node and its cluster are.

import {ask, UNAUTHORIZED} from "./api.js";
import {forgetState, repeat, report, showState} from "./health.js";
import {MinutesChoice} from "./metric_chart.js";
import {byId, bytes, copyButton, count, duration, element, recall, remember, sortHeads,
  table} from "./page.js";
import {POLL_TIMEOUT, Staleness} from "./poll.js";
import {figures as chartFigures, readMetrics, showCharts} from "./status_charts.js";

const STATUS_MS = 5000;
const METRICS_MS = 2000;

const without = (tree, ...names) =>
  Object.fromEntries(Object.entries(tree ?? {}).filter(([name]) => !names.includes(name)));

const SECTIONS = {
  "HTTP": (status) => status.http,
  "Cluster": (status) => ({...status.cluster, mux: status.mux, nodes: status.store?.nodes}),
  "Raft": (status) => status.store?.raft,
  "SQLite": (status) => status.store?.sqlite3,
  "Store": (status) =>
    without(status.store, "raft", "sqlite3", "nodes", "snapshots", "snapshot_store"),
  "Snapshots": (status) =>
    ({...status.store?.snapshots, snapshot_store: status.store?.snapshot_store}),
  "OS and runtime": (status) =>
    ({os: status.os, runtime: status.runtime, node: status.node, build: status.build}),
};

let nodeStatus = null;
let nodes = [];
let sorting = {column: 0, down: false};
let metrics = {};
let chartsLoop = null;

const staleness = new Staleness("status");
const range = new MinutesChoice("status", drawCharts);

// Replaces what is shown in `place`, but not if it would stay the same, so that the focus stays where it
// is. While the user has selected its text, the page marks it as old instead.
function renew(place, ...children) {
  const selection = getSelection();
  const same = children.length === place.childNodes.length &&
    children.every((child, i) => child.isEqualNode(place.childNodes[i]));
  const isHeld = !same && !selection.isCollapsed && selection.containsNode(place, true);
  place.classList.toggle("held", isHeld);
  if (!same && !isHeld) place.replaceChildren(...children);
}

function health() {
  const reachable = nodes.filter((node) => node.reachable).length;
  if (reachable === nodes.length) return nodes.length ? `${nodes.length}, all reachable` : "";
  return element("strong", {class: "error"}, `${reachable} of ${nodes.length} reachable`);
}

// Both times are the node's, so the clock of this computer does not matter.
function lastBackup({auto_backups: backups, node}) {
  if (!backups) return "not configured";
  if (backups.newest_backup_time === undefined) return "none known";
  const error = (text) => element("strong", {class: "error"}, text);
  if (!backups.newest_backup_time) return error("none");
  const age = Math.max(0, Date.parse(node.current_time) - Date.parse(backups.newest_backup_time));
  const text = `${duration(age)} ago`;
  const verified = backups.last_verification ?? "a restore works";
  return verified === "a restore works" ? text : error(`${text}, failed its verification`);
}

// Only this node's: to ask the others needs the permission execute, which the Queue page has.
function deadLetters({http}) {
  const {dead_letters: letters, dead_letters_full: isFull} = http?.queue?._default ?? {};
  if (!letters) return letters === 0 ? "none on this node" : "";
  return element("a", {href: "#queue", class: "error"},
                 `${letters.toLocaleString("en")} on this node${isFull ? ", full" : ""}`);
}

function showFigures() {
  const {store = {}, node = {}, build = {}, cluster = {}} = nodeStatus;
  const state = store.raft?.state ?? "Starting";
  const name = [store.database !== "default" && store.database, store.node_id].filter(Boolean).join(" on ");
  byId("node-id").textContent = name;
  document.title = `${name || "rqlite"} – rqlite console`;
  showState({text: state, kind: {Leader: "good", Follower: "plain"}[state] ?? "bad"});
  const size = store.sqlite3?.db_size;
  const figures = {
    "Database size": size === undefined ? "" : bytes(size), "Dead letters": deadLetters(nodeStatus),
    "Nodes": health(), "Last backup": lastBackup(nodeStatus),
    "Raft state": state, "Leader": store.leader?.addr || "none",
    "API address": cluster.api_addr, "Raft address": store.addr,
    "Data directory": store.dir_size_friendly,
    "Uptime": duration(Date.parse(node.current_time) - Date.parse(node.start_time)),
    "Version": build.version, "Release": build.release,
  };
  renew(byId("figures"), ...Object.entries(figures).map(([name, value]) =>
    element("div", {}, element("dt", {}, name), element("dd", {}, value || "–"))));
  report("leader", store.open && !store.leader?.addr
    ? "This node knows no leader at the moment, so nothing can be written." : null);
}

function showJobs() {
  const {jobs = {}, node, store} = nodeStatus;
  const between = (from, to) => duration(Math.max(0, Date.parse(to) - Date.parse(from)));
  const rows = Object.entries(jobs).map(([name, job]) => [
    name, `in ${between(node.current_time, job.next_due)}`,
    job.last_success ? `${between(job.last_success, node.current_time)} ago` : "none on this node",
    job.rows, element("span", {class: "error"}, job.error || job.warning || "")]);
  const title = store?.raft?.state === "Leader" ? "Jobs" : "Jobs (only the leader runs them)";
  renew(byId("jobs"), ...(rows.length ? [element("h2", {}, title),
    table(["Job", "Next run", "Last success", "Rows", "Error"], rows, "Jobs")] : []));
}

// "raft.term" and its value, for each value in the tree.
function flatten(tree, path = "") {
  return Object.entries(tree ?? {}).flatMap(([name, value]) => {
    const list = Array.isArray(value) && value.every((each) => typeof each !== "object");
    if (list) return [[path + name, value.join(", ")]];
    if (value && typeof value === "object") return flatten(value, `${path}${name}.`);
    return [[path + name, value ?? ""]];
  });
}

function showSections() {
  for (const section of byId("sections").querySelectorAll("details[open]")) {
    const pick = SECTIONS[section.dataset.title];
    renew(section.lastElementChild, ...(pick ? flatten(pick(nodeStatus)).map(([name, value]) =>
      element("div", {}, element("dt", {}, name), element("dd", {}, String(value))))
      : [new Text(JSON.stringify(nodeStatus, null, 2))]));
  }
}

function makeSections() {
  const section = (title, place, ...more) => element("details", {"data-title": title,
    toggle: () => nodeStatus && showSections()}, element("summary", {}, title), ...more, place);
  byId("sections").append(
    ...Object.keys(SECTIONS).map((title) => section(title, element("dl", {class: "pairs"}))),
    section("Raw JSON", element("pre", {tabindex: "0"}),
            element("p", {}, copyButton("Copy", () => JSON.stringify(nodeStatus, null, 2)))));
}

// A link to the node's console, if its address is known.
const consoleLink = (node, text) => (/^https?:\/\//.test(node.api_addr)
  ? element("a", {href: `${node.api_addr}/console/#status`}, text) : text);

const COLUMNS = [
  ["ID", (node) => node.id],
  ["Role", (node) => element("span", {class: node.leader ? "badge good" : "badge"},
                             node.leader ? "Leader" : node.voter ? "Voter" : "Non-voter")],
  ["Reachable", (node) => (node.reachable ? "yes"
    : element("span", {class: "error"}, `no: ${node.error ?? "unknown reason"}`))],
  ["API address", (node) => consoleLink(node, node.api_addr ?? "unknown")],
  ["Raft address", (node) => node.addr],
];

function showNodes() {
  const text = (node) => {
    const value = COLUMNS[sorting.column][1](node);
    return value.textContent ?? value;
  };
  const shown = nodes.filter((node) => node.voter || byId("nonvoters").checked);
  const sorted = shown.sort((one, other) =>
    (sorting.down ? -1 : 1) * text(one).localeCompare(text(other), "en", {numeric: true}));
  const heads = sortHeads(COLUMNS.map(([name]) => name), sorting, (chosen) => {
    sorting = chosen;
    showNodes();
    byId("nodes").querySelectorAll("th button")[chosen.column].focus();
  });
  renew(byId("nodes"),
        table(heads, sorted.map((node) => COLUMNS.map(([, value]) => value(node))), "Members"));
}

async function refreshNodes() {
  nodes = JSON.parse(await ask("GET", "/nodes?ver=2&timeout=2s&nonvoters", POLL_TIMEOUT)).nodes;
  const silent = nodes.filter((node) => !node.reachable);
  report("nodes", silent.length
    ? `${silent.length} of ${count(nodes.length, "node")} cannot be reached from here: ` +
      silent.map((node) => node.id).join(", ") : null);
  showFigures();
  showNodes();
}

async function refreshStatus() {
  try {
    // At first the browser may have to ask for a login, which takes its time.
    nodeStatus = JSON.parse(await ask("GET", "/status", nodeStatus ? POLL_TIMEOUT : {}));
    showFigures();
    showJobs();
    showSections();
    // Not before: a user without the permission would be asked for two logins.
    chartsLoop ??= repeat("metrics", METRICS_MS, refreshCharts);
    if (nodeStatus.store?.open) await refreshNodes();
    staleness.succeed();
  } catch (error) {
    const isRefused = error.status === UNAUTHORIZED;
    if (nodeStatus || !isRefused) forgetState();
    staleness.fail(isRefused ? error.message : "");  // the banner has any other reason
    throw error;
  }
}

function whoKnowsTheLag() {
  if (metrics.rqlite_raft_leader) return {empty: "The leader has no other members"};
  const leader = nodes.find((node) => node.leader);
  if (!leader || leader.id === nodeStatus.store?.node_id) return {empty: "Only the leader knows"};
  return {empty: "Only the leader knows", note: element("span", {}, "See ",
    consoleLink(leader, `the console of ${leader.id}`), ".")};
}

function drawCharts() {
  if (!byId("status").hidden) showCharts(range.minutes, whoKnowsTheLag());
}

async function refreshCharts() {
  if (!nodeStatus.store?.open) return;
  metrics = await readMetrics().catch((error) => {
    staleness.fail("");
    throw error;
  });
  drawCharts();
  report("disk", metrics.rqlite_store_stalled
    ? "This node cannot store or apply entries. Its disk is probably full."
    : metrics.rqlite_store_disk_full
      ? "The disk is full: no rows can be added. Delete old rows, or enlarge the disk." : null);
  report("majority", metrics.rqlite_raft_commit_stalled
    ? "No majority of the voters stores what this leader sends: writes do not succeed." : null);
}

// Returns what opens the page with the parameters of a URL.
export function startStatus() {
  byId("charts").append(...chartFigures);
  byId("charts-heading").append(range.element);
  makeSections();
  const nonvoters = byId("nonvoters");
  nonvoters.checked = recall("nonvoters", false);
  nonvoters.addEventListener("change", () => {
    remember("nonvoters", nonvoters.checked);
    showNodes();
  });
  // Without the permission, the other pages must still learn of an outage.
  repeat("status", STATUS_MS, refreshStatus)
    .then(() => repeat("health", STATUS_MS, () => ask("GET", "/health", POLL_TIMEOUT)));
  return (parameters) => {
    range.open(parameters);
    drawCharts();
  };
}
