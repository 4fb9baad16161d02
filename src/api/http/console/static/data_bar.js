// @ts-check
// The bar below the grid: it counts the staged changes, confirms a save, and offers to undo it.

import {Failure} from "./api.js";
import {troubleLine} from "./data_dialog.js";
import {review} from "./data_review.js";
import {stage} from "./data_stage.js";
import {attempt, button, confirmed, count, element} from "./page.js";
import {previewUndoOf, sendUndo} from "./undo.js";

const CONFLICT = 409;

export class SaveBar {
  #refresh;
  #text = element("span", {role: "status"});
  #buttons = element("span", {class: "buttons"});
  #trouble = troubleLine();
  #isBusy = false; // with a review or its save
  #stagedButtons = [
    button("Discard all", () => this.#discard()),
    button("Review and save", () => this.review(), {class: "main", title: "Ctrl+S or Cmd+S"}),
  ];

  mayUndo = false;
  element = element("div", {id: "data-bar", tabindex: "-1"}, this.#text, this.#buttons, this.#trouble);

  /** @param {() => void} refresh reads the rows again */
  constructor(refresh) {
    this.#refresh = refresh;
    stage.addEventListener("change", () => this.#showStaged());
    this.#showStaged();
  }

  async review() {
    if (this.#isBusy || !stage.changes.length) return;
    this.#isBusy = true;
    const saved = await review();
    this.#isBusy = false;
    this.#refresh(); // also after a conflict
    if (!saved) return;
    const undo = button(
      "Undo",
      attempt(this.#trouble, () => this.#undo(saved.write, undo)),
      {hidden: !this.mayUndo},
    );
    this.#confirm(`Saved ${count(saved.changes, "change")} as write ${saved.write}.`, undo);
  }

  async #discard() {
    const question = stage.isSent
      ? "These changes may be stored already. Forget them without finding out?"
      : `Discard ${count(stage.changes.length, "staged change")}?`;
    if (this.#isBusy || !(await confirmed(question, "Discard"))) return;
    stage.clear();
    this.#refresh();
  }

  /** @param {string} write @param {HTMLButtonElement} undo */
  async #undo(write, undo) {
    undo.disabled = true;
    undo.textContent = "Undoing…";
    try {
      const {restored, tables = []} = await sendUndo(`/db/undo/${write}`);
      const names = tables.map((/** @type {{table: string}} */ {table}) => table).join(", ");
      this.#confirm(`Write ${write} is undone: ${count(restored, "row")} changed${names && ` in ${names}`}.`);
    } catch (error) {
      const isFinal = error instanceof Failure && error.status !== CONFLICT;
      undo.replaceWith(
        isFinal
          ? ""
          : button("Show in History", () => {
              location.hash = "history";
              previewUndoOf(write);
            }),
      );
      throw error;
    } finally {
      this.#refresh();
    }
  }

  /** @param {string} text @param {HTMLElement[]} buttons */
  #confirm(text, ...buttons) {
    if (stage.changes.length) return; // newer ones need the bar
    this.#show("saved", text, [...buttons, button("Dismiss", () => this.#showStaged(), {class: "quiet"})]);
    if (document.activeElement === document.body) this.element.focus();
  }

  #showStaged() {
    const {length} = stage.changes;
    const text = `${count(length, "staged change")}${stage.isSent ? ", perhaps already saved" : ""}`;
    this.#show("staged", length ? text : "", this.#stagedButtons);
  }

  /** @param {string} kind @param {string} text @param {HTMLElement[]} buttons */
  #show(kind, text, buttons) {
    this.element.className = kind;
    this.element.hidden = !text;
    this.#trouble.hidden = true;
    this.#text.textContent = text;
    // A click that ends an edit would be lost if its button were replaced meanwhile.
    if (this.#buttons.firstChild !== buttons[0]) this.#buttons.replaceChildren(...buttons);
  }
}
