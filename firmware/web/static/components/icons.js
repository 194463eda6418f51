// Line icons on a grid of 24 by 24. Text always says the same, so screen readers skip them.

import {element} from "../lib/dom.js";

const RING = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18";
const PATHS = {
  logo: "M12 5 4 19h16zM12 3a2 2 0 1 0 .01 0M4 17a2 2 0 1 0 .01 0M20 17a2 2 0 1 0 .01 0",
  overview: "M3 11l9-8 9 8M5 10v10h5v-6h4v6h5V10",
  applications: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z",
  boards: "M6 6h12v12H6zM10 10h4v4h-4zM9 3v3m6-3v3M9 18v3m6-3v3M3 9h3m-3 6h3m12-6h3m-3 6h3",
  workloads: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  backups: "M3 4h18v5H3zM5 9v11h14V9M10 13h4",
  alerts: "M4 17h16l-2-3V9A6 6 0 0 0 6 9v5zM10 21h4",
  network: `${RING}M3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18`,
  access: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2",
  settings: "M4 6h16M4 12h16M4 18h16M9 4v4m7 2v4m-8 2v4",
  updates: "M12 3v12m-5-5 5 5 5-5M4 16v4h16v-4",
  history: `${RING}M12 7v5l3 3`,
  menu: "M4 6h16M4 12h16M4 18h16",
  logout: "M10 4H4v16h6m0-8h11m-4-4 4 4-4 4",
  good: `${RING}M8 12l3 3 5-6`,
  notice: `${RING}M12 11v5m0-8v0`,
  warning: "M12 3 2 20h20zM12 10v4m0 3v0",
  error: `${RING}M9 9l6 6m0-6-6 6`,
  neutral: RING,
  busy: "M12 3a9 9 0 1 0 9 9",
};

/** @typedef {keyof typeof PATHS} IconName */

/** @type {(name: IconName) => SVGElement} */
export const icon = (name) =>
  element("svg", {class: `icon icon-${name}`, viewBox: "0 0 24 24", "aria-hidden": "true"},
    element("path", {d: PATHS[name]}));

/** @type {(tone: Tone) => SVGElement} */
export const boardPicture = (tone) =>
  element("svg", {class: `board-picture ${tone}`, viewBox: "0 0 48 34", "aria-hidden": "true"},
    element("rect", {x: 1, y: 1, width: 44, height: 32, rx: 4}),
    element("path", {d: "M7 7h24", "stroke-dasharray": "2 2"}),
    element("path", {d: "M14 14h11v11H14zM37 6h10v8H37zM35 19h12v9H35z"}),
    element("circle", {cx: 7, cy: 27, r: 1}));
