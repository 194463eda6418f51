// All settings by topic, each with its value, its default and its meaning.

import {action} from "../components/dialog.js";
import {checkbox, input} from "../components/fields.js";
import {box, callout, card, code, facts, muted, pageHeader, row, rows, strong, view}
  from "../components/layout.js";
import {element, live, redraw} from "../lib/dom.js";
import {listOf} from "../lib/format.js";
import {pathOf} from "../lib/router.js";
import {answers, boards, isSet, settings} from "../lib/store.js";
import {changeSetting, resetSetting} from "../operations/settings.js";

/** A section that is in no topic belongs to the last. */
const TOPICS = [
  {id: "data", title: "Backups and volumes", sections: ["backup", "storage"]},
  {id: "alerts", title: "Alerts and updates", sections: ["alerts", "update", "metrics"]},
  {id: "network", title: "Network",
    sections: ["services", "ingress", "network", "outgoing", "balancer"]},
  {id: "pods", title: "Images and pods", sections: ["registries", "kubelet", "scheduler"]},
  {id: "boards", title: "Boards", sections: ["board", "node"]},
  {id: "database", title: "Database", sections: ["etcd"]},
  {id: "kubernetes", title: "Kubernetes", sections: ["apiserver", "controller-manager"]},
];

/** @param {Setting} setting */
const sectionOf = ({name}) => name.split(".")[0];
/** @param {Setting} setting */
const topicOf = (setting) =>
  TOPICS.find(({sections}) => sections.includes(sectionOf(setting))) ?? TOPICS.at(-1);
/** @param {Setting} setting */
const rankOf = (setting) => TOPICS.flatMap(({sections}) => sections).indexOf(sectionOf(setting));

/** @param {Setting} setting */
function presentValues({values, kind, secret, workers}) {
  const concerned = boards().filter((each) => answers(each) && (workers || each.role !== "worker"));
  const hidden = kind === "file" ? "a file" : secret ? "a secret" : "empty";
  return [...new Set(Object.values(values))].map((value) => {
    const holders = Object.keys(values).filter((board) => values[board] === value);
    return element("div", {}, value ? code(value) : hidden,
      holders.length < concerned.length && ` on ${listOf(holders)}`);
  });
}

/** @param {Setting} setting */
function settingRow(setting) {
  const {name, meaning} = setting;
  const fallback = setting.default ? code(setting.default) : "not set";
  /** @type {(verb: string) => Child} */
  const label = (verb) =>
    element("span", {}, verb, element("span", {class: "unseen"}, ` ${name}`), "…");
  return row({key: name},
    [strong(name), muted(meaning), facts(isSet(name)
      ? {"Value": presentValues(setting), "Default": fallback}
      : {"Value": [fallback, " (the default)"]})],
    isSet(name) && action(label("Reset"), () => resetSetting(setting)),
    action(label("Change"), () => changeSetting(name)));
}

/** @type {(setting: Setting, search: string) => boolean} */
function matches({name, meaning, values}, search) {
  const text = [name, meaning, ...Object.values(values)].join(" ").toLowerCase();
  return search.toLowerCase().split(/\s+/).every((word) => text.includes(word));
}

/**
 * The address names a topic, or what to search for.
 * @type {Page}
 */
export function settingsPage(wanted = TOPICS[0].id) {
  const topic = TOPICS.find(({id}) => id === wanted);
  const filters = box("filters",
    input("search", "Search all settings", {type: "search", value: topic ? "" : wanted}),
    checkbox("set", "Only those that are set"));
  const [search, onlySet] = filters.querySelectorAll("input");
  filters.addEventListener("input", redraw);
  const shownTopic = () => search.value.trim() || onlySet.checked ? undefined : topic;

  /** @param {Settings} all */
  function list({settings: all, absent}) {
    const found = all.filter((setting) => shownTopic()
      ? topicOf(setting) === topic
      : matches(setting, search.value) && (!onlySet.checked || isSet(setting.name)));
    found.sort((a, b) => rankOf(a) - rankOf(b));
    return [
      absent.length > 0 && callout("warning", `The values of ${listOf(absent)} are not known.`),
      found.length === 0 && muted("No setting matches."),
      [...new Set(found.map(topicOf))].map((each) => card(each.title,
        rows(found.filter((setting) => topicOf(setting) === each).map(settingRow))))];
  }

  return [
    pageHeader("Settings", "The defaults suit most clusters."),
    filters,
    element("nav", {class: "tabs", "aria-label": "Topics"}, live(() => TOPICS.map((each) =>
      element("a",
        {href: pathOf("settings", each.id), "aria-current": each === shownTopic() && "page"},
        each.title)))),
    view(settings, list)];
}
