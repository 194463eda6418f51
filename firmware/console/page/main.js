// Chooses what the page shows: the first password, the login, the set-up or the console.

import {menu, remedies, setBoards} from "./actions.js";
import {beginSession, call, hasSession} from "./api.js";
import {element, startDashboard} from "./dashboard.js";
import {form, input, link, more, newPassword, paragraph} from "./forms.js";
import {authorityButton, followJobs, jobList} from "./jobs.js";
import {showSetup} from "./setup.js";

const section = document.body.appendChild(element("section", {class: "narrow"}, "Connecting…"));

function showConsole() {
  const [main, fallback] = [document.querySelector("main"), element("small", {class: "wide"})];
  section.remove();
  document.body.className = "dashboard";
  main.prepend(jobList);
  document.getElementById("plots").before(menu(), fallback);
  let shownAddresses;
  const unreachable = element("section", {class: "wide", hidden: ""});
  main.prepend(unreachable);
  let silence;
  const warn = () => {
    unreachable.replaceChildren(element("strong", {class: "error"}, "This page is not current. "), ...fallback.cloneNode(true).childNodes);
    unreachable.hidden = false;
  };
  const get = (path) => {
    if (path === "status") silence ??= setTimeout(warn, 16000); // longer than the board waits for a dead one
    return call(path);
  };
  startDashboard({get, remedies, onStatus: ({boards}) => {
    clearTimeout(silence);
    silence = undefined;
    unreachable.hidden = true;
    setBoards(boards);
    followJobs(boards);
    const addresses = boards.filter(({role}) => role !== "worker").map(({address}) => address.includes(":") ? `[${address}]` : address);
    if (shownAddresses === addresses.join()) return;
    shownAddresses = addresses.join();
    fallback.replaceChildren("Without a quorum, nothing answers at the cluster's address. Each board has this console, too:",
      ...addresses.flatMap((address) => [" ", link(`https://${address}:6446`)]));
  }});
}

const enter = ({mode}) => mode === "cluster" ? showConsole() : showSetup(section);

const showClaim = (info) => section.replaceChildren(element("h2", {}, "Choose the administrator's password"),
  paragraph("It protects this set-up, and then the cluster's console. This board has the fingerprint ", element("code", {}, info.fingerprint), "."),
  form([newPassword()], "Go on", async ({password}) => {
    beginSession(await call("claim", {password, time: new Date().toISOString()}));
    enter(info);
  }));

const showLogin = (info) => section.replaceChildren(element("h2", {}, "Log in"),
  paragraph(sessionStorage.getItem("loginNotice") ?? ""),
  form([input("password", "The administrator's password", {type: "password", required: "", autocomplete: "current-password"})], "Log in", async (values) => {
    beginSession(await call("login", values));
    sessionStorage.removeItem("loginNotice");
    enter(await call("info"));
  }),
  paragraph(),
  more("I have lost the password", info.mode === "cluster" ?
    paragraph("Unpack the recovery kit on a Linux machine, and run ", element("code", {}, "tripod console enable --kubeconfig home/admin.conf"), ".") :
    paragraph("Switch this board off and on. If it still asks, write its card again: it has no data yet.")),
  info.mode === "cluster" ? more("Why does the browser warn?",
    paragraph("The connection is encrypted, but its certificate is signed by the cluster's own CA, which your browser does not know. " +
      "Import the CA as a trusted authority to end the warning. Whoever controls the cluster can then pose as any web site to that browser, " +
      "so use a separate browser profile if others administer it, too."), authorityButton(info.authority)) : "");

try {
  const info = await call("info");
  (info.mode === "unclaimed" ? showClaim : hasSession() ? enter : showLogin)(info);
  section.querySelector("input")?.focus();
} catch (error) {
  section.replaceChildren(error.message);
}
