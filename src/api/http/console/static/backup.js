// The page that saves a backup.

import {transfer} from "./api.js";
import {attempt, byId, bytes, save} from "./page.js";

async function saveBackup() {
  const format = byId("format").value;
  const isChecked = (name) => byId(name).checked && !byId(name).disabled;
  const tables = byId("tables").value.trim();
  const query = [`fmt=${format}`];
  if (format === "sql" && tables) query.push(`tables=${encodeURIComponent(tables)}`);
  if (isChecked("vacuum")) query.push("vacuum");
  if (isChecked("compress")) query.push("compress");
  if (isChecked("from-here")) query.push("noleader");
  const submit = byId("save").querySelector("button");
  const progress = byId("saved");
  progress.textContent = "The node prepares the backup";
  submit.disabled = true;
  try {
    const content = await transfer("GET", `/db/backup?${query.join("&")}`, {
      responseType: "blob",
      onReceived: (received) => { progress.textContent = `${bytes(received)} received`; },
    });
    const name = (format === "sql" ? "backup.sql" : "backup.sqlite3") +
      (isChecked("compress") ? ".gz" : "");
    save(content, name);
    progress.textContent = `${name}: ${bytes(content.size)}`;
  } catch (error) {
    progress.textContent = "";
    throw error;
  } finally {
    submit.disabled = false;
  }
}

export function startBackup() {
  const choose = () => {
    byId("tables").disabled = byId("format").value !== "sql";
    byId("vacuum").disabled = byId("format").value !== "binary";
  };
  choose();
  byId("format").addEventListener("change", choose);
  byId("save").addEventListener("submit", attempt(byId("backup-trouble"), saveBackup));
}
