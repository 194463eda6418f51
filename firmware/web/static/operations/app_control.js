// Restarts, stops, starts and removes an application, changes its image, and deletes a claim.

import {input, select} from "../components/fields.js";
import {paragraph} from "../components/layout.js";
import {applications} from "../lib/store.js";
import {operationDialog, runOperation} from "./operation_form.js";

/** @type {(app: App) => string} */
export const idOf = ({namespace, kind, name}) => `${namespace}/${kind}/${name}`;
/** @type {(id: string) => string} */
export const nameInId = (id) => id.split("/").at(-1);

/** @type {(verb: string, command: string) => (id: string) => HTMLDialogElement} */
const operationOn = (verb, command) => (id) =>
  runOperation(`${verb} ${nameInId(id)}`, {command, args: [id]});

export const restartApp = operationOn("Restart", "apps restart");
export const stopApp = operationOn("Stop", "apps stop");
export const startApp = operationOn("Start", "apps start");
export const removeApp = operationOn("Remove", "apps remove");

/** @param {string} claim */
export const deleteClaim = (claim) =>
  runOperation(`Delete the claim ${claim}`, {command: "apps delete-claim", args: [claim]});

/** @param {string} id */
export const acceptDependency = (id) =>
  operationDialog(`Let the boards depend on ${nameInId(id)}`, {
    fields: paragraph("This changes nothing but the warning. The boards still need it."),
    verb: "Accept it", command: () => ({command: "apps accept", args: [id, "dependency"]}),
  });

/**
 * @param {string} id
 * @param {string} [proposedTag]
 * @param {string} [proposedContainer]
 */
export async function changeTag(id, proposedTag, proposedContainer) {
  const {apps} = await applications.load();
  const images = apps.find((app) => idOf(app) === id)?.images ?? [];
  const choices = images.map(({container, image}) => [container, `${container}: ${image}`]);
  operationDialog(`Change the image of ${nameInId(id)}`, {
    fields: [
      images.length > 1
        ? select("container", "Container", choices, {value: proposedContainer})
        : images.map(({image}) => paragraph(`Its image is ${image}.`)),
      input("tag", "New tag", {
        required: true, value: proposedTag, errors: "TAG",
        hint: "The part after the colon, for example 1.2.3.",
      })],
    verb: "Check the change",
    command: ({tag, container = proposedContainer}) =>
      ({command: "apps change-tag", args: [id, tag.trim()], flags: {container}}),
  });
}
