// The results that are more than a sentence.

import {badge, table} from "../components/layout.js";
import {capitalized, sentence} from "../lib/format.js";

/** @type {Record<string, Tone>} */
const VERDICT_TONES = {ok: "good", warning: "warning", UNFIT: "error"};

/** @param {Finding[]} findings */
const findingTable = (findings) => table(findings, {
  "Test": ({test}) => capitalized(test),
  "Result": ({verdict}) =>
    badge(VERDICT_TONES[verdict] ?? "neutral", capitalized(verdict.toLowerCase())),
  "Details": ({message}) => sentence(message),
});

/** @type {(job: Job) => Child} */
export const detailsOfResult = ({command, result}) =>
  command === "selftest" && result?.findings && findingTable(result.findings);
