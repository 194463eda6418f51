// The rotation of the cluster's CAs.

import {button} from "../../components/dialog.js";
import {callout, card, link, muted, numbered, pageHeader, paragraph, row, rows, strong, view}
  from "../../components/layout.js";
import {status} from "../../lib/store.js";
import {rebootAll} from "../../operations/boards.js";
import {operationDialog} from "../../operations/operation_form.js";

/** @param {boolean} finish */
const rotate = (finish) => operationDialog(finish ? "Retire the old keys" : "Make new keys", {
  fields: paragraph("All boards must answer. Their servers restart, one at a time."),
  verb: finish ? "Retire them" : "Make them",
  command: () => ({command: "certs rotate", flags: {finish}}),
});

/** @param {Status} cluster */
const steps = ({rotationBegun}) => rows(
  row({key: "begin", tone: rotationBegun ? "good" : "neutral"},
    [strong("Make new keys"), muted("The boards then trust both the old and the new ones.")],
    button(rotationBegun ? "Repeat it…" : "Make new keys…", () => rotate(false),
      rotationBegun ? "" : "primary")),
  row({key: "restart", tone: "neutral"},
    [strong("Restart your applications"),
      muted("They learn of the new keys only when they start. A reboot restarts them all.")],
    rotationBegun && button("Reboot all…", rebootAll)),
  row({key: "finish", tone: "neutral"},
    [strong("Retire the old keys"), muted("Old kubeconfigs and recovery kits stop working.")],
    rotationBegun && button("Retire the old keys…", () => rotate(true), "primary")));

/** @type {Page} */
export const keysPage = () => [
  pageHeader("Replace the cluster's keys",
    "Do this after a theft, or when its certificate authorities (CAs) are about to expire."),
  callout("notice", "After a theft, first keep the thief out of your network, and take all steps " +
    "without a break. Until the last one, the old keys can read the new ones."),
  card("Steps", view(status, steps)),
  card("Afterwards", numbered(
    "Reload the page. The browser warns once more.",
    ["Save a new recovery kit and kubeconfig under ", link("/access", "Access"),
      ". After a theft, change the password there, too."],
    ["Make a new backup under ", link("/backups", "Backups"), "."])),
];
