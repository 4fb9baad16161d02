// @ts-check
// The editors of one value: in its cell, and as a field of a row's form. Both keep the value's type.

import {PREFIX_BYTES} from "./data_sql.js";
import {inFormOf, inUnit, isNamedLikeTime, isOtherTime, parseDate, timeText, unitOfCell} from "./data_time.js";
import {asStored, booleanIn, bytesOf, formattedJson, guessType, isNumeric, parse} from "./data_value.js";
import {button, element, save} from "./page.js";

/** @import {Column} from "./data_catalog.js" */
/** @import {Value} from "./data_value.js" */

const TYPES = ["null", "integer", "real", "text", "blob"];
const LINES_MAX = 10;

/**
 * The input, or what stands for it in this column if it is a date or a boolean.
 * @param {Column} column @param {Value | undefined} old @param {string} text
 */
function converted(column, old, text) {
  const isBoolean = /^BOOL/i.test(column.declared);
  const milliseconds = isNamedLikeTime(column) ? parseDate(text) : undefined;
  const sample = old?.type === "text" && old.text ? old.text : !column.unit && column.content?.text;
  if (sample && !(old && isNumeric(old))) {
    if (milliseconds !== undefined && parseDate(sample) !== undefined) return inFormOf(text, sample);
    return (isBoolean && booleanIn(text, sample)) || text;
  }
  if (old && old.type !== "null" && !isNumeric(old)) return text;
  const unit = unitOfCell(column, old);
  if (unit && milliseconds !== undefined) return inUnit(milliseconds, unit);
  const isInteger = old?.type === "integer" || column.affinity === "integer" || isBoolean;
  return (isInteger && booleanIn(text)) || text;
}

/**
 * The value of an input whose type the user has not chosen. Throws if it does not fit.
 * @param {Column} column @param {Value | undefined} old @param {string} input
 */
function typedValue(column, old, input) {
  const text = converted(column, old, input);
  const value = asStored(parse(typeFor(column, old, text), text), column.affinity);
  const [unit, content] = [unitOfCell(column, old), column.content];
  const isText = value.type === "text" && old?.type !== "text";
  if (unit && text === input && (isText || isOtherTime(value, [unit]))) {
    throw new Error(`This column holds ${unit}. Enter a date such as 2025-01-01 12:00.`);
  }
  if (isText && content?.hasNumbers && content.text === null) throw new Error("This column holds numbers.");
  return value;
}

/**
 * The type that typing gives.
 * @param {Column} column @param {Value | undefined} old @param {string} text
 */
function typeFor({affinity, declared, content}, old, text) {
  if (!old || old.type === "null") {
    if (/BLOB/i.test(declared)) return "blob";
    // SQLite takes the text 'true' for false.
    if (/^BOOL/i.test(declared) && !content?.text) return "integer";
    return affinity === "integer" || affinity === "real" ? affinity : guessType(text, affinity);
  }
  // A column such as DECIMAL stores 10 as an integer and 9.5 as a real.
  if (affinity === "numeric" && isNumeric(old))
    return guessType(text, affinity) === "integer" ? "integer" : "real";
  return old.type;
}

/**
 * Whether one line can show and edit the value.
 * @param {Value | undefined} value
 */
export const fitsCell = (value) =>
  !value ||
  (!value.size &&
    value.text.length <= PREFIX_BYTES &&
    !["blob", "bytes"].includes(value.type) &&
    !/\p{Cc}/u.test(value.text) &&
    !formattedJson(value.text));

/**
 * Enter, Tab and leaving keep the input, and Escape drops it. An invalid input stays, with the reason.
 * @param {HTMLElement} cell @param {Column} column @param {Value | undefined} old
 * @param {{keep: (value: Value) => void, close: (step?: number) => void}} listeners
 *   `step` is how far the focus moves, unless it has left.
 */
export function editInCell(cell, column, old, {keep, close}) {
  const input = element("input", {
    "aria-label": column.name,
    value: timeText(column, old) ?? old?.text ?? "",
    spellcheck: "false",
    autocapitalize: "off",
  });
  const reason = element("small", {class: "error", role: "alert"});
  const editor = element("div", {class: "cell-editor"}, input, reason);
  let isOpen = true;
  /** @param {boolean} isKept @param {number} [step] */
  const finish = (isKept, step) => {
    if (!isOpen) return;
    try {
      if (isKept && input.value !== input.defaultValue) keep(typedValue(column, old, input.value));
    } catch (error) {
      const {message} = /** @type {Error} */ (error);
      reason.textContent = `${message} Escape cancels; the row's form has all types.`;
      reason.scrollIntoView({block: "nearest"});
      return;
    }
    isOpen = false;
    editor.remove();
    close(step);
  };
  input.addEventListener("blur", () => finish(true));
  input.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    event.stopPropagation();
    if (event.isComposing || !["Enter", "Tab", "Escape"].includes(event.key)) return;
    event.preventDefault();
    finish(event.key !== "Escape", event.key !== "Tab" ? 0 : event.shiftKey ? -1 : 1);
  });
  cell.append(editor);
  input.focus();
  input.select();
}

/** @param {Column} column */
export const fieldName = ({name, declared, isKey, notNull, isGenerated}) =>
  element(
    "span",
    {},
    element("b", {}, name),
    " ",
    element(
      "small",
      {},
      [declared, isKey && "key", notNull && "not null", isGenerated && "generated"]
        .filter(Boolean)
        .join(" · "),
    ),
  );

/**
 * A field with a choice of the type. `read` throws if it is invalid, and returns nothing for the default.
 * @param {Column} column @param {Value | undefined} old a whole value
 * @param {{isReadOnly: boolean, hasDefault: boolean}} options
 * @returns {{element: HTMLElement, isChanged: () => boolean, read: () => Value | undefined}}
 */
export function makeField(column, old, {isReadOnly, hasDefault}) {
  const oldType = old?.type ?? "default";
  const types = new Set([...(hasDefault ? ["default"] : []), ...TYPES, oldType]);
  const type = element(
    "select",
    {"aria-label": `Type of ${column.name}`, disabled: isReadOnly},
    ...[...types].map((value) =>
      element(
        "option",
        {value, selected: value === oldType},
        value === "bytes" ? "TEXT in hex" : value.toUpperCase(),
      ),
    ),
  );
  const input = element(
    "textarea",
    {"aria-label": column.name, readonly: isReadOnly, spellcheck: "false", autocapitalize: "off"},
    old?.text ?? "",
  );
  const json = element("pre", {tabindex: "0", "aria-label": `${column.name}, formatted`});
  const oldText = input.value; // in which the browser has made each line end a LF
  const lineEnds = [...new Set(old?.text.match(/\r\n?|\n/g))];
  const isChanged = () => type.value !== oldType || input.value !== oldText;
  const hasText = () => !["null", "default"].includes(type.value);
  let isTypeChosen = false;

  function show() {
    /** @type {Record<string, string>} */
    const hints = {default: column.preset ?? "default", null: "NULL", text: "empty", blob: "bytes in hex"};
    input.placeholder = hints[type.value] ?? "";
    input.rows = Math.min(
      LINES_MAX,
      input.value.split("\n", LINES_MAX).length + Math.floor(input.value.length / 60),
    );
    input.setCustomValidity("");
    const time = timeText(column, {type: /** @type {Value["type"]} */ (type.value), text: input.value});
    json.textContent = type.value === "text" ? (formattedJson(input.value) ?? "") : time ? `${time} UTC` : "";
    json.hidden = !json.textContent;
  }

  function read() {
    if (!isChanged()) return old;
    if (type.value === "default") return undefined;
    try {
      const lines = input.value.replaceAll("\n", lineEnds[0] ?? "\n");
      if (!isTypeChosen && input.value) return typedValue(column, old, lines);
      const text = isNumeric({type: type.value}) ? converted(column, old, lines) : lines;
      return asStored(parse(type.value, text), column.affinity);
    } catch (error) {
      input.setCustomValidity("invalid");
      input.focus();
      throw new Error(`${column.name}: ${/** @type {Error} */ (error).message}`, {cause: error});
    }
  }

  input.addEventListener("input", () => {
    if (!isTypeChosen) {
      type.value = input.value ? typeFor(column, old, converted(column, old, input.value)) : oldType;
    }
    show();
  });
  type.addEventListener("change", () => {
    isTypeChosen = hasText();
    input.value = hasText() ? input.value || oldText : "";
    show();
  });
  show();
  const download =
    old?.type === "blob" && old.text
      ? button("Download", () => save(new Blob([bytesOf(old.text)]), "value.bin"), {class: "quiet"})
      : "";
  const note =
    lineEnds.length > 1 && !isReadOnly
      ? element("small", {}, "The line ends differ. An edit makes them all like the first.")
      : "";
  const heading = element("div", {}, fieldName(column), download, type);
  return {element: element("div", {class: "field"}, heading, input, note, json), isChanged, read};
}
