// The logs of one board. The server's is followed; the others are read on request.

import {button} from "../../components/dialog.js";
import {box, buttons, link, logView, pageHeader, view, waiting} from "../../components/layout.js";
import {query} from "../../lib/commands.js";
import {element, fill} from "../../lib/dom.js";
import {pathOf} from "../../lib/router.js";
import {isReadOnly} from "../../lib/session.js";
import {resource} from "../../lib/store.js";
import {warningCallout} from "../../operations/remedies.js";

const LINES_MAX = 500;

/** @type {Record<string, string>} */
const SOURCES = {
  server: "Server", changes: "Who changed what", previous: "Before the reboot", kernel: "Kernel",
};

/** @param {string} board */
const serverLog = (board) => view(resource(`logs${pathOf(board)}`, 3), ({text}) =>
  // The first line may lack its beginning.
  logView(SOURCES.server, text.split("\n").slice(1).slice(-LINES_MAX).join("\n")));

/** @type {(board: string, source: string) => Child} */
function otherLog(board, source) {
  const root = box("stack", waiting("Loading…"));
  const read = () =>
    query({command: "logs", args: [board], flags: {tail: LINES_MAX, [source]: true}}).then(
      ({text}) => fill(root, logView(SOURCES[source], text)),
      (error) => fill(root, warningCallout(error)));
  read();
  return [root, buttons(button("Read it again", read))];
}

/** @type {Page} */
export const logsPage = (board, source) => [
  pageHeader(`Logs of ${board}`, link(pathOf("boards", board), "Back to the board")),
  !isReadOnly() && element("nav", {class: "tabs", "aria-label": "Logs"},
    Object.entries(SOURCES).map(([each, text]) => element("a",
      {href: pathOf("boards", board, "logs", each), "aria-current": each === source && "page"},
      text))),
  source !== "server" && SOURCES[source] ? otherLog(board, source) : serverLog(board),
];
