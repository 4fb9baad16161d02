// What the pages share. Text from the database only ever becomes text here, never markup.

import {isBlob, isNumber, textOf} from "./values.js";

const CHARACTERS_SHOWN_MAX = 1000;  // in a cell
const BYTES_SHOWN_MAX = 32;  // of a blob

export const byId = (id) => document.getElementById(id);

// Makes an element. An attribute that is a function listens to the event of that name.
export function element(tag, attributes = {}, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") {
      made.addEventListener(name, value);
    } else if (value !== false) {
      made.setAttribute(name, value === true ? "" : value);
    }
  }
  made.append(...children);
  return made;
}

export const button = (text, click, attributes = {}) =>
  element("button", {type: "button", click, ...attributes}, text);

// As replaceChildren(), but a child that is in its place is not moved, so that it keeps the focus. If the
// focus was in a child that goes, the place gets it.
export function arrange(place, children) {
  const hadFocus = place.contains(document.activeElement);
  for (const old of [...place.children]) if (!children.includes(old)) old.remove();
  children.forEach((child, i) => {
    if (place.children[i] !== child) place.insertBefore(child, place.children.item(i));
  });
  if (!hadFocus || place.contains(document.activeElement)) return;
  place.tabIndex = -1;
  place.focus({preventScroll: true});
}

// Without a text, it hides the place.
export function showError(place, text = "") {
  if (place.textContent !== text) place.textContent = text;  // or it would be read out each time
  place.hidden = !text;
}

// Makes a function that does what a click asks for, and shows in `place` why it failed.
export function attempt(place, work) {
  return async (event) => {
    if (event?.type === "submit") event.preventDefault();
    place.hidden = true;
    try {
      await work(event);
    } catch (error) {
      place.textContent = error.message;
      place.hidden = false;
    }
  };
}

// A button for work that must run once, on what the user saw. It ignores the second click of a double click,
// which may hit a button that has moved under the pointer, and all clicks while the work runs. It is not
// disabled meanwhile, because it would lose the focus.
export function actionButton(text, place, work, attributes = {}) {
  const made = button(text, async (event) => {
    if (event.detail > 1 || made.ariaBusy || made.ariaDisabled) return;
    made.ariaBusy = "true";
    await attempt(place, work)(event);
    made.ariaBusy = null;
  }, attributes);
  return made;
}

// Puts the choices of a page into its URL and into its tab, without a step in the browser's history.
// `choices` has texts and switches by name, or is a list of such pairs. Empty ones are left out.
export function keepInUrl(page, choices) {
  const pairs = (Array.isArray(choices) ? choices : Object.entries(choices)).filter(([, value]) => value);
  const query = pairs.map(([name, value]) => (value === true ? name : `${name}=${encodeURIComponent(value)}`));
  const hash = `#${page}${query.length ? "?" : ""}${query.join("&")}`;
  document.querySelector(`nav a[href^="#${page}"]`).href = hash;
  if (!byId(page).hidden) history.replaceState(null, "", hash);
}

export const timeOfDay = (time) => new Date(time).toLocaleTimeString("en-GB");

// Some browsers keep nothing for a page, or have no room for it. `storage` is `sessionStorage` for
// what belongs to one tab.
export function remember(name, value, storage = "localStorage") {
  try {
    window[storage].setItem(name, JSON.stringify(value));
  } catch {
    // The page works without, only not the same way next time.
  }
}

export function recall(name, otherwise, storage = "localStorage") {
  try {
    return JSON.parse(window[storage].getItem(name)) ?? otherwise;
  } catch {
    return otherwise;
  }
}

export const count = (number, one, many = `${one}s`) =>
  `${Number(number).toLocaleString("en")} ${Number(number) === 1 ? one : many}`;

export function bytes(number) {
  if (number < 1000) return count(number, "byte");
  const power = Math.min(Math.floor(Math.log10(number) / 3), 4);
  const size = (number / 1000 ** power).toLocaleString("en", {maximumSignificantDigits: 3});
  return `${size} ${["", "kB", "MB", "GB", "TB"][power]}`;
}

export function duration(ms) {
  const [days, hours, minutes] = [86400e3, 3600e3, 60e3].map((unit) => Math.floor(ms / unit));
  if (days) return `${days} d ${hours % 24} h`;
  if (hours) return `${hours} h ${minutes % 60} min`;
  return minutes ? `${minutes} min` : `${Math.floor(ms / 1000)} s`;
}

// Shows a long value as a whole.
export function openValue(value) {
  byId("value").querySelector("pre").textContent = textOf(value);
  byId("value").showModal();
}

function cell(value) {
  if (value === null) return element("td", {class: "null"}, "NULL");
  if (value instanceof Node) return element("td", {}, value);
  const whole = isBlob(value) ? value : String(value);
  const [unit, shownMax] = isBlob(value) ? ["byte", BYTES_SHOWN_MAX] : ["character", CHARACTERS_SHOWN_MAX];
  const made = element("td", isNumber(value) ? {class: "number"} : {},
                       textOf(whole.slice(0, shownMax)));
  const size = count(whole.length, unit);
  if (whole.length > shownMax) {
    made.append("… ", button(`Show all ${size}`, () => openValue(value), {class: "more"}));
  } else if (isBlob(value)) {
    made.append(" ", element("small", {}, size));
  }
  return made;
}

// The heads of a table that can be sorted: by `column`, from the lowest value, or from the highest
// if `down`. `sort` is called with what a click chooses.
export const sortHeads = (names, {column, down}, sort) => names.map((name, i) => {
  const order = i !== column ? "none" : down ? "descending" : "ascending";
  return element("th", {scope: "col", "aria-sort": order},
                 button(name, () => sort({column: i, down: i === column && !down})));
});

// A table in a box of its own, in which it scrolls if it is too wide. `heads` are texts, or elements
// of the kind th.
export function table(heads, rows, label) {
  // Above numbers, a head is on the right like them.
  const isAboveNumbers = (column) => {
    const values = rows.map((row) => row[column]).filter((value) => value !== null);
    return values.length > 0 && values.every(isNumber);
  };
  const head = element("tr", {}, ...heads.map((each, column) => {
    const made = each instanceof Node ? each : element("th", {scope: "col"}, each);
    if (isAboveNumbers(column)) made.classList.add("number");
    return made;
  }));
  const body = element("tbody", {}, ...rows.map((row) => element("tr", {}, ...row.map(cell))));
  // With the keyboard, only what has the focus can be scrolled.
  return element("div", {class: "scroll", tabindex: "0", role: "region", "aria-label": label},
                 element("table", {}, element("thead", {}, head), body));
}

// Asks before a dangerous action. `action` is the text of the button that does it.
export function confirmed(question, action) {
  const dialog = byId("confirm");
  if (dialog.open) return Promise.resolve(false);  // one answer must not start two actions
  // The dialog may have opened below the pointer, between two clicks.
  byId("agree").onclick = (event) => event.detail < 2;
  byId("question").textContent = question;
  byId("agree").textContent = action;
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), {once: true});
  });
}

// A page that came without TLS from another machine has no clipboard, but can copy what is selected.
async function copy(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const place = element("textarea");
  place.value = text;
  document.body.append(place);
  place.select();
  const done = document.execCommand("copy");
  place.remove();
  if (!done) throw new Error("This browser does not let a page copy.");
  return undefined;
}

// Has the browser save a file.
export function save(content, name) {
  const link = element("a", {href: URL.createObjectURL(content), download: name});
  link.click();
  // Some browsers begin to read it only later.
  setTimeout(() => URL.revokeObjectURL(link.href), 60000);
}

// A button that copies what `text` returns, and says so.
export function copyButton(name, text) {
  const made = button(name, async () => {
    try {
      await copy(text());
      made.textContent = "Copied";
    } catch (error) {
      made.textContent = error.message;
    }
    setTimeout(() => { made.textContent = name; }, 1500);
  });
  return made;
}
