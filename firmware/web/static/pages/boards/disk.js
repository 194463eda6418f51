// What takes the room on a board's data disk.

import {button} from "../../components/dialog.js";
import {box, buttons, callout, link, muted, pageHeader, row, rows, strong, waiting}
  from "../../components/layout.js";
import {query} from "../../lib/commands.js";
import {fill} from "../../lib/dom.js";
import {sentence, size} from "../../lib/format.js";
import {otherConsole} from "../../lib/jobs.js";
import {pathOf} from "../../lib/router.js";
import {runOperation} from "../../operations/operation_form.js";

/** @type {Page} */
export function diskPage(board) {
  const root = box("card stack", waiting("Measuring…"));

  /** @param {string} folder */
  async function show(folder) {
    /** @type {{path: string, bytes: number}[]} */
    const entries = (await query({command: "disk usage", args: [board, folder]})).json.entries;
    /** @param {string} path */
    const remove = (path) => runOperation("Delete files",
      {command: "disk remove", args: [board, path], runOn: otherConsole(board)})
      .addEventListener("close", () => show(folder).catch(showError));
    fill(root,
      folder && buttons(button("Up", () => show(folder.split("/").slice(0, -1).join("/")))),
      rows(entries.map(({path, bytes}) => row({key: path}, [strong(path), muted(size(bytes))],
        button("Open", () => show(path)),
        button("Delete…", () => remove(path), "danger")))),
      muted(entries.length
        ? "Only data of pods, logs, snapshots and what tripod has set aside can be deleted."
        : "This folder is empty."));
    if (document.activeElement === document.body) root.querySelector("button")?.focus();
  }
  /** @param {Error} error */
  const showError = ({message}) => fill(root, callout("warning", sentence(message)));

  show("").catch(showError);
  return [pageHeader(`Disk of ${board}`, link(pathOf("boards", board), "Back to the board")), root];
}
