// A form that runs an operation. The steps take its place, and after a failure it is back with
// its input and the error.

import {button, confirm, openDialog} from "../components/dialog.js";
import {form} from "../components/form.js";
import {box, buttons, logView, more, muted, paragraph} from "../components/layout.js";
import {FormError} from "../lib/api.js";
import {encodeCommand} from "../lib/commands.js";
import {element, fill} from "../lib/dom.js";
import {sentence} from "../lib/format.js";
import {startOperation} from "../lib/jobs.js";
import {failureOf} from "./labels.js";
import {operationView, progressBar, warningsOf} from "./progress.js";
import {remedyList} from "./remedies.js";

/**
 * @typedef {object} Options
 * @property {Child} fields
 * @property {string} verb
 * @property {(values: Values) => Command | Promise<Command | undefined>} command
 *   Undefined: the owner has declined.
 * @property {string} [style] Of the button.
 * @property {Child} [next] What stands below the result after a success.
 * @property {() => void} [close]
 */

const SHOWN_UPLOAD_BYTES_MIN = 1 << 20;

/** @type {Record<string, string>} */
const RISKS = {
  "force": "This turns the safety checks off. The cluster may stop, and data may be lost.",
  "force-conflicts": "Another tool has set these fields, and may change them back.",
  "no-drain": "The board's pods are stopped without being moved to other boards first.",
  "no-rollback": "The change is kept even if the board does not work with it.",
  "no-volumes": "The data of the volumes are left out.",
};

/** @type {(failures: Failure[]) => Promise<boolean>} */
export const confirmOverride = (failures) => confirm("Go on anyway?",
  failures.map(({message, override}) => paragraph(sentence(message), " ", RISKS[override])),
  "Go on anyway", "danger");

/** @type {(job: Job, repeatWith: (flag: string) => void) => Child} */
function afterFailure(job, repeatWith) {
  const flag = job.failure?.override;
  const override = async () => {
    if (await confirmOverride([job.failure])) repeatWith(flag);
  };
  return [
    warningsOf(job),
    remedyList(job.failure?.remedies),
    flag && buttons(button("Go on anyway…", override, "danger")),
    job.lines.length > 0 &&
      more("Technical log", logView("Log of the operation", job.lines.join("\n"))),
  ];
}

/** @param {Options} options */
export function operationForm({fields, verb, command: commandOf, style, next, close}) {
  const below = element("div", {class: "stack", tabindex: -1});
  /**
   * The failed command with a switch that the owner has agreed to, for the next submit.
   * @type {Command | undefined}
   */
  let overridden;

  /** @type {(done: number, total: number) => void} */
  function showUpload(done, total) {
    if (total < SHOWN_UPLOAD_BYTES_MIN) return;
    fill(below, muted("Sending the files. Keep this page open until they have arrived."),
      progressBar({title: "Upload", done, total, unit: "bytes"}));
  }

  /** @param {Values} values */
  async function submit(values) {
    fill(below);
    const command = overridden ?? await commandOf(values);
    overridden = undefined;
    if (!command) return;
    const request = await encodeCommand(command, showUpload).finally(() => fill(below));
    if (!below.isConnected) return;
    const operation = await startOperation(request, command.runOn);
    const footer = box("stack");
    inputs.hidden = true;
    fill(below, operationView(operation), footer, close && buttons(button("Close", close)));
    below.focus();
    const job = await operation.ended;
    if (job.outcome === "succeeded") return fill(footer, next);
    if (job.download || job.mayRetry) return;
    inputs.hidden = false;
    fill(below, !job.declined && afterFailure(job, (flag) => {
      overridden = {...command, flags: {...command.flags, [flag]: true}};
      inputs.requestSubmit();
    }));
    if (!job.declined) throw new FormError(failureOf(job), job.failure?.field);
    if (hasInput) inputs.querySelector("button").focus();
    else close?.();
  }

  /** @param {Error & {errors?: Failure[], remedies?: Remedy[]}} error */
  function showRemedies(error) {
    const remedies = (error.errors ?? [error]).flatMap((each) => each.remedies ?? []);
    if (remedies.length) fill(below, remedyList(remedies));
    throw error;
  }

  const otherButtons = close && button("Cancel", close);
  const inputs = form(
    {fields, verb, style, otherButtons, submit: (values) => submit(values).catch(showRemedies)});
  const hasInput = inputs.querySelector("[data-errors]") !== null;
  // A second Enter must not start what the first has only asked about.
  if (otherButtons) otherButtons.autofocus = !hasInput;
  inputs.addEventListener("input", () => fill(below));
  return box("stack", inputs, below);
}

/** @type {(title: string, options: Options) => HTMLDialogElement} */
export const operationDialog = (title, options) =>
  openDialog(title, (close) => operationForm({...options, close}));

/**
 * For an operation that needs no input, and that is harmless or asks by itself.
 * @type {(title: string, command: Command) => HTMLDialogElement}
 */
export function runOperation(title, command) {
  const dialog = operationDialog(title, {fields: [], verb: "Start", command: () => command});
  dialog.querySelector("form").requestSubmit();
  return dialog;
}
