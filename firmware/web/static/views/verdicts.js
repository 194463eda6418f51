// What happens to an application if a board dies, and what the owner can do about it.

import {action} from "../components/dialog.js";
import {badge, link, muted, paragraph, row, rows, strong, table} from "../components/layout.js";
import {element} from "../lib/dom.js";
import {ago} from "../lib/format.js";
import {pathOf} from "../lib/router.js";
import {answers, boards} from "../lib/store.js";
import {replicateClaim} from "../operations/applications.js";

const ALTERNATIVES = new Intl.ListFormat("en-GB", {type: "disjunction"});

/** @type {Record<string, [Tone, string]>} */
const VERDICTS = {
  "idle": ["neutral", "Not running"],
  "keeps-serving": ["good", "Keeps serving"],
  "restarts-elsewhere": ["good", "Restarts elsewhere"],
  "unknown": ["notice", "Not known"],
  "stops": ["warning", "Stops"],
  "loses-data": ["error", "Loses data"],
};

/** @type {Record<string, [Tone, string]>} */
const BACKUP_STATES = {
  "outdated": ["warning", "Outdated"],
  "excluded": ["neutral", "Left out"],
  "unknown": ["notice", "Not known"],
  "missing": ["warning", "None"],
};

/** @type {(app: App) => boolean} */
export const hasRisk = ({verdict}) => ["unknown", "stops", "loses-data"].includes(verdict);
/** @type {(app: App) => HTMLElement} */
export const appLink = ({namespace, kind, name}) =>
  link(pathOf("applications", namespace, kind, name), name);

/** @type {(app: App) => boolean} */
const isDown = ({kind, ready, wanted}) => !kind.endsWith("Job") && wanted > 0 && ready === 0;
/** @type {(apps: App[]) => App[]} */
export const downFirst = (apps) => [...apps.filter(isDown), ...apps.filter((app) => !isDown(app))];

/** @param {App} app */
export function verdictBadge(app) {
  const {verdict, accepted} = app;
  if (isDown(app) && verdict !== "loses-data") return badge("error", "Down now");
  const [tone, text] = VERDICTS[verdict];
  return accepted ? badge("neutral", `${text} (accepted)`) : badge(tone, text);
}

/** @type {(app: App) => HTMLElement} */
export const readiness = (app) => {
  const {ready, wanted, stopped} = app;
  if (stopped && !wanted) return badge("neutral", "Stopped");
  const tone = ready < wanted ? "warning" : wanted ? "good" : "neutral";
  return badge(isDown(app) ? "error" : tone, `${ready} of ${wanted} ready`);
};

/** @param {AppBackup} backup */
export function lastBackup({state, time}) {
  if (state === "no-data") return "It has no data";
  return [BACKUP_STATES[state] && badge(...BACKUP_STATES[state]), time && ` ${ago(time)}`];
}

/**
 * An address stays on one line, unless it is wider than its column may be.
 * @type {(address: string) => HTMLElement}
 */
const addressText = (address) => /^https?:\/\/[^*]+$/.test(address)
  ? element("a", {href: address, target: "_blank", rel: "noreferrer", class: "address"}, address)
  : element("span", {class: "address"}, address);

/** @type {(app: App) => Child} */
export const addressesOf = ({addresses}) =>
  addresses.length ? addresses.map((address) => paragraph(addressText(address))) : "None";

/** @type {(app: App) => Child} */
export const portTable = ({ports}) => table(ports, {
  "Address": ({address}) => addressText(address),
  [verdictTitle()]: ({verdict}) => badge(...VERDICTS[verdict]),
});

/**
 * Boards whose loss has the same effect share a row.
 * @param {App} app
 */
export function failureRows({failures: all}) {
  // That a pod restarts elsewhere is no good news if its address dies.
  const failures = all.filter(({cause, board}) => cause !== "failover" ||
    !all.some((other) => other.board === board && other.cause === "board-address"));
  /** @type {(failure: BoardFailure) => string} */
  const keyOf = ({verdict, reason}) => `${verdict} ${reason}`;
  return rows([...new Set(failures.map(keyOf))].map((key) => {
    const alike = failures.filter((each) => keyOf(each) === key);
    const {verdict, reason, advice, cause, claim} = alike[0];
    const [tone, text] = VERDICTS[verdict];
    return row({key, tone},
      [strong(`Without ${ALTERNATIVES.format(alike.map(({board}) => board))}: ` +
        text.toLowerCase()), paragraph(reason), advice && muted(advice)],
      cause === "local-path" &&
        action("Keep its data on two boards…", () => replicateClaim(claim), "primary"));
  }));
}

/** While a board is off, the verdicts are about a further failure. */
export const verdictTitle = () =>
  (boards().every(answers) ? "If a board dies" : "If another board dies");
