// Chooses what the browser shows: the first password, the login, the set-up or a page.

import {button} from "./components/dialog.js";
import {buttons, link, pageHeader, paragraph} from "./components/layout.js";
import {call} from "./lib/api.js";
import {redraw} from "./lib/dom.js";
import {sentence} from "./lib/format.js";
import {startRouter} from "./lib/router.js";
import {beginSession, info, isReadOnly, sessionEvents, token} from "./lib/session.js";
import {credentialsPage} from "./pages/access/credentials.js";
import {keysPage} from "./pages/access/keys.js";
import {alertsPage} from "./pages/alerts.js";
import {applicationPage} from "./pages/applications/application.js";
import {deployPage} from "./pages/applications/deploy.js";
import {applicationsPage} from "./pages/applications/list.js";
import {podPage} from "./pages/applications/pod.js";
import {restorePage} from "./pages/backups/restore.js";
import {backupServerPage} from "./pages/backups/server.js";
import {backupsPage} from "./pages/backups/summary.js";
import {boardPage} from "./pages/boards/board.js";
import {diskPage} from "./pages/boards/disk.js";
import {boardsPage} from "./pages/boards/list.js";
import {logsPage} from "./pages/boards/logs.js";
import {historyPage, operationPage} from "./pages/history.js";
import {showClaim, showLogin, showLoginDialog} from "./pages/login.js";
import {addressesPage} from "./pages/network/addresses.js";
import {movePage} from "./pages/network/move.js";
import {overviewPage} from "./pages/overview.js";
import {settingsPage} from "./pages/settings.js";
import {showSetup} from "./pages/setup.js";
import {updatesPage} from "./pages/updates.js";
import {workloadsPage} from "./pages/workloads.js";
import {showAlone, showShell} from "./views/shell.js";

/**
 * A page gets the segments that stand at the stars. assets.cpp lists the first segments, too.
 * @type {Record<string, Page>}
 */
const PAGES = {
  "/": overviewPage,
  "/boards": boardsPage,
  "/boards/*": boardPage,
  "/boards/*/logs/*": logsPage,
  "/applications": applicationsPage,
  "/applications/*/*/*": applicationPage,
  "/workloads": workloadsPage,
  "/workloads/*/*": podPage,
  "/workloads/*/*/*/*": podPage,
  "/backups": backupsPage,
  "/alerts": alertsPage,
  "/network": addressesPage,
  "/settings": settingsPage,
  "/settings/*": settingsPage,
  "/updates": updatesPage,
  "/history": historyPage,
  "/history/*/*": operationPage,
};

/**
 * The read-only dashboard lacks these.
 * @type {Record<string, Page>}
 */
const CONSOLE_PAGES = {
  "/applications/deploy": deployPage,
  "/boards/*/disk": diskPage,
  "/backups/server": backupServerPage,
  "/backups/restore": restorePage,
  "/backups/restore/*": restorePage,
  "/network/move": movePage,
  "/access": credentialsPage,
  "/access/keys": keysPage,
};

/** @param {string[]} segments */
function pageAt(segments) {
  for (const [path, page] of Object.entries({...PAGES, ...!isReadOnly() && CONSOLE_PAGES})) {
    const pattern = path.split("/").filter(Boolean);
    const fits = pattern.length === segments.length &&
      pattern.every((part, index) => part === "*" || part === segments[index]);
    if (fits) return page(...segments.filter((_, index) => pattern[index] === "*"));
  }
  return pageHeader("There is no such page", link("/", "Go to the overview"));
}

function showPages() {
  const show = showShell();
  addEventListener("popstate", () => {
    for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  });
  startRouter((segments) => show(pageAt(segments)));
}

async function start() {
  Object.assign(info, await call("info"));
  if (isReadOnly()) {
    if (location.hash) beginSession({token: location.hash.slice(1)});
    return showPages();
  }
  if (info.mode === "unclaimed" || !token()) {
    (info.mode === "unclaimed" ? showClaim : showLogin)();
    await new Promise((resolve) => sessionEvents.addEventListener("begin", resolve, {once: true}));
    Object.assign(info, await call("info"));
  }
  sessionEvents.addEventListener("expire", showLoginDialog);
  return info.mode === "cluster" ? showPages() : showSetup();
}

setInterval(redraw, 500);
start().catch(({message}) => showAlone("The page cannot start", paragraph(sentence(message)),
  buttons(button("Reload the page", () => location.reload()))));
