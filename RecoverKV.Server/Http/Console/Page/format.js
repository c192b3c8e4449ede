// Numbers and times as text. The API sends 64-bit integers as strings, which a JavaScript number would round.

const threeDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** For counts. Revisions are shown without separators, so that they can be pasted into a command. */
export const integer = value => BigInt(value).toLocaleString("en");

export const count = (value, noun) => `${integer(value)} ${noun}${BigInt(value) === 1n ? "" : "s"}`;

export const rate = value => compact.format(value < 10 ? Math.round(10 * value) / 10 : value);

export const clock = time => new Date(time).toLocaleTimeString("en-GB");

/** A local time as the command line accepts it, such as 2026-03-01 14:05:09 +01:00. */
export function dateTime(time) {
  const date = new Date(time);
  const east = -date.getTimezoneOffset();
  const offset = new Date(60_000 * Math.abs(east)).toISOString().slice(11, 16);
  return `${date.toLocaleString("sv-SE")} ${east < 0 ? "-" : "+"}${offset}`;
}

export function bytes(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
  let [size, unit] = [Number(value), 0];
  for (; size >= 1000; unit++) size /= 1024;
  return `${threeDigits.format(size)} ${units[unit]}`;
}

/** A duration in whole seconds or minutes. */
export function wholeDuration(milliseconds) {
  const seconds = Math.ceil(Number(milliseconds) / 1000);
  return duration(seconds < 120 ? 1000 * seconds : 60_000 * Math.round(seconds / 60));
}

export function duration(milliseconds) {
  const value = Number(milliseconds);
  const units = [["d", 86_400_000, 2], ["h", 3_600_000, 2], ["min", 60_000, 2], ["s", 1000, 1], ["ms", 1, 1]];
  const [name, size] = units.find(([, size, least]) => value >= least * size) ?? ["µs", 0.001];
  return value === 0 ? "0" : `${threeDigits.format(value / size)} ${name}`;
}
