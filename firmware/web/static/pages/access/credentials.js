// The ways into the cluster: kubeconfig, recovery kit, password and certificates.

import {button} from "../../components/dialog.js";
import {alternatives} from "../../components/fields.js";
import {badge, box, buttons, card, link, more, numbered, pageHeader, paragraph, view}
  from "../../components/layout.js";
import {download} from "../../lib/api.js";
import {element} from "../../lib/dom.js";
import {status} from "../../lib/store.js";
import {changePassword, isKitSaved, renewCertificates, saveKit, useLocalCA}
  from "../../operations/access.js";
import {trustAdvice} from "../../views/trust.js";

/** @type {(...lines: string[]) => HTMLElement} */
const commands = (...lines) => element("pre", {class: "commands"}, lines.join("\n"));

/** @type {(profile: string) => HTMLElement} */
const placeOnUnix = (profile) => commands(
  "mkdir -p ~/.kube",
  "mv ~/Downloads/admin.conf ~/.kube/tripod.conf",
  "chmod 600 ~/.kube/tripod.conf",
  `echo 'export KUBECONFIG=~/.kube/tripod.conf' >> ~/${profile}`);

const systems = () => [
  {
    value: "Win", text: "Windows",
    install: ["Open PowerShell, and install kubectl.",
      commands("winget install -e --id Kubernetes.kubectl")],
    place: commands(String.raw`mkdir -Force "$HOME\.kube"`,
      String.raw`move -Force "$HOME\Downloads\admin.conf" "$HOME\.kube\tripod.conf"`,
      String.raw`setx KUBECONFIG "$HOME\.kube\tripod.conf"`),
  },
  {
    value: "Mac", text: "macOS",
    install: ["Open Terminal, and install kubectl with Homebrew.",
      commands("brew install kubectl")],
    place: placeOnUnix(".zshrc"),
  },
  {
    value: "Linux", text: "Linux",
    install: ["Install kubectl from your distribution. On Debian 13 or later:",
      commands("sudo apt install kubernetes-client")],
    place: placeOnUnix(".bashrc"),
  },
];

const kubeconfigCard = () => card("Connect your computer",
  paragraph("kubectl, Helm and apps such as Headlamp reach the cluster with a file called " +
    "kubeconfig. It allows everything, so keep it private."),
  buttons(button("Save the kubeconfig", () => download("admin.conf", "kubeconfig"), "primary")),
  alternatives("system", "Then follow the steps for",
    systems().map(({value, text, install, place}) => ({
      value, text,
      fields: numbered(install, ["Put the file in place, and make it the default.", place],
        ["Open a new window, and list the boards.", commands("kubectl get nodes")]),
    })), /Win|Mac|Linux/.exec(navigator.userAgent)?.[0]));

/** @type {Page} */
export const credentialsPage = () => [
  pageHeader("Access", "How you and your programs get into the cluster."),
  box("columns",
    card("Recovery kit",
      view(status, () => paragraph("It has the cluster's keys, and resets a lost password. ",
        isKitSaved() ? badge("good", "Saved") : badge("warning", "Not saved yet"))),
      buttons(button("Save the recovery kit", saveKit))),
    card("Password", paragraph("A new password logs all other browsers out."),
      buttons(button("Change the password…", changePassword)))),
  kubeconfigCard(),
  card("Certificates",
    paragraph("The boards renew their certificates by themselves. Replace the cluster's keys " +
      "if a card, a kubeconfig or a recovery kit was stolen."),
    buttons(button("Renew the certificates…", renewCertificates),
      link("/access/keys", "Replace the cluster's keys", "button")),
    view(status, ({boards}) => !boards.some((board) => board.console?.usesLocalCA) && [
      paragraph("The console can use a CA that cannot pose as a site on the internet."),
      buttons(button("Use that CA…", useLocalCA))]),
    more("End the browser's warning", trustAdvice())),
];
