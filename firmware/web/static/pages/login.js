// The first password, the login, and a new password by the recovery kit.

import {button, openDialog, showDialog} from "../components/dialog.js";
import {input, newPassword, secret, userName} from "../components/fields.js";
import {form, formDialog} from "../components/form.js";
import {callout, code, more, muted, paragraph} from "../components/layout.js";
import {call} from "../lib/api.js";
import {listOf} from "../lib/format.js";
import {readKit} from "../lib/kit.js";
import {beginSession, info, sessionEvents, token} from "../lib/session.js";
import {KIT_FILE} from "../operations/access.js";
import {showAlone} from "../views/shell.js";
import {trustAdvice} from "../views/trust.js";

function resetPassword() {
  if (info.mode !== "cluster") {
    return showDialog("Lost password", paragraph("Switch this board off and on. If it still " +
      "asks for a password, write its card again: it has no data yet."));
  }
  return formDialog("Choose a new password", {
    fields: [
      input("key", "Your recovery kit", {
        type: "file", required: true,
        hint: `You saved it after the set-up, as ${KIT_FILE}. If it is unpacked, choose ca.key ` +
          "in its folder pki.",
      }),
      newPassword(),
      more("I have no kit", paragraph("A browser that is still logged in can save one, under " +
        "Access. With an administrator's kubeconfig, the command tripod console enable sets a " +
        "new password. Otherwise, write the cards again, and restore a backup in the set-up. " +
        "That loses all changes since the backup."))],
    verb: "Set the password",
    async submit({key, password}) {
      const session = await call("reset", {...await readKit(key), password});
      beginSession(session);
      if (!session.missed.length) return;
      showDialog("The password is changed", callout("warning", "The old one still works on " +
        `${listOf(session.missed)}, which did not answer. Set it again when all boards are back.`));
    },
  });
}

const loginForm = () => form({
  fields: [userName(), secret("password", "Password",
    {required: true, autocomplete: "current-password", autofocus: true})],
  verb: "Log in",
  submit: async (values) => beginSession(await call("login", values)),
  otherButtons: button("I have lost the password", resetPassword, "quiet"),
});

export function showLogin() {
  const notice = sessionStorage.getItem("loginNotice");
  sessionStorage.removeItem("loginNotice");
  showAlone("Log in", notice && callout("warning", notice), loginForm(),
    info.mode === "cluster" && more("Why does the browser warn?", trustAdvice()));
}

export const showClaim = () => showAlone("Choose the administrator's password",
  paragraph("It protects this set-up, and then the cluster's console."),
  form({
    fields: newPassword(),
    verb: "Go on",
    submit: async ({password}) =>
      beginSession(await call("claim", {password, time: new Date().toISOString()})),
  }),
  muted("This board's screen shows the fingerprint ", code(info.fingerprint), "."));

/** It covers the page, which keeps all its input. */
export function showLoginDialog() {
  const dialog = openDialog("Log in again",
    () => [paragraph("Your session has ended. What you were doing is still there."), loginForm()]);
  dialog.classList.add("login");
  dialog.addEventListener("close", () => token() ?? showLoginDialog());
  sessionEvents.addEventListener("begin", () => dialog.close(), {once: true});
}
