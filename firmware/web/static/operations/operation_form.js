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
import {operationView, progressBar} from "./progress.js";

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
  "no-drain": "The board's pods are stopped without being moved to other boards first.",
  "if-lost": "Data that are only on a board that does not answer are given up.",
};

/** @type {(job: Job, repeatWith: (flag: string) => void) => Child} */
function afterFailure(job, repeatWith) {
  const flag = job.failure?.override;
  const override = async () => {
    const text = [paragraph(sentence(failureOf(job))), paragraph(RISKS[flag])];
    if (await confirm("Go on anyway?", text, "Go on anyway", "danger")) repeatWith(flag);
  };
  return [
    flag && buttons(button("Go on anyway…", override, "danger")),
    job.lines.length > 0 &&
      more("Technical log", logView("Log of the operation", job.lines.join("\n"))),
  ];
}

/** @param {Options} options */
export function operationForm({fields, verb, command: commandOf, style, next, close}) {
  const below = element("div", {class: "stack", tabindex: -1});
  /** The switches that the owner has agreed to since the last change of the input. */
  let overrides = {};

  /** @type {(done: number, total: number) => void} */
  function showUpload(done, total) {
    if (total < SHOWN_UPLOAD_BYTES_MIN) return;
    fill(below, muted("Sending the files. Keep this page open until they have arrived."),
      progressBar({title: "Upload", done, total, unit: "bytes"}));
  }

  /** @param {Values} values */
  async function submit(values) {
    fill(below);
    const command = await commandOf(values);
    if (!command) return;
    const request = await encodeCommand({...command, flags: {...command.flags, ...overrides}},
      showUpload).finally(() => fill(below));
    if (!below.isConnected) return;
    const operation = await startOperation(request, command.runOn);
    const footer = box("stack");
    inputs.hidden = true;
    fill(below, operationView(operation), footer, close && buttons(button("Close", close)));
    below.focus();
    const job = await operation.ended;
    if (job.outcome === "succeeded") return fill(footer, next);
    if (job.download || job.mayRetry) return;
    const agreed = overrides;
    overrides = {};
    inputs.hidden = false;
    fill(below, !job.declined && afterFailure(job, (flag) => {
      overrides = {...agreed, [flag]: true};
      inputs.requestSubmit();
    }));
    if (!job.declined) throw new FormError(failureOf(job), job.failure?.field);
  }

  const otherButtons = close && button("Cancel", close);
  const inputs = form({fields, verb, style, submit, otherButtons});
  inputs.addEventListener("input", () => {
    overrides = {};
    fill(below);
  });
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
