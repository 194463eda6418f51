"""CEL and patterns: reserved words as field names, access checks in policies, and Go's regular expressions at both servers."""

import time

import same

BOARDS = 1
OVERRIDES = same.ALONE

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


def compare_outcomes(pair, question, answers, words=True):
    """The status code, and with `words` the message of a refusal."""
    pair.compare(question, *([str(one.status), one.body.get("message", "") if words else ""] for one in answers))


def ask_schema(pair, schema, words=True):
    body = {"metadata": {"name": "words.a.example"}, "spec": {
        "group": "a.example", "scope": "Cluster", "names": {"plural": "words", "kind": "Word"}, "versions": [{
            "name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": schema}}}}]}}
    compare_outcomes(pair, str(schema), pair.both("POST", DEFINITIONS, body), words)


WORDS = "true false null in as break const continue else for function if import let loop package namespace return var void while".split()


def test_reserved_words(t):
    """The default shows what a rule makes of a value."""
    pair = same.Pair(t)
    for word in WORDS:
        for rule in (f"self.{word} == 'a'", f"self.{word} == 'b'", f"self.__{word}__ == 'a'", f"has(self.{word})",
                     f"self.?{word}.hasValue()", f"self.`{word}` == 'a'"):
            ask_schema(pair, {"type": "object", "properties": {word: {"type": "string"}}, "default": {word: "a"},
                              "x-kubernetes-validations": [{"rule": rule}]}, words=False)
    pair.report()


PATTERNS = [r"^[^\p{Z}]+$", r"^\p{L}+$", r"^\p{Nd}+$", r"^\pN$", r"^\P{Greek}+$", r"^\p{^Lu}+$", r"(?i)^grüsse$|^É$", r"^\w+$", r"^[[:^alpha:]]$",
            r"^.$", r"^\x{20ac}$", r"\bé", r"^\p{Any}{1,5}$", r"^[\p{L}\p{Z}\p{N}_.:/=+\-@]{1,128}$", r"(?P<a>p)(?<b>l)", r"^[\w-.]+$",
            r"^\p{Letter}+$", r"^\p{greek}+$", r"^[\p{ASCII}\p{Currency_Symbol}]+$", r"^\p{LC}+$"]
WRONG = [r"\C", r"\p{Foo}", r"(a{100}){100}", r"a**", r"(?=a)", r"\1", "a\\", r"[[:foo:]]", r"(?P<a-b>c)", r"[a", r"a)",
         r"(?z)", r"a{2,1}", r"\Z", r"[\b]"]


def test_patterns(t):
    pair = same.Pair(t)
    for pattern in PATTERNS:
        for text in ("plain", "Grüße", "€", "é", "٣", "a\u2003b", "αβ"):
            ask_schema(pair, {"type": "string", "pattern": pattern, "default": text}, words=False)
    for pattern in WRONG:
        ask_schema(pair, {"type": "string", "pattern": pattern})
    pair.report()


MAPS = "authorizer.group('').resource('configmaps')"
ROBOT = "authorizer.serviceAccount('checks', 'robot')"
CHECKS = ["authorizer.requestResource.check('create').allowed()", "authorizer.requestResource.check('delete').allowed()",
          "authorizer.requestResource.check('create').reason() == ''", "authorizer.requestResource.check('delete').reason() == ''",
          "authorizer.requestResource.check('delete').errored()", "authorizer.requestResource.check('delete').error() == ''",
          "authorizer.requestResource.subresource('status').check('create').allowed()", f"{MAPS}.check('create').allowed()",
          f"{MAPS}.namespace('checks').name('x').fieldSelector('=').labelSelector('a').check('create').allowed()",
          "authorizer.path('/version').check('get').allowed()", "authorizer.path('/version').check('GET').allowed()",
          "authorizer.path(' ').check('get').allowed()", "authorizer.group('').resource('').check('get').allowed()",
          f"{ROBOT}.group('').resource('configmaps').namespace('checks').check('create').allowed()",
          f"{ROBOT}.path('/apis').check('get').allowed()", "authorizer.serviceAccount('A', 'b').path('/').check('get').allowed()",
          "authorizer.serviceAccount('a', 'B').path('/').check('get').allowed()",
          "['a', 'b', 'c'].all(verb, !authorizer.path('/x').check(verb).allowed())",
          "[1].all(authorizer, authorizer == 1)", "authorizer.other == 1", "authorizer.group('').check('get').allowed()",
          "authorizer.requestResource.check('get')"]


def test_access_checks(t):
    pair = same.Pair(t)
    pair.both("POST", "/api/v1/namespaces", {"metadata": {"name": "checks"}})
    pair.both("POST", f"{RBAC}/clusterroles", {"metadata": {"name": "maps"}, "rules": [
        {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["create"]}]})
    pair.both("POST", f"{RBAC}/namespaces/checks/rolebindings", {
        "metadata": {"name": "maps"}, "roleRef": {"kind": "ClusterRole", "name": "maps"},
        "subjects": [{"kind": "User", "name": "ann"}, {"kind": "ServiceAccount", "name": "robot", "namespace": "checks"}]})
    for number, check in enumerate(CHECKS):
        name = {"name": f"c{number}"}
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"], "resourceNames": [name["name"]]}
        made = pair.both("POST", f"{ADMISSION}/validatingadmissionpolicies", {
            "metadata": name, "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": check}]}})
        compare_outcomes(pair, f"policy {check}", made)
        pair.both("POST", f"{ADMISSION}/validatingadmissionpolicybindings", {
            "metadata": name, "spec": {"policyName": name["name"], "validationActions": ["Deny"]}})
    time.sleep(3)  # the original compiles new policies once a second
    for number, check in enumerate(CHECKS):
        compare_outcomes(pair, check, pair.both("POST", "/api/v1/namespaces/checks/configmaps?dryRun=All", {"metadata": {"name": f"c{number}"}},
                                                headers={"Impersonate-User": "ann"}))
    pair.report()
