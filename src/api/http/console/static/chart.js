// Line charts of the last minutes, drawn as SVG, and the parts that plots.js shares.

import {element} from "./page.js";

const HEIGHT = 132;
const LEFT = 46;  // room for the values of the axis
const TOP = 8;
const BOTTOM = 20;
export const STYLES = 6;  // in console.css
const SPANS = [1, 2, 5].map((minutes) => minutes * 60 * 1000);  // of the time axis

export function svg(tag, attributes, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return made;
}

/**
 * A line has gaps where there is no point.
 * @param {(number[] | null)[]} points x and y of each
 * @returns {string[][]} the stretches between the gaps
 */
export function runsOf(points) {
  const runs = [[]];
  for (const point of points) {
    if (point) runs.at(-1).push(point.map((each) => each.toFixed(1)).join(" "));
    else runs.push([]);
  }
  return runs.filter((run) => run.length);
}

/**
 * A point between two gaps is a dot.
 * @type {(runs: string[][]) => string}
 */
export const pathOf = (runs) =>
  runs.map((run) => `M${run.join("L")}${run.length === 1 ? "h0" : ""}`).join("");

/** @type {(name: string, value: string, style: number) => HTMLElement} */
export function legendItem(name, value, style) {
  const sample = svg("svg", {width: 18, height: 8, "aria-hidden": "true"});
  sample.append(svg("path", {class: `line style${style % STYLES}`, d: "M1 4H17"}));
  return element("li", {}, sample, element("span", {}, name), element("b", {}, value));
}

export const number = (value) =>
  value.toLocaleString("en", {notation: "compact", maximumSignificantDigits: 3});

export function seconds(value) {
  if (value === 0) return "0";
  const [scale, unit] = value < 0.001 ? [1e6, "µs"] : value < 1 ? [1e3, "ms"] : [1, "s"];
  return `${Number((value * scale).toPrecision(3))} ${unit}`;
}

// The next higher number whose half is short as well, so that the axis has values that one can read.
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 4, 6, 8, 10].find((each) => each * power >= value * 0.999) * power;
}

function ago(ms) {
  const [minutes, rest] = [Math.floor(ms / 60000), Math.round(ms % 60000 / 1000)];
  return `${minutes ? `${minutes} min ` : ""}${rest || !minutes ? `${rest} s ` : ""}ago`;
}

export class Chart {
  #title;
  #format;
  #axisMin;
  #plot = svg("svg", {role: "img", height: HEIGHT});
  #legend = element("ul", {class: "legend"});
  #when = element("small");
  #note = element("p", {class: "note"});
  #times = [];
  #lines = [];
  #pointed = null;  // the index of the point under the mouse
  #emptyText = "No data yet";
  #width = 0;  // at the last drawing

  // `unit` says what the numbers count. `axisMin` is the least value at the top of the axis, which
  // would show every little ripple as a mountain otherwise.
  constructor(title, unit, {format = number, axisMin = 2} = {}) {
    this.#title = `${title}, ${unit}`;
    this.#format = format;
    this.#axisMin = axisMin;
    this.figure = element("figure", {class: "chart"}, element("figcaption", {},
      element("strong", {}, title), " ", element("small", {}, unit), this.#when),
      this.#plot, this.#legend, this.#note);
    this.#plot.addEventListener("pointermove", (event) => this.#point(event));
    this.#plot.addEventListener("pointerleave", () => {
      this.#pointed = null;
      this.#draw();
    });
    new ResizeObserver(() => {
      if (this.#plot.clientWidth !== this.#width) this.#draw();
    }).observe(this.figure);
  }

  // `times` has the time of each point, and each line {name, values} a value or null for each.
  // `note`, a text or an element, says more below the chart; `empty` stands for missing lines.
  show(times, lines, {note = "", empty = "Nothing in the last 5 minutes"} = {}) {
    this.#times = times;
    this.#lines = lines;
    this.#note.replaceChildren(note);
    this.#draw(times.length ? empty : "No data yet");
  }

  // The time axis grows with what there is to show.
  get #span() {
    const shown = this.#times.at(-1) - this.#times[0];
    return SPANS.find((span) => span >= shown) ?? SPANS.at(-1);
  }

  #x(time) {
    const width = this.#width - LEFT - 4;
    return LEFT + width * (1 - (this.#times.at(-1) - time) / this.#span);
  }

  #point(event) {
    const at = event.clientX - this.#plot.getBoundingClientRect().left;
    const distances = this.#times.map((time) => Math.abs(this.#x(time) - at));
    this.#pointed = distances.length ? distances.indexOf(Math.min(...distances)) : null;
    this.#draw();
  }

  #draw(empty = this.#emptyText) {
    this.#emptyText = empty;
    const width = this.#plot.clientWidth;
    this.#width = width;
    if (!width) return;  // another page is shown
    const shown = this.#lines.flatMap((line) => line.values).filter((value) => value !== null);
    const top = roundUp(Math.max(this.#axisMin, ...shown));
    const y = (value) => HEIGHT - BOTTOM - (HEIGHT - TOP - BOTTOM) * (value / top);
    const parts = [];
    for (const value of [0, top / 2, top]) {
      parts.push(svg("line", {class: "grid", x1: LEFT, x2: width, y1: y(value), y2: y(value)}));
      parts.push(svg("text", {x: LEFT - 6, y: y(value) + 4, "text-anchor": "end"},
                     this.#format(value)));
    }
    parts.push(svg("text", {x: LEFT, y: HEIGHT - 4}, ago(this.#span)));
    parts.push(svg("text", {x: width - 1, y: HEIGHT - 4, "text-anchor": "end"}, "now"));
    if (shown.length) {
      this.#lines.forEach((line, i) => parts.push(...this.#drawLine(line, i, y)));
    } else {
      parts.push(svg("text", {class: "empty", x: LEFT + (width - LEFT) / 2, y: y(top / 2) - 8,
                              "text-anchor": "middle"}, empty));
    }
    const index = this.#pointed ?? this.#times.length - 1;
    if (this.#pointed !== null && this.#times[index]) {
      const x = this.#x(this.#times[index]);
      parts.push(svg("line", {class: "pointer", x1: x, x2: x, y1: TOP, y2: HEIGHT - BOTTOM}));
    }
    this.#plot.replaceChildren(...parts);
    this.#describe(index, shown.length ? "" : empty);
  }

  #drawLine(line, style, y) {
    const drawn = runsOf(line.values.map((value, i) =>
      (value === null ? null : [this.#x(this.#times[i]), y(value)])));
    const parts = [svg("path", {class: `line style${style % STYLES}`, d: pathOf(drawn)})];
    if (this.#lines.length === 1) {
      const area = drawn.map((run) =>
        `M${run[0].split(" ")[0]} ${y(0)}L${run.join("L")}V${y(0)}Z`).join("");
      parts.unshift(svg("path", {class: "area", d: area}));
    }
    return parts;
  }

  #describe(index, empty) {
    const latest = this.#times.at(-1);
    this.#when.textContent = this.#pointed === null || !this.#times[index]
      ? "" : ago(latest - this.#times[index]);
    const values = this.#lines.map((line) => {
      const value = line.values[index] ?? null;
      return [line.name, value === null ? "–" : this.#format(value)];
    });
    this.#legend.replaceChildren(...values.map(([name, value], i) => legendItem(name, value, i)));
    this.#plot.setAttribute("aria-label", `${this.#title}: ${
      empty || values.map((each) => each.join(" ")).join(", ")}`);
  }
}
