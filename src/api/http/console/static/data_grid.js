// @ts-check
// The grid: a page of rows with the staged changes on top, and the selection.

import {linkedView} from "./data_cell.js";
import {editInCell, fitsCell} from "./data_field.js";
import {CellFocus} from "./data_focus.js";
import {openForm, whyReadOnly} from "./data_form.js";
import {firstPage, goTo} from "./data_place.js";
import {withWholeValues} from "./data_rows.js";
import {draftOf, isNew, stage} from "./data_stage.js";
import {isNumeric} from "./data_value.js";
import {arrange, attempt, button, count, element} from "./page.js";

/** @import {Column, Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */
/** @import {Row} from "./data_rows.js" */

/**
 * A click sorts upwards, then downwards, then not at all.
 * @param {Column} column @param {Place} place
 */
function headOf({name, declared, affinity, isKey, isGenerated}, place) {
  const order = place.sort !== name ? "none" : place.down ? "descending" : "ascending";
  const sorted = {
    ...firstPage(place),
    sort: order === "descending" ? undefined : name,
    down: order === "ascending",
  };
  const notes = [declared.toLowerCase(), isKey && "key", isGenerated && "generated"].filter(Boolean);
  return element(
    "th",
    {scope: "col", "aria-sort": order, class: isNumeric({type: affinity}) && "number"},
    button(name, () => goTo(sorted), {"data-focus": `sort ${name}`}),
    element("small", {}, notes.join(" · ") || "any"),
  );
}

export class Grid {
  #table;
  #trouble;
  #body = element("tbody");
  #focus = new CellFocus(this.#body);
  #selectAll = element("input", {type: "checkbox", "aria-label": "Select all rows of this page"});
  #isEditing = false;
  /** @type {Row[]} */
  #rows = [];
  /** @type {Map<string, Row>} The rows as they were when the user chose them. */
  #selected = new Map();
  /** @type {Map<string, HTMLElement>} By content: a row that stays the same keeps its element. */
  #lines = new Map();

  /** @param {Table} table @param {Place} place @param {HTMLElement} trouble */
  constructor(table, place, trouble) {
    this.#table = table;
    this.#trouble = trouble;
    this.#selectAll.hidden = Boolean(table.whyNot.delete);
    this.#selectAll.addEventListener("change", () => this.#select(this.#rows, this.#selectAll.checked));
    this.deleteButton = button(
      "",
      attempt(trouble, () => this.#delete([...this.#selected.values()])),
      {class: "danger", hidden: true},
    );
    const heads = element(
      "tr",
      {},
      element("th", {"aria-label": "Row"}, this.#selectAll),
      ...table.columns.map((column) => headOf(column, place)),
    );
    this.element = element(
      "table",
      {role: "grid", "aria-label": `Rows of ${table.name}`},
      element("thead", {}, heads),
      this.#body,
    );
  }

  /**
   * Draws these rows, or the same again. Under an open editor, nothing moves.
   * @param {Row[]} [rows]
   */
  show(rows = this.#rows) {
    this.#rows = rows;
    if (this.#isEditing) return;
    const added = stage.changes.filter(
      ({action, table}) => action === "insert" && table.name === this.#table.name,
    );
    this.#lines = new Map(
      [...added.map(({row}) => row), ...rows].map((row) => {
        const change = stage.changeOf(row);
        const content = JSON.stringify([row, change?.action, change?.edits]);
        return [content, this.#lines.get(content) ?? this.#lineOf(row)];
      }),
    );
    this.#focus.keepDuring(() => arrange(this.#body, [...this.#lines.values()]));
    this.#showSelection();
  }

  /** @param {Row} row @returns {HTMLElement} */
  #lineOf(row) {
    const {columns} = this.#table;
    const change = stage.changeOf(row);
    const edits = new Map(change?.edits);
    const values = columns.map(({name}, i) => edits.get(name) ?? row.values.at(i));
    const cells = columns.map(({name, affinity}, i) => {
      const cell = element("td", {tabindex: "-1"}, linkedView(this.#table, values, i));
      cell.classList.toggle("number", isNumeric({type: affinity}));
      cell.classList.toggle("edited", edits.has(name));
      cell.addEventListener(
        "dblclick",
        attempt(this.#trouble, () => this.#edit(row, cell)),
      );
      return cell;
    });
    const keydown = (/** @type {KeyboardEvent} */ event) => this.#onKey(row, event);
    return element(
      "tr",
      {"data-id": row.id, class: change?.action ?? false, keydown},
      this.#controlsOf(row),
      ...cells,
    );
  }

  /** @param {Row} row */
  #controlsOf(row) {
    /** @param {string} sign @param {string} title @param {() => unknown} work */
    const icon = (sign, title, work) =>
      button(sign, attempt(this.#trouble, work), {
        title,
        "aria-label": title,
        class: "quiet",
        tabindex: "-1",
      });
    const change = stage.changeOf(row);
    const box = element("input", {
      type: "checkbox",
      "aria-label": "Select this row",
      tabindex: "-1",
      hidden: Boolean(this.#table.whyNot.delete),
      change: () => this.#select([row], box.checked),
    });
    return element(
      "td",
      {tabindex: "-1"},
      box,
      icon("⤢", "Open this row", () => this.#open(row)),
      change ? icon("↶", `Discard the staged ${change.action}`, () => stage.revert([row])) : "",
    );
  }

  /** @param {Row} row @param {KeyboardEvent} event */
  #onKey(row, event) {
    const cell = event.target;
    if (!(cell instanceof HTMLTableCellElement)) return;
    /** @type {Record<string, () => unknown>} */
    const actions = {
      Enter: () => this.#edit(row, cell, event.shiftKey),
      F2: () => this.#edit(row, cell),
      " ": () => this.#table.whyNot.delete ?? this.#select([row], !this.#selected.has(row.id)),
      Delete: () => this.#delete(this.#selected.size ? [...this.#selected.values()] : [row]),
    };
    if (!actions[event.key]) return;
    event.preventDefault();
    attempt(this.#trouble, actions[event.key])(event);
  }

  /** @param {Row} row @param {number} [column] */
  async #open(row, column) {
    await openForm(this.#table, row, column);
    if (document.activeElement === document.body) this.#focus.move(0, 0); // its element was replaced
  }

  /** @param {Row} shown @param {HTMLTableCellElement} cell */
  #edit(shown, cell, wantsForm = false) {
    if (this.#isEditing) return this.#body.querySelector(".cell-editor input").focus();
    const index = cell.cellIndex - 1;
    if (index < 0) return this.#open(shown);
    const column = this.#table.columns[index];
    const {row, edits} = draftOf(this.#table, shown);
    const old = new Map(edits).get(column.name) ?? row.values.at(index);
    if (wantsForm || !fitsCell(old) || column.isGenerated || whyReadOnly(this.#table, row)) {
      return this.#open(row, index);
    }
    this.#isEditing = true;
    return editInCell(cell, column, old, {
      keep: (value) => stage.edit(this.#table, row, [...new Map(edits).set(column.name, value)]),
      close: (step) => {
        this.#isEditing = false;
        if (step === undefined) {
          // Draw when the focus has arrived where the user clicked, if it arrives anywhere. The timer
          // alone can be late, and replace the cell within the second click of a double click.
          this.#body.addEventListener("focusin", () => this.show(), {once: true});
          setTimeout(() => this.show());
        } else {
          this.show();
          this.#focus.move(0, step);
        }
      },
    });
  }

  /** @param {Row[]} rows */
  async #delete(rows) {
    const table = this.#table;
    const stored = rows.filter((row) => !isNew(row)).map((row) => draftOf(table, row).row);
    if (stored.length && table.whyNot.delete) throw new Error(table.whyNot.delete);
    // A delete loses every byte, so the check for conflicts must know every byte.
    stage.delete(table, await withWholeValues(table, stored));
    stage.revert(rows.filter(isNew));
    this.#select(rows, false);
  }

  /** @param {Row[]} rows @param {boolean} isSelected */
  #select(rows, isSelected) {
    for (const row of rows) {
      if (isSelected) this.#selected.set(row.id, row);
      else this.#selected.delete(row.id);
    }
    this.#showSelection();
  }

  #showSelection() {
    const lines = [...this.#body.rows];
    for (const id of this.#selected.keys()) {
      if (!lines.some(({dataset}) => dataset.id === id)) this.#selected.delete(id);
    }
    for (const line of lines) line.querySelector("input").checked = this.#selected.has(line.dataset.id);
    const {size} = this.#selected;
    this.#selectAll.checked = size > 0 && size >= this.#rows.length;
    this.#selectAll.indeterminate = size > 0 && !this.#selectAll.checked;
    this.deleteButton.hidden = !size;
    this.deleteButton.textContent = `Delete ${count(size, "row")}`;
  }
}
