// Deploys the example or a pasted manifest, or removes it again. The operation tries it first.

import {action, button, confirm} from "../../components/dialog.js";
import {checkbox, input, textarea} from "../../components/fields.js";
import {buttons, callout, card, link, more, pageHeader, paragraph}
  from "../../components/layout.js";
import {live} from "../../lib/dom.js";
import {settings} from "../../lib/store.js";
import {hasLocalNames, setUpIngress} from "../../operations/applications.js";
import {operationForm} from "../../operations/operation_form.js";

/**
 * The history shows this name. It is the first one in the text, which is usually the application's.
 * @param {string} manifest
 */
function fileNameOf(manifest) {
  const name = /\bname"?:\s*["']?([a-z0-9][-a-z0-9]{0,62})/.exec(manifest)?.[1];
  return name ? `manifest-${name}` : "manifest";
}

/** @param {HTMLTextAreaElement} field */
async function insertExample(field) {
  const response = await fetch("/examples/notes.yaml");
  if (!response.ok) throw new Error("This board does not have the example.");
  const example = await response.text();
  const isFree = !field.value.trim() || field.value === example || await confirm(
    "Replace the manifest?", paragraph("The example takes the place of your text."), "Replace it");
  if (!isFree) return;
  field.value = example;
  field.dispatchEvent(new Event("input", {bubbles: true}));
}

const namesNotice = () => settings.read() && !hasLocalNames() && callout("notice",
  paragraph("Names for applications are off, so the example would not be at notes.local."),
  buttons(action("Turn on names…", setUpIngress)));

/** @type {Page} */
export function deployPage() {
  const manifest = textarea("manifest", "Manifest", {
    required: true, rows: 16, wrap: "off", errors: "FILE",
    hint: "Kubernetes objects as YAML. They get all rights that they ask for, so take them only " +
      "from a source that you trust. Keep a copy, to change or remove them later.",
  });
  return [
    pageHeader("Deploy an application", link("/applications", "Back to all applications")),
    live(namesNotice),
    card("What to deploy", operationForm({
      fields: [
        paragraph("Paste a manifest, or try the example: a page of notes that survives the loss " +
          "of a board. Nothing changes until you have seen the result of a dry run."),
        buttons(button("Use the example", () => insertExample(manifest.querySelector("textarea")))),
        manifest,
        input("namespace", "Namespace",
          {hint: "It is created if need be. Without one, the manifest decides."}),
        more("Remove an application", checkbox("remove", "Delete the manifest's objects instead",
          {hint: "Claims and their data stay, unless an operator deletes them."}))],
      verb: "Start the dry run",
      command: ({manifest: text, namespace, remove}) => ({
        command: "deploy", args: [fileNameOf(text)], files: {[fileNameOf(text)]: text},
        flags: {namespace, remove},
      }),
      next: buttons(link("/applications", "See the applications", "button primary")),
    })),
  ];
}
