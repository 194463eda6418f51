// How to end the browser's warning.

import {button} from "../components/dialog.js";
import {buttons, callout, facts, paragraph} from "../components/layout.js";
import {call, save} from "../lib/api.js";

/** @param {string} [pem] The CA, if it is not that of this page. */
export const trustAdvice = (pem) => [
  paragraph("The connection is encrypted, but its certificate comes from the cluster's own " +
    "certificate authority (CA), which your browser does not know. Import that to end the " +
    "warning. Some browsers save passwords only then."),
  buttons(button("Download the CA certificate",
    async () => save("tripod-ca.crt", pem ?? (await call("info")).authority))),
  facts({
    "Windows": "Open the file, choose Install Certificate, and place it in Trusted Root " +
      "Certification Authorities.",
    "macOS": "Open the file. In Keychain Access, open the certificate, and choose Always Trust.",
    "Linux": "Search the browser's settings for certificates, and import it as an authority.",
  }),
  callout("warning", "Whoever controls the cluster can then pose as any web site to this " +
    "computer. Do not import it if others administer the cluster, too."),
];
