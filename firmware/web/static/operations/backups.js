// Backups on request, and what the owner can do to a volume that is in trouble.

import {checkbox, newSecret} from "../components/fields.js";
import {more, paragraph} from "../components/layout.js";
import {dateAndTime} from "../lib/format.js";
import {operationDialog, runOperation} from "./operation_form.js";

/**
 * When the backup of this name was made.
 * @param {string} name For example tripod-0a1b2c3d-20270102T030405Z.
 */
export function timeOfBackup(name) {
  const [, year, month, day, ...time] = /(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z/.exec(name) ?? [];
  return year ? dateAndTime(`${year}-${month}-${day}T${time.join(":")}Z`) : name;
}

const passphraseField = () => newSecret("passphrase-file", "Passphrase",
  {hint: "Without one, whoever gets the file has all keys and secrets of the cluster."});

export const backUpNow = () => runOperation("Back up now", {command: "backup", flags: {now: true}});

export const backUpToFile = () => operationDialog("Back up to a file", {
  fields: [
    paragraph("The file has the cluster's state, its keys and its replicated volumes. Volumes " +
      "that lie on a single board are only in backups to a server."),
    passphraseField(),
    more("More options", checkbox("no-volumes", "Leave the volumes out"))],
  verb: "Make the file", command: (flags) => ({command: "backup", flags}),
});

/** @type {(claim: string, flags: Record<string, string>) => unknown} */
export const restoreAsAdvised = (claim, flags) => operationDialog(`Restore ${claim}`, {
  fields: paragraph("The volume gets the data from " +
    `${flags.backup ? `the backup of ${timeOfBackup(flags.backup)}` : "its last good backup"}.`),
  verb: "Restore it",
  command: () => ({command: "volume restore", args: [claim], flags: {...flags, "stop-pods": true}}),
});

/** @type {(claim: string, id: string) => unknown} */
export const undoRestore = (claim, id) => runOperation(`Undo the restore of ${claim}`,
  {command: "volume undo", args: [claim], flags: {id, "stop-pods": true}});

/** @param {string} claim */
export const repairVolume = (claim) => operationDialog(`Repair ${claim}`, {
  fields: [paragraph("The volume is first saved to a file as it is."), passphraseField()],
  verb: "Repair it", command: (flags) => ({command: "volume repair", args: [claim], flags}),
});

/** @param {string} claim */
export const promoteVolume = (claim) =>
  runOperation(`Use the older copy of ${claim}`, {command: "volume promote", args: [claim]});
