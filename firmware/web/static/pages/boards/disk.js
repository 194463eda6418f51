// What takes the room on a board's data disk.

import {button} from "../../components/dialog.js";
import {box, buttons, link, muted, pageHeader, row, rows, strong, waiting}
  from "../../components/layout.js";
import {query} from "../../lib/commands.js";
import {fill} from "../../lib/dom.js";
import {size} from "../../lib/format.js";
import {otherConsole} from "../../lib/jobs.js";
import {pathOf} from "../../lib/router.js";
import {runOperation} from "../../operations/operation_form.js";
import {warningCallout} from "../../operations/remedies.js";

/** @type {Record<string, string>} */
const CONTENTS = {
  "board": "the board's own records",
  "etcd": "the cluster's database",
  "host": "files that pods keep on the board",
  "images": "images of containers",
  "kubelet": "temporary files of pods",
  "log": "logs",
  "pki": "keys and certificates",
  "replicated": "copies of replicated volumes",
  "restic-cache": "a cache for backups",
  "volumes": "volumes that lie only on this board",
};

/** @type {Page} */
export function diskPage(board) {
  const root = box("card stack", waiting("Measuring…"));

  /** @param {string} folder */
  async function show(folder) {
    /** @type {{path: string, bytes: number, folder?: boolean, removable?: boolean}[]} */
    const entries = (await query({command: "disk usage", args: [board, folder]})).json.entries;
    /** @param {string} path */
    const remove = (path) => runOperation("Delete files",
      {command: "disk remove", args: [board, path], runOn: otherConsole(board)})
      .addEventListener("close", () => show(folder).catch(showError));
    fill(root,
      folder && buttons(button("Up", () => show(folder.split("/").slice(0, -1).join("/")))),
      // A board of release 0.3.0 reports only paths and sizes.
      rows(entries.map(({path, bytes, folder: isFolder = true, removable = true}) =>
        row({key: path},
          [strong(path), muted(size(bytes), CONTENTS[path] && `: ${CONTENTS[path]}`)],
          removable && button("Delete…", () => remove(path), "danger"),
          isFolder && button("Open", () => show(path))))),
      muted(entries.length
        ? "Only data of pods, logs, snapshots and what tripod has set aside can be deleted."
        : "This folder is empty."));
    if (document.activeElement === document.body) root.querySelector("button")?.focus();
  }
  /** @param {Error} error */
  const showError = (error) => fill(root, warningCallout(error));

  show("").catch(showError);
  return [pageHeader(`Disk of ${board}`, link(pathOf("boards", board), "Back to the board")), root];
}
