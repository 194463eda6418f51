// The boards at a glance.

import {boardPicture} from "../components/icons.js";
import {badge, box, link, muted} from "../components/layout.js";
import {element} from "../lib/dom.js";
import {capitalized} from "../lib/format.js";
import {pathOf} from "../lib/router.js";
import {answers} from "../lib/store.js";

/** @type {(board: Board) => [Tone, string]} */
export function healthOf(board) {
  if (!answers(board)) return ["error", "No answer"];
  if (board.late) return ["neutral", "Slow to answer"];
  if (board.state !== "ready") return ["warning", capitalized(board.state)];
  return board.cordoned ? ["warning", "Takes no pods"] : ["good", "Ready"];
}

/** @type {(board: Board) => string | undefined} */
export const versionOf = ({version}) => version?.split(" ")[0];

/** @type {(label: string, freeBytes: number, totalBytes: number) => Child} */
function usage(label, freeBytes, totalBytes) {
  const percent = Math.round(100 - 100 * freeBytes / totalBytes);
  return totalBytes > 0 && element("label", {class: percent < 85 ? "usage" : "usage warning"},
    element("span", {}, label), element("progress", {value: percent, max: 100}), `${percent} %`);
}

/** @param {Board} board */
function tile(board) {
  const {name, role, address, memory, disk, celsius} = board;
  return element("li", {class: "card stack tile", "data-key": name},
    box("spread", boardPicture(healthOf(board)[0]), badge(...healthOf(board))),
    element("div", {},
      link(pathOf("boards", name), name), muted(`${capitalized(role)} at ${address}`)),
    answers(board) && [
      element("div", {}, usage("Memory", memory.availableBytes, memory.totalBytes),
        usage("Disk", disk.freeBytes, disk.totalBytes)),
      element("small", {}, `Version ${versionOf(board)}`,
        celsius !== undefined && `, ${Math.round(celsius)} °C`)]);
}

/** @type {(boards: Board[]) => HTMLElement} */
export const boardTiles = (boards) =>
  element("ul", {id: "boards", class: "tiles", "aria-label": "Boards"}, boards.map(tile));
