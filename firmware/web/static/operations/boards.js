// What the owner can do to boards.

import {button} from "../components/dialog.js";
import {checkbox, input, select} from "../components/fields.js";
import {box, buttons, callout, more, numbered, paragraph, waiting} from "../components/layout.js";
import {FormError, call} from "../lib/api.js";
import {fill} from "../lib/dom.js";
import {sentence, size} from "../lib/format.js";
import {otherConsole} from "../lib/jobs.js";
import {answers, boards} from "../lib/store.js";
import {planPreview} from "../views/plan.js";
import {operationDialog, runOperation} from "./operation_form.js";

export const ROLES = [
  ["member", "Member: votes and runs applications"],
  ["witness", "Witness: only votes"],
  ["worker", "Worker: only runs applications"],
];

const EXTERNAL_ROLES = [
  ["etcd", "etcd: only votes and stores the cluster's objects"],
  ["apiserver", "API server: serves the API and runs applications"],
  ROLES[2],
];

/** @type {(board: BlankBoard) => string} */
export const describeBlank = ({address, model, memoryBytes}) =>
  `${model || "Machine"} at ${address}, ${size(memoryBytes)}`;

/** The field `with`. It searches until it has found a blank board. */
function blankBoardField() {
  const root = box("stack", waiting("Looking for blank boards…"));
  async function search() {
    /** @type {Partial<BlankBoards> & {message?: string}} */
    const {boards: found = [], message} = await call("blank").catch((error) => error);
    if (found.length) {
      const choices = found.map((each) =>
        [each.fingerprint, `${describeBlank(each)}, ${each.fingerprint}`]);
      fill(root, select("with", "Blank board", choices), buttons(button("Search again", search)));
    } else if (root.isConnected) {
      fill(root, waiting(`${sentence(message) ?? "No blank board is there yet."} Still looking…`));
      setTimeout(search, 3000);
    }
  }
  search();
  return [numbered(
    "Write tripod to a new card as you did at first, for example with Raspberry Pi Imager.",
    "Start a board with it in this network. It appears here after about a minute."), root];
}

/** @param {Values} values */
function checkBlankChosen(values) {
  if (!values.with) throw new FormError("Start a blank board first, and wait until it is listed.");
  return values;
}

/** @type {(command: string, name: string) => (flags: Values) => Command} */
const commandFor = (command, name) => (flags) =>
  ({command, args: [name], flags, runOn: otherConsole(name)});

/** @param {string} [role] */
export function addBoard(role) {
  const count = (/** @type {string[]} */ ...roles) =>
    boards().filter((board) => roles.includes(board.role)).length;
  const isExternal = count("etcd", "apiserver") > 0;
  let usual = count("member", "witness") < 3 ? "member" : "worker";
  if (isExternal) usual = count("etcd") % 3 > 0 ? "etcd" : "apiserver";
  operationDialog("Add a board", {
    fields: [blankBoardField(),
      select("role", "Role", isExternal ? EXTERNAL_ROLES : ROLES, {value: role ?? usual}),
      input("address", "Address", {
        hint: "Leave it empty to keep the board's present address. Your router must not give " +
          "that address to another device.",
      }),
      more("More options", input("name", "Name"))],
    verb: "Add it",
    command: (flags) => ({command: "board add", flags: checkBlankChosen(flags)}),
  });
}

/** @param {string} name */
export function replaceBoard(name) {
  const runs = boards().some((board) => board.name === name && answers(board));
  operationDialog(`Replace ${name}`, {
    fields: runs
      ? [paragraph(`${name} runs, so it keeps its card, and gets a new copy of the cluster's ` +
        "state from the other boards. To change the card or the board, power it off first.")]
      : [paragraph(`A blank board takes over the name and the address of ${name}.`),
        blankBoardField(),
        more("More options", input("address", "New address",
          {hint: "A Debian machine needs its own address here."}))],
    verb: "Replace it",
    command: commandFor("board replace", name),
  });
}

/** @param {string} name */
export const removeBoard = (name) => operationDialog(`Remove ${name}`, {
  fields: [paragraph("Do this only if the board is gone for good, and you do not want to " +
    "replace it."), planPreview({command: "board remove", args: [name]})],
  verb: "Remove it", style: "danger", command: commandFor("board remove", name),
});

/** @param {string} name */
export const eraseBoard = (name) =>
  runOperation(`Erase ${name}`, commandFor("board reset", name)({}));

/** @param {string} name */
export const rebootBoard = (name) => operationDialog(`Reboot ${name}`, {
  fields: planPreview({command: "reboot", args: [name]}),
  verb: "Reboot it", command: commandFor("reboot", name),
});

/** @param {string} name */
export const powerOffBoard = (name) =>
  runOperation(`Power off ${name}`, commandFor("shutdown", name)({}));

/** @param {string} name */
export const uncordonBoard = (name) =>
  runOperation(`Let ${name} take pods`, {command: "board uncordon", args: [name]});

/** @param {string} name */
export const testBoard = (name) => operationDialog(`Test ${name}`, {
  fields: [paragraph("The self-test measures the board's disk, network, power and temperature."),
    checkbox("reboots", "Also test that it recovers from a hang and from a bad update",
      {hint: "The board reboots for that."})],
  verb: "Start the test",
  command: ({reboots}) => commandFor("selftest", name)({"no-reboot": !reboots}),
});

export const rebootAll = () => operationDialog("Reboot all boards", {
  fields: planPreview({command: "reboot", flags: {all: true}}),
  verb: "Reboot them", command: () => ({command: "reboot", flags: {all: true}}),
});

export const powerOffAll = () =>
  runOperation("Power off all boards", {command: "shutdown", flags: {all: true}});

/** @param {string} [survivor] */
export function recover(survivor) {
  const survivors = boards()
    .filter((board) => answers(board) && !["worker", "apiserver"].includes(board.role));
  operationDialog("Recover the cluster", {
    fields: [
      survivors.some((board) => board.recovering)
        ? paragraph("This finishes the recovery. The old boards cannot simply come back any more.")
        : callout("warning", "Do this only if the other boards are lost for good. If they are " +
          "merely off, switch them on, and the cluster goes on by itself."),
      paragraph("One board goes on alone. If a blank board runs for each lost one, they take " +
        "those places. Otherwise, finish the recovery when you have enough of them."),
      select("board", "The board whose data are kept",
        [...survivors.length > 1 ? [["", "Choose one"]] : [], ...survivors.map(({name}) => name)],
        {required: true, value: survivor}),
      more("More options", input("with", "Addresses of the blank boards",
        {hint: "Separate them by commas. By default, any blank boards are taken."}))],
    verb: "Recover it", style: "danger",
    command: ({board, ...flags}) => ({command: "recover", args: [board], flags}),
  });
}
