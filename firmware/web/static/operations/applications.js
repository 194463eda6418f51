// The operations on applications, their claims and the ingress.

import {confirm} from "../components/dialog.js";
import {checkbox, input} from "../components/fields.js";
import {paragraph} from "../components/layout.js";
import {settings, valueOf} from "../lib/store.js";
import {POOL, presentPool, rangeField, tidied} from "../views/addresses.js";
import {operationDialog, runOperation} from "./operation_form.js";
import {commandForChange} from "./settings.js";

export const runsTraefik = () => valueOf("ingress.controller") === "traefik";
export const hasLocalNames = () => /^(true|yes|on|1)$/i.test(valueOf("ingress.local-names"));

export async function setUpIngress() {
  await settings.load();
  const isNew = !runsTraefik() && !hasLocalNames();
  operationDialog("Names for applications", {
    fields: [
      !presentPool() && rangeField(),
      checkbox("traefik", "Run the ingress", {
        checked: isNew || runsTraefik(), errors: "ingress.controller",
        hint: "Traefik passes web requests on to the applications. The boards download it, and " +
          "keep it current. It takes one address of the range.",
      }),
      checkbox("names", "Give applications names and certificates", {
        checked: isNew || hasLocalNames(), errors: "ingress.local-names",
        hint: "An application is then at an address such as https://notes.local.",
      })],
    verb: "Preview the change",
    async command({[POOL]: pool, traefik, names}) {
      const removes = runsTraefik() && !traefik;
      const consequence = paragraph("No application is then reached by its name. Another " +
        "application may get the ingress's address.");
      if (removes && !await confirm("Remove the ingress?", consequence, "Remove it", "danger")) {
        return undefined;
      }
      return commandForChange({set: {
        [POOL]: tidied(pool),
        "ingress.controller": traefik ? "traefik" : removes && "none",
        "ingress.local-names": String(names),
      }}, "preview");
    },
  });
}

/** @type {(app: App, risk: string) => Command} */
const acceptCommand = ({namespace, kind, name}, risk) =>
  ({command: "apps accept", args: [`${namespace}/${kind}/${name}`, risk]});

/** @param {App} app */
export const acceptRisk = (app) => operationDialog(`Accept the risk of ${app.name}`, {
  fields: paragraph("This makes the application no safer. The console stops warning of it, " +
    "unless the risk becomes worse."),
  verb: "Accept it", command: () => acceptCommand(app, app.verdict),
});

/** @param {App} app */
export const warnAgain = (app) =>
  runOperation(`Warn of ${app.name} again`, acceptCommand(app, "none"));

/** @param {string} claim */
export const replicateClaim = (claim) => operationDialog(`Keep ${claim} on two boards`, {
  fields: [
    paragraph("The application stops while its data are copied to a replicated volume and " +
      "compared. The old data stay until you delete them."),
    input("size", "Size of the volume",
      {hint: "For example 5Gi. If you leave it empty, the next step proposes one."})],
  verb: "Check the room",
  command: ({size}) => ({command: "volume replicate", args: [claim], flags: {size}}),
});

/** @param {string} claim */
export const cancelReplication = (claim) => operationDialog(`Leave ${claim} on one board`, {
  fields: paragraph("The unfinished copy is deleted, and the application keeps its old data."),
  verb: "Leave it there",
  command: () => ({command: "volume replicate", args: [claim], flags: {cancel: true}}),
});

/** @param {string} claim */
export const removeOldData = (claim) =>
  runOperation(`Delete the old data of ${claim}`, {command: "volume remove-old", args: [claim]});
