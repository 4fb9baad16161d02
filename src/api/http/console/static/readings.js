// @ts-check
// Turns readings of a node's counters and gauges into the values of a chart. Without DOM or network.
//
// A reading is one of the node's own samples, which are 10 s apart, or the response to a poll. Its time is
// in milliseconds by the browser's clock.

/** @typedef {Record<string, number | undefined>} Values */
/** @typedef {{time: string, values: {timestamp: string, values: Record<string, Values>}[]}} Samples */
/** @typedef {{first: number, step: number, length: number}} Grid `first` is the start of its first step */
/** @typedef {(number | null)[]} Series a value for each step, or null if it is not known */

export const MINUTES_MAX = 30;
const SAMPLED_EVERY_MS = 10000;
const POLLED_EVERY_MS = 2000;
const APART_MS_MAX = 25000; // if two readings are further apart, the chart has a gap between them

/** @param {number} minutes @param {number} end @returns {Grid} */
export function gridOf(minutes, end) {
  const step = minutes > 5 ? SAMPLED_EVERY_MS : POLLED_EVERY_MS;
  const length = (minutes * 60000) / step;
  return {first: (Math.ceil(end / step) - length) * step, step, length};
}

/**
 * Adds up what is known.
 * @param {Series[]} all @param {Grid} grid @returns {Series}
 */
export const sumOf = (all, {length}) =>
  Array.from({length}, (_, i) =>
    all.reduce((/** @type {number | null} */ sum, each) => (each[i] === null ? sum : (sum ?? 0) + each[i]), null),
  );

export class Readings {
  /** @type {{time: number, values: Values}[]} */
  #list = [];

  get last() {
    return this.#list.at(-1);
  }

  /** Whether the node has samples of a time that the polls have missed. */
  get lacksSamples() {
    return Date.now() - (this.last?.time ?? 0) > SAMPLED_EVERY_MS;
  }

  get names() {
    return new Set(this.#list.flatMap(({values}) => Object.keys(values)));
  }

  /** @param {Values} values @param {number} time */
  add(values, time) {
    const oldest = time - MINUTES_MAX * 60000 - APART_MS_MAX;
    this.#list = this.#list.filter((each) => oldest < each.time && each.time < time);
    this.#list.push({time, values});
  }

  /**
   * Adds the samples that are newer than the last reading. It goes by their age, because the node's clock may
   * differ from the browser's.
   * @param {Samples} samples as the node has just sent them @param {(sections: Record<string, Values>) => Values} pick
   */
  addSamples({time: now, values: samples}, pick) {
    const shift = Date.now() - Date.parse(now);
    const after = (this.last?.time ?? 0) + POLLED_EVERY_MS;
    for (const {timestamp, values} of samples) {
      const time = Date.parse(timestamp) + shift;
      if (time > after) this.add(pick(values), time);
    }
  }

  /**
   * The growth of a counter in a second. It is not known across a restart, which sets the counter back.
   * @param {string} name @param {Grid} grid @returns {Series}
   */
  rates(name, grid) {
    const [grown, known] = [Array(grid.length).fill(0), Array(grid.length).fill(0)];
    for (const {i, before, after, share, overlap} of this.#overlaps(name, grid)) {
      if (after < before) continue;
      grown[i] += (after - before) * share;
      known[i] += overlap;
    }
    return known.map((ms, i) => (ms ? (1000 * grown[i]) / ms : null));
  }

  /**
   * The mean of what a histogram has counted.
   * @param {string} name @param {Grid} grid @returns {Series}
   */
  means(name, grid) {
    const sums = this.rates(`${name}_sum`, grid);
    return this.rates(`${name}_count`, grid).map((times, i) => (times ? Number(sums[i]) / times : null));
  }

  /**
   * The highest value of a gauge.
   * @param {string} name @param {Grid} grid @returns {Series}
   */
  peaks(name, grid) {
    const series = Array(grid.length).fill(null);
    for (const {i, after} of this.#overlaps(name, grid)) series[i] = Math.max(series[i] ?? after, after);
    return series;
  }

  /**
   * Each step `i` that overlaps the time between two readings, and the `share` of that time.
   * @param {string} name @param {Grid} grid
   */
  *#overlaps(name, {first, step, length}) {
    for (let n = 1; n < this.#list.length; n++) {
      const [from, to] = [this.#list[n - 1], this.#list[n]];
      const [before, after] = [from.values[name], to.values[name]];
      if (before === undefined || after === undefined || to.time - from.time > APART_MS_MAX) continue;
      const end = Math.min(Math.ceil((to.time - first) / step), length);
      for (let i = Math.max(Math.floor((from.time - first) / step), 0); i < end; i++) {
        const overlap = Math.min(to.time, first + (i + 1) * step) - Math.max(from.time, first + i * step);
        yield {i, before, after, overlap, share: overlap / (to.time - from.time)};
      }
    }
  }
}
