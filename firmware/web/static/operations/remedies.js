// The remedies of problems, errors, warnings and results, with buttons for their commands.

import {action, actionLink} from "../components/dialog.js";
import {box, callout, link} from "../components/layout.js";
import {capitalized, sentence} from "../lib/format.js";
import {otherConsole} from "../lib/jobs.js";
import {pathOf} from "../lib/router.js";
import {info} from "../lib/session.js";
import {changePassword, renewCertificates, repairLocalCA, replaceLocalCA} from "./access.js";
import {acceptDependency, changeTag, deleteClaim, restartApp, startApp, stopApp}
  from "./app_control.js";
import {cancelReplication, replicateClaim} from "./applications.js";
import {backUpNow, backUpToFile, promoteVolume, repairVolume, restoreAsAdvised, undoRestore}
  from "./backups.js";
import {addBoard, eraseBoard, rebootBoard, recover, removeBoard, replaceBoard, uncordonBoard}
  from "./boards.js";
import {runOperation} from "./operation_form.js";
import {changeSetting, editSettingsAsText} from "./settings.js";

/** @type {(text: string, ...segments: string[]) => Child} */
const pageLink = (text, ...segments) => link(pathOf(...segments), text, "button");

/** @type {(args: string[], remedy: Remedy) => Child} */
function settingButton([assignment], {command, advice, flags, needsInput}) {
  const [name, ...value] = assignment.split("=");
  if (name === "backup.target") return actionLink("/backups/server", "Set up backups");
  if (name === "alerts.webhook") return pageLink("Open the alerts", "alerts");
  if (command === "config get") return pageLink(capitalized(advice), "settings", name);
  /** @param {string} present */
  const propose = (present) => {
    if (name === "board.kernel-arguments") return `${present} ${value.join("=")}`.trim();
    if (name === "board.nameservers" && needsInput) return value.join().replace(/IP$/, "");
    return needsInput ? present : value.join("=");
  };
  return action(`${capitalized(advice)}…`, () => changeSetting(name, flags.board, propose));
}

/** @type {Record<string, (args: string[], remedy: Remedy) => Child>} */
const BUTTONS = {
  "alerts test": () => pageLink("Open the alerts", "alerts"),
  "apps": ([id]) => id
    ? pageLink("See its pods, events and logs", "applications", ...id.split("/"))
    : pageLink("See the applications", "applications"),
  "apps accept": ([id, risk]) =>
    risk === "dependency" && action("Accept that…", () => acceptDependency(id)),
  "apps change-tag": ([id, tag], {advice, flags, needsInput}) => action(`${capitalized(advice)}…`,
    () => changeTag(id, needsInput ? "" : tag, flags.container)),
  "apps delete-claim": ([claim]) =>
    action(`Delete the claim ${claim}…`, () => deleteClaim(claim), "danger"),
  "apps restart": ([id]) => action("Restart it…", () => restartApp(id)),
  "apps start": ([id]) => action("Start it", () => startApp(id)),
  "apps stop": ([id]) => action("Stop it…", () => stopApp(id)),
  "backup": (_, {flags}) =>
    flags.now ? action("Back up now", backUpNow) : action("Back up to a file…", backUpToFile),
  "board add": (_, {flags}) => action("Add a board…", () => addBoard(flags.role)),
  "board remove": ([name]) => action(`Remove ${name}…`, () => removeBoard(name)),
  "board replace": ([name]) => action(`Replace ${name}…`, () => replaceBoard(name)),
  "board reset": ([name]) => action(`Erase ${name}…`, () => eraseBoard(name)),
  "board uncordon": ([name]) => action("Let it take pods", () => uncordonBoard(name)),
  "certs local-ca": (_, {flags}) => flags.replace
    ? action("Replace that CA…", replaceLocalCA)
    : action("Repair that CA", repairLocalCA),
  "certs renew": () => action("Renew the certificates…", renewCertificates),
  "certs rotate": () => actionLink("/access/keys", "Replace the cluster's keys"),
  "config edit": ([name]) => action("Edit its settings…", () => editSettingsAsText(name)),
  "config get": settingButton,
  "config set": settingButton,
  "console enable": () => action("Set the password…", changePassword),
  "disk remove": (args, {command}) => action("Delete it…",
    () => runOperation("Delete files", {command, args, runOn: otherConsole(args[0])})),
  "disk usage": ([name]) => actionLink(pathOf("boards", name, "disk"), "See what fills the disk"),
  "logs": ([name], {flags}) => name &&
    pageLink("Read the log", "boards", name, "logs", flags.kernel ? "kernel" : "server"),
  "move": () => actionLink("/network/move", "Move to another network"),
  "reboot": ([name]) => name && action(`Reboot ${name}…`, () => rebootBoard(name)),
  "recover": ([survivor]) => action("Recover the cluster…", () => recover(survivor)),
  "update": () => pageLink("Open the updates", "updates"),
  "volume list": () => pageLink("See the volumes", "workloads"),
  "volume promote": ([claim]) => action("Use the older copy…", () => promoteVolume(claim)),
  "volume repair": ([claim]) => action("Repair it…", () => repairVolume(claim)),
  "volume replicate": ([claim], {flags}) => flags.cancel
    ? action("Leave it on one board…", () => cancelReplication(claim))
    : action("Try it again…", () => replicateClaim(claim)),
  "volume restore": ([claim], {flags, needsInput}) => needsInput
    ? actionLink(pathOf("backups", "restore", claim), "Restore it")
    : action("Restore it…", () => restoreAsAdvised(claim, flags)),
  "volume undo": ([claim], {flags}) => action("Undo it…", () => undoRestore(claim, flags.id)),
};

/** The commands whose buttons ask for the value that a placeholder stands for. */
const TAKE_INPUT = ["apps change-tag", "backup", "board add", "config set", "move", "update",
  "volume repair", "volume restore"];

/**
 * Nothing for mere advice, and for a command that the console does not offer.
 * @type {(remedy: Remedy) => Child}
 */
function remedyButton(remedy) {
  const lacksInput = remedy.needsInput && !TAKE_INPUT.includes(remedy.command);
  if (lacksInput || info.mode === "setup") return false;
  return BUTTONS[remedy.command]?.(remedy.arguments, remedy);
}

/** @param {Remedy} remedy */
function remedyLine(remedy) {
  const condition = remedy.condition && `${remedy.condition}: `;
  const control = remedyButton(remedy);
  return control
    ? box("remedy", capitalized(condition), control)
    : box("remedy", sentence(condition + remedy.advice));
}

/** @type {(remedies?: Remedy[] | null) => Child} */
export const remedyList = (remedies) =>
  remedies?.length > 0 && box("remedies", remedies.map(remedyLine));

/**
 * A warning, or why a request has failed.
 * @type {(report: {message: string, remedies?: Remedy[] | null}) => HTMLElement}
 */
export const warningCallout = ({message, remedies}) =>
  callout("warning", box("lines", sentence(message)), remedyList(remedies));
