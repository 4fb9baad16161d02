// @ts-check
// The filters of the Data page: those that apply, the form that adds one, and the search.

import {filterValue} from "./data_filter_value.js";
import {firstPage, goTo} from "./data_place.js";
import {readContent} from "./data_rows.js";
import {NULL_TESTS, OPERATORS} from "./data_select.js";
import {isNamedLikeTime, parseAge, timeText} from "./data_time.js";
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

/** @param {Table} table @param {Filter} filter */
function describeValue({columns}, {name, value, isTime}) {
  if (isTime && parseAge(value.text) !== undefined) return `${value.text} ago`;
  const time = isTime ? value.text : timeText(columns.find((each) => each.name === name), value);
  if (!time) return literal(value);
  return /(Z|UTC|[+-]\d\d:\d\d)$/.test(time) ? time : `${time} UTC`;
}

/** @param {Table} table @param {Place} place @param {Filter} filter */
function chip(table, place, filter) {
  const {name, operator} = filter;
  const text = `${name} ${operator}${NULL_TESTS.includes(operator) ? "" : ` ${describeValue(table, filter)}`}`;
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
    autocapitalize: "off",
    "data-focus": "filter",
  });
  const showInput = () => {
    input.disabled = NULL_TESTS.includes(operator.value);
  };
  const suggest = () => {
    const isTime = isNamedLikeTime(columns[column.selectedIndex]);
    operator.value = isTime ? "≥" : "=";
    input.placeholder = isTime ? "5m, or a date in UTC" : "value";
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
    const {isDate, isTime, ...value} = await filterValue(chosen, operator.value, input.value, read);
    // No row has exactly an age, so the user means the rows since then.
    const isSince = isTime && operator.value === "=" && parseAge(value.text) !== undefined;
    const filter = {name: chosen.name, operator: isSince ? "≥" : operator.value, value, isDate, isTime};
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
