// The fields that give a cluster its addresses, by the names of their flags.

import {input} from "../components/fields.js";

const FLAGS =
  ["address", "virtual-ip", "gateway", "nameservers", "ntp-servers", "load-balancer-pool"];

/** @type {(proposal?: BlankBoards["proposal"], required?: boolean) => Child} */
export const addressFields = (proposal, required) => [
  input("virtual-ip", "Address of the cluster", {
    value: proposal?.virtualIP, errors: "balancer.virtual-ip",
    hint: "The console is there. When a board dies, another one takes this address over.",
  }),
  input("address", "Address of the first board", {
    value: proposal?.address, errors: "board.address", required,
    hint: "For example 192.168.1.11/24. The other boards get the addresses after it.",
  })];

/** @param {string} hint */
export const gatewayField = (hint) =>
  input("gateway", "Address of the router", {errors: "board.gateway", hint});

export const poolField = () => input("load-balancer-pool", "Addresses for applications",
  {errors: "services.load-balancer-pool", hint: "For example 192.168.1.20-192.168.1.29."});

export const serverFields = () => [
  input("nameservers", "Name servers",
    {errors: "board.nameservers", hint: "Separate several by commas."}),
  input("ntp-servers", "Time servers", {errors: "board.ntp-servers"})];

/** @type {(values: Values) => Values} */
export const addressFlags = (values) => Object.fromEntries(
  FLAGS.map((name) => [name, values[name]?.replace(/\s*([,/-])\s*/g, "$1")]));
