// Changes of settings. The boards check each one before it becomes an operation.

import {confirm} from "../components/dialog.js";
import {input, secret, select, textarea} from "../components/fields.js";
import {box, callout, code, paragraph, table} from "../components/layout.js";
import {FormError, call} from "../lib/api.js";
import {query} from "../lib/commands.js";
import {fill} from "../lib/dom.js";
import {listOf, sentence} from "../lib/format.js";
import {isSet, settingOf, settings, valueOf} from "../lib/store.js";
import {confirmOverride, operationDialog} from "./operation_form.js";

/**
 * Settings with an empty value stay as they are. Only `remove` removes one.
 * @typedef {object} Change
 * @property {Record<string, string>} [set]
 * @property {Record<string, Blob | string>} [files]
 * @property {string[]} [remove]
 * @property {string[]} [boards] By default all that the settings concern.
 */

const FILE_BYTES_MAX = 48 << 10;

/** @type {(files: Change["files"]) => Promise<Record<string, string>>} */
async function textsOf(files) {
  const texts = /** @type {Record<string, string>} */ ({});
  for (const [name, content] of Object.entries(files).filter(([, content]) => content)) {
    const blob = new Blob([content]);
    if (blob.size === 0) throw new FormError("This file is empty.", name);
    if (blob.size > FILE_BYTES_MAX) throw new FormError("This file is too large.", name);
    texts[name] = await blob.text();
  }
  return texts;
}

/** @type {(name: string, value: string | null) => Child} */
function shown(name, value) {
  if (value !== null) return value ? code(value) : "set, and not shown";
  const fallback = settingOf(name).default;
  return fallback ? [code(fallback), " (the default)"] : "not set";
}

/** @param {Preview} preview */
function describe({changes, warnings, restarts, reboots}) {
  /** @type {(change: Preview["changes"][0]) => Preview["changes"]} */
  const alike = ({name, from, to}) =>
    changes.filter((each) => each.name === name && each.from === from && each.to === to);
  return [
    table(changes.filter((change) => alike(change)[0] === change), {
      "Setting": ({name}) => name,
      "On": (change) => listOf(alike(change).map(({board}) => board)),
      "Now": ({name, from}) => shown(name, from),
      "Afterwards": ({name, to}) => shown(name, to),
    }),
    warnings.map((text) => callout("warning", sentence(text))),
    restarts.length > 0 && paragraph(`The server restarts on ${listOf(restarts)}, on one board ` +
      "at a time. A change that does not work is undone."),
    reboots.length > 0 && paragraph(`This reboots ${listOf(reboots)}, one board at a time.`),
  ];
}

/**
 * Undefined if the owner declines.
 * @param {Change} change
 * @param {"preview" | "test"} check With "test", the boards try the new server, and the preview is
 *   shown only if it warns of something.
 * @returns {Promise<Command | undefined>}
 */
export async function commandForChange({set = {}, files = {}, remove = [], boards}, check) {
  if (!settings.value) await settings.load();
  const change = {
    set: Object.fromEntries(Object.entries(set).filter(([, value]) => value)),
    files: await textsOf(files),
    remove: remove.filter(isSet),
    boards,
  };
  /** @type {Preview} */
  const preview = await call("settings/preview", change);
  const {errors} = preview;
  if (errors.some(({override}) => !override)) throw new AggregateError(errors);
  if (errors.length > 0) {
    if (!await confirmOverride(errors)) throw new AggregateError(errors);
  } else if (check === "preview" || preview.warnings.length > 0) {
    if (!preview.changes.length) throw new FormError("That is how it is set already.");
    if (!await confirm("Apply this change?", describe(preview), "Apply")) return undefined;
  }
  return {
    command: "config set",
    args: [
      ...Object.entries(change.set).map(([name, value]) => `${name}=${value}`),
      ...Object.keys(change.files).map((name) => `${name}=@${name}`),
      ...change.remove.map((name) => `${name}-`),
    ],
    files,
    flags: {
      // The preview has warned of a pause. A reboot has further risks, and the board asks again.
      force: preview.absent.length > 0 && preview.reboots.length === 0,
      ...Object.fromEntries(errors.map(({override}) => [override, true])),
      test: check === "test",
      board: boards?.join(),
    },
  };
}

/** @type {(setting: Setting, value: string) => HTMLElement} */
function valueField({name, kind, choices, accepts, secret: isSecret}, value) {
  const options = {required: true, errors: name, hint: accepts && `Enter ${accepts}.`};
  if (kind === "file") return input("file", "File", {required: true, errors: name, type: "file"});
  if (isSecret) return secret("value", "New value", options);
  const list = kind === "boolean" ? ["true", "false"] : kind === "text" && choices;
  return list
    ? select("value", "Value", list, {errors: name, value})
    : input("value", "Value", {...options, value});
}

/** @type {(setting: Setting, names: string[], chosen?: string) => HTMLElement} */
function boardField({perBoard, values}, names, chosen) {
  // Such as a board's name, which no other may have.
  const isIndividual = perBoard && new Set(names.map((name) => values[name])).size > 1;
  return select("board", "On", [["", isIndividual ? "Choose a board" : "All boards"], ...names],
    {value: chosen, required: isIndividual, errors: "boards"});
}

/**
 * @param {string} name
 * @param {string} [board]
 * @param {(present: string) => string} [propose] Makes the value that the form begins with.
 */
export async function changeSetting(name, board, propose = (present) => present) {
  // The last poll may have missed a board that was rebooting, or a change of a value.
  const {boards} = await settings.load();
  if (board && !boards.includes(board)) {
    throw new FormError(`${board} does not answer. Try again when it is back.`);
  }
  const setting = settingOf(name);
  const [field, chooser] = [box("stack"), boardField(setting, boards, board)];
  const list = chooser.querySelector("select");
  function showPresent() {
    const present = list.value ? setting.values[list.value] ?? setting.default : valueOf(name);
    const isKnown = list.value || !list.required;
    fill(field, valueField(setting, propose(isKnown ? present : "")));
  }
  showPresent();
  list.addEventListener("change", showPresent);
  field.addEventListener("input", () => list.removeEventListener("change", showPresent));
  operationDialog(`Change ${name}`, {
    fields: [paragraph(setting.meaning), list.required ? [chooser, field] : [field, chooser]],
    verb: "Preview the change",
    command: ({value, file, board: chosen}) => commandForChange(
      {set: {[name]: value}, files: {[name]: file}, boards: chosen ? [chosen] : undefined},
      "preview"),
  });
}

/** @param {Setting} setting */
export const resetSetting = (setting) => operationDialog(`Reset ${setting.name}`, {
  fields: [paragraph(setting.meaning),
    paragraph("This removes the value, so that the default applies again."),
    boardField(setting, Object.keys(setting.values))],
  verb: "Preview the change",
  command: ({board}) =>
    commandForChange({remove: [setting.name], boards: board ? [board] : undefined}, "preview"),
});

/** @type {(title: string, consequence: string, names: string[]) => unknown} */
export const removeSettings = (title, consequence, names) => operationDialog(title, {
  fields: paragraph(consequence),
  verb: "Preview the change",
  command: () => commandForChange({remove: names}, "preview"),
});

/**
 * For settings that a board cannot read any more, and for several that depend on each other.
 * @param {string} board
 */
export async function editSettingsAsText(board) {
  const read = async () => (await query({command: "config get", flags: {board}})).json[board];
  const before = await read();
  operationDialog(`Settings of ${board}`, {
    fields: textarea("text", "All its settings", {value: before, rows: 18, required: true}),
    verb: "Apply",
    async command({text}) {
      if (await read() !== before) {
        throw new FormError("The settings have changed meanwhile. Open them again.");
      }
      return {command: "config apply", args: [board, "tripod.ini"], files: {"tripod.ini": text}};
    },
  });
}
