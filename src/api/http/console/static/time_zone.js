// @ts-check
// Times in a zone that the user has chosen. They are milliseconds since 1970. Without a zone: UTC.

import {element} from "./page.js";

/** @type {Map<string, Intl.DateTimeFormat>} It takes long to make one. */
const formats = new Map();

/**
 * What the zone's clocks are ahead of UTC at a time.
 * @param {number} time @param {string} [zone]
 */
export function offsetAt(time, zone = "UTC") {
  const format = formats.get(zone) ?? new Intl.DateTimeFormat("en", {timeZone: zone, timeZoneName: "longOffset"});
  formats.set(zone, format);
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(time)) ?? [];
  return (sign === "-" ? -60000 : 60000) * (60 * Number(hours) + Number(minutes));
}

/**
 * Such as "2026-05-01 12:00:00".
 * @param {number} time @param {string} [zone]
 */
export const clockText = (time, zone) =>
  new Date(time + offsetAt(time, zone))
    .toISOString()
    .replace("T", " ")
    .replace(/(\.000)?Z/, "");

/**
 * A list of all zones, with UTC and the browser's own first.
 * @param {string | undefined} chosen @param {(zone: string | undefined) => void} choose
 */
export function zoneSelect(chosen = "UTC", choose) {
  const own = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zones = new Set(["UTC", own, chosen, ...Intl.supportedValuesOf("timeZone")]);
  const select = element(
    "select",
    {
      "aria-label": "Time zone",
      "data-focus": "Time zone",
      change: () => choose(select.value === "UTC" ? undefined : select.value),
    },
    ...[...zones].map((zone) => element("option", {selected: zone === chosen}, zone)),
  );
  return element("label", {}, element("small", {}, "Time zone"), " ", select);
}
