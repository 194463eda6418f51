// The pods, their replicated volumes, and the events of Kubernetes.

import {badge, card, muted, pageHeader, table, view} from "../components/layout.js";
import {ago, listOf, sentence, size} from "../lib/format.js";
import {resource, status} from "../lib/store.js";

const EVENTS_MAX = 50;

/** @type {Record<string, Tone>} */
const VOLUME_TONES = {Healthy: "good", Degraded: "warning", Recovering: "warning", Full: "error",
  Damaged: "error", Unavailable: "error", Lost: "error"};

/** @param {{items: Pod[], truncated: boolean}} list */
const pods = ({items, truncated}) => [
  table(items, {
    "Pod": ({namespace, name}) => `${namespace}/${name}`,
    "State": (pod) => badge(pod.ready || pod.status === "Succeeded" ? "good" : "warning",
      pod.status === "Running" && !pod.ready ? "Not ready" : pod.status),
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

/** @param {{items: ClusterEvent[]}} list */
const events = ({items}) =>
  table([...items].sort((a, b) => b.time.localeCompare(a.time)).slice(0, EVENTS_MAX), {
    "Object": ({name}) => name,
    "When": ({time}) => time && ago(time),
    "Event": ({type, reason}) => badge(type === "Warning" ? "warning" : "neutral", reason),
    "Message": ({message}) => message,
  }, "There are no recent events.");

/** @type {Page} */
export const workloadsPage = () => [
  pageHeader("Workloads", "What runs on the cluster."),
  card("Pods", view(resource("pods", 3), pods)),
  card("Replicated volumes", view(status, volumes)),
  card("Latest events", view(resource("events", 3), events)),
];
