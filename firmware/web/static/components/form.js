// A form keeps its input after an error, and shows the error at its field.

import {element, fill} from "../lib/dom.js";
import {sentence} from "../lib/format.js";
import {button, openDialog} from "./dialog.js";
import {buttons, callout} from "./layout.js";

/** @type {(root: Element) => HTMLInputElement[]} */
const controlsOf = (root) => Array.from(root.querySelectorAll("[data-errors]:enabled"));

/** @param {HTMLInputElement} control */
function valueOfControl(control) {
  if (control.type === "checkbox") return control.checked;
  if (control.type === "file") return control.multiple ? [...control.files] : control.files[0];
  return control.type === "text" ? control.value.trim() : control.value;
}

/** @type {(root: Element) => Values} */
export const valuesOf = (root) => Object.fromEntries(
  controlsOf(root).filter(({name}) => name).map((each) => [each.name, valueOfControl(each)]));

/** @type {(control: HTMLElement, message: string) => void} */
function setError(control, message) {
  control.setAttribute("aria-invalid", String(message !== ""));
  control.parentElement.querySelector(".field-error").textContent = sentence(message);
  if (message) control.closest("details")?.setAttribute("open", "");
}

/** @param {HTMLInputElement} control */
function mistakeIn(control) {
  if (control.required && !control.value.trim()) {
    const isChoice = control.type === "file" || control.type === "select-one";
    return isChoice ? "Choose one." : "Fill this in.";
  }
  return control.validationMessage;
}

/** @param {Element} root */
function focusFirstError(root) {
  const first = controlsOf(root).find((each) => each.getAttribute("aria-invalid") === "true");
  first?.focus();
  return first !== undefined;
}

/**
 * Returns the messages that belong to no field.
 * @type {(root: Element, errors: {message: string, field?: string}[]) => string[]}
 */
function placeErrors(root, errors) {
  const others = [];
  for (const {message, field} of errors) {
    const control = field &&
      controlsOf(root).find((each) => each.dataset.errors.split(" ").includes(field));
    if (control) setError(control, message);
    else others.push(sentence(message));
  }
  return others;
}

/**
 * @param {object} options
 * @param {Child} options.fields
 * @param {string} options.verb
 * @param {(values: Values) => unknown} options.submit May throw a FormError, or an AggregateError.
 * @param {string} [options.style] Of the button.
 * @param {Child} [options.otherButtons]
 */
export function form({fields, verb, submit, style = "primary", otherButtons}) {
  const alert = element("div", {role: "alert", class: "stack", tabindex: -1});
  const go = element("button", {class: style}, verb);
  const root = element("form", {class: "stack", novalidate: true},
    fields, alert, buttons(go, otherButtons));
  root.addEventListener("input", ({target}) => {
    if (target instanceof HTMLElement && target.dataset.errors) setError(target, "");
  });
  root.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (go.hasAttribute("aria-busy")) return;
    fill(alert);
    for (const control of controlsOf(root)) setError(control, mistakeIn(control));
    if (focusFirstError(root)) return;
    go.setAttribute("aria-busy", "true");
    try {
      await submit(valuesOf(root));
    } catch (error) {
      fill(alert, placeErrors(root, error.errors ?? [error]).map((text) => callout("error", text)));
      if (!focusFirstError(root)) alert.focus();
    }
    go.removeAttribute("aria-busy");
  });
  return root;
}

/** @type {(title: string, options: Parameters<typeof form>[0]) => HTMLDialogElement} */
export const formDialog = (title, options) => openDialog(title, (close) => form({
  ...options,
  otherButtons: button("Cancel", close),
  async submit(values) {
    await options.submit(values);
    close();
  },
}));
