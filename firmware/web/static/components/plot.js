// A line over time. Its labels are HTML, so they keep their size at any width.

import {element} from "../lib/dom.js";
import {duration} from "../lib/format.js";
import {box, muted, strong} from "./layout.js";

const SPAN_SECONDS_MIN = 600;

/**
 * @param {{title: string, unit: string, top: number}} scale It grows beyond `top` if it must.
 * @param {(number | null)[]} values The oldest first. Null is a gap.
 * @param {number} intervalSeconds
 */
export function plot({title, unit, top: topMin}, values, intervalSeconds) {
  const known = values.filter((value) => value !== null);
  const format = (/** @type {number} */ value) => `${Number(value.toFixed(1))} ${unit}`;
  const caption = element("figcaption", {}, title,
    known.length > 0 && strong(format(known.at(-1))));
  if (!known.length) return element("figure", {}, caption, muted("There are no readings yet."));

  const top = Math.ceil(Math.max(topMin, ...known));
  const span = Math.max(SPAN_SECONDS_MIN, values.length * intervalSeconds);
  const width = 100 * intervalSeconds / span;
  let [line, area] = ["", ""];
  for (const [index, value] of values.entries()) {
    if (value === null) continue;
    const [x, y] = [100 - (values.length - index) * width, 100 - 100 * value / top];
    line += `${index > 0 && values[index - 1] !== null ? "L" : "M"}${x} ${y}h${width}`;
    area += `M${x} 100V${y}h${width}V100z`;
  }
  const range = `${format(Math.min(...known))} to ${format(Math.max(...known))}`;
  return element("figure", {}, caption,
    box("axis vertical", element("span", {}, top), element("span", {}, 0)),
    element("svg", {
      viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img",
      "aria-label": `${title}: ${range}`,
    },
    element("path", {class: "grid-line", d: "M0 0h100M0 50h100M0 100h100"}),
    element("path", {class: "area", d: area}),
    element("path", {class: "line", d: line})),
    box("axis horizontal",
      element("span", {}, `${duration(span)} ago`), element("span", {}, "now")));
}
