// The page that loads a file into the database.

import {ask, errorIn, inPlainEnglish, transfer} from "./api.js";
import {attempt, byId, bytes, confirmed} from "./page.js";

const HOME_AFTER_MS = 10000;
const DATABASE_HEAD = "SQLite format 3\0";

let chosen = null;  // {name, content, path, type}

// The first bytes, each as the character with its number.
const startOf = async (blob) =>
  String.fromCharCode(...new Uint8Array(await blob.slice(0, 16).arrayBuffer()));

// The file as the server takes it: a backup may be compressed.
async function unpacked(file) {
  if (!(await startOf(file)).startsWith("\x1f\x8b")) return file;
  try {
    return await new Response(file.stream().pipeThrough(new DecompressionStream("gzip"))).blob();
  } catch {
    throw new Error(`${file.name} is compressed, and cannot be unpacked.`);
  }
}

async function choose(file) {
  const submit = byId("load").querySelector("button");
  submit.disabled = true;
  chosen = null;
  byId("method").textContent = "";
  byId("progress").textContent = "";
  if (!file) return;
  const content = await unpacked(file);
  const is = `${file.name}, ${bytes(content.size)}, is`;
  if (await startOf(content) === DATABASE_HEAD) {
    const {nodes} = JSON.parse(await ask("GET", "/nodes?ver=2&nonvoters&timeout=2s"));
    const path = nodes.length === 1 ? "/boot" : "/db/load";
    chosen = {name: file.name, content, path, type: "application/octet-stream"};
    byId("method").textContent = `${is} an SQLite database. It will replace the whole database ` +
      (nodes.length === 1 ? "of this node" : `of all ${nodes.length} nodes`) + `, through ${path}.`;
  } else if (/\.(csv|tsv|xlsx?|ods)(\.gz)?$/i.test(file.name)) {
    throw new Error(`${file.name} is a table, and not a database or SQL. The shell imports CSV files: ` +
      ".import FILE TABLE");
  } else {
    chosen = {name: file.name, content, path: "/db/load", type: "text/plain"};
    byId("method").textContent = `${is} SQL text. Its statements will be executed, through /db/load.`;
  }
  submit.disabled = false;
}

async function upload({content, path, type}) {
  const began = Date.now();
  const progress = byId("progress");
  let isSent = false;
  const clock = setInterval(() => {
    if (!isSent) return;
    progress.textContent = `Sent. Processing, ${Math.round((Date.now() - began) / 1000)} s`;
  }, 500);
  try {
    const reply = await transfer("POST", path, {body: content, type, onSent: (sent, total) => {
      isSent = sent === total;
      progress.textContent = isSent ? "Sent. Processing" : `${Math.floor(100 * sent / total)} % sent`;
    }});
    const error = errorIn(reply);
    if (error) throw new Error(inPlainEnglish(error));
  } catch (error) {
    progress.textContent = "";
    throw error;
  } finally {
    clearInterval(clock);
  }
}

async function restore() {
  const submit = byId("load").querySelector("button");
  if (!chosen || submit.disabled) return;
  const {name, type} = chosen;
  const question = type === "text/plain" ? `Execute the statements in ${name}?`
    : `Replace the whole database by ${name}? What is in it now will be lost.`;
  if (!await confirmed(question, "Restore")) return;
  submit.disabled = true;
  try {
    await upload(chosen);
  } finally {
    submit.disabled = false;
  }
  byId("progress").textContent = "Done. The status page follows in 10 seconds.";
  const home = setTimeout(() => { location.hash = "#status"; }, HOME_AFTER_MS);
  addEventListener("hashchange", () => clearTimeout(home), {once: true});
}

export function startRestore() {
  const trouble = byId("restore-trouble");
  const take = attempt(trouble, choose);
  byId("file").addEventListener("change", () => take(byId("file").files[0]));
  byId("load").addEventListener("submit", attempt(trouble, restore));
  const drop = byId("drop");
  const mark = (on) => (event) => {
    event.preventDefault();
    drop.classList.toggle("over", on);
  };
  drop.addEventListener("dragover", mark(true));
  drop.addEventListener("dragleave", mark(false));
  drop.addEventListener("drop", (event) => {
    mark(false)(event);
    take(event.dataTransfer.files[0]);
  });
}
