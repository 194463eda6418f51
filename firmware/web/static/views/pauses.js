// Which applications an operation would interrupt.

import {box, callout, view} from "../components/layout.js";
import {sentence} from "../lib/format.js";
import {pathOf} from "../lib/router.js";
import {Resource} from "../lib/store.js";

/**
 * @param {"drain" | "restart"} procedure With "drain", pods move to other boards first.
 * @param {string} [board] By default all boards, one after another.
 */
export const pauseNotice = (procedure, board = "") =>
  view(new Resource(`pauses${pathOf(procedure, board)}`, 30), ({message, pauses, losses}) =>
    callout(pauses?.length === 0 && losses.length === 0 ? "good" : "warning",
      box("lines", sentence(message))));
