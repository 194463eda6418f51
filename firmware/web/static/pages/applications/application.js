// One application: what the loss of each board would do, and its pods, claims and events.

import {action} from "../../components/dialog.js";
import {buttons, callout, card, facts, link, loaded, muted, pageHeader, paragraph, table, view}
  from "../../components/layout.js";
import {listOf, sentence, size} from "../../lib/format.js";
import {applications, events} from "../../lib/store.js";
import {changeTag, deleteClaim, idOf, removeApp, restartApp, startApp, stopApp}
  from "../../operations/app_control.js";
import {acceptRisk, warnAgain} from "../../operations/applications.js";
import {eventTable, podLink, podState} from "../../views/pods.js";
import {addressesOf, failureRows, hasRisk, lastBackup, portTable, readiness, verdictBadge,
  verdictTitle} from "../../views/verdicts.js";

/**
 * A Service or Ingress usually has the application's name, and a ReplicaSet or Job adds a suffix.
 * @type {(app: App, event: ClusterEvent) => boolean}
 */
const concerns = (app, {namespace, kind, name}) => namespace === app.namespace &&
  ([app, ...app.pods, ...app.claims].some((each) => each.name === name) ||
    (["ReplicaSet", "Job"].includes(kind) && name.replace(/-[^-]*$/, "") === app.name));

/**
 * A single pod and an operator's pods have no template, and so no images.
 * @param {App} app
 */
function controls(app) {
  const {kind, images, stopped} = app;
  const id = idOf(app);
  const hasTemplate = images.length > 0;
  return buttons(
    !stopped && kind !== "Pod" && !kind.endsWith("Job") && action("Restart…", () => restartApp(id)),
    hasTemplate && stopped && action("Start", () => startApp(id), "primary"),
    hasTemplate && !stopped && action("Stop…", () => stopApp(id)),
    hasTemplate && kind !== "Job" && action("Change the tag…", () => changeTag(id)),
    (hasTemplate || kind === "Pod") && action("Remove…", () => removeApp(id), "danger"));
}

/** @param {App} app */
const details = (app) => [
  app.warning && callout("warning", sentence(app.warning)),
  card("Summary", facts({
    "Kind": `${app.kind} in ${app.namespace}`,
    "State": readiness(app),
    "Image": app.images.length > 0 && app.images.map(({image}) => paragraph(image)),
    "Addresses": app.ports.length < 2 && addressesOf(app),
    "Probably needs": listOf(app.dependencies),
    "Last backup": lastBackup(app.backup),
    [verdictTitle()]: verdictBadge(app),
  }), controls(app)),
  app.ports.length > 1 && card("Addresses", portTable(app)),
  card(verdictTitle(),
    app.failures.length ? failureRows(app) : muted("No single board matters to it."),
    buttons(app.accepted
      ? action("Warn of it again", () => warnAgain(app))
      : hasRisk(app) && action("Accept the risk…", () => acceptRisk(app)))),
  card("Pods and their logs", table(app.pods, {
    "Pod": ({name}) => podLink(app.namespace, name),
    "State": (pod) => podState(pod),
    "Board": ({board}) => board,
  }, "It has no pods.")),
  app.claims.length > 0 && card("Data", table(app.claims, {
    "Claim": ({name}) => name,
    "Class": (claim) => claim.class,
    "Boards": ({boards}) => listOf(boards),
    "Last backup": ({backup}) => lastBackup(backup),
    "Action": ({name}) =>
      action("Delete the claim…", () => deleteClaim(`${app.namespace}/${name}`), "danger"),
  })),
  app.files?.length > 0 && card("Files outside claims", table(app.files, {
    "Path": ({path}) => path,
    "Kind": ({imageVolume}) => imageVolume ? "VOLUME of its image" : "emptyDir",
    "Size": ({bytes, more}) => `${more ? "More than " : ""}${size(bytes)}`,
    "Pod": ({pod}) => pod.split("/")[1],
  })),
  card("Latest events", loaded(events, ({items, truncated}) => [
    eventTable(items.filter((each) => concerns(app, each))),
    truncated && muted("The cluster has too many events to search them all.")])),
];

/** @type {Page} */
export const applicationPage = (namespace, kind, name) => [
  pageHeader(name, link("/applications", "Back to all applications")),
  view(applications, ({apps}) => {
    const app = apps.find((each) =>
      each.namespace === namespace && each.kind === kind && each.name === name);
    return app ? details(app) : muted("There is no such application.");
  }),
];
