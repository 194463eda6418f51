// What surrounds every page: the navigation, the cluster's state, and open operations.

import {action, button} from "../components/dialog.js";
import {icon} from "../components/icons.js";
import {badge, box, buttons, callout, link, paragraph, strong} from "../components/layout.js";
import {element, fill, live, redraw} from "../lib/dom.js";
import {consoleURL, sentence} from "../lib/format.js";
import {needsOwner, openOperations} from "../lib/jobs.js";
import {isReadOnly} from "../lib/session.js";
import {boards, status} from "../lib/store.js";
import {logOut} from "../operations/access.js";
import {stateBadge, stateOf, titleOf} from "../operations/labels.js";

const frame = document.getElementById("frame");

/** @type {import("../components/icons.js").IconName[]} */
const SECTIONS = ["overview", "applications", "boards", "workloads", "backups", "alerts", "network",
  "access", "settings", "updates", "history"];

/** @param {import("../components/icons.js").IconName} section */
function sectionLink(section) {
  const isCurrent = (location.pathname.split("/")[1] || "overview") === section;
  return element("a",
    {href: section === "overview" ? "/" : `/${section}`, "aria-current": isCurrent && "page"},
    icon(section), section[0].toUpperCase() + section.slice(1));
}

function summary() {
  const cluster = status.read();
  if (!cluster) return badge("neutral", "Connecting");
  if (status.isStale) return badge("neutral", "Not current");
  if (!cluster.quorum) return badge("error", "Too few boards run");
  const [ready, all] = [boards().filter(({state}) => state === "ready").length, boards().length];
  return badge(ready < all ? "warning" : "good", `${ready} of ${all} boards ready`);
}

function staleNotice() {
  const others = boards()
    .filter(({role, address}) => role !== "worker" && consoleURL(address) !== location.origin);
  return status.isStale && callout("warning",
    paragraph(strong("This page is not current. "),
      `It shows the cluster as of ${new Date(status.loadedAt).toLocaleTimeString()}, and keeps ` +
      `trying. ${sentence(status.error)}`),
    !isReadOnly() && [
      others.length > 0 && paragraph("If this lasts, open the console of a board that still runs."),
      buttons(others.map(({name, address}) =>
        element("a", {href: consoleURL(address), target: "_blank", class: "button"}, name))),
      // A browser refuses a new certificate silently, until the page is loaded again.
      paragraph("After an update, new keys or a new address, reload the page instead.")]);
}

/** @type {(operation: import("../lib/jobs.js").Operation) => Child} */
function operationNotice(operation) {
  const {job, path} = operation;
  const dismiss = () => {
    operation.isSeen = true;
    redraw();
  };
  if (document.querySelector(`[data-path="${path}"]`) || job.command === "backup list") return [];
  return callout(stateOf(job)[0], box("spread",
    paragraph(strong(titleOf(job)), " ", stateBadge(job), " ",
      job.running ? job.steps?.at(-1)?.title : needsOwner(job) && "Its file is not saved yet."),
    buttons(link(path, "Show it", "button"), !needsOwner(job) && button("Dismiss", dismiss))));
}

/** Returns the function that shows a page in it. */
export function showShell() {
  const page = box("stack page");
  const menu = button([icon("menu"), "Menu"], () =>
    menu.setAttribute("aria-expanded", String(menu.getAttribute("aria-expanded") !== "true")));
  const sections = SECTIONS.filter((each) => each !== "access" || !isReadOnly());
  frame.className = "shell";
  fill(frame,
    element("header", {},
      link("/", [icon("logo"), "tripod"], "brand"),
      element("div", {id: "summary", role: "status"}, live(summary)),
      menu,
      element("nav", {"aria-label": "Pages"}, live(() => sections.map(sectionLink)),
        action([icon("logout"), "Log out"], logOut) || element("small", {}, "Read-only"))),
    element("main", {},
      element("div", {id: "notices", "aria-live": "polite"},
        live(() => [staleNotice(), openOperations().map(operationNotice)])),
      page));
  return (/** @type {Child} */ content) => {
    menu.setAttribute("aria-expanded", "false");
    fill(page, content);
    const heading = page.querySelector("h1");
    document.title = heading ? `${heading.textContent} – tripod` : "tripod";
    heading?.focus();
    scrollTo(0, 0);
    redraw();
  };
}

/**
 * A page before the login, or of a board without a cluster.
 * @type {(title: string, ...content: Child[]) => void}
 */
export function showAlone(title, ...content) {
  frame.className = "alone";
  fill(frame,
    element("header", {}, element("h1", {class: "brand"}, icon("logo"), "tripod")),
    element("main", {class: "card stack"}, element("h2", {}, title), content));
  /** @type {HTMLElement} */ (document.querySelector("[autofocus]"))?.focus();
}
