// The running version, the one that the update channel offers, and updates from files.

import {action} from "../components/dialog.js";
import {input} from "../components/fields.js";
import {badge, buttons, callout, card, facts, loaded, pageHeader, paragraph, table, view}
  from "../components/layout.js";
import {FormError} from "../lib/api.js";
import {ago, date, listOf, sentence} from "../lib/format.js";
import {isReadOnly} from "../lib/session.js";
import {answers, boards, settings, status, valueOf} from "../lib/store.js";
import {operationDialog} from "../operations/operation_form.js";
import {changeSetting} from "../operations/settings.js";
import {versionOf} from "../views/board_tiles.js";
import {pauseNotice} from "../views/pauses.js";

const PROCEDURE = "The release's upgrade notes are checked first, and you are asked if one may " +
  "concern this cluster. Then one board after another restarts with the new release, and goes " +
  "back by itself if that does not work.";

const hasCards = () => boards().some(({model}) => model);

/** @type {(files: File[]) => Command} */
function commandForFiles(files) {
  // A browser adds " (1)" to a second download, and ".txt" to a name without a suffix.
  const named = Object.fromEntries(files.map((file) =>
    [file.name.replace(/ ?\(\d+\)/, "").replace("SHA256SUMS.txt", "SHA256SUMS"), file]));
  const images = Object.keys(named).filter((name) => /\.(img\.xz|update)$/.test(name));
  if (!images.length) throw new FormError("Choose the image, which ends in .img.xz.", "files");
  const missing = images.map((name) => name.replace(/\.img\.xz$/, ".manifest"))
    .filter((name) => !named[name]);
  if (missing.length) throw new FormError(`Choose ${listOf(missing)}, too.`, "files");
  return {command: "update", args: [images.length > 1 ? "." : images[0]], files: named};
}

const updateFromFiles = () => operationDialog("Update from files", {
  fields: [paragraph(PROCEDURE), pauseNotice("restart"), input("files", "Files of the release", {
    type: "file", multiple: true, required: true,
    hint: "Choose the .img.xz and the .manifest for each kind of board, and SHA256SUMS. Take " +
      "them from a source that you trust.",
  })],
  verb: "Update", command: ({files}) => commandForFiles(files),
});

/** @param {Release} release */
const updateTo = ({offered, required}) =>
  operationDialog(`Update to ${required?.version || offered.version}`, {
    fields: [paragraph(`The release is downloaded, and its signature is verified. ${PROCEDURE}`),
      pauseNotice("restart")],
    verb: "Update", command: () => ({command: "update", args: [offered.channel]}),
  });

/** @type {(folder: NonNullable<Release["required"]>) => string} */
const describeRequired = ({version, url}) =>
  `Updates go one minor version at a time, so ${version} comes first.` +
  (url ? "" : " The channel does not have it, so update from its files.");

function offer() {
  const channel = valueOf("update.channel");
  const choose = action("Choose the channel…", () => changeSetting("update.channel"));
  if (!channel) {
    return [paragraph("The boards do not look for new releases, because they have no update " +
      "channel. That is the web address at which the maker of your image publishes them."),
    buttons(choose)];
  }
  const reports = boards().map(({release}) => release).filter((each) => each?.checked)
    .sort((a, b) => b.checked.localeCompare(a.checked));
  const [last, behind] = [reports[0], reports.filter(({newerOffered}) => newerOffered)];
  const newer = behind.find(({required}) => required?.version) ?? behind[0];
  const required = newer?.required?.version ? newer.required : undefined;
  return [
    last?.failure && callout("warning", `The last check has failed. ${sentence(last.failure)}`),
    facts({
      "Version": [(newer ?? last)?.offered.version || "Not known", " ", newer
        ? badge("notice", "Newer than yours")
        : last && !last.failure && badge("good", "Up to date")],
      "Checked": last ? ago(last.checked) : "Not yet",
      "Channel": channel,
    }),
    required && paragraph(describeRequired(required)),
    buttons(newer && hasCards() && (!required || required.url) &&
      action("Update…", () => updateTo(newer), "primary"), choose)];
}

/** @type {Page} */
export const updatesPage = () => [
  pageHeader("Updates", "Nothing is installed unless you ask for it."),
  view(status, (cluster) => [
    card("Running", table(cluster.boards, {
      "Board": ({name}) => name,
      "Version": (board) => [answers(board) ? versionOf(board) : badge("error", "No answer"), " ",
        board.updateOnTrial && badge("notice", "On trial"),
        board.updateRollback && badge("warning", "Its last update was undone")],
      "Built": ({release}) => release?.built && date(release.built),
    })),
    card("Offered", loaded(settings, offer)),
    !isReadOnly() && card("From files", hasCards()
      ? [paragraph("You can upload a release that you have on this computer."),
        buttons(action("Update from files…", updateFromFiles))]
      : paragraph("Debian machines are updated by installing the new package on each of them."))]),
];
