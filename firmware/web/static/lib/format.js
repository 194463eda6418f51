// Numbers, times and lists as people read them.

const LIST = new Intl.ListFormat("en-GB");

/** @type {(items: string[]) => string} */
export const listOf = (items) => LIST.format(items);
/** @type {(count: number, noun: string) => string} */
export const countOf = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

/**
 * A name such as board-1 keeps its small letter.
 * @type {(text: string) => string}
 */
export const capitalized = (text) =>
  text.replace(/^[a-z](?=[a-z']*([ ,]|$))/, (letter) => letter.toUpperCase());
/** @type {(text: string) => string} */
export const sentence = (text) => text && capitalized(text) + (/[.?!:]$/.test(text) ? "" : ".");

/** @param {number} bytes */
export function size(bytes) {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  const value = bytes / 1024 ** power;
  return `${Number(value.toFixed(value < 10 ? 1 : 0))} ${units[power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 60) return countOf(Math.floor(seconds), "second");
  if (seconds < 3600) return countOf(Math.floor(seconds / 60), "minute");
  if (seconds < 2 * 86400) return countOf(Math.floor(seconds / 3600), "hour");
  return countOf(Math.floor(seconds / 86400), "day");
}

/** @type {(time: string | number) => string} */
export const date = (time) => new Date(time).toLocaleDateString([], {dateStyle: "medium"});
/** @type {(time: string | number) => string} */
export const dateAndTime = (time) =>
  new Date(time).toLocaleString([], {dateStyle: "medium", timeStyle: "short"});

/** @param {string} time */
export function ago(time) {
  const seconds = (Date.now() - Date.parse(time)) / 1000;
  if (seconds < -60) return dateAndTime(time);
  return seconds < 60 ? "just now" : `${duration(seconds)} ago`;
}

/** @type {(host: string) => string} */
export const consoleURL = (host) => `https://${host.includes(":") ? `[${host}]` : host}:6446`;
