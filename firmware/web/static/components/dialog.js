// Dialogs, and buttons, which show their errors in one.

import {element} from "../lib/dom.js";
import {sentence} from "../lib/format.js";
import {isReadOnly} from "../lib/session.js";
import {box, buttons, callout, link} from "./layout.js";

/** @type {(title: string, contentOf: (close: () => void) => Child) => HTMLDialogElement} */
export function openDialog(title, contentOf) {
  const dialog = element("dialog", {"aria-label": title});
  dialog.append(box("stack", element("h2", {}, title), contentOf(() => dialog.close())));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** @type {(title: string, ...children: Child[]) => HTMLDialogElement} */
export const showDialog = (title, ...children) =>
  openDialog(title, (close) => [children, buttons(button("Close", close))]);

/**
 * Cancel has the focus, so that a second Enter changes nothing.
 * @type {(title: string, content: Child, verb: string, style?: string) => Promise<boolean>}
 */
export const confirm = (title, content, verb, style = "primary") => new Promise((resolve) => {
  const dialog = openDialog(title, (close) => [content, buttons(
    button(verb, () => dialog.close("yes"), style),
    Object.assign(button("Cancel", close), {autofocus: true}))]);
  dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"));
});

/**
 * It stays enabled while it works, so that it keeps the focus.
 * @type {(text: Child, handler: () => unknown, style?: string) => HTMLButtonElement}
 */
export function button(text, handler, style) {
  /** @param {Event} event */
  async function onclick(event) {
    const pressed = /** @type {HTMLElement} */ (event.currentTarget);
    if (pressed.hasAttribute("aria-busy")) return;
    pressed.setAttribute("aria-busy", "true");
    try {
      await handler();
    } catch (error) {
      showDialog(pressed.textContent.replace("…", ""), callout("error", sentence(error.message)));
    }
    pressed.removeAttribute("aria-busy");
  }
  const made = element("button", {type: "button", class: style, onclick}, text);
  made.dataset.key = made.textContent;
  return made;
}

/**
 * A button that the read-only dashboard leaves out.
 * @type {(text: Child, handler: () => unknown, style?: string) => Child}
 */
export const action = (text, handler, style) => !isReadOnly() && button(text, handler, style);
/** @type {(path: string, text: string, style?: string) => Child} */
export const actionLink = (path, text, style = "") =>
  !isReadOnly() && link(path, text, `button ${style}`);
