// @ts-check
// What the user has chosen for a chart, and its form in a URL. The chart suggests the missing columns.

/**
 * @typedef {object} Choice with the names of columns
 * @property {string} [axis]
 * @property {string | null} [split] null: none
 * @property {string[]} [drawn] only with an axis
 * @property {string} [zone] of the time axis; UTC without one
 */

/** @param {Choice} choice @returns {[string, string][]} parameters of a URL */
export const parametersOf = ({axis, split, drawn = [], zone}) =>
  /** @type {[string, string][]} */ (
    [
      ["axis", axis],
      ...drawn.map((name) => ["draw", name]),
      split === null ? ["lines", "one"] : ["split", split],
      ["zone", zone],
    ].filter(([, value]) => value !== undefined)
  );

/** @param {URLSearchParams} query @returns {Choice} */
export function choiceOf(query) {
  const [axis, split, zone] = ["axis", "split", "zone"].map((name) => query.get(name) ?? undefined);
  try {
    new Intl.DateTimeFormat("en", {timeZone: zone});
  } catch (error) {
    throw new Error(`This browser does not know the time zone ${zone}.`, {cause: error});
  }
  return {axis, split: query.has("lines") ? null : split, drawn: query.getAll("draw"), zone};
}
