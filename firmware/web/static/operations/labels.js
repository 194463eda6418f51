// What an operation and its state are called on the page.

import {badge} from "../components/layout.js";
import {countOf} from "../lib/format.js";

/** @type {(names: string[], flags: Record<string, string>) => string} */
function titleOfChange(names, flags) {
  const verb = flags["dry-run"] ? "Check" : "Change";
  if (names.join() === "services.load-balancer-pool") return `${verb} the applications' addresses`;
  if (names.includes("ingress.local-names")) return `${verb} the names for applications`;
  if (names.length === 1) {
    return names[0].endsWith("-") ? `Reset ${names[0].slice(0, -1)}` : `${verb} ${names[0]}`;
  }
  if (names.every((name) => name.startsWith("backup."))) return `${verb} the backups' settings`;
  if (names.every((name) => name.startsWith("alerts."))) return `${verb} the alerts' settings`;
  return `${verb} ${countOf(names.length, "setting")}`;
}

/** @type {(id?: string) => string} */
const shortName = (id = "") => id.replace(/\/.*\//, "/");

/** @type {Record<string, (args: string[], flags: Record<string, string>) => string>} */
const TITLES = {
  "address remove": () => "Remove the cluster's address",
  "address set": () => "Change the cluster's address",
  "adopt": () => "Make the cluster",
  "alerts test": () => "Send a test alert",
  "apps accept": ([app, risk]) =>
    risk === "none" ? `Warn of ${app} again` : `Accept the risk of ${app}`,
  "apps change-tag": ([app, tag]) => `Change ${shortName(app)} to the tag ${tag}`,
  "apps delete-claim": ([claim]) => `Delete the claim ${claim}`,
  "apps remove": ([app]) => `Remove ${shortName(app)}`,
  "apps restart": ([app]) => `Restart ${shortName(app)}`,
  "apps start": ([app]) => `Start ${shortName(app)}`,
  "apps stop": ([app]) => `Stop ${shortName(app)}`,
  "backup": (_, {now}) => now ? "Back up" : "Back up to a file",
  "backup list": () => "List the backups",
  "board add": () => "Add a board",
  "board remove": ([board]) => `Remove ${board}`,
  "board replace": ([board]) => `Replace ${board}`,
  "board reset": ([board]) => `Erase ${board}`,
  "board uncordon": ([board]) => `Let ${board} take pods`,
  "certs local-ca": (_, flags) => flags.console
    ? "Change the console's CA"
    : `${flags.replace ? "Replace" : "Repair"} the CA for local names`,
  "certs renew": () => "Renew the certificates",
  "certs rotate": (_, {finish}) => `Replace the cluster's keys, step ${finish ? 2 : 1}`,
  "config apply": ([board]) => `Edit the settings of ${board}`,
  "config set": titleOfChange,
  "deploy": ([file = ""], {remove}) =>
    `${remove ? "Remove" : "Deploy"} ${file.match(/^manifest-(.+)/)?.[1] ?? "an application"}`,
  "disk remove": ([board]) => `Delete files on ${board}`,
  "move": () => "Move to another network",
  "reboot": ([board = "all boards"]) => `Reboot ${board}`,
  "recover": () => "Recover the cluster",
  "restore": (_, {namespace}) => `Restore the ${namespace ? `namespace ${namespace}` : "cluster"}`,
  "selftest": ([board]) => `Test ${board}`,
  "shutdown": ([board = "all boards"]) => `Power off ${board}`,
  "support": () => "Make a support archive",
  "update": () => "Update the boards",
  "volume promote": ([claim]) => `Use the older copy of ${claim}`,
  "volume remove-old": ([claim]) => `Delete the old data of ${claim}`,
  "volume repair": ([claim]) => `Repair ${claim}`,
  "volume replicate": ([claim], {cancel}) =>
    cancel ? `Leave ${claim} on one board` : `Keep ${claim} on two boards`,
  "volume restore": ([claim]) => `Restore ${claim}`,
  "volume undo": ([claim]) => `Undo the restore of ${claim}`,
};

/**
 * A record of release 0.3.0 has only a title.
 * @type {(job: Job) => string}
 */
export const titleOf = (job) =>
  TITLES[job.command]?.(job.arguments ?? [], job.flags ?? {}) ?? job.title;

/** @type {(job: Job) => [Tone, string]} */
export function stateOf(job) {
  if (job.question) return ["warning", "Needs your answer"];
  if (job.running) return ["busy", "Running"];
  if (job.declined) return ["neutral", "Cancelled"];
  if (!job.outcome) return ["neutral", "Not known"];
  if (job.result?.fit === false) return ["warning", "Done"];
  return job.outcome === "succeeded" ? ["good", "Done"] : ["error", "Failed"];
}

/** @type {(job: Job) => HTMLElement} */
export const stateBadge = (job) => badge(...stateOf(job));
/** @type {(job: Job) => string} */
export const failureOf = (job) => job.failure?.message || job.message;
