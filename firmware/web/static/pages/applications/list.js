// All applications, and whether each would survive the loss of a board.

import {action, actionLink, showDialog} from "../../components/dialog.js";
import {badge, box, buttons, card, facts, muted, pageHeader, paragraph, row, rows, strong, table,
  view} from "../../components/layout.js";
import {live} from "../../lib/dom.js";
import {sentence} from "../../lib/format.js";
import {applications, resource, settings} from "../../lib/store.js";
import {deleteClaim} from "../../operations/app_control.js";
import {hasLocalNames, removeOldData, runsTraefik, setUpIngress}
  from "../../operations/applications.js";
import {presentAuthorities, trustAdvice} from "../../views/trust.js";
import {addressesOf, appLink, downFirst, lastBackup, readiness, verdictBadge, verdictTitle}
  from "../../views/verdicts.js";

/** @param {{apps: App[]}} list */
const appTable = ({apps}) => table(downFirst(apps), {
  "Application": (app) => [appLink(app), muted(`${app.kind} in ${app.namespace}`)],
  "Addresses": addressesOf,
  "State": (app) => [readiness(app), app.warning && box("remark", muted(app.warning))],
  "Last backup": ({backup}) => lastBackup(backup),
  [verdictTitle()]: verdictBadge,
}, "There is no application yet.");

function names() {
  const traefik = applications.read()?.apps
    .find(({namespace, name}) => namespace === "ingress" && name === "traefik");
  if (!runsTraefik() && !hasLocalNames()) {
    return [paragraph("Applications can have addresses such as https://notes.local. You need " +
      "no domain for that."), buttons(action("Turn on names…", setUpIngress))];
  }
  const absent = runsTraefik() ? badge("warning", "Not running") : "The boards run none";
  const address = traefik?.addresses[0]?.replace(/:\d+$/, "");
  return [
    facts({
      "Ingress": traefik ? [appLink(traefik), " ", readiness(traefik)] : absent,
      "Names and certificates": hasLocalNames() ? "Turned on" : "Turned off",
    }),
    hasLocalNames() && paragraph("Names in .local need nothing else. For names below home.arpa, " +
      `let your router or Pi-hole forward them to ${address ?? "the ingress's address"}.`),
    buttons(action("Change…", setUpIngress), hasLocalNames() && action("End the browser's warning…",
      () => showDialog("End the browser's warning", trustAdvice(presentAuthorities("local")))))];
}

function oldData() {
  /** @type {Record<"claim" | "volume" | "board" | "warning", string>[]} */
  const kept = resource("class-changes", 15).read()?.oldData ?? [];
  return kept.length > 0 && card("Old data", rows(kept.map(({claim, volume, board, warning}) =>
    row({key: volume, tone: warning ? "warning" : "neutral"},
      [strong(claim), muted(sentence(warning) || `${board} still has the data from before they ` +
        "were replicated. Delete them once the application works.")],
      action("Delete the old data…", () => removeOldData(claim), "danger")))));
}

function unusedClaims() {
  const claims = applications.read()?.unusedClaims ?? [];
  return claims.length > 0 && card("Claims that no application uses", rows(claims.map((claim) =>
    row({key: claim, tone: "neutral"}, [strong(claim)],
      action("Delete the claim…", () => deleteClaim(claim), "danger")))));
}

/** @type {Page} */
export const applicationsPage = () => [
  pageHeader("Applications", "Where they are, and whether they would survive.",
    actionLink("/applications/deploy", "Deploy an application", "primary")),
  card("All applications", view(applications, appTable)),
  live(unusedClaims),
  live(oldData),
  card("Names and HTTPS", view(settings, names)),
];
