// One application: what the loss of each board would do, and its pods, claims and events.

import {action} from "../../components/dialog.js";
import {buttons, callout, card, facts, link, loaded, muted, pageHeader, table, view}
  from "../../components/layout.js";
import {listOf, sentence, size} from "../../lib/format.js";
import {applications, events} from "../../lib/store.js";
import {acceptRisk, warnAgain} from "../../operations/applications.js";
import {eventTable, podLink, podState} from "../../views/pods.js";
import {addressesOf, failureRows, hasRisk, lastBackup, readiness, verdictBadge, verdictTitle}
  from "../../views/verdicts.js";

/**
 * A Service or Ingress usually has the application's name, and a ReplicaSet or Job adds a suffix.
 * @type {(app: App, event: ClusterEvent) => boolean}
 */
const concerns = (app, {namespace, kind, name}) => namespace === app.namespace &&
  ([app, ...app.pods, ...app.claims].some((each) => each.name === name) ||
    (["ReplicaSet", "Job"].includes(kind) && name.replace(/-[^-]*$/, "") === app.name));

/** @param {App} app */
const details = (app) => [
  app.warning && callout("warning", sentence(app.warning)),
  card("Summary", facts({
    "Kind": `${app.kind} in ${app.namespace}`,
    "State": readiness(app),
    "Addresses": addressesOf(app),
    "Last backup": lastBackup(app.backup),
    [verdictTitle()]: verdictBadge(app),
  })),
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
  })),
  app.files && card("Files outside claims", table(app.files, {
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
