// @ts-check
// The form that shows, edits or adds one row.

import {linkVia, rowName, valueView} from "./data_cell.js";
import {showDialog, troubleLine} from "./data_dialog.js";
import {fieldName, makeField} from "./data_field.js";
import {withWholeValues} from "./data_rows.js";
import {draftOf, isNew, stage} from "./data_stage.js";
import {attempt, button, bytes, confirmed, element} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Row} from "./data_rows.js" */

/** @param {Table} table @param {Row} row */
export function whyReadOnly(table, row) {
  if (stage.changeOf(row)?.action === "delete") return "This row is staged for deletion.";
  return table.whyNot[isNew(row) ? "insert" : "update"];
}

/** @param {Table} table @param {Row} row @param {(event: Event) => void} click */
function childrenView(table, row, click) {
  const links = table.children.flatMap((child) => {
    const href = linkVia(table, row.values, child);
    return href ? [element("a", {href, click}, `${child.other} (${child.to.join(", ")})`)] : [];
  });
  return links.length ? element("p", {class: "children"}, element("b", {}, "Child rows"), ...links) : "";
}

/**
 * Resolves when the form has closed.
 * @param {Table} table @param {Row} shown @param {number} [focused] a column, which is loaded whole
 */
export async function openForm(table, shown, focused) {
  const draft = draftOf(table, shown);
  const edits = new Map(draft.edits);
  let {row} = draft;
  const reason = whyReadOnly(table, row);
  const trouble = troubleLine();
  /** @type {Map<string, ReturnType<typeof makeField>>} */
  const fields = new Map();

  /** @param {number} i @returns {HTMLElement} */
  function fieldView(i) {
    const column = table.columns[i];
    const value = edits.get(column.name) ?? row.values[i];
    if (value?.size) {
      const load = button(
        `Load all ${bytes(value.size)}`,
        attempt(trouble, () => focus(i)),
        {class: "quiet"},
      );
      return element("div", {class: "field"}, element("div", {}, fieldName(column), load), valueView(value));
    }
    const field = makeField(column, value, {
      isReadOnly: Boolean(reason) || column.isGenerated,
      hasDefault: isNew(row),
    });
    fields.set(column.name, field);
    return field.element;
  }

  /** @param {number} i */
  async function focus(i) {
    if (row.values[i]?.size) {
      const [{values}] = await withWholeValues(table, [row], i);
      row = {...row, values: row.values.with(i, values[i])};
      if (!fields.has(table.columns[i].name)) body.children[i].replaceWith(fieldView(i));
    }
    body.children[i].querySelector("textarea").focus();
  }

  const keep = attempt(trouble, () => {
    for (const [name, field] of fields) {
      const value = field.read();
      if (value) edits.set(name, value);
      else edits.delete(name);
    }
    stage.edit(table, row, [...edits]);
    dialog.close();
  });

  const hasInput = () => [...fields.values()].some((field) => field.isChanged());
  const leave = attempt(trouble, (/** @type {Event} */ event) => {
    if (!hasInput()) return dialog.close();
    event.preventDefault();
    throw new Error("Stage or cancel your input first.");
  });

  const body = element(
    "div",
    {},
    ...table.columns.map((_, i) => fieldView(i)),
    childrenView(table, row, leave),
  );
  const title = isNew(row)
    ? `New row in ${table.name}`
    : [table.name, rowName(table, row)].filter(Boolean).join(": ");
  const dialog = showDialog("data-form", title, {
    body,
    trouble,
    buttons: [
      element("small", {}, reason ?? "Nothing is stored until you save."),
      button(reason ? "Close" : "Cancel", () => dialog.close()),
      reason ? "" : button("Stage", keep, {class: "main", title: "Ctrl+Enter or Cmd+Enter"}),
    ],
  });
  const closed = new Promise((resolve) => dialog.addEventListener("close", resolve));
  dialog.addEventListener("keydown", async (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && !reason) {
      event.preventDefault();
      keep(event);
    } else if (event.key === "Escape" && hasInput()) {
      event.preventDefault();
      if (await confirmed("Close the form, and lose what you have entered?", "Close the form"))
        dialog.close();
    }
  });
  if (focused === undefined) body.querySelector("textarea")?.focus();
  else attempt(trouble, () => focus(focused))(null);
  await closed;
}
