// @ts-check
// The filters of the Data page: those that apply, the form that adds one, and the search.

import {filterValue} from "./data_filter_value.js";
import {firstPage, goTo} from "./data_place.js";
import {readContent} from "./data_rows.js";
import {NULL_TESTS, OPERATORS} from "./data_select.js";
import {timeText} from "./data_time.js";
import {literal} from "./data_value.js";
import {attempt, button, element} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Filter, Place} from "./data_place.js" */

/** @param {Place} place */
function searchView(place) {
  const input = element("input", {
    type: "search",
    value: place.search ?? "",
    "aria-label": "Search all columns",
    placeholder: "Search all columns",
    autocapitalize: "off",
    "data-focus": "search",
    // Enter sends this event, and so does the button that clears the field.
    search: () => search(),
    keydown: (/** @type {KeyboardEvent} */ {key}) => key === "Enter" && search(),
  });
  const search = () => goTo({...firstPage(place), search: input.value.trim()});
  return input;
}

/** @param {Table} table @param {Place} place @param {Filter} filter */
function chip({columns}, place, filter) {
  const {name, operator, value} = filter;
  const column = columns.find((each) => each.name === name);
  const shown = timeText(column, value) ?? literal(value);
  const text = `${name} ${operator}${NULL_TESTS.includes(operator) ? "" : ` ${shown}`}`;
  const remove = () => goTo({...firstPage(place), filters: place.filters.filter((each) => each !== filter)});
  return element(
    "span",
    {class: "chip"},
    element("bdi", {}, text),
    button("×", remove, {class: "quiet", "aria-label": `Remove the filter ${text}`, "data-focus": "filter"}),
  );
}

/** @param {Table} table @param {Place} place @param {HTMLElement} trouble @returns {HTMLElement} */
export function filtersView(table, place, trouble) {
  const {columns} = table;
  /** @param {string} label @param {string[]} names */
  const select = (label, names) =>
    element("select", {"aria-label": label}, ...names.map((name) => element("option", {}, name)));
  const column = select(
    "Column",
    columns.map(({name}) => name),
  );
  const operator = select("Comparison", OPERATORS);
  const input = element("input", {
    "aria-label": "Value",
    placeholder: "value",
    autocapitalize: "off",
    "data-focus": "filter",
  });
  const showInput = () => {
    input.disabled = NULL_TESTS.includes(operator.value);
  };
  const suggest = () => {
    operator.value = columns[column.selectedIndex].affinity === "text" ? "contains" : "=";
    showInput();
  };
  column.selectedIndex = Math.max(
    0,
    columns.findIndex(({name}) => name === place.filters.at(-1)?.name),
  );
  column.addEventListener("change", suggest);
  operator.addEventListener("change", showInput);
  suggest();
  const submit = attempt(trouble, async () => {
    const chosen = columns[column.selectedIndex];
    const {hash} = location;
    const read = () => readContent(table, chosen);
    const {isDate, ...value} = await filterValue(chosen, operator.value, input.value, read);
    const filter = {name: chosen.name, operator: operator.value, value, isDate};
    if (location.hash !== hash) return; // the user has gone on meanwhile
    goTo({...firstPage(place), filters: [...place.filters, filter]});
  });
  return element(
    "div",
    {id: "data-filters", class: "buttons"},
    element(
      "form",
      {submit, autocomplete: "off"},
      column,
      operator,
      input,
      element("button", {"data-focus": "add filter"}, "Filter"),
    ),
    ...place.filters.map((filter) => chip(table, place, filter)),
    searchView(place),
  );
}
