// The page that loads a file into the database.

import {ask, errorIn, inPlainEnglish, transfer, UNAUTHORIZED} from "./api.js";
import {attempt, byId, bytes, confirmed, element} from "./page.js";

const DATABASE_HEAD = "SQLite format 3\0";

let chosen = null;  // {name, content, path, type}
let choosing;  // the file that the user has picked last
let isLoading = false;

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

// Text has no control characters, unless it begins with the mark of UTF-16.
const isBinary = (start) =>
  !/^(\xff\xfe|\xfe\xff)/.test(start) && [...start].some((each) => each < " " && !"\t\n\f\r".includes(each));

// The number of members, if the user may know it.
const countNodes = () => ask("GET", "/nodes?ver=2&nonvoters&timeout=2s").then(
  (text) => JSON.parse(text).nodes.length,
  (failure) => {
    if (failure.status !== UNAUTHORIZED) throw failure;
  });

// How a file will be loaded. Throws if it is no backup.
async function planFor(file) {
  const {name} = file;
  const content = await unpacked(file);
  const start = await startOf(content);
  const is = `${name}, ${bytes(content.size)}, is`;
  if (start === DATABASE_HEAD) {
    const nodes = await countNodes();
    const path = nodes === 1 ? "/boot" : "/db/load";
    return {name, content, path, type: "application/octet-stream",
            method: `${is} an SQLite database. It will replace the whole database ` +
              `${nodes === 1 ? "of this node" : `of all ${nodes ? `${nodes} ` : ""}nodes`}, through ${path}.`};
  }
  if (!start) throw new Error(`${name} is empty.`);
  if (/\.(csv|tsv|xlsx?|ods)(\.gz)?$/i.test(name)) {
    throw new Error(`${name} is a table, and not a database or SQL. The shell imports CSV files: .import FILE TABLE`);
  }
  if (isBinary(start)) throw new Error(`${name} is neither an SQLite database nor SQL text.`);
  return {name, content, path: "/db/load", type: "text/plain",
          method: `${is} SQL text. Its statements will be executed, through /db/load.`};
}

function showChoice(plan) {
  chosen = plan;
  byId("method").textContent = plan?.method ?? "";
  byId("load").querySelector("button").disabled = !plan || isLoading;
}

async function choose(file) {
  choosing = file;
  showChoice(null);
  if (!isLoading) byId("progress").textContent = "";
  const plan = file && await planFor(file);
  if (choosing === file) showChoice(plan);
}

// A dump has its statements in one transaction, so its last line is COMMIT.
const isCutOff = async ({content}) =>
  /^(PRAGMA foreign_keys=OFF;\s+)?BEGIN TRANSACTION;/.test(await content.slice(0, 100).text()) &&
  !/^(COMMIT|ROLLBACK);/m.test(await content.slice(-10000).text());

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
  const plan = chosen;
  if (!plan || isLoading) return;
  const question = plan.type === "text/plain" ? `Execute the statements in ${plan.name}?`
    : `Replace the whole database by ${plan.name}? What is in it now will be lost.`;
  if (!await confirmed(question, "Restore")) return;
  isLoading = true;
  showChoice(chosen);
  try {
    await upload(plan);
  } catch (error) {
    const cause = await isCutOff(plan) ? `${plan.name} is cut off: it ends before its COMMIT.` : `${plan.name}:`;
    throw new Error(`${cause} ${error.message}`, {cause: error});
  } finally {
    isLoading = false;
    showChoice(chosen);
  }
  byId("progress").replaceChildren(`Done. ${plan.name} is loaded. `, element("a", {href: "#data"}, "See the data"));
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
