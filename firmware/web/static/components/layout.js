// The parts that pages are made of.

import {element, fill, live} from "../lib/dom.js";
import {sentence} from "../lib/format.js";
import {icon} from "./icons.js";

/** @type {(className: string, ...children: Child[]) => HTMLElement} */
export const box = (className, ...children) => element("div", {class: className}, children);
/** @type {(...children: Child[]) => HTMLElement} */
export const paragraph = (...children) => element("p", {}, children);
/** @type {(...children: Child[]) => HTMLElement} */
export const muted = (...children) => element("p", {class: "muted"}, children);
/** @type {(...children: Child[]) => HTMLElement} */
export const strong = (...children) => element("strong", {}, children);
/** @type {(text: string) => HTMLElement} */
export const code = (text) => element("code", {}, text);
/** @type {(href: string, text?: Child, className?: string) => HTMLElement} */
export const link = (href, text = href, className = undefined) =>
  element("a", {href, class: className}, text);
/** @type {(...children: Child[]) => HTMLElement} */
export const buttons = (...children) => box("buttons", children);
/** @type {(title: string, ...children: Child[]) => HTMLDetailsElement} */
export const more = (title, ...children) =>
  element("details", {}, element("summary", {}, title), box("stack", children));
/** @type {(...items: Child[]) => HTMLElement} */
export const numbered = (...items) =>
  element("ol", {}, items.map((item) => element("li", {}, item)));
/** @type {(tone: Tone, text: string) => HTMLElement} */
export const badge = (tone, text) => element("span", {class: `badge ${tone}`}, text);
/** @type {(tone: Tone, ...children: Child[]) => HTMLElement} */
export const callout = (tone, ...children) =>
  box(`callout ${tone}`, icon(tone), box("stack", children));
/** @type {(text: string) => HTMLElement} */
export const waiting = (text) => element("p", {class: "waiting muted"}, icon("busy"), text);

/** @type {(title: string, summary: Child, ...actions: Child[]) => HTMLElement} */
export const pageHeader = (title, summary, ...actions) => element("header", {},
  element("div", {}, element("h1", {tabindex: -1}, title), summary && muted(summary)),
  buttons(actions));

/** @type {(title: string, ...children: Child[]) => HTMLElement} */
export const card = (title, ...children) =>
  element("section", {class: "card stack", "data-key": title}, element("h2", {}, title), children);

/** @type {(...items: Child[]) => HTMLElement} */
export const rows = (...items) => element("ul", {class: "rows"}, items);
/** @type {(row: {key: string, tone?: Tone}, text: Child, ...actions: Child[]) => HTMLElement} */
export const row = ({key, tone}, text, ...actions) => element("li", {"data-key": key, class: tone},
  tone && icon(tone), box("row-text", text), buttons(actions));

/**
 * Entries without a value are left out.
 * @type {(entries: Record<string, Child>) => HTMLElement}
 */
export const facts = (entries) => element("dl", {},
  Object.entries(entries).filter(([, value]) => value).map(([name, value]) =>
    [element("dt", {}, name), element("dd", {}, value)]));

/**
 * On a phone each row becomes a block.
 * @template T
 * @param {T[]} items
 * @param {Record<string, (item: T) => Child>} columns
 * @param {string} [whenEmpty]
 */
export function table(items, columns, whenEmpty) {
  if (!items.length) return muted(whenEmpty);
  const heads = Object.keys(columns).map((name) => element("th", {scope: "col"}, name));
  const lines = items.map((item) => element("tr", {}, Object.entries(columns).map(([name, cell]) =>
    element("td", {"data-label": name}, element("div", {}, cell(item))))));
  return element("table", {},
    element("thead", {}, element("tr", {}, heads)), element("tbody", {}, lines));
}

/**
 * It stays scrolled to its end.
 * @type {(label: string, text: string) => HTMLElement}
 */
export const logView = (label, text) =>
  element("div", {class: "log", tabindex: 0, role: "group", "aria-label": label},
    element("pre", {}, text || "The log is empty."));

/**
 * A resource's value, or why there is none. Stale data stay, and look stale.
 * @template T
 * @param {import("../lib/store.js").Resource<T>} resource
 * @param {(value: T) => Child} render
 */
export function loaded(resource, render) {
  const value = resource.read();
  const reason = sentence(resource.error);
  if (value === undefined) return reason ? callout("warning", reason) : waiting("Loading…");
  return box(resource.isStale ? "stack stale" : "stack",
    reason && element("small", {class: "stale-reason"}, `This is not current. ${reason}`),
    render(value));
}

/** @type {typeof loaded} */
export const view = (resource, render) => live(() => loaded(resource, render));

/**
 * Builds its content once, when the resource has a value that is newer than this call. For forms.
 * @type {typeof loaded}
 */
export function whenLoaded(resource, build) {
  const root = box("stack", waiting("Loading…"));
  const load = () => resource.load().then((value) => fill(root, build(value)), ({message}) => {
    fill(root, callout("warning", `${sentence(message)} The page keeps trying.`));
    if (root.isConnected) setTimeout(load, 3000);
  });
  load();
  return root;
}
