// The recovery kit, the password and the session.

import {confirm, showDialog} from "../components/dialog.js";
import {checkbox, newPassword, secret} from "../components/fields.js";
import {formDialog} from "../components/form.js";
import {callout, paragraph} from "../components/layout.js";
import {call, download} from "../lib/api.js";
import {listOf} from "../lib/format.js";
import {beginSession, forgetSession} from "../lib/session.js";
import {answers, boards, invalidateAll} from "../lib/store.js";
import {operationDialog, runOperation} from "./operation_form.js";

export const KIT_FILE = "tripod-recovery-kit.tar.gz";

export const isKitSaved = () => boards().some((board) => board.console?.kitSaved);

export async function saveKit() {
  await download(KIT_FILE, "kit");
  const absent = boards().filter((board) => !answers(board)).map(({name}) => name);
  const isSaved = await confirm("Keep the recovery kit safe", [
    paragraph(`Your browser downloads ${KIT_FILE}. Copy it to a password manager or a USB ` +
      "stick. Whoever has this file controls the cluster."),
    absent.length > 0 && callout("warning",
      `The kit has all keys, but not the settings of ${listOf(absent)}, which did not answer.`),
  ], "I have saved it");
  if (isSaved) await call("kit/saved", {});
  invalidateAll();
}

export function changePassword() {
  const absent = boards().filter((board) => !answers(board) && board.role !== "worker");
  formDialog("Change the password", {
    fields: [
      secret("current", "Present password", {required: true, autocomplete: "current-password"}),
      newPassword(),
      absent.length > 0 && checkbox("force", `Leave out ${listOf(absent.map(({name}) => name))}`,
        {hint: "A board that does not answer keeps the old password."})],
    verb: "Change it",
    async submit(values) {
      beginSession(await call("password", values));
      showDialog("The password is changed", paragraph("Other browsers have to log in again."));
    },
  });
}

export async function logOut() {
  const {missed} = await call("logout", {}).catch(() => ({missed: ["the boards"]}));
  forgetSession();
  sessionStorage.setItem("loginNotice", missed.length
    ? `This browser is logged out. The session could not be ended on ${listOf(missed)}, where ` +
      "it expires within 12 hours."
    : "");
  location.assign("/");
}

export const renewCertificates = () => operationDialog("Renew the certificates", {
  fields: paragraph("Each board gets new certificates. The browser may warn once more."),
  verb: "Renew them", command: () => ({command: "certs renew"}),
});

export const repairLocalCA = () =>
  runOperation("Repair the CA for local names", {command: "certs local-ca", flags: {repair: true}});
export const replaceLocalCA = () => runOperation("Replace the CA for local names",
  {command: "certs local-ca", flags: {replace: true}});
export const useLocalCA = () =>
  runOperation("Change the console's CA", {command: "certs local-ca", flags: {console: "local"}});
