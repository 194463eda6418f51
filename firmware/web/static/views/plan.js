// What an operation is going to do: its action, what will be lost, and what will stop.

import {box, callout, paragraph, strong, waiting} from "../components/layout.js";
import {call} from "../lib/api.js";
import {encodeCommand} from "../lib/commands.js";
import {element, fill} from "../lib/dom.js";
import {warningCallout} from "../operations/remedies.js";

/** @type {(heading: string, items: {text: string}[]) => Child} */
const section = (heading, items) => items.length > 0 && element("div", {}, strong(heading),
  element("ul", {}, items.map(({text}) => element("li", {}, text))));

/** @type {(plan: Plan) => Child} */
export const planView = ({action, losses, pauses, notes}) => [
  action && box("lines", action),
  section("This will be lost:", losses),
  section("This will stop:", pauses),
  notes.map((note) => paragraph(note)),
];

/** @type {(plan: Plan) => HTMLElement} */
export const planCallout = (plan) =>
  callout(plan.losses.length + plan.pauses.length > 0 ? "warning" : "notice", planView(plan));

/**
 * For the form of an operation that may ask no question.
 * @param {Command} command
 */
export function planPreview(command) {
  const root = box("stack", waiting("Checking what this would do…"));
  encodeCommand(command).then((request) => call("plan", request))
    .then(({json, warnings}) => [warnings.map(warningCallout), planCallout(json.plan)])
    .catch(warningCallout)
    .then((content) => fill(root, content));
  return root;
}
