"""What people get wrong (../functional/mistakes.txt): each complaint in the words of the original."""

import re

import compare
import mistakes
import same

BOARDS = 1
OVERRIDES = same.ALONE


def told(answer):
    if answer.status < 300:
        spec = {key: value for key, value in answer.body.get("spec", {}).items() if key in ("containers", "resources")}
        return [f"status={answer.status}", *same.lines_of(spec)]
    causes = answer.body.get("details", {}).get("causes", [answer.body])
    return [f"status={answer.status}", *(re.sub("x{99,}", "LONG", f"{c.get('field')}: {compare.worded(c['message'])}") for c in causes)]


def test_complaints(t):
    pair = same.Pair(t)
    for path, body in mistakes.GROUND:
        pair.both("POST", path, body, headers={"Content-Type": mistakes.MADE})
    for line, method, path, body, form, fields in mistakes.questions():
        ours, real = pair.both(method, path, body, headers={"Content-Type": form})
        pair.compare(line, [*told(ours), f"fields={sorted(fields)}"], [*told(real), f"fields={sorted(mistakes.fields_of(real.body))}"])
    pair.report()
