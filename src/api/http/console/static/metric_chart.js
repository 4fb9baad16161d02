// @ts-check
// The small charts of the last minutes, on the Status and Queue pages.

import {number} from "./chart.js";
import {button, element, keepInUrl} from "./page.js";
import {TimePlot} from "./plots.js";
import {MINUTES_MAX} from "./readings.js";

const MINUTES = [1, 5, 15, MINUTES_MAX];

/** The buttons that choose how far the charts of a page reach back. */
export class MinutesChoice {
  minutes = MINUTES_MAX;
  #page;
  #buttons;

  /** @param {string} page whose URL holds the choice @param {() => void} onChoice */
  constructor(page, onChoice) {
    this.#page = page;
    this.#buttons = MINUTES.map((minutes) => button(`${minutes} min`, () => {
      this.#choose(minutes);
      onChoice();
    }));
    this.element = element("span", {class: "segments", role: "group", "aria-label": "Range"}, ...this.#buttons);
  }

  /** @param {string} [parameters] of the page's URL */
  open(parameters) { this.#choose(new URLSearchParams(parameters).get("minutes")); }

  /** @param {unknown} wanted anything but one of the choices stands for the longest */
  #choose(wanted) {
    this.minutes = MINUTES.find((each) => each === Number(wanted)) ?? MINUTES_MAX;
    this.#buttons.forEach((each, i) => each.setAttribute("aria-pressed", MINUTES[i] === this.minutes));
    keepInUrl(this.#page, {minutes: this.minutes !== MINUTES_MAX && this.minutes});
  }
}

export class MetricChart {
  #plot;
  #empty = element("p", {class: "empty"}, "No data yet");
  #note = element("p", {class: "note"});

  /**
   * @param {string} title
   * @param {string} unit what the numbers count
   * @param {{format?: (value: number) => string, axisMin?: number}} options `axisMin` is the least value at
   *   the top of the axis, which would otherwise show every ripple as a mountain
   */
  constructor(title, unit, {format = number, axisMin = 2} = {}) {
    this.#plot = new TimePlot({height: 132, title: `${title}, ${unit}`, onAxis: [0, axisMin], format});
    this.#plot.element.hidden = true;
    this.figure = element("figure", {class: "chart metric-chart"},
      element("figcaption", {}, element("strong", {}, title), " ", element("small", {}, unit)),
      this.#plot.element, this.#empty, this.#note);
  }

  /**
   * @param {import("./readings.js").Grid} grid
   * @param {Record<string, import("./readings.js").Series>} lines by their names
   * @param {{note?: string | HTMLElement, empty?: string}} texts below the chart, and in place of missing lines
   */
  show({first, step}, lines, {note = "", empty = "No data yet"} = {}) {
    const hasValues = Object.values(lines).flat().some((value) => value !== null);
    this.#plot.element.hidden = !hasValues;
    this.#empty.hidden = hasValues;
    this.#empty.textContent = empty;
    this.#note.replaceChildren(note);
    this.#plot.show(Object.entries(lines).map(([name, values]) =>
      ({name, points: values.map((value, i) => ({time: first + i * step, value}))})));
  }
}
