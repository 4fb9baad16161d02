// @ts-check
// A small chart of the last minutes, for the Status page.

import {number} from "./chart.js";
import {element} from "./page.js";
import {TimePlot} from "./plots.js";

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
   * @param {number[]} times of the points, as performance.now() gives them
   * @param {{name: string, values: (number | null)[]}[]} lines
   * @param {{note?: string | HTMLElement, empty?: string}} texts below the chart, and in place of missing lines
   */
  show(times, lines, {note = "", empty = "Nothing in the last 5 minutes"} = {}) {
    const hasValues = lines.some((line) => line.values.some((value) => value !== null));
    this.#plot.element.hidden = !hasValues;
    this.#empty.hidden = hasValues;
    this.#empty.textContent = times.length ? empty : "No data yet";
    this.#note.replaceChildren(note);
    const second = (/** @type {number} */ i) => Math.round((performance.timeOrigin + times[i]) / 1000) * 1000;
    this.#plot.show(lines.map(({name, values}) => ({name, points: values.map((value, i) => ({time: second(i), value}))})));
  }
}
