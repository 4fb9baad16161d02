// @ts-check
// The grid's current cell: one stop for Tab, which the arrow keys move.

/** @type {Record<string, [rows: number, columns: number]>} */
const MOVES = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  Home: [0, -Infinity],
  End: [0, Infinity],
  PageUp: [-10, 0],
  PageDown: [10, 0],
};

/** @param {number} index @param {number} length */
const within = (index, length) => Math.max(0, Math.min(index, length - 1));

export class CellFocus {
  #body;
  #row = 0;
  #column = 1;
  /** @type {string | undefined} */
  #rowId;

  /** @param {HTMLTableSectionElement} body whose rows have `data-id` */
  constructor(body) {
    this.#body = body;
    body.addEventListener("focusin", ({target}) => {
      const cell = /** @type {Element} */ (target).closest("td");
      if (cell) this.#mark(cell.closest("tr")?.sectionRowIndex ?? 0, cell.cellIndex);
    });
    body.addEventListener("keydown", (event) => {
      if (!MOVES[event.key] || event.altKey || event.metaKey) return;
      event.preventDefault();
      this.move(...MOVES[event.key]);
    });
  }

  /** @param {number} rows @param {number} columns */
  move(rows, columns) {
    this.#mark(this.#row + rows, this.#column + columns)?.focus();
  }

  /**
   * Keeps the current cell in its row while `change` replaces or moves rows.
   * @param {() => void} change
   */
  keepDuring(change) {
    const hadFocus = this.#body.contains(document.activeElement);
    change();
    const index = [...this.#body.rows].findIndex(({dataset}) => dataset.id === this.#rowId);
    const cell = this.#mark(index < 0 ? this.#row : index, this.#column);
    if (hadFocus && !this.#body.contains(document.activeElement)) cell?.focus({preventScroll: true});
  }

  /** @param {number} row @param {number} column */
  #mark(row, column) {
    this.#row = within(row, this.#body.rows.length);
    const line = this.#body.rows.item(this.#row);
    if (!line) return undefined;
    this.#rowId = line.dataset.id;
    this.#column = within(column, line.cells.length);
    const cell = line.cells[this.#column];
    for (const each of this.#body.querySelectorAll('[tabindex="0"]')) each.setAttribute("tabindex", "-1");
    for (const each of [cell, ...cell.querySelectorAll("a, button")]) each.setAttribute("tabindex", "0");
    return cell;
  }
}
