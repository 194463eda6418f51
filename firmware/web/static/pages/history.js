// Past operations of all boards, and one of them with its log.

import {box, callout, link, muted, pageHeader, row, rows, view} from "../components/layout.js";
import {dateAndTime, listOf} from "../lib/format.js";
import {operationOf} from "../lib/jobs.js";
import {pathOf} from "../lib/router.js";
import {pastJobs} from "../lib/store.js";
import {stateBadge, titleOf} from "../operations/labels.js";
import {operationView} from "../operations/progress.js";

/** @type {(jobs: Job[], countMax?: number) => HTMLElement} */
export function jobRows(jobs, countMax) {
  const newest = [...jobs].sort((a, b) => b.id.localeCompare(a.id)).slice(0, countMax);
  if (!newest.length) return muted("The boards that answer have run no operation yet.");
  return rows(newest.map((job) => row({key: job.id},
    [link(pathOf("history", job.board, job.id), titleOf(job)), muted(dateAndTime(job.id))],
    stateBadge(job))));
}

/** @type {Page} */
export const historyPage = () => [
  pageHeader("History", "What has been done in the console, the newest first."),
  view(pastJobs, ({jobs, absent}) => [
    absent.length > 0 &&
      callout("warning", `The operations that ran on ${listOf(absent)} cannot be listed now.`),
    box("card", jobRows(jobs))]),
];

/** @type {Page} */
export const operationPage = (board, id) => [
  pageHeader("Operation", `It began on ${board}, ${dateAndTime(id)}.`,
    link("/history", "All operations", "button")),
  box("card", operationView(operationOf(board, id))),
];
