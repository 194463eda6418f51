// One board: its facts, its last day, and its own actions.

import {action, actionLink} from "../../components/dialog.js";
import {badge, box, buttons, callout, card, facts, link, loaded, more, muted, pageHeader, paragraph,
  table, view} from "../../components/layout.js";
import {plot} from "../../components/plot.js";
import {capitalized, date, duration, size} from "../../lib/format.js";
import {pathOf} from "../../lib/router.js";
import {answers, resource, status} from "../../lib/store.js";
import {eraseBoard, powerOffBoard, rebootBoard, removeBoard, replaceBoard, testBoard, uncordonBoard}
  from "../../operations/boards.js";
import {editSettingsAsText} from "../../operations/settings.js";
import {healthOf} from "../../views/board_tiles.js";
import {problemCard} from "../../views/problems.js";

const PLOTS = /** @type {const} */ ([
  {key: "cpuPercent", title: "Processor", unit: "%", top: 100},
  {key: "memoryPercent", title: "Memory", unit: "%", top: 100},
  {key: "diskPercent", title: "Disk", unit: "%", top: 100},
  {key: "celsius", title: "Temperature", unit: "°C", top: 90},
  {key: "syncMilliseconds", title: "Time of a safe write", unit: "ms", top: 10},
]);

/** @param {Trends} trends */
const plots = (trends) => box("plots", PLOTS
  .filter(({key, unit}) => unit === "%" || trends[key].some((value) => value !== null))
  .map((scale) => plot(scale, trends[scale.key], trends.intervalSeconds)));

/** @type {(board: Board, cluster: Status) => HTMLElement} */
const about = (board, {leader, holder}) => card("About", facts({
  "State": badge(...healthOf(board)),
  "Role": [capitalized(board.role), board.name === leader && ", leader",
    board.name === holder && ", holds the cluster's address"],
  "Address": board.address,
  ...answers(board) && {
    "Model": board.model || "Debian machine",
    "Version": board.version,
    "Running for": duration(board.uptimeSeconds),
    "Memory": `${size(board.memory.availableBytes)} of ${size(board.memory.totalBytes)} free`,
    "Temperature": board.celsius === undefined ? "No sensor" : `${board.celsius.toFixed(1)} °C`,
  },
}));

/** @param {DiskWrites} writes */
function describeWrites({bytesPerDay, measuredSeconds, writers, includesStart}) {
  const shares = writers.filter((writer) => writer.bytesPerDay > bytesPerDay / 100)
    .map((writer) => `${writer.name} ${Math.round(100 * writer.bytesPerDay / bytesPerDay)} %`);
  const rate = `${size(bytesPerDay)} a day, measured for ${duration(measuredSeconds)}`;
  return [includesStart ? "Not known yet" : rate, muted(shares.join(", "))];
}

/** @param {Board} board */
const disks = ({name, disk, diskWrites = []}) => card("Disks",
  facts({
    "Room for data": `${size(disk.freeBytes)} of ${size(disk.totalBytes)} free`,
    ...Object.fromEntries(
      diskWrites.map((writes) => [`Writes to ${writes.disk}`, describeWrites(writes)])),
  }),
  buttons(actionLink(pathOf("boards", name, "disk"), "See what fills the disk")));

/** @param {Board} board */
const certificates = ({certificates: all}) => all.length > 0 && card("Certificates",
  paragraph(`All are valid until at least ${date(all.map(({notAfter}) => notAfter).sort()[0])}.`),
  more("Show them", table(all,
    {"Certificate": ({name}) => name, "Valid until": ({notAfter}) => date(notAfter)})));

/** @param {Board} board */
function actions(board) {
  const {name} = board;
  const replace = action("Replace…", () => replaceBoard(name));
  if (!answers(board)) return [replace, action("Remove…", () => removeBoard(name), "danger")];
  return [
    board.cordoned && action("Let it take pods", () => uncordonBoard(name), "primary"),
    link(pathOf("boards", name, "logs", "server"), "Logs", "button"),
    action("Self-test…", () => testBoard(name)),
    action("Settings as text…", () => editSettingsAsText(name)),
    action("Reboot…", () => rebootBoard(name)),
    action("Power off…", () => powerOffBoard(name)),
    replace,
    action("Erase…", () => eraseBoard(name), "danger")];
}

/** @type {Page} */
export const boardPage = (name) => [
  pageHeader(name, link("/boards", "All boards")),
  view(status, (cluster) => {
    const board = cluster.boards.find((each) => each.name === name);
    if (!board) return callout("notice", "The cluster has no board of this name.");
    return [
      buttons(actions(board)),
      problemCard(cluster.problems.filter(({subject}) => subject === name)),
      box("columns", about(board, cluster),
        answers(board) && box("stack", disks(board), certificates(board))),
      answers(board) && card("The last day",
        loaded(resource(`trends${pathOf(name)}`, 15), plots),
        muted("The board keeps these readings in its memory, so a reboot clears them."))];
  }),
];
