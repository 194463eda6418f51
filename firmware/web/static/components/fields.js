// Fields of forms, made of the browser's own controls, which work by keyboard and on a phone.

import {element} from "../lib/dom.js";
import {box} from "./layout.js";

/**
 * `errors` lists the board's names for this field, if they differ from its own.
 * @typedef {{hint?: string, errors?: string} & Attributes} FieldOptions
 */

const VERBATIM = {autocapitalize: "off", autocomplete: "off", spellcheck: "false"};
let fieldCount = 0;

/** @type {(tag: string, label: string, options: FieldOptions, content?: Child) => HTMLElement} */
function field(tag, label, {hint, errors = "", ...attributes}, content) {
  const id = `field-${++fieldCount}`;
  return box(attributes.type === "checkbox" ? "field checkbox" : "field",
    element("label", {for: id}, label),
    element(tag, {
      ...attributes, id,
      "data-errors": `${attributes.name} ${errors}`,
      "aria-describedby": `${id}-error ${id}-hint`,
    }, content),
    element("small", {id: `${id}-error`, class: "field-error"}),
    element("small", {id: `${id}-hint`}, hint));
}

/** @type {(name: string, label: string, options?: FieldOptions) => HTMLElement} */
export const input = (name, label, options) =>
  field("input", label, {name, ...VERBATIM, ...options});
/** @type {typeof input} */
export const checkbox = (name, label, options) =>
  field("input", label, {name, type: "checkbox", ...options});
/** @type {typeof input} */
export const secret = (name, label, options) =>
  input(name, label, {type: "password", autocomplete: "new-password", ...options});
/** @type {typeof input} */
export const textarea = (name, label, {value = "", ...options} = {}) =>
  field("textarea", label, {name, ...VERBATIM, ...options}, String(value));

/**
 * @param {string} name
 * @param {string} label
 * @param {(string | string[])[]} choices Each is a value, or a value and its text.
 * @param {FieldOptions} [options]
 */
export const select = (name, label, choices, {value: chosen, ...options} = {}) =>
  field("select", label, {name, ...options}, choices.map((choice) => {
    const [value, text] = Array.isArray(choice) ? choice : [choice, choice];
    return element("option", {value, selected: value === chosen}, text);
  }));

/**
 * A choice whose alternatives have fields of their own. Only those of the chosen one count.
 * @param {string} name
 * @param {string} label
 * @param {{value: string, text: string, fields: Child}[]} choices
 * @param {string} [chosen]
 */
export function alternatives(name, label, choices, chosen) {
  const chooser = select(name, label, choices.map((each) => [each.value, each.text]),
    {value: chosen});
  const groups = choices.map(({fields}) => element("fieldset", {class: "stack"}, fields));
  const update = () => groups.forEach((group, index) => {
    group.hidden = group.disabled = index !== chooser.querySelector("select").selectedIndex;
  });
  chooser.addEventListener("change", update);
  update();
  return [chooser, groups];
}

/**
 * A secret that is mistyped here cannot be typed again later, so it is asked for twice.
 * @type {typeof input}
 */
export function newSecret(name, label, options) {
  const both = box("stack", secret(name, label, options), secret("", "The same again"));
  const [first, second] = both.querySelectorAll("input");
  both.addEventListener("input", () =>
    second.setCustomValidity(first.value === second.value ? "" : "The two entries differ."));
  return both;
}

/** Password managers save a password only with the name of its user. */
export const userName = () =>
  element("input", {autocomplete: "username", value: "admin", hidden: true});

export const newPassword = () => [userName(), newSecret("password", "New password",
  {required: true, minlength: 10, hint: "Use at least 10 characters."})];
