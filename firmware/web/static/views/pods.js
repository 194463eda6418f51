// The parts that all lists of pods and events share.

import {badge, link, table} from "../components/layout.js";
import {ago} from "../lib/format.js";
import {pathOf} from "../lib/router.js";

const EVENTS_MAX = 50;

/** @type {(namespace: string, name: string, text?: string) => HTMLElement} */
export const podLink = (namespace, name, text = name) =>
  link(pathOf("workloads", namespace, name), text);

/** @type {(pod: {ready: boolean, status: string}) => HTMLElement} */
export const podState = ({ready, status}) =>
  badge(ready || status === "Succeeded" ? "good" : "warning",
    status === "Running" && !ready ? "Not ready" : status);

/** @param {ClusterEvent[]} events */
export const eventTable = (events) =>
  table([...events].reverse().sort((a, b) => b.time.localeCompare(a.time)).slice(0, EVENTS_MAX), {
    "Object": ({name}) => name,
    "When": ({time}) => time && ago(time),
    "Event": ({type, reason}) => badge(type === "Warning" ? "warning" : "neutral", reason),
    "Message": ({message}) => message,
  }, "There are no recent events.");
