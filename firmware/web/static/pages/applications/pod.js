// One pod: its containers, their logs, and its events.

import {card, facts, link, loaded, logView, muted, pageHeader, table, view}
  from "../../components/layout.js";
import {element} from "../../lib/dom.js";
import {pathOf} from "../../lib/router.js";
import {resource} from "../../lib/store.js";
import {eventTable, podState} from "../../views/pods.js";

/** Many programs colour their logs for a terminal. */
const COLOR_CODES = /\p{Cc}\[[\d;]*m/gu;

/** @param {ContainerState} state */
function describe({running, waiting, terminated} = {}) {
  if (running) return "Running";
  const message = (waiting ?? terminated)?.message;
  return [terminated
    ? `Ended with code ${terminated.exitCode} (${terminated.reason})`
    : waiting?.reason ?? "Not started", message && muted(message)];
}

/** @type {(pod: PodDetails, container: string, run: string) => Child} */
function log({namespace, name, containers}, container, run) {
  const choices = containers.flatMap((each) => [[each.name, "current"],
    ...each.restartCount > 0 ? [[each.name, "previous"]] : []]);
  return [
    choices.length > 1 && element("nav", {class: "tabs", "aria-label": "Logs"},
      choices.map(([each, which]) => element("a", {
        href: pathOf("workloads", namespace, name, each, which),
        "aria-current": each === container && which === run && "page",
      }, which === "current" ? each : `${each}, before its restart`))),
    loaded(resource(`pods${pathOf(namespace, name, container, run)}`, 3), ({text, truncated}) => [
      logView(`Log of ${container}`, text.replace(COLOR_CODES, "")),
      truncated && muted("The lines are very long, so the newest ones are missing.")])];
}

/**
 * The one that holds the pod up, or else the main one.
 * @type {(pod: PodDetails) => string}
 */
const defaultContainer = ({containers}) =>
  (containers.find(({ready}) => !ready) ?? containers.find(({init}) => !init)).name;

/** @type {Page} */
export const podPage = (namespace, name, container, run = "current") => [
  pageHeader(name, link("/applications", "Go to the applications")),
  view(resource(`pods${pathOf(namespace, name)}`, 3), (/** @type {PodDetails} */ pod) => [
    card("Pod", facts({"Namespace": namespace, "State": podState(pod), "Board": pod.node}),
      table(pod.containers, {
        "Container": (each) => [each.name, muted(each.image)],
        "State": ({state}) => describe(state),
        "Restarts": ({restartCount = 0, lastState}) =>
          [restartCount, lastState?.terminated && element("div", {}, describe(lastState))],
      })),
    card("Log", pod.node
      ? log(pod, container ?? defaultContainer(pod), run)
      : muted("No board has taken this pod. The events say why.")),
    card("Events", eventTable(pod.events))]),
];
