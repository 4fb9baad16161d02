// @ts-check
// The chart of the Data page: the newest rows, or the buckets of a time range.

import {runOne} from "./api.js";
import {STYLES} from "./chart.js";
import {rangeOf, selectBuckets, TIME_RANGES} from "./data_buckets.js";
import {goTo} from "./data_place.js";
import {CHARTED_ROWS, newestOrder, selectChart} from "./data_select.js";
import {unitOf} from "./data_time.js";
import {button, count, element} from "./page.js";
import {ResultChart} from "./result_chart.js";

/** @import {Result} from "./chart_columns.js" */
/** @import {Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */

export class TableChart {
  #table;
  #place;
  #chart;
  #ranges;
  #hasBuckets = false;

  /** @param {Table} table @param {Place} place */
  constructor(table, place) {
    this.#table = table;
    this.#place = place;
    this.#chart = new ResultChart({
      keys: table.hasRowid ? [table.key[0].name] : [],
      isSparse: Boolean(table.from),
      isNewestFirst: true,
      choice: place.choice,
      onChoice: (choice) => goTo({...place, choice}),
    });
    this.#ranges = element(
      "span",
      {class: "segments", role: "group", "aria-label": "Range"},
      ...[undefined, ...Object.keys(TIME_RANGES)].map((range) =>
        button(range ? `Last ${range}` : "Newest rows", () => goTo({...place, range}), {
          "aria-pressed": String(range === place.range),
          "data-focus": `range ${range}`,
        }),
      ),
    );
    this.element = element("div", {id: "data-chart", hidden: true}, this.#ranges, this.#chart.element);
  }

  /**
   * The statement whose result `show` draws. For a range, the newest rows first tell what the columns hold.
   * @param {AbortSignal} signal
   */
  async prepare(signal) {
    const newest = selectChart(this.#table, this.#place);
    if (!this.#place.range) return newest;
    this.#chart.choose(await runOne("/db/query", newest, {signal}));
    const series = this.#chart.overTime;
    this.#hasBuckets = Boolean(series);
    if (!series) return newest;
    const {sample} = series;
    const form = typeof sample === "string" ? "text" : unitOf({type: "integer", text: String(sample)});
    // One label more than there are lines tells whether some are missing.
    return selectBuckets(this.#table, this.#place, {...series, form}, STYLES + 1);
  }

  /** @param {Result} result @returns {string | undefined} which rows it shows, unless there are none at all */
  show(result) {
    const {values: rows = []} = result;
    this.element.hidden = !rows.length && !this.#hasBuckets;
    if (this.#hasBuckets) return this.#showBuckets(rows);
    this.#chart.show(result);
    this.#ranges.hidden = !this.#chart.overTime;
    const which = rows.length < CHARTED_ROWS ? "" : newestOrder(this.#table) ? "The newest " : "The first ";
    return rows.length ? which + count(rows.length, "row") : undefined;
  }

  /** @param {any[][]} rows of `selectBuckets` */
  #showBuckets(rows) {
    const {seconds, bucket} = rangeOf(this.#place, Boolean(this.#chart.overTime?.isDay));
    const now = rows[0]?.[0];
    let odd = 0;
    const buckets = rows.map(([, time, label, ...pairs]) => {
      odd += Math.max(0, ...pairs.filter((_, i) => i % 2));
      return {time: 1000 * time, label, values: pairs.filter((_, i) => i % 2 === 0)};
    });
    const times = [1000 * (now - seconds), 1000 * now];
    this.#chart.showBuckets(buckets, {times, odd, note: `Each point is the average of all its rows in ${bucket}.`});
    return `The last ${this.#place.range}`;
  }
}
