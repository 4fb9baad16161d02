// @ts-check
// The filters of the Data page: those that apply, and the form that adds one.

import {firstPage, goTo} from "./data_place.js";
import {NULL_TESTS, OPERATORS, PATTERNS} from "./data_select.js";
import {guessType, literal, NULL, parse} from "./data_value.js";
import {attempt, button, element} from "./page.js";

/** @import {Column, Table} from "./data_catalog.js" */
/** @import {Filter, Place} from "./data_place.js" */

/** @param {Column} column @param {string} operator @param {string} text */
function valueFor({affinity, declared}, operator, text) {
  if (NULL_TESTS.includes(operator)) return NULL;
  if (PATTERNS.includes(operator) || affinity === "text") return parse("text", text);
  // SQLite would take a year for a number, and every date in text is greater than any number.
  if (/DATE|TIMESTAMP/i.test(declared) && /^'?\d{4}'?$/.test(text.trim()))
    throw new Error("Enter a date such as 2025-01-01, or use “starts with”.");
  const [, x, content] = /^(x?)'(.*)'$/i.exec(text) ?? [];
  if (content === undefined) return parse(guessType(text, affinity), text);
  return parse(x ? "blob" : "text", content.replaceAll("''", "'"));
}

/** @param {Place} place @param {Filter} filter */
function chip(place, filter) {
  const {name, operator, value} = filter;
  const text = `${name} ${operator}${NULL_TESTS.includes(operator) ? "" : ` ${literal(value)}`}`;
  const remove = () => goTo({...firstPage(place), filters: place.filters.filter((each) => each !== filter)});
  return element(
    "span",
    {class: "chip"},
    element("bdi", {}, text),
    button("×", remove, {class: "quiet", "aria-label": `Remove the filter ${text}`, "data-focus": "filter"}),
  );
}

/** @param {Table} table @param {Place} place @param {HTMLElement} trouble @returns {HTMLElement} */
export function filtersView({columns}, place, trouble) {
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
  const submit = attempt(trouble, () => {
    const chosen = columns[column.selectedIndex];
    const filter = {
      name: chosen.name,
      operator: operator.value,
      value: valueFor(chosen, operator.value, input.value),
    };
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
    ...place.filters.map((filter) => chip(place, filter)),
  );
}
