// From blank boards to a cluster: a new one, or that of a backup.

import {button} from "../components/dialog.js";
import {alternatives, checkbox, input, secret, select, textarea} from "../components/fields.js";
import {valuesOf} from "../components/form.js";
import {box, buttons, callout, link, more, muted, paragraph, strong, waiting}
  from "../components/layout.js";
import {FormError, call} from "../lib/api.js";
import {fill} from "../lib/dom.js";
import {sentence} from "../lib/format.js";
import {operationOf} from "../lib/jobs.js";
import {ROLES, describeBlank} from "../operations/boards.js";
import {operationForm} from "../operations/operation_form.js";
import {operationView} from "../operations/progress.js";
import {KEEP_FREE, addressFlags, clusterAddressField, firstAddressField, gatewayField, networkOf,
  poolField, serverFields} from "../views/addresses.js";
import {targetFields, targetOptions} from "../views/backup_server.js";
import {showAlone} from "../views/shell.js";

const UNUSED = ["", "Leave it blank"];
const RESTORED = [["member", "Restore onto it"],
  ["witness", "Restore the last board onto it, such as a witness"]];
/** Boards go by their addresses, because an attempt that has failed may change fingerprints. */
const ROLE_PREFIX = "role of ";

/** @type {(found: BlankBoards, roles: string[][], surplusRole: string) => Child} */
function boardFields(found, roles, surplusRole) {
  const [count, list] = [strong(), box("stack")];
  /** @param {BlankBoards} blank */
  function show({boards}) {
    const chosen = valuesOf(list);
    fill(count, `Blank boards found: ${boards.length}`);
    fill(list, boards.map((board, index) => select(ROLE_PREFIX + board.address,
      describeBlank(board) + (board.own ? " (shows this page)" : ""),
      // The board that shows the page makes the keys, so it has to be one that keeps them.
      board.own ? roles.slice(0, 2) : [...roles, UNUSED], {
        value: chosen[ROLE_PREFIX + board.address] ?? (index < 3 ? "member" : surplusRole),
        hint: `Fingerprint ${board.fingerprint} (a screen on that board shows the same)`,
      })));
  }
  show(found);
  return [
    box("spread", count, button("Search again", async () => show(await call("blank")))),
    muted("If three boards vote, any one may fail. A new card needs a minute for its first start."),
    list];
}

/** @type {(values: Values, role: string) => string[]} */
const withRole = (values, role) => Object.keys(values)
  .filter((name) => name.startsWith(ROLE_PREFIX) && values[name] === role)
  .map((name) => name.slice(ROLE_PREFIX.length));

const otherNetworkFields = () => [poolField(),
  gatewayField("Your router provides this and the next two if you leave them empty."),
  serverFields()];

/** @type {(values: Values) => Command} */
function adoptCommand(values) {
  const [members, witnesses, workers] = ROLES.map(([role]) => withRole(values, role));
  if (witnesses.length > 1) {
    throw new FormError("Only one board can be a witness.", ROLE_PREFIX + witnesses[1]);
  }
  const lines = String(values.settings).split("\n");
  return {
    command: "adopt",
    args: lines.map((line) => line.trim().replace(/\s*=\s*/, "=")),
    flags: {
      ...addressFlags(values),
      "names": values.names,
      "encrypt-secrets": values["encrypt-secrets"],
      "no-pods": values["no-pods"],
      "with": [...members, ...witnesses, ...workers].join(),
      "witness": witnesses[0],
      "workers": String(workers.length),
    },
  };
}

/** @param {BlankBoards} found */
const adoptForm = (found) => operationForm({
  fields: [boardFields(found, ROLES, "worker"),
    clusterAddressField(found.proposal?.virtualIP, networkOf(found.boards[0]?.address)),
    found.proposal && firstAddressField(found.proposal.address),
    callout("notice", paragraph(found.proposal
      ? "Nothing answers at the proposed addresses now. "
      : "The boards keep their present addresses. ", KEEP_FREE)),
    more("More options", !found.proposal && firstAddressField(),
      otherNetworkFields(), input("names", "DNS names of the cluster"),
      checkbox("encrypt-secrets", "Encrypt Secrets in the database"),
      checkbox("no-pods", "The members run no pods"),
      textarea("settings", "Settings", {
        rows: 3, errors: "SECTION.KEY=VALUE", hint: "One on each line, as node.log-level=debug.",
      }))],
  verb: "Make the cluster", command: adoptCommand,
});

/** @type {(values: Values) => Command} */
function restoreCommand(values) {
  const {target = "uploaded.backup", ...login} = values.file ? {} : targetOptions(values);
  return {
    command: "restore",
    args: [target],
    files: {"uploaded.backup": values.file},
    flags: {
      ...addressFlags(values), ...login,
      "passphrase-file": values["passphrase-file"],
      "backup": values.backup,
      "no-volumes": values["no-volumes"],
      "with": RESTORED.flatMap(([role]) => withRole(values, role)).join(),
    },
  };
}

/** @param {BlankBoards} found */
const restoreForm = (found) => operationForm({
  fields: [boardFields(found, RESTORED, ""),
    alternatives("source", "The backup is", [
      {value: "server", text: "On a server", fields: targetFields(false)},
      {value: "file", text: "In a file on this computer", fields:
        input("file", "Backup file", {type: "file", required: true, errors: "FILE|TARGET"})}]),
    secret("passphrase-file", "The backup's passphrase", {errors: "backup.passphrase-file"}),
    more("Older backups and other addresses",
      input("backup", "Name of the backup on the server", {hint: "The default is the newest."}),
      checkbox("no-volumes", "Leave the volumes out"),
      paragraph("The boards get the addresses of the backup unless you name others."),
      clusterAddressField(), firstAddressField(), otherNetworkFields())],
  verb: "Restore the cluster", command: restoreCommand,
});

/** @param {BlankBoards} found */
const choice = (found) => [
  found.clusters.length > 0 && callout("notice", paragraph("A cluster runs in this network " +
    "already. To add boards to it, use its console instead: ", link(found.clusters[0]))),
  alternatives("purpose", "I want to", [
    {value: "adopt", text: "Make a new cluster", fields: adoptForm(found)},
    {value: "restore", text: "Restore a backup", fields: restoreForm(found)}])];

export async function showSetup() {
  const [earlier, root] = [box("stack"), box("stack")];
  showAlone("Set up your cluster", earlier, root);
  root.addEventListener("submit", () => fill(earlier));
  try {
    const {id} = await call("job");
    if (id) {
      const operation = operationOf("", id);
      fill(earlier, operationView(operation));
      if ((await operation.ended).outcome === "succeeded") return;
    }
    fill(root, waiting("Looking for blank boards…"));
    fill(root, choice(await call("blank")));
  } catch (error) {
    fill(root, callout("error", sentence(error.message)), buttons(button("Try again", showSetup)));
  }
}
