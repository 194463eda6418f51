// Where backups go, and which one has each claim.

import {action, actionLink} from "../../components/dialog.js";
import {badge, buttons, callout, card, facts, loaded, muted, pageHeader, paragraph, table, view}
  from "../../components/layout.js";
import {ago, dateAndTime, duration, listOf, size} from "../../lib/format.js";
import {pathOf} from "../../lib/router.js";
import {isReadOnly} from "../../lib/session.js";
import {settings, status, valueOf} from "../../lib/store.js";
import {backUpNow, backUpToFile, timeOfBackup, undoRestore} from "../../operations/backups.js";
import {removeSettings} from "../../operations/settings.js";
import {TARGET_KINDS, parseTarget} from "../../views/backup_server.js";
import {problemCard} from "../../views/problems.js";

const turnOff = () => removeSettings("Turn backups off",
  "No more backups are made. Those on the server stay there.", ["backup.target"]);

/** @param {Status} cluster */
function schedule({boards, lastBackup}) {
  const last = lastBackup ? `${dateAndTime(lastBackup)} (${ago(lastBackup)})` : "None yet";
  if (!valueOf("backup.target")) {
    return [callout("warning", "Backups are off. Choose a server for them, such as a NAS."),
      facts({"Last backup": last}),
      buttons(actionLink("/backups/server", "Set up backups", "primary"))];
  }
  const {kind, server, path} = parseTarget(valueOf("backup.target"), valueOf("backup.s3-endpoint"));
  const seconds = boards.find((board) => board.backupSeconds)?.backupSeconds;
  const isRunning = boards.some((board) => board.backupRunningSeconds);
  return [
    facts({
      "Last backup": [last, " ", isRunning && badge("busy", "One is being made")],
      "Time between backups": seconds && duration(seconds),
      "Kind of server": TARGET_KINDS[kind],
      "Server": server,
      "Folder": path,
    }),
    buttons(action("Back up now", backUpNow, "primary"), actionLink("/backups/server", "Change"),
      action("Turn off…", turnOff, "danger"))];
}

/** @param {Claim} claim */
function lastGood({backup, excluded}) {
  if (backup?.lastGood) {
    return [timeOfBackup(backup.lastGood), " ",
      backup.outcome !== "saved" && badge("warning", "Newer ones are not good")];
  }
  return excluded ? badge("neutral", "Left out on purpose") : badge("warning", "None known");
}

/** @param {Claim[]} claims */
const claimTable = (claims) => table(claims, {
  "Volume": ({claim}) => claim,
  "On": ({boards, data}) => [listOf(boards), " ", data === "missing" && badge("error", "Lost")],
  "Last good backup": lastGood,
  ...!isReadOnly() &&
    {"Action": ({claim}) => actionLink(pathOf("backups", "restore", claim), "Restore")},
}, "No application has a volume yet.");

/** @param {Status} cluster */
function replacedData(cluster) {
  const all = cluster.boards.flatMap(({disk}) => disk?.replacedData ?? [])
    .sort((one, other) => other.time.localeCompare(one.time));
  return all.length > 0 && card("Data that restores have replaced",
    paragraph("They are deleted earlier if their disk needs the room."),
    table(all, {
      "Volume": ({claim}) => claim,
      "Replaced": ({time}) => dateAndTime(time),
      "Size": ({bytes}) => size(bytes),
      "Kept until": ({expires}) => dateAndTime(expires),
      ...!isReadOnly() &&
        {"Action": ({claim, id}) => action("Undo the restore…", () => undoRestore(claim, id))},
    }));
}

/** @type {Page} */
export const backupsPage = () => [
  pageHeader("Backups", "The cluster's state and the data of your applications.",
    actionLink("/backups/restore", "Restore from a backup")),
  view(status, (cluster) => [
    problemCard(cluster.problems.filter(({id}) => /^(Backup|Claim)/.test(id))),
    card("Automatic backups", loaded(settings, () => schedule(cluster))),
    card("Volumes", cluster.claims
      ? claimTable(cluster.claims)
      : muted("The volumes cannot be listed now.")),
    replacedData(cluster)]),
  !isReadOnly() && card("A single backup on this computer",
    paragraph("Without a server, you can download a backup by hand."),
    buttons(action("Back up to a file…", backUpToFile))),
];
