// The fields that give a cluster its addresses, by the names of their flags.

import {input} from "../components/fields.js";
import {boards} from "../lib/store.js";

export const POOL = "services.load-balancer-pool";

const FLAGS =
  ["address", "virtual-ip", "gateway", "nameservers", "ntp-servers", "load-balancer-pool"];

export const KEEP_FREE = "Choose addresses that your router does not hand out to other devices. " +
  "Its settings show those as the DHCP range.";

/**
 * The first three numbers of an IPv4 address, for examples.
 * @type {(address?: string) => string}
 */
export const networkOf = (address) => /^(\d+\.){3}/.exec(address)?.[0] ?? "192.168.1.";
/**
 * Without the blanks and typographic dashes that a phone or a document adds.
 * @type {(text?: string) => string | undefined}
 */
export const tidied = (text) => text?.replace(/[–—]/g, "-").replace(/\s*([,/-])\s*/g, "$1");

/** @type {(value?: string, network?: string) => HTMLElement} */
export const clusterAddressField = (value, network = networkOf()) =>
  input("virtual-ip", "Address of the cluster", {
    value, errors: "balancer.virtual-ip",
    hint: `An unused one, for example ${network}10. The console is there, and when a board dies, ` +
      "another one takes this address over.",
  });

/** @type {(value?: string, required?: boolean) => HTMLElement} */
export const firstAddressField = (value, required) =>
  input("address", "Address of the first board", {
    value, errors: "board.address", required,
    hint: "For example 192.168.1.11/24, where /24 is the size of most home networks. The other " +
      "boards get the addresses after it.",
  });

/** @param {string} hint */
export const gatewayField = (hint) =>
  input("gateway", "Address of the router", {errors: "board.gateway", hint});

export const poolField = () => input("load-balancer-pool", "Addresses for applications",
  {errors: POOL, hint: "For example 192.168.1.20-192.168.1.29."});

export const presentPool = () =>
  boards().find((board) => board.loadBalancerPool?.length)?.loadBalancerPool.join(", ");

/** The pool of a cluster that runs. */
export function rangeField() {
  const network = networkOf(boards()[0]?.address);
  return input(POOL, "Range of addresses", {
    required: true, value: presentPool(),
    hint: `For example ${network}240-${network}249. ${KEEP_FREE}`,
  });
}

export const serverFields = () => [
  input("nameservers", "Name servers",
    {errors: "board.nameservers", hint: "Separate several by commas."}),
  input("ntp-servers", "Time servers", {errors: "board.ntp-servers"})];

/** @type {(values: Values) => Values} */
export const addressFlags = (values) => Object.fromEntries(
  FLAGS.map((name) => [name, tidied(values[name])]));
