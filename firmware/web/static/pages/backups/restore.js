// Brings a namespace or one claim back, from a backup on the server or from a file.

import {button, confirm} from "../../components/dialog.js";
import {alternatives, input, secret, select} from "../../components/fields.js";
import {badge, box, buttons, callout, card, more, muted, pageHeader, paragraph, table, waiting,
  whenLoaded} from "../../components/layout.js";
import {call} from "../../lib/api.js";
import {fill} from "../../lib/dom.js";
import {dateAndTime, sentence, size} from "../../lib/format.js";
import {operationOf, startOperation} from "../../lib/jobs.js";
import {status} from "../../lib/store.js";
import {failureOf} from "../../operations/labels.js";
import {operationDialog} from "../../operations/operation_form.js";

/** @type {Record<string, string>} */
const CLAIM_STATES = {saved: "", empty: ", empty", inconsistent: ", changed while it was saved"};
const NEWEST_GOOD = ["", "The newest good one"];
/** Kubernetes makes these by itself. */
const SYSTEM_NAMESPACES = ["kube-node-lease", "kube-public", "kube-system"];

/** @param {Backup} backup */
const describe = ({time, foreign}) =>
  dateAndTime(time) + (foreign ? ", of an earlier or another cluster" : "");

const namespaceOptions = () => more("More options",
  input("as", "Under another name", {hint: "Fill it in to get a copy beside the original."}),
  input("skip", "Leave out", {hint: "For example Ingress, or Service/web."}));

/** @type {(namespace: string, backups: Backup[]) => unknown} */
const restoreNamespace = (namespace, backups) => operationDialog(`Restore ${namespace}`, {
  fields: [
    paragraph("What is missing in this namespace comes back, with its volumes. Nothing that " +
      "exists is overwritten. You see the plan before anything changes."),
    select("backup", "Backup",
      [NEWEST_GOOD, ...backups.map((each) => [each.name, describe(each)])]),
    namespaceOptions()],
  verb: "Restore it",
  command: (flags) => ({command: "restore", flags: {...flags, namespace}}),
});

/** @type {(backup: Backup, claim: string) => Backup["claims"][0] | undefined} */
const snapshotIn = ({claims}, claim) =>
  claims?.find((each) => each.claim === claim && each.state !== "missing");

/** @type {(claim: string, backups: Backup[]) => unknown} */
function restoreClaim(claim, backups) {
  const choices = backups.map((backup) => {
    const {state, bytes} = snapshotIn(backup, claim);
    return [backup.name, `${describe(backup)}, ${size(bytes)}${CLAIM_STATES[state]}`];
  });
  return operationDialog(`Restore ${claim}`, {
    fields: [
      paragraph("The volume's present data are replaced by those in the backup. Its application " +
        "is stopped meanwhile."),
      select("backup", "Backup", [NEWEST_GOOD, ...choices])],
    verb: "Restore it", style: "danger",
    command: (flags) =>
      ({command: "volume restore", args: [claim], flags: {...flags, "stop-pods": true}}),
  });
}

/**
 * @param {string} title
 * @param {string[]} names
 * @param {(name: string) => Backup[]} backupsOf
 * @param {(name: string, backups: Backup[]) => unknown} restore
 */
const restorable = (title, names, backupsOf, restore) =>
  table([...new Set(names)].filter((name) => backupsOf(name).length).sort(), {
    [title]: (name) => name,
    "Newest backup": (name) => describe(backupsOf(name)[0]),
    "Action": (name) => button(`Restore ${name}…`, () => restore(name, backupsOf(name))),
  }, `There is no ${title.toLowerCase()} to restore.`);

/** @type {(all: Backup[], onlyClaim?: string) => Child} */
function contents(all, onlyClaim) {
  const backups = [...all].sort((a, b) => Number(a.foreign) - Number(b.foreign));
  const namespaces = backups.flatMap((each) => each.namespaces ?? [])
    .filter((name) => !SYSTEM_NAMESPACES.includes(name));
  const claims = onlyClaim ? [onlyClaim] : (status.value.claims ?? []).map(({claim}) => claim);
  return [
    !onlyClaim && card("An application that was deleted",
      restorable("Namespace", namespaces,
        (name) => backups.filter((each) => each.namespaces?.includes(name)), restoreNamespace)),
    card("The data of one volume", restorable("Volume", claims,
      (claim) => backups.filter((each) => snapshotIn(each, claim)), restoreClaim),
    muted("A volume that was deleted comes back with its namespace.")),
    card("Backups on the server", table(backups, {
      "Made": describe,
      "State": ({complete, contentsError}) => contentsError
        ? [badge("error", "Unreadable"), muted(sentence(contentsError))]
        : badge(complete ? "good" : "warning", complete ? "Complete" : "Lacks volumes"),
      "Name": ({name}) => name,
    }, "There is none yet."))];
}

/** @returns {Promise<Backup[]>} */
async function listBackups() {
  /** @type {Job} */
  const last = await call("job");
  const mayBegin = !last.mayRetry || await confirm("The set-up is not complete",
    paragraph("The overview offers to try its rest again. Listing the backups ends that offer."),
    "List them anyway", "danger");
  if (!mayBegin) throw new Error("Finish the set-up first; see the overview.");
  if (last.running) await operationOf(last.board, last.id).ended;
  const job = await (await startOperation({command: "backup list"})).ended;
  if (job.outcome !== "succeeded") throw new Error(failureOf(job));
  return job.result.backups;
}

/** @param {string} [claim] */
function fromServer(claim) {
  const root = box("stack");
  function load() {
    fill(root, waiting("Reading the list of backups from the server…"));
    listBackups().then((backups) => fill(root, contents(backups, claim)), ({message}) =>
      fill(root, callout("warning", sentence(message), buttons(button("Try again", load)))));
  }
  load();
  return root;
}

/** @param {string} [chosen] */
const fromFile = (chosen) => operationDialog("Restore from a file", {
  fields: [
    input("file", "Backup file", {type: "file", required: true, errors: "FILE|TARGET"}),
    secret("passphrase-file", "Its passphrase"),
    alternatives("", "What to restore", [
      {value: "namespace", text: "An application that was deleted",
        fields: [input("namespace", "Its namespace", {required: true}), namespaceOptions()]},
      {value: "claim", text: "The data of one volume",
        fields: select("claim", "Volume", (status.value?.claims ?? []).map(({claim}) => claim),
          {value: chosen, required: true, errors: "NAMESPACE/CLAIM"})}], chosen && "claim")],
  verb: "Restore it",
  command: ({file, claim, ...flags}) => ({
    command: claim ? "volume restore" : "restore",
    args: [claim, "uploaded.backup"], files: {"uploaded.backup": file},
    flags: {...flags, "stop-pods": Boolean(claim)},
  }),
});

/** @type {Page} */
export const restorePage = (claim) => [
  pageHeader("Restore", "To restore a whole cluster, start blank boards and open their set-up.",
    button("From a file…", () => fromFile(claim))),
  whenLoaded(status, ({boards}) => boards.some((board) => board.backupSeconds)
    ? fromServer(claim)
    : callout("notice", "No server for backups is chosen, so only a file can be restored.")),
];
