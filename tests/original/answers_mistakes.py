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
    pair = same.Pair(t, {"feature-gates": "ContainerRestartRules=true,ImageVolume=true"})  # on in 1.36
    for method, path, body, form in mistakes.GROUND:
        pair.both(method, path, body, headers={"Content-Type": form})
    for line, method, path, body, form, fields in mistakes.questions():
        ours, real = pair.both(method, path, body, headers={"Content-Type": form})
        pair.compare(line, [*told(ours), f"fields={sorted(fields)}"], [*told(real), f"fields={sorted(mistakes.fields_of(real.body))}"])
    pair.report()
