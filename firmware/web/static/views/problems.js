// Problems with their remedies.

import {card, code, more, muted, row, rows, strong} from "../components/layout.js";
import {element} from "../lib/dom.js";
import {capitalized, sentence} from "../lib/format.js";
import {isReadOnly} from "../lib/session.js";
import {remedyList} from "../operations/remedies.js";

const SEVERITIES = ["error", "warning", "notice"];

/** @param {Problem} problem */
const problemRow = ({id, subject, severity, title, detail, message, fix, remedies, app}) =>
  row({key: `${id} ${subject}`, tone: severity}, [
    element("span", {class: "unseen"}, `${capitalized(severity)}: `),
    strong(title ?? subject),
    !title?.endsWith(detail) && muted(sentence(app ? message : detail ?? message)),
    // Whoever has started the dashboard has the command, too.
    isReadOnly() ? code(fix) : remedyList(remedies),
    !app && detail !== message && more("Technical details", muted(message)),
  ]);

/** @param {Problem[]} problems */
export function problemCard(problems) {
  const sorted = SEVERITIES.flatMap((each) => problems.filter(({severity}) => severity === each));
  return sorted.length > 0 &&
    card("Problems", element("div", {id: "problems"}, rows(sorted.map(problemRow))));
}
