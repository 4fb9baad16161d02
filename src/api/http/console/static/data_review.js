// @ts-check
// The dialog that shows the staged changes with their dry run. Only it has the button that saves.

import {rowName, valueView} from "./data_cell.js";
import {showDialog, troubleLine} from "./data_dialog.js";
import {readAgain} from "./data_rows.js";
import {dryRun, Rejection, saveChanges} from "./data_save.js";
import {stage} from "./data_stage.js";
import {isSame, valueIn} from "./data_value.js";
import {columnsAtStake} from "./data_write.js";
import {attempt, button, count, element} from "./page.js";
import {changesTable} from "./result.js";

/** @import {Column} from "./data_catalog.js" */
/** @import {Effects} from "./data_save.js" */
/** @import {Change, Edit} from "./data_stage.js" */
/** @import {Value} from "./data_value.js" */

const ACTIONS = /** @type {const} */ (["insert", "update", "delete"]);
const DELETED_VALUES_SHOWN = 4;
const CONTEXT = 40; // characters before a difference
const MAY_BE_NEW =
  "These values have changed since. Is it still the row that you mean? A new row can get a deleted id.";
const UNKNOWN =
  "It is unknown whether the changes were stored. “Save again” finds out, and never stores them twice.";

/**
 * A cell shows only the start of a text, so long texts begin shortly before their first difference.
 * @param {Value} old @param {Value} value @param {Column | undefined} column
 */
function differenceView(old, value, column) {
  let same = 0;
  if (old.type === "text" && value.type === "text" && !old.size && !value.size) {
    while (same < old.text.length && old.text[same] === value.text[same]) same++;
  }
  const [before, after] = [old, value].map((each) =>
    valueView(same > 2 * CONTEXT ? {...each, text: `…${each.text.slice(same - CONTEXT)}`} : each, column),
  );
  return [element("del", {}, before), " → ", after];
}

/** @param {Change} change @param {Edit[]} edits */
const editsView = ({table, row}, edits) =>
  element(
    "dl",
    {},
    ...edits.flatMap(([name, value]) => {
      const column = valueIn(table.columns, table.columns, name);
      const old = valueIn(table.columns, row.values, name);
      return [
        element("dt", {}, name),
        element("dd", {}, ...(old ? differenceView(old, value, column) : [valueView(value, column)])),
      ];
    }),
  );

/** @param {Change} change @param {() => void} discard @returns {HTMLElement} */
function changeView(change, discard) {
  const {action, table, row, edits} = change;
  const deleted = row.values
    .slice(0, DELETED_VALUES_SHOWN)
    .flatMap((value, i) => [" · ", valueView(value, table.columns[i])])
    .slice(1);
  return element(
    "li",
    {class: action},
    element(
      "div",
      {},
      element("span", {class: "badge"}, action),
      element("b", {}, table.name),
      element("small", {}, rowName(table, row)),
      button("Discard", discard, {class: "quiet"}),
    ),
    action === "delete" ? element("del", {}, ...deleted) : editsView(change, edits),
  );
}

/**
 * The values that other clients have stored in these columns of the row; nothing if it is gone.
 * @param {Change} change @param {number[]} columns @returns {Promise<Edit[] | undefined>}
 */
async function editsOfOthers({table, row}, columns) {
  const now = await readAgain(table, row);
  if (!now) return undefined;
  return columns
    .filter((i) => !isSame(now.values[i], row.values[i]))
    .map((i) => [table.columns[i].name, now.values[i]]);
}

/**
 * What the other client has done.
 * @param {Change} change @param {() => void} retry
 */
async function conflictView(change, retry) {
  const theirs = await editsOfOthers(change, columnsAtStake(change));
  if (!theirs) return element("p", {}, "The row no longer exists.");
  const names = theirs.map(([name]) => name);
  // Without this, a row with a busy counter could never be deleted.
  const accept = () => {
    stage.accept(change, names);
    retry();
  };
  const needed = columnsAtStake({...change, despite: names}).map((i) => change.table.columns[i].name);
  return element(
    "section",
    {},
    editsView(change, theirs),
    names.length && !names.some((name) => needed.includes(name))
      ? button(change.action === "delete" ? "Delete it anyway" : "Update it anyway", accept, {
          class: "danger",
        })
      : element("small", {}, "Discard your change, and make it again if it still applies."),
  );
}

/**
 * Only the user can tell a row in use from a new one with its id. So an update goes on despite the changes
 * of others only after this has shown them.
 * @param {Change} change @param {Element} item
 */
async function showEditsOfOthers(change, item) {
  const {action, table, edits} = change;
  if (action !== "update" || !table.reusesIds) return;
  const others = [...table.columns.keys()].filter((i) =>
    edits.every(([name]) => name !== table.columns[i].name),
  );
  const theirs = await editsOfOthers(change, others);
  if (!theirs?.length) return;
  item.append(element("p", {class: "cascade"}, MAY_BE_NEW), editsView(change, theirs));
  stage.accept(
    change,
    theirs.map(([name]) => name),
  );
}

/** @param {Effects} effects */
function dryRunView({changes, warnings = []}) {
  const numbers = Object.values(changes).flatMap((each) => ACTIONS.map((action) => each[action] ?? 0));
  const further = numbers.reduce((a, b) => a + b, 0) - stage.changes.length;
  return [
    element("h3", {}, "Dry run: nothing is stored yet"),
    changesTable(changes),
    further > 0
      ? element(
          "p",
          {class: "cascade"},
          `Cascades, triggers or constraints make ${count(further, "more change")}.`,
        )
      : "",
    ...warnings.map((text) => element("p", {class: "cascade"}, text)),
  ];
}

/** Resolves to what was saved, when the dialog has closed. */
export async function review() {
  const list = element("ul");
  const effects = element("div", {role: "status"});
  const body = element("fieldset", {}, effects, list);
  const trouble = troubleLine();
  /** @type {{write: string, changes: number} | undefined} */
  let saved;
  let saving = Promise.resolve();
  let shownCounts = "";

  /** @param {Effects} counts */
  function showCounts(counts) {
    shownCounts = JSON.stringify(counts);
    effects.replaceChildren(...dryRunView(counts));
    save.disabled = false;
  }

  /** @param {Rejection} rejection */
  async function showRejection({change, message, isConflict}) {
    const item = change && list.children[stage.changes.indexOf(change)];
    if (!item) return;
    item.append(element("p", {class: "error"}, message));
    if (isConflict) item.append(await conflictView(change, preview).catch(() => ""));
    item.scrollIntoView({block: "nearest"});
  }

  /**
   * The changes cannot be discarded meanwhile.
   * @param {string} text @param {() => Promise<void>} work
   */
  const step = (text, work) =>
    attempt(trouble, async () => {
      body.disabled = save.disabled = true;
      effects.replaceChildren(element("p", {}, text));
      try {
        await work();
      } catch (error) {
        effects.replaceChildren();
        if (error instanceof Rejection) await showRejection(error);
        throw new Error(
          `${/** @type {Error} */ (error).message}\n${stage.isSent ? UNKNOWN : "Nothing was stored."}`,
          {cause: error},
        );
      } finally {
        body.disabled = stage.isSent;
        save.textContent = stage.isSent ? "Save again" : "Save";
        if (stage.isSent) save.disabled = false;
        if (!dialog.contains(document.activeElement)) close.focus();
      }
    })(null);

  const preview = () =>
    step("Making a dry run…", async () => {
      list.replaceChildren(
        ...stage.changes.map((change) =>
          changeView(change, () => {
            stage.revert([change.row]);
            if (stage.changes.length) preview();
            else dialog.close();
          }),
        ),
      );
      if (stage.isSent) throw new Error("The last save has no response.");
      await Promise.all(stage.changes.map((change, i) => showEditsOfOthers(change, list.children[i])));
      showCounts(await dryRun());
    });

  const save = button(
    "Save",
    () => {
      saving = step("Saving…", async () => {
        // While the dialog was open, another client may have added rows that a cascade would reach.
        const counts = stage.isSent ? undefined : await dryRun();
        if (counts && JSON.stringify(counts) !== shownCounts) {
          showCounts(counts);
          effects.append(element("p", {class: "error"}, "These numbers have changed. Check them again."));
          return;
        }
        saved = {changes: stage.changes.length, write: await saveChanges()};
        dialog.close();
      });
    },
    {class: "main"},
  );
  const close = button("Close", () => dialog.close());
  const dialog = showDialog("data-review", "Review the changes", {
    body,
    trouble,
    buttons: [element("small", {}, "One write stores all changes, or none."), close, save],
  });
  preview();
  await new Promise((resolve) => dialog.addEventListener("close", resolve));
  await saving;
  return saved;
}
