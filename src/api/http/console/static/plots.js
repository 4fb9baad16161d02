// @ts-check
// Draws the lines and bars of all charts. Positions and fractions are rounded.

import {legendItem, pathOf, rounded, STYLES, svg} from "./chart.js";
import {element} from "./page.js";
import {clockText, offsetAt} from "./time_zone.js";

const TOP = 10;
const BOTTOM = 24;
const RIGHT = 8;
const CHARACTER_WIDTH = 7;
const TICK_HEIGHT = 56;
const TICK_WIDTH = 100;  // the room for one time on the axis
const NEAR_SHARE = 0.01;  // of the time axis
const LABEL_CHARACTERS_MAX = 100;

const [SECOND, MINUTE, HOUR, DAY] = [1e3, 60e3, 3600e3, 86400e3];
const TIME_STEPS = [...[SECOND, MINUTE].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((n) => n * unit)),
                    ...[1, 2, 3, 6, 12].map((n) => n * HOUR)];

/** @typedef {number | import("./api.js").Digits | null} Value */
/** @typedef {{time: number, value: Value}} Point */
/** @typedef {{name: string, points: Point[]}} Line with at least one point, in the order of time */
/** @typedef {{at: number, text: string}} Tick */
/** @typedef {{zone?: string, times?: number[]}} TimeAxis it includes `times`, with or without points */
/**
 * @typedef {object} PlotOptions
 * @property {number} [height]
 * @property {string} [title] for screen readers, in place of the time
 * @property {number[]} [onAxis] values that the axis always includes
 * @property {(value: number) => string} [format] for the axis and the legend
 */

/**
 * Beyond this size, the length of an axis could be infinite.
 * @type {(value: Value) => boolean}
 */
const isDrawable = (value) => value !== null && Math.abs(Number(value)) < 1e300;

/** @type {(numbers: number[]) => number[]} */
const rangeOf = (numbers) =>
  [numbers.reduce((a, b) => Math.min(a, b)), numbers.reduce((a, b) => Math.max(a, b))];

/** @type {(text: string) => string} */
const shortened = (text) =>
  (text.length > LABEL_CHARACTERS_MAX ? `${text.slice(0, LABEL_CHARACTERS_MAX)}…` : text);

/** @type {(first: number, last: number, step: number) => number[]} */
const multiples = (first, last, step) =>
  Array.from({length: last - first + 1}, (_, i) => (first + i) * step);

/**
 * @param {number} least
 * @returns {number} the next number that is 1, 2 or 5 times a power of ten
 */
function roundStep(least) {
  const power = 10 ** Math.floor(Math.log10(least));
  return ([1, 2, 5].find((each) => each * power >= least) ?? 10) * power;
}

/**
 * @param {number[]} values
 * @param {number} stepsMax
 * @returns {Tick[]} two or more, which enclose the values
 */
function valueTicks(values, stepsMax) {
  const [low, high] = rangeOf(values.length ? values : [0]);
  const size = Math.max(-low, high);
  const margin = high - low > Math.max(size * 1e-12, 1e-300) ? 0 : Math.max(size / 10, 1);
  const step = roundStep((high - low + 2 * margin) / stepsMax);
  const notation = size >= 1e15 || step < 1e-6 ? "scientific" : step >= 1000 ? "compact" : "standard";
  return multiples(Math.floor((low - margin) / step), Math.ceil((high + margin) / step), step)
    .map((at) => ({at, text: at.toLocaleString("en", {notation, maximumSignificantDigits: 14})}));
}

/**
 * @param {number} first
 * @param {number} last
 * @param {number} ticksMax
 * @param {string} [zone]
 * @returns {Tick[]} at round times of the zone's clocks
 */
function timeTicks(first, last, ticksMax, zone) {
  const least = (last - first) / ticksMax;
  const step = TIME_STEPS.find((each) => each >= least) ?? Math.ceil(least / DAY) * DAY;
  const [from, to] = [first, last].map((time) => time + offsetAt(time, zone));
  return multiples(Math.ceil(from / step), Math.floor(Math.max(from, to) / step), step).flatMap((local) => {
    const at = local - offsetAt(local - offsetAt(local, zone), zone);
    const [date, time] = clockText(at, zone).split(" ");
    const exists = at + offsetAt(at, zone) === local;  // clocks skip an hour in spring
    const text = local % DAY === 0 ? date : time.slice(0, step < MINUTE ? 8 : 5);
    return exists && first <= at && at <= last ? [{at, text}] : [];
  });
}

/** @type {(points: Point[], time: number) => Point} */
const nearest = (points, time) =>
  points.reduce((a, b) => (Math.abs(a.time - time) < Math.abs(b.time - time) ? a : b));

/** Lines over a time axis. The legend has the last values, or those nearest to the pointer. */
export class TimePlot {
  #plot = svg("svg", {role: "img", width: "100%"});
  #options;
  #marks = svg("g", {});
  #legend = element("ul", {class: "legend"});
  /** @type {Line[]} */
  #lines = [];
  /** @type {TimeAxis} */
  #axis = {};
  /** @type {number | null} */
  #pointer = null;  // in pixels from the left
  /** @type {Record<"x" | "y" | "timeAt", (from: number) => number> | null} */
  #scale = null;

  element = element("div", {class: "time-plot"}, this.#plot, this.#legend);

  /** @param {PlotOptions} options */
  constructor(options = {}) {
    this.#options = {height: 280, onAxis: [], ...options};
    this.#plot.setAttribute("height", String(this.#options.height));
    for (const type of ["pointerdown", "pointermove", "pointerleave"]) {
      this.#plot.addEventListener(type, (/** @type {Event} */ event) => {
        const {clientX} = /** @type {PointerEvent} */ (event);
        this.#pointer = type === "pointerleave" ? null : clientX - this.#plot.getBoundingClientRect().left;
        this.#describe();
      });
    }
    // Not at once, because the legend may change the size again.
    new ResizeObserver(() => requestAnimationFrame(() => this.#draw())).observe(this.element);
  }

  /** @param {Line[]} lines @param {TimeAxis} axis */
  show(lines, axis = {}) {
    this.#axis = axis;
    this.#lines = lines;
    this.#draw();
  }

  #draw() {
    const width = this.element.clientWidth;
    const points = this.#lines.flatMap((line) => line.points);
    if (!width || !points.length) return;
    const {height, onAxis, format} = this.#options;
    const values = [...onAxis, ...points.map((point) => point.value).filter(isDrawable).map(Number)];
    const ticks = valueTicks(values, height / TICK_HEIGHT).map(({at, text}) => ({at, text: format?.(at) ?? text}));
    const [low, high] = rangeOf(ticks.map((tick) => tick.at));
    const [first, last] = rangeOf([...this.#axis.times ?? [], ...points.map((point) => point.time)]);
    const left = 10 + CHARACTER_WIDTH * Math.max(...ticks.map((tick) => tick.text.length));
    const length = width - left - RIGHT;
    this.#scale = {
      x: (time) => left + length * (last > first ? (time - first) / (last - first) : 0.5),
      y: (value) => TOP + (height - TOP - BOTTOM) * (high - value) / (high - low),
      timeAt: (pixel) => first + (last - first) * (pixel - left) / length,
    };
    const {x, y} = this.#scale;
    this.#plot.replaceChildren(
      ...ticks.flatMap(({at, text}) => [
        svg("line", {class: "grid", x1: left, x2: width - RIGHT, y1: y(at), y2: y(at)}),
        svg("text", {x: left - 6, y: y(at) + 4, "text-anchor": "end"}, text)]),
      ...timeTicks(first, last, Math.max(2, length / TICK_WIDTH), this.#axis.zone).flatMap(({at, text}) => {
        const half = text.length * CHARACTER_WIDTH / 2;
        return [svg("line", {class: "grid", x1: x(at), x2: x(at), y1: y(low), y2: y(low) + 5}),
                svg("text", {x: Math.max(half, Math.min(x(at), width - half)), y: height - 6,
                             "text-anchor": "middle"}, text)];
      }),
      ...this.#lines.map((line, i) => svg("path", {class: `line style${i % STYLES}`, d: pathOf(
        line.points.map(({time, value}) => (isDrawable(value) ? [x(time), y(Number(value))] : null)))})),
      this.#marks);
    this.#describe();
  }

  #describe() {
    if (!this.#scale) return;
    const {x, y, timeAt} = this.#scale;
    const {height, title, format} = this.#options;
    const wanted = timeAt(this.#pointer ?? this.element.clientWidth);
    const points = this.#lines.map((line) => nearest(line.points, wanted));
    const {time} = nearest(points, wanted);
    this.#marks.replaceChildren(
      this.#pointer === null ? ""
        : svg("line", {class: "pointer", x1: x(time), x2: x(time), y1: TOP, y2: height - BOTTOM}),
      ...points.map((point, i) => (isDrawable(point.value)
        ? svg("circle", {class: `style${i % STYLES}`, cx: x(point.time), cy: y(Number(point.value)), r: 3}) : "")));
    /** @type {(value: Value) => string} */
    const textOf = format ? (value) => (value === null ? "–" : format(Number(value))) : rounded;
    // A line may have ended long ago, and its value must not pass for one of this time.
    const near = Math.max(MINUTE, (timeAt(this.element.clientWidth) - timeAt(0)) * NEAR_SHARE);
    const values = points.map((point, i) => [shortened(this.#lines[i].name), textOf(point.value) +
      (Math.abs(point.time - time) > near ? ` at ${clockText(point.time, this.#axis.zone)}` : "")]);
    const when = `${clockText(time, this.#axis.zone)} ${this.#axis.zone ?? "UTC"}`;
    this.#legend.replaceChildren(...values.map(([name, value], i) => legendItem(name, value, i)),
                                 element("li", {class: "when"}, when));
    this.#plot.setAttribute("aria-label", `${title ?? when}: ${values.map((each) => each.join(" ")).join(", ")}`);
  }
}

/**
 * Horizontal bars, which leave room for the labels on a phone, too.
 * @param {string[]} names of the values in each row
 * @param {{label: string, values: Value[]}[]} rows
 * @returns {HTMLElement}
 */
export function barPlot(names, rows) {
  const [low, high] = rangeOf([0, ...rows.flatMap((row) => row.values).filter(isDrawable).map(Number)]);
  /** @type {(length: number) => string} */
  const percent = (length) => `${(100 * length / (high - low || 1)).toFixed(2)}%`;
  /** @type {(value: Value, i: number) => HTMLElement} */
  const bar = (value, i) => {
    const length = isDrawable(value) ? Number(value) : 0;
    const track = svg("svg", {width: "100%", height: 16, "aria-hidden": "true"});
    track.append(svg("rect", {class: `style${i % STYLES}`, x: percent(Math.min(length, 0) - low),
                              width: percent(Math.abs(length)), height: 16, rx: 3}));
    return element("dd", {title: names[i]}, track, element("span", {}, rounded(value)));
  };
  return element("div", {class: "bar-plot"},
    element("dl", {}, ...rows.map(({label, values}) => element("div", {},
      element("dt", {title: shortened(label)}, shortened(label)), ...values.map(bar)))),
    element("ul", {class: "legend"}, ...names.map((name, i) => legendItem(shortened(name), "", i))));
}
