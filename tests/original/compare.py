"""Asks a real kube-apiserver and tripod the same, and gathers what differs in their answers."""

import http.client
import json
import re
from collections import Counter
from dataclasses import dataclass, field

ERASED = {"uid", "resourceVersion", "time"}  # of metadata, of details, of managedFields
# What each server makes up by itself.
MADE_UP = [(re.compile(pattern), name) for pattern, name in (
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", "MOMENT"),
    (r"[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}", "UID"),
    (r"kube-api-access-[a-z0-9]{5}", "kube-api-access-RANDOM"),
    (r"^\d{1,2}s$", "AGE"), (r"in record \(\d+\)", "in record"),
    (r":3[0-2]\d{3}/", ":PORT/"))]
ADDRESS = re.compile(r"10\.(96|200)\.\d+\.\d+")
PORTS = {"nodePort", "healthCheckNodePort"}
MISSING = "(missing)"


class Speaker:
    """One connection that also tells the headers."""

    def __init__(self, api):
        self.api, self.connection = api, None

    def ask(self, method, path, body, headers):
        """(code, headers, body)"""
        for attempt in (1, 2):
            if self.connection is None:
                self.connection = http.client.HTTPSConnection(self.api.address, self.api.port, timeout=60, context=self.api.tls)
            try:
                self.connection.request(method, path, body, headers)
                answer = self.connection.getresponse()
                return answer.status, answer.headers, answer.read()
            except (OSError, http.client.HTTPException):
                self.connection.close()
                self.connection = None
                if attempt == 2:
                    return 0, http.client.HTTPMessage(), b"(hangs up)"


@dataclass
class Difference:
    where: str  # what kind of object and request
    path: str   # the place in the answer, without positions in lists
    real: object
    ours: object
    request: str
    count: int = 1


def plain(text, request=""):
    for pattern, name in MADE_UP:
        text = pattern.sub(name, text)
    return ADDRESS.sub(lambda found: found[0] if found[0] in request else "ADDRESS", text)


def normal(value, request, key=""):
    """Without what no two servers have in common. Descriptions of columns are in our own words."""
    if isinstance(value, dict):
        return {k: normal(v, request, k) for k, v in value.items()
                if (k not in ERASED or isinstance(v, dict)) and not (k == "description" and "priority" in value)}
    if isinstance(value, list):
        return [normal(v, request, key) for v in value]
    if key == "cells" and isinstance(value, (int, float)):
        return json.dumps(value)  # printed alike
    if key in PORTS and str(value) not in request:
        return "PORT"
    return plain(value, request) if isinstance(value, str) else value


# How each server quotes what it complains of (README.md says why).
WORDING = [(re.compile(pattern), name) for pattern, name in (
    (r"(alue: )([\[{].*[\]}]|null)(?=: |$)", r"\1DOCUMENT"),
    (r"(of type )[^ ]+$", r"\1TYPE"),
    (r"(no more than \d+) (characters|bytes)", r"\1 BYTES"),
    (r" +@@ .*", ""))]  # what has changed, as Go's types have it


def worded(text):
    for pattern, name in WORDING:
        text = pattern.sub(name, text.replace("\n", " "))
    return text


def complaints(status):
    """Several mistakes are told in any order, and some twice."""
    status["message"] = worded(status.get("message", ""))
    details = status.get("details", {})
    if causes := details.get("causes"):
        told = {(c.get("field", ""), worded(c.get("message", "")), c.get("reason", "")) for c in causes}
        details["causes"] = [" | ".join(cause) for cause in sorted(told)]
    return status


def differences(real, ours, path=""):
    """(path, value there, value here)"""
    if isinstance(real, dict) and isinstance(ours, dict):
        for key in sorted(real.keys() | ours.keys()):
            place = f"{path}.{key}" if path else key
            if key not in real or key not in ours:
                if real.get(key, MISSING) is not None:  # Go writes null for nothing
                    yield place, real.get(key, MISSING), ours.get(key, MISSING)
            else:
                yield from differences(real[key], ours[key], place)
    elif isinstance(real, list) and isinstance(ours, list) and len(real) == len(ours):
        for one, other in zip(real, ours):
            yield from differences(one, other, f"{path}[]")
    elif (real != ours or type(real) is not type(ours)) and not (real is None and ours == []):
        yield path, real, ours


@dataclass
class Pair:
    real: Speaker
    ours: Speaker
    known: list = field(default_factory=list)  # (regex of `where path`, reason)
    found: dict = field(default_factory=dict)
    asked: int = 0
    codes: Counter = field(default_factory=Counter)

    def ask(self, where, method, path, body=None, content_type="application/json", accept="application/json"):
        """The codes and documents of both: (code, document), (code, document)."""
        self.asked += 1
        text = None if body is None else body if isinstance(body, (str, bytes)) else json.dumps(body)
        headers = {"Content-Type": content_type, "Accept": accept, "User-Agent": "same/1"}
        told = [speaker.ask(method, path, text, headers) for speaker in (self.real, self.ours)]
        documents = []
        for code, answer_headers, answer in told:
            document = json.loads(answer) if answer.startswith(b"{") else answer.decode(errors="replace")
            warnings = sorted(plain(w) for w in answer_headers.get_all("Warning") or [])
            documents.append((code, document, warnings, answer_headers.get("Content-Type")))
        self.codes[documents[0][0]] += 1
        request = f"{method} {path} {content_type if method == 'PATCH' else ''}\n{text if isinstance(text, str) else ''}"
        self.compare(where, request, *documents)
        return documents[0][:2], documents[1][:2]

    def compare(self, where, request, real, ours):
        shown = []
        for code, document, warnings, form in (real, ours):
            made = normal(document, request) if isinstance(document, dict) else document
            if code >= 400 and isinstance(made, dict):
                made = complaints(made)
            shown.append({"code": code, "answer": made, "warnings": warnings, "form": form})
        listed = [len(s["answer"].get("details", {}).get("causes", [])) if s["code"] >= 400 and isinstance(s["answer"], dict) else 0
                  for s in shown]
        if max(listed) > 0:  # the message joins them in any order
            for one in (s for s in shown if isinstance(s["answer"], dict)):
                one["answer"]["message"] = one["answer"].get("message", "").partition(": ")[0]
        if shown[0]["code"] != shown[1]["code"]:
            self.note(where, "code", tuple(self.short(s) for s in shown), request)
            return
        if self.share_a_mistake(shown):
            return
        for path, one, other in differences(*shown):
            self.note(where, path, (one, other), request)

    @staticmethod
    def share_a_mistake(shown):
        """Of several, each server may stop after another one."""
        told = [s["answer"].get("details", {}).get("causes", []) if s["code"] == 422 else [] for s in shown]
        return max(map(len, told)) > 1 and bool(set(told[0]) & set(told[1]))

    @staticmethod
    def short(shown):
        answer = shown["answer"]
        told = answer.get("message", "") if isinstance(answer, dict) else answer
        causes = answer.get("details", {}).get("causes", []) if shown["code"] >= 400 and isinstance(answer, dict) else []
        return f"{shown['code']} {told} {'; '.join(c if isinstance(c, str) else c['message'] for c in causes)}"[:1500]

    def note(self, where, path, values, request):
        if any(re.search(pattern, f"{where} {path} {values[0]} {values[1]}") for pattern, _ in self.known):
            return
        key = f"{where.split(' ')[0]} {path} {signature(values)}"
        if key in self.found:
            self.found[key].count += 1
        else:
            self.found[key] = Difference(where, path, *values, request)

    def report(self):
        lines = []
        for one in sorted(self.found.values(), key=lambda d: (-d.count, d.where)):
            lines += [f"* {one.count} times, {one.where}: {one.path}", f"    Kubernetes: {json.dumps(one.real)[:900]}",
                      f"    tripod:     {json.dumps(one.ours)[:900]}", f"    {one.request[:1500]}"]
        return "\n".join(lines)


def signature(values):
    """Alike, but for numbers and quoted texts."""
    if MISSING in values:
        return values.index(MISSING)
    return re.sub(r'\\*"[^"]*"', "_", re.sub(r"\d+", "0", json.dumps(values)))[:300]
