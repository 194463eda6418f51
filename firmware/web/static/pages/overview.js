// Whether the cluster would survive a failure, what is wrong, and what is still to do.

import {action, actionLink} from "../components/dialog.js";
import {icon} from "../components/icons.js";
import {box, buttons, callout, card, facts, link, loaded, muted, pageHeader, paragraph, row, rows,
  strong, table, view} from "../components/layout.js";
import {element, live} from "../lib/dom.js";
import {ago, countOf} from "../lib/format.js";
import {pathOf} from "../lib/router.js";
import {isReadOnly} from "../lib/session.js";
import {Resource, answers, boards, localName, pastJobs, status} from "../lib/store.js";
import {isKitSaved, saveKit} from "../operations/access.js";
import {boardTiles} from "../views/board_tiles.js";
import {problemCard} from "../views/problems.js";
import {appLink, downFirst, hasRisk, readiness, verdictBadge, verdictTitle}
  from "../views/verdicts.js";
import {jobRows} from "./history.js";

const hasSchedule = () => boards().some((board) => board.backupSeconds);

/** @param {Status} cluster */
const tasksOf = (cluster) => [
  {
    title: "Save the recovery kit",
    reason: "It is the only way in if you lose the password. New keys need a new kit.",
    isDone: isKitSaved() || !boards().some((board) => board.console?.passwordID),
    control: action("Save the recovery kit", saveKit),
  },
  {
    title: "Set up backups",
    reason: hasSchedule()
      ? "A server is chosen, but the first backup is not complete yet."
      : "Only a backup helps after a mistake, a theft or a fire.",
    isDone: hasSchedule() && cluster.lastBackup !== "",
    control: hasSchedule()
      ? actionLink("/backups", "Open the backups")
      : actionLink("/backups/server", "Set up backups"),
  },
  {
    title: "Get alerts on your phone",
    reason: "The cluster hides the first failure so well that you would not notice it.",
    isDone: boards().some((board) => board.alerts?.webhook),
    control: actionLink("/alerts", "Set up alerts"),
  },
  {
    title: "Choose addresses for applications",
    reason: "Your other devices reach the applications there.",
    isDone: boards().some((board) => board.loadBalancerPool?.length),
    control: actionLink("/network", "Choose addresses"),
  },
  {
    title: "Finish replacing the cluster's keys",
    reason: "The old keys work until you take the second step.",
    isDone: !cluster.rotationBegun,
    control: actionLink("/access/keys", "Go on"),
  },
];

/** @param {Status} cluster */
function taskCard(cluster) {
  const isKnown = cluster.quorum && boards().some(answers);
  const open = tasksOf(cluster).filter(({isDone}) => isKnown && !isDone);
  return open.length > 0 && card("Still to do", rows(open.map(({title, reason, control}) =>
    row({key: title, tone: "neutral"}, [strong(title), muted(reason)], control))));
}

/** @param {Status} cluster */
function health(cluster) {
  const tasks = taskCard(cluster);
  // An operation changes one board after another, so they differ meanwhile.
  const hidden = [tasks && "NoBackup", boards().some(({locked}) => locked) && "SettingsDiffer"];
  const problems = cluster.problems.filter(({id}) => !hidden.includes(id));
  const {level, sentence} = cluster.survival;
  const count = problems.length;
  const impacts = [...new Set(problems.map(({impact}) => impact).filter(Boolean))];
  return [
    element("section", {id: "survival", class: `verdict ${level}`}, icon(level),
      element("div", {}, element("h2", {}, sentence),
        impacts.map((impact) =>
          impact.split("\n").map((line, index) => paragraph(index ? line : strong(line)))),
        paragraph(count ? `${countOf(count, "problem")} to look at.` : "There are no problems."))),
    problemCard(problems),
    tasks,
    boardTiles(cluster.boards),
  ];
}

/** @param {typeof import("../lib/store.js").applications} verdicts */
function applicationRisks(verdicts) {
  const apps = verdicts.read()?.apps;
  if (apps?.length === 0) {
    return card("Applications", muted("There is no application yet."),
      buttons(actionLink("/applications/deploy", "Deploy an application")));
  }
  if (!apps) return verdicts.error && card("Applications", loaded(verdicts, () => []));
  const risky = downFirst(apps.filter((app) => hasRisk(app) && !app.accepted));
  return risky.length > 0 && card("Applications at risk", loaded(verdicts,
    () => table(risky,
      {"Application": appLink, "State": readiness, [verdictTitle()]: verdictBadge})));
}

function unfinishedSetup() {
  const job = pastJobs.read()?.jobs.find(({id, mayRetry}) =>
    mayRetry && boards().some((board) => board.console?.jobID === id));
  return job && callout("warning", paragraph("The set-up is not complete. ",
    link(pathOf("history", job.board, job.id), "See why, and try the rest again.")));
}

/** @param {Status} cluster */
const essentials = ({virtualIP, lastBackup}) => facts({
  "Name": localName(),
  "Address": virtualIP,
  "Last backup": link("/backups", lastBackup ? ago(lastBackup) : "none yet"),
  "kubectl and Helm": !isReadOnly() && link("/access", "Connect your computer"),
});

/** @type {Page} */
export const overviewPage = () => [
  pageHeader("Overview", ""),
  live(unfinishedSetup),
  view(status, health),
  // Verdicts cost the board more than its status, and this page often stays open.
  live(applicationRisks.bind(null, new Resource("apps", 30))),
  live(() => box("columns",
    card("This cluster", loaded(status, essentials)),
    card("Latest operations", loaded(pastJobs,
      // A mistake in a form has changed nothing, and the owner has seen it there.
      ({jobs}) => jobRows(jobs.filter(({failure}) => !failure?.field), 3))))),
];
