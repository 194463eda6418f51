// New addresses for all boards, after a new router or a removal.

import {box, card, more, muted, numbered, pageHeader, paragraph, strong, view}
  from "../../components/layout.js";
import {consoleURL} from "../../lib/format.js";
import {status} from "../../lib/store.js";
import {operationForm} from "../../operations/operation_form.js";
import {addressFlags, clusterAddressField, firstAddressField, gatewayField, networkOf, poolField,
  serverFields} from "../../views/addresses.js";

/** @param {Status} cluster */
function wayIn({boards, virtualIP}) {
  if (!boards.some(({model}) => model)) {
    return numbered("Give the machines consecutive addresses of the new network, in Debian.",
      "Open the console at the new address of any machine that votes, with the port 6446.",
      "Enter the new addresses on this page.");
  }
  return [
    paragraph(strong("If the old router still works,"), " move the cluster first, and then swap " +
      "the routers. No move is needed if you give the new router the old one's address."),
    paragraph(strong("If the old router is gone,"), " reach this page as follows."),
    numbered("Connect your computer to the same router or switch as the boards.",
      "In its network settings, give it an unused address of the old network by hand, for " +
        `example ${networkOf(boards[0].address)}250 with the mask 255.255.255.0.`,
      `Open ${consoleURL(virtualIP || boards[0].address)}, and move the cluster.`,
      "Set your computer back to an automatic address (DHCP)."),
    muted("Print this page, and keep it with the boards.")];
}

/** @type {Page} */
export const movePage = () => [
  pageHeader("Move to another network",
    "All boards restart with new addresses, so your applications pause."),
  box("columns",
    card("The new addresses", operationForm({
      fields: [clusterAddressField(), firstAddressField("", true),
        gatewayField("For example 192.168.1.1."), poolField(),
        more("More options", serverFields())],
      verb: "Move the cluster",
      command: (values) => ({command: "move", flags: addressFlags(values)}),
    })),
    card("Reaching this page after a new router", view(status, wayIn))),
];
