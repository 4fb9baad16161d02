// The parts of charts: SVG elements, lines with gaps, legends and short numbers.

import {element} from "./page.js";

export const STYLES = 6;  // in console.css

export function svg(tag, attributes, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return made;
}

/**
 * A line has gaps where there is no point. A point between two gaps is a dot.
 * @param {(number[] | null)[]} points x and y of each
 */
export function pathOf(points) {
  const runs = [[]];
  for (const point of points) {
    if (point) runs.at(-1).push(point.map((each) => each.toFixed(1)).join(" "));
    else runs.push([]);
  }
  return runs.filter((run) => run.length)
    .map((run) => `M${run.join("L")}${run.length === 1 ? "h0" : ""}`).join("");
}

/** @type {(name: string, value: string, style: number) => HTMLElement} */
export function legendItem(name, value, style) {
  const sample = svg("svg", {width: 18, height: 8, "aria-hidden": "true"});
  sample.append(svg("path", {class: `line style${style % STYLES}`, d: "M1 4H17"}));
  return element("li", {}, sample, element("span", {}, name), element("b", {}, value));
}

export const number = (value) =>
  value.toLocaleString("en", {notation: "compact", maximumSignificantDigits: 3});

/**
 * A fraction with four significant digits, or with all before its point. An integer keeps every digit.
 * @param {unknown} value
 */
export function rounded(value) {
  if (typeof value !== "number" || Number.isInteger(value)) return String(value ?? "NULL");
  return String(Math.abs(value) >= 1000 ? Math.round(value) : Number(value.toPrecision(4)));
}

export function seconds(value) {
  if (value === 0) return "0";
  const [scale, unit] = value < 0.001 ? [1e6, "µs"] : value < 1 ? [1e3, "ms"] : [1, "s"];
  return `${Number((value * scale).toPrecision(3))} ${unit}`;
}
