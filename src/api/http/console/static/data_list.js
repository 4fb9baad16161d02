// @ts-check
// The list of tables and views. There may be thousands, so it shows the first that match a search.

import {linkTo} from "./data_place.js";
import {stage} from "./data_stage.js";
import {count, element} from "./page.js";

/** @import {Entry} from "./data_catalog.js" */

const SHOWN_MAX = 200;

export class TableList {
  /** @type {Entry[]} */
  #entries = [];
  /** @type {string | undefined} */
  #current;
  #list = element("ul");
  #search = element("input", {
    type: "search",
    placeholder: "Find a table",
    "aria-label": "Find a table",
    input: () => this.#draw(),
  });

  element = element("aside", {id: "data-tables", "aria-label": "Tables and views"}, this.#search, this.#list);

  constructor() {
    stage.addEventListener("change", () => this.#markStaged());
    this.#search.addEventListener("keydown", (/** @type {KeyboardEvent} */ {key}) => {
      if (key === "Enter") this.#list.querySelector("a")?.click();
    });
  }

  /** @param {Entry[]} entries @param {string | undefined} current */
  show(entries, current) {
    if (entries === this.#entries && current === this.#current) return;
    const hadFocus = this.#list.contains(document.activeElement);
    this.#entries = entries;
    this.#current = current;
    this.#draw();
    const link = this.#list.querySelector("[aria-current]");
    link?.scrollIntoView({block: "nearest"});
    if (hadFocus) link?.focus();
  }

  #draw() {
    const text = this.#search.value.trim().toLowerCase();
    const found = this.#entries.filter(({name}) => name.toLowerCase().includes(text));
    const note =
      found.length > SHOWN_MAX
        ? `Search to see ${count(found.length - SHOWN_MAX, "other")}.`
        : text && !found.length
          ? "No name contains this."
          : "";
    this.#list.replaceChildren(
      ...found
        .slice(0, SHOWN_MAX)
        .map(({name, type}) =>
          element(
            "li",
            {},
            element(
              "a",
              {
                href: linkTo({table: name, filters: []}),
                title: name,
                "aria-current": name === this.#current && "true",
              },
              element("bdi", {}, name),
              type === "table" ? "" : element("small", {}, type),
            ),
          ),
        ),
      note && element("li", {}, element("small", {}, note)),
    );
    this.#markStaged();
  }

  #markStaged() {
    for (const link of this.#list.querySelectorAll("a")) {
      link.classList.toggle(
        "unsaved",
        stage.changes.some(({table}) => table.name === link.title),
      );
    }
  }
}
