// All boards, and the actions that concern them together.

import {action} from "../../components/dialog.js";
import {card, muted, pageHeader, row, rows, strong, view} from "../../components/layout.js";
import {isReadOnly} from "../../lib/session.js";
import {status} from "../../lib/store.js";
import {addBoard, powerOffAll, rebootAll, recover} from "../../operations/boards.js";
import {runOperation} from "../../operations/operation_form.js";
import {boardTiles} from "../../views/board_tiles.js";

/** @type {(title: string, text: string, verb: string, handler: () => unknown) => HTMLElement} */
const offer = (title, text, verb, handler) =>
  row({key: title}, [strong(title), muted(text)], action(verb, handler));

/** @param {Status} cluster */
const allBoards = ({quorum}) => card("All boards", rows(
  !quorum && offer("Recover", "Go on with one board, if most of them are lost for good.",
    "Recover the cluster…", recover),
  offer("Reboot", "One board after another reboots.", "Reboot all…", rebootAll),
  offer("Power off", "Do this before you pull the plugs.", "Power off all…", powerOffAll),
  offer("Support archive", "It has the status, settings and logs for a bug report.",
    "Make the archive", () => runOperation("Support archive", {command: "support"}))));

/** @type {Page} */
export const boardsPage = () => [
  pageHeader("Boards", "Choose a board to see its details, its logs and its last day.",
    action("Add a board…", addBoard, "primary")),
  view(status, (cluster) => [boardTiles(cluster.boards), !isReadOnly() && allBoards(cluster)]),
];
