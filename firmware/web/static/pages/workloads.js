// The pods, their replicated volumes, and the events of Kubernetes.

import {badge, card, muted, pageHeader, table, view} from "../components/layout.js";
import {listOf, sentence, size} from "../lib/format.js";
import {events, resource, status} from "../lib/store.js";
import {eventTable, podLink, podState} from "../views/pods.js";

/** @type {Record<string, Tone>} */
const VOLUME_TONES = {Healthy: "good", Degraded: "warning", Recovering: "warning", Full: "error",
  Damaged: "error", Unavailable: "error", Lost: "error"};

/** @param {{items: Pod[], truncated: boolean}} list */
const pods = ({items, truncated}) => [
  table(items, {
    "Pod": ({namespace, name}) => podLink(namespace, name, `${namespace}/${name}`),
    "State": (pod) => podState(pod),
    "Restarts": ({restarts}) => restarts,
    "Board": ({node}) => node,
  }, "There are no pods yet."),
  truncated && muted(`These are only the first ${items.length}.`)];

/** @param {Status} cluster */
const volumes = (cluster) => table(cluster.volumes, {
  "Volume": ({claim}) => claim,
  "State": ({state, message}) =>
    [badge(VOLUME_TONES[state] ?? "neutral", state), message && muted(sentence(message))],
  "Size": ({sizeBytes, usedPercent}) =>
    [size(sizeBytes), usedPercent !== undefined && `, ${usedPercent} % used`],
  "Copies": ({copies = []}) => listOf(copies.map(({board, role, current}) =>
    `${board} (${current ? role : "not current"})`)),
  "Mounted": ({mounted}) => mounted ? "Yes" : "No",
}, "No application has a replicated volume.");

/** @type {Page} */
export const workloadsPage = () => [
  pageHeader("Workloads", "The pods, volumes and events of all applications."),
  card("Pods", view(resource("pods", 3), pods)),
  card("Replicated volumes", view(status, volumes)),
  card("Latest events", view(events, ({items}) => eventTable(items))),
];
