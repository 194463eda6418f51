// How to end the browser's warning.

import {button} from "../components/dialog.js";
import {buttons, callout, code, facts, muted, paragraph, whenLoaded} from "../components/layout.js";
import {save} from "../lib/api.js";
import {resource} from "../lib/store.js";

/** @param {Authority} authority */
export const authorityOffer = ({kind, certificate, fingerprint, signsConsole}) => [
  buttons(signsConsole
    ? button("Download the CA certificate", () => save("tripod-ca.crt", certificate))
    : button("Download the applications' CA", () => save("tripod-local-ca.crt", certificate))),
  fingerprint && muted("Its SHA-256 fingerprint is ", code(fingerprint)),
  kind === "local"
    ? callout("good", "This CA is valid only for private addresses, and for names in .local and " +
      "home.arpa. It cannot pose as a site on the internet, but whoever has its key can pose as " +
      "a device of your network.")
    : callout("warning", "With this CA, whoever controls the cluster can pose as any web site to " +
      "this computer. Do not import it if others administer the cluster, too."),
];

/** @param {Authority["kind"]} [wanted] By default all that the owner needs. */
export const presentAuthorities = (wanted) => whenLoaded(resource("info", 60),
  (/** @type {{authorities: Authority[]}} */ {authorities}) => {
    const chosen = authorities.filter(({kind}) => kind === (wanted ?? kind));
    return chosen.length ? chosen.map(authorityOffer) : muted("This board has no such CA yet.");
  });

/** @param {Child} offers */
export const trustAdvice = (offers = presentAuthorities()) => [
  paragraph("The connection is encrypted, but its certificate comes from the cluster's own " +
    "certificate authority (CA), which your browser does not know. Import that once on each " +
    "device to end the warning. Some browsers save passwords only then."),
  offers,
  facts({
    "Windows": "Open the file, choose Install Certificate, and place it in Trusted Root " +
      "Certification Authorities.",
    "macOS": "Open the file. In Keychain Access, open the certificate, and choose Always Trust.",
    "Linux": "Search the browser's settings for certificates, and import it as an authority.",
    "iPhone": "Open the file, and install the profile in Settings. Then turn it on under " +
      "General, About, Certificate Trust Settings.",
    "Android": "Search the settings for CA certificate, and choose the file.",
  }),
];
