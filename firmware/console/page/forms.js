// Forms and dialogs, made of the browser's own controls, which work by keyboard and on a phone.

import {element} from "./dashboard.js";

/**
 * @typedef {Node | string} Child
 * @typedef {(text: string) => void} Report
 * @typedef {{hint?: string} & Record<string, string | number>} InputAttributes
 */

/** @type {(...children: Child[]) => HTMLElement} */
export const paragraph = (...children) => element("p", {}, ...children);
/** @type {(...children: Child[]) => HTMLElement} */
export const buttons = (...children) => element("div", {class: "buttons"}, ...children);
/** @type {(url: string, text?: string) => HTMLElement} */
export const link = (url, text = url) => element("a", {href: url}, text);
/** @type {(title: string, ...children: Child[]) => HTMLElement} */
export const more = (title, ...children) => element("details", {}, element("summary", {}, title), ...children);

/**
 * It stays enabled while it works, so that it keeps the focus.
 * @param {string} text
 * @param {() => unknown} action
 */
export function button(text, action, style = "") {
  const made = element("button", {type: "button", class: style}, text);
  made.addEventListener("click", async () => {
    if (made.ariaBusy) return;
    made.ariaBusy = "true";
    try {
      await action();
    } catch (error) {
      showDialog(text, element("p", {role: "alert", class: "error"}, error.message));
    }
    made.ariaBusy = null;
  });
  return made;
}

const labelled = (text, control, hint) => element("label", {}, text, control, hint ? element("small", {}, hint) : "");
const VERBATIM = {autocapitalize: "off", autocomplete: "off", spellcheck: "false"};

/** @type {(name: string, text: string, attributes?: InputAttributes) => HTMLElement} */
export const input = (name, text, {hint, ...attributes} = {}) => labelled(text, element("input", {name, ...VERBATIM, ...attributes}), hint);
/** @type {(name: string, text: string, value: string, rows: number, hint?: string) => HTMLElement} */
export const textarea = (name, text, value, rows, hint) => labelled(text, element("textarea", {name, rows, ...VERBATIM}, value), hint);
/** @type {(name: string, text: string) => HTMLElement} */
export const checkbox = (name, text) => element("label", {}, element("input", {name, type: "checkbox"}), text);

/**
 * An option is a value, or [value, text].
 * @param {string} name
 * @param {string} text
 * @param {(string | string[])[]} options
 * @param {string} [chosen]
 * @param {string} [hint]
 */
export function select(name, text, options, chosen, hint) {
  const entries = options.map((option) => Array.isArray(option) ? option : [option, option]);
  return labelled(text, element("select", {name},
    ...entries.map(([value, shown]) => element("option", value === chosen ? {value, selected: ""} : {value}, shown))), hint);
}

/**
 * A secret that is mistyped here cannot be typed again later, so it is asked for twice.
 * @param {string} name
 * @param {string} text
 * @param {InputAttributes} attributes
 */
export function newSecret(name, text, attributes = {}) {
  const fields = [input(name, text, {type: "password", autocomplete: "new-password", ...attributes}),
    input("", "The same again", {type: "password", autocomplete: "new-password"})];
  const [first, second] = fields.map((field) => field.querySelector("input"));
  const both = element("div", {}, ...fields);
  both.addEventListener("input", () => second.setCustomValidity(first.value === second.value ? "" : "The two entries differ."));
  return both;
}

export const newPassword = () => newSecret("password", "New password", {required: "", minlength: 10, hint: "At least 10 characters."});

function valueOf(control) {
  if (control.type === "checkbox") return control.checked;
  if (control.type === "file") return control.multiple ? [...control.files] : control.files[0];
  return control.type === "text" ? control.value.trim() : control.value;
}

/**
 * submit(values, report) may throw. The form then stays as it was filled in.
 * @param {Child[]} fields
 * @param {string} verb
 * @param {(values: any, report: Report) => unknown} submit
 * @param {...Node} otherButtons
 */
export function form(fields, verb, submit, ...otherButtons) {
  const [note, go] = [element("p", {role: "alert"}), element("button", {class: "primary"}, verb)];
  const made = element("form", {}, ...fields, note, buttons(go, ...otherButtons));
  const report = (textContent, className = "") => Object.assign(note, {textContent, className});
  made.addEventListener("submit", async (event) => {
    event.preventDefault();
    go.disabled = true;
    report("Working…");
    try {
      const controls = /** @type {HTMLInputElement[]} */ ([...made.elements]);
      await submit(Object.fromEntries(controls.filter(({name}) => name).map((each) => [each.name, valueOf(each)])), report);
      report("");
    } catch (error) {
      report(error.message, "error");
    }
    go.disabled = false;
  });
  return made;
}

function openDialog(title, contentOf) {
  const dialog = element("dialog", {"aria-label": title}, element("h2", {}, title));
  dialog.append(...contentOf(dialog));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** @type {(title: string, ...children: Child[]) => HTMLDialogElement} */
export const showDialog = (title, ...children) => openDialog(title, (dialog) => [...children, buttons(button("Close", () => dialog.close()))]);
/** @type {(title: string, text: string) => HTMLDialogElement} */
export const showText = (title, text) => showDialog(title, element("pre", {tabindex: 0}, text));

/**
 * submit(values, report, isOpen) may return a function, which is called once the dialog has closed.
 * @param {string} title
 * @param {Child[]} fields
 * @param {string} verb
 * @param {(values: any, report: Report, isOpen: () => boolean) => any} submit
 */
export const showForm = (title, fields, verb, submit) => openDialog(title, (dialog) => [form(fields, verb, async (values, report) => {
  const next = await submit(values, report, () => dialog.open);
  dialog.close();
  next?.call?.();
}, button("Cancel", () => dialog.close()))]);

/** @type {(board: {address: string, model: string, memoryBytes: number}) => string} */
export const describeBlank = ({address, model, memoryBytes}) => `${model || "machine"} at ${address}, ${Math.round(memoryBytes / 2 ** 20)} MiB`;

export const TARGET_HINT = "For example restic:smb://192.168.1.5/backups/lab, restic:nfs://192.168.1.5/export/lab, " +
  "restic:rest:https://nas:8000/lab or restic:s3:https://SERVER/BUCKET/lab";

export const targetFields = () => more("The server's login",
  input("user", "User, or S3 access key"), input("secret", "Password, or S3 secret key", {type: "password", autocomplete: "new-password"}),
  input("ca", "The server's CA, if it has a private one", {type: "file"}),
  input("endpoint", "S3 endpoint", {hint: "Only for a target s3://BUCKET/FOLDER."}), input("region", "S3 region"));

/**
 * The values of targetFields(), by the names of their flags and settings.
 * @param {{target: string, user: string, secret: string, ca?: File, endpoint: string, region: string}} values
 */
export function targetFlags({target, user, secret, ca, endpoint, region}) {
  if (!user !== !secret) throw new Error("expected both the user and the password of the server");
  const kind = /^(?:restic:)?(s3|smb):/.exec(target)?.[1] ?? "rest";
  if (kind === "smb" && ca) throw new Error("an SMB server has no CA");
  const login = {s3: `[default]\naws_access_key_id = ${user}\naws_secret_access_key = ${secret}\n`,
    smb: `username=${user}\npassword=${secret}\n`, rest: `${user}:${secret}\n`}[kind];
  return {[`${kind}-credentials-file`]: user && login, [`${kind}-ca-file`]: ca, "s3-endpoint": endpoint, "s3-region": region};
}
