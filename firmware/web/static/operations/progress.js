// One operation: its steps, its question, its result, its file and its log.

import {action, button, confirm} from "../components/dialog.js";
import {icon} from "../components/icons.js";
import {box, buttons, callout, link, logView, more, muted, paragraph, strong, waiting}
  from "../components/layout.js";
import {call, download, onBoard, save} from "../lib/api.js";
import {element, live, redraw} from "../lib/dom.js";
import {sentence, size} from "../lib/format.js";
import {operationOf} from "../lib/jobs.js";
import {navigate} from "../lib/router.js";
import {planCallout, planView} from "../views/plan.js";
import {authorityOffer, trustAdvice} from "../views/trust.js";
import {failureOf, stateBadge, stateOf, titleOf} from "./labels.js";
import {remedyList, warningCallout} from "./remedies.js";
import {detailsOfResult} from "./results.js";

/** @typedef {import("../lib/jobs.js").Operation} Operation */

/** The operations whose file this page has handed to the browser. */
const fetched = new WeakSet();

/** @param {Step} step */
export function progressBar({title, done = 0, total, unit}) {
  const format = unit === "bytes" ? size : String;
  return total > 0 && box("progress",
    element("progress", {value: done, max: total, "aria-label": title}),
    element("small", {}, `${format(done)} of ${format(total)}`));
}

/** @param {Job} job */
function stepList(job) {
  const steps = job.steps ?? [];
  if (!steps.length) return job.running && !job.question && waiting("Working…");
  return element("ol", {class: "steps"}, steps.map((step, index) => {
    const tone = index < steps.length - 1 ? "good" : stateOf(job)[0];
    return element("li", {class: tone}, icon(tone),
      element("div", {}, step.title, tone === "busy" && progressBar(step)));
  }));
}

/** @param {Operation} operation */
function question(operation) {
  const {job} = operation;
  /** @type {(yes: boolean) => () => Promise<void>} */
  const answer = (yes) => () => operation.answer(job.question, yes);
  return callout("warning", job.plan ? planView(job.plan) : box("lines", job.lines.at(-1)),
    buttons(action("Yes, go on", answer(true), "primary"), action("No", answer(false))));
}

/** @type {(job: Job) => Child} */
export const warningsOf = ({warnings = [], warningRemedies = []}) => warnings.map((text, index) =>
  warningCallout({message: text, remedies: warningRemedies[index]}));

/** @param {Job} job */
function nextAddress({nextURL, nextAuthority: certificate, nextAuthorityIsLocal}) {
  const kind = nextAuthorityIsLocal ? "local" : "cluster";
  return callout("notice",
    paragraph(strong("The console moves to "), link(nextURL)),
    paragraph("The boards go on by themselves. Wait about a minute, open the console there, and " +
      "log in with your password. The browser warns once more; choose Advanced, and go on."),
    buttons(
      element("a", {href: nextURL, target: "_blank", class: "button primary"}, "Open the console")),
    certificate && more("Avoid that warning",
      trustAdvice(authorityOffer({kind, certificate, signsConsole: true}))));
}

/** @param {Job} job */
function nextAuthority(job) {
  const pem = job.nextAuthority || job.result?.authority;
  return pem && callout("notice",
    paragraph("While the old keys are retired, and up to a minute later, this page may lose its " +
      "connection. Reload it each time. The browser warns, unless you import the new CA."),
    buttons(button("Download the new CA certificate", () => save("tripod-new-ca.crt", pem)),
      job.nextAuthority && button("Reload the page", () => location.reload())));
}

/** @param {Job} job */
const localAuthority = ({flags, result}) => !flags.repair && callout("notice",
  paragraph("The console's certificate may change. If this page loses its connection, reload it, " +
    "accept the warning once, and import the CA that the page Access offers."),
  result?.authority && buttons(
    button("Download the new CA certificate", () => save("tripod-new-ca.crt", result.authority))));

/** @param {Operation} operation */
function whileRunning(operation) {
  const {job} = operation;
  if (job.declined) return [];
  if (job.stopping) return waiting("Stopping, and ending what it has begun on the boards…");
  if (job.command === "shutdown" && job.flags?.all && job.confirmed) {
    return callout("notice", "The boards power off, so none of them can report the end. " +
      "Pull the plugs once their activity lights have stopped.");
  }
  const stop = async () => {
    const text = paragraph("What it has finished stays, and unfinished work is ended where that " +
      "is possible. You can run it again.");
    if (await confirm("Stop the operation?", text, "Stop it", "danger")) {
      await operation.post("cancel");
    }
  };
  return [
    job.plan && !job.confirmed && planCallout(job.plan),
    operation.error && waiting(
      `Waiting for ${job.board || "the board"}, which may be restarting. ` +
      "If this lasts, reload the page; the browser may warn again."),
    box("spread", muted("It goes on if you leave this page."), action("Stop…", stop)),
  ];
}

/**
 * A page cannot see whether the browser has saved a file, so the owner confirms it.
 * @param {Operation} operation
 */
function file(operation) {
  const {id, download: name, downloaded} = operation.job;
  const fetchFile = async () => {
    const dated = name.replace(".", `-${id.slice(0, 10)}.`);
    await download(dated, onBoard("job/download", operation.board), {id});
    fetched.add(operation);
    redraw();
  };
  const discard = async () => {
    const text = paragraph("This deletes it from the board. A copy that you have saved stays.");
    if (await confirm("Delete the file?", text, "Delete it", "danger")) {
      await operation.post("discard");
    }
  };
  const isFetched = downloaded || fetched.has(operation);
  return callout("notice",
    paragraph(downloaded
      ? "You have saved the file. The board keeps it until its next operation."
      : "The file is on the board. Download it, and confirm that it is saved."),
    buttons(action("Download the file", fetchFile, isFetched ? "" : "primary"),
      isFetched && !downloaded &&
        action("I have saved it", () => operation.post("received"), "primary"),
      action("Delete it…", discard)));
}

/** @param {Operation} operation */
function retry({board, id}) {
  return callout("warning",
    paragraph("The set-up is not complete: workers, or the data of volumes, may be missing. " +
      "Another operation ends this offer."),
    buttons(action("Try the rest again", async () => {
      await call(onBoard("job/retry", board), {id});
      navigate(operationOf(board, (await call(onBoard("job", board))).id).path);
    }, "primary")));
}

/** @param {Operation} operation */
function outcome(operation) {
  const {job} = operation;
  const text = job.outcome === "succeeded" ? job.message : failureOf(job);
  return [
    !job.declined && text && callout(stateOf(job)[0], box("lines", sentence(text)),
      remedyList(job.failure?.remedies ?? job.remedies)),
    detailsOfResult(job),
    job.mayRetry && retry(operation),
    job.download && file(operation),
  ];
}

/** @param {Operation} operation */
function render(operation) {
  const {job} = operation;
  if (!job) {
    return operation.error ? callout("warning", sentence(operation.error)) : waiting("Starting…");
  }
  operation.isSeen = !job.running;
  const isLeftBehind = !operation.board || (operation.wasRunning &&
    !["adopt", "restore", "certs rotate"].includes(job.command) && job.nextURL !== location.origin);
  const moves = job.nextURL && job.outcome !== "failed" && isLeftBehind;
  return element("div", {class: "job stack", "data-path": operation.path},
    element("div", {class: "spread", role: "status"}, strong(titleOf(job)), stateBadge(job)),
    box("stack", stepList(job)),
    element("div", {class: "stack", "aria-live": "polite"},
      warningsOf(job),
      job.question && question(operation),
      job.running ? !job.question && !moves && whileRunning(operation) : outcome(operation),
      job.command === "certs rotate" && operation.wasRunning && nextAuthority(job),
      job.command === "certs local-ca" && !job.declined && localAuthority(job),
      moves && nextAddress(job)),
    more("Technical log", logView("Log of the operation", job.lines.join("\n"))));
}

/** @type {(operation: Operation) => HTMLElement} */
export const operationView = (operation) => live(() => render(operation));
