// The addresses of the cluster and of its applications.

import {action, actionLink} from "../../components/dialog.js";
import {input} from "../../components/fields.js";
import {badge, buttons, card, facts, link, pageHeader, paragraph, table, view}
  from "../../components/layout.js";
import {consoleURL} from "../../lib/format.js";
import {localName, status} from "../../lib/store.js";
import {operationDialog, runOperation} from "../../operations/operation_form.js";
import {commandForChange} from "../../operations/settings.js";
import {KEEP_FREE, POOL, presentPool, rangeField, tidied} from "../../views/addresses.js";

const choosePool = () => operationDialog("Addresses for applications", {
  fields: rangeField(),
  verb: "Preview the change",
  command: (values) => commandForChange({set: {[POOL]: tidied(values[POOL])}}, "preview"),
});

/** @param {string} present */
const changeAddress = (present) => operationDialog("Address of the cluster", {
  fields: input("IP", "New address",
    {required: true, value: present, errors: "virtual-ip balancer.virtual-ip", hint: KEEP_FREE}),
  verb: "Change it",
  command: ({IP}) => ({command: "address set", args: [IP]}),
});

const removeAddress = () => runOperation("Remove the address", {command: "address remove"});

/** @param {Status} cluster */
const clusterAddress = ({virtualIP, holder}) => card("Address of the cluster",
  paragraph("The console and kubectl use it. When a board dies, another one takes it over."),
  facts({
    "Address": virtualIP || badge("warning", "None"),
    "Held by": virtualIP && (holder || badge("warning", "No board")),
    "Name": localName() && link(consoleURL(localName()), localName()),
  }),
  buttons(action(virtualIP ? "Change…" : "Choose one…", () => changeAddress(virtualIP)),
    virtualIP && action("Remove…", removeAddress, "danger")));

/** @type {Page} */
export const addressesPage = () => [
  pageHeader("Network", "Where your other devices reach the cluster."),
  view(status, (cluster) => [
    card("Addresses for applications",
      paragraph("An application with a Service of type LoadBalancer gets one of these."),
      facts({"Range": presentPool() ?? badge("warning", "None")}),
      buttons(presentPool()
        ? action("Change the range…", choosePool)
        : action("Choose a range…", choosePool, "primary"))),
    clusterAddress(cluster),
    card("Addresses of the boards",
      table(cluster.boards, {
        "Board": ({name}) => name,
        "Address": ({address}) => address,
        "Router": ({network}) => network?.gateway || "Not known",
      }),
      paragraph("The boards keep these addresses, also when you get a new router."),
      buttons(actionLink("/network/move", "Move to another network")))]),
];
