"""Who may do what: default roles and bindings rule by rule, refusals and their reasons, reviews, impersonation, tokens."""

import base64
import json
import time

import same

BOARDS = 1
OVERRIDES = same.ALONE

RBAC, ASK, WHO = "/apis/rbac.authorization.k8s.io/v1", "/apis/authorization.k8s.io/v1", "/apis/authentication.k8s.io/v1"
HOME = "/api/v1/namespaces/home"

# What Kubernetes 1.37 gives beside 1.34 (+), or no longer (-): its release notes and pull requests have them. An aggregated role has
# them from those that it consists of.
CHANGED = {
    "system:aggregate-to-view": "+events.k8s.io/events",  # kubernetes#133740
    "system:aggregate-to-edit": "+events.k8s.io/events",
    "system:node": "+events.k8s.io/events +certificates.k8s.io/clustertrustbundles +certificates.k8s.io/podcertificaterequests",
    "system:monitoring": "+/flagz +/statusz",
    "system:kube-scheduler": "+resource.k8s.io/resourceclaims +resource.k8s.io/resourceclaims/binding +resource.k8s.io/devicetaintrules",  # #134947
    "system:controller:resource-claim-controller": "+resource.k8s.io/resourceclaims/binding",
    "system:controller:node-controller": "+coordination.k8s.io/leases",
    "system:controller:pvc-protection-controller": "+/persistentvolumeclaims/status",
    "system:controller:expand-controller": "-/services",
    "system:controller:persistent-volume-binder": "-/services",
    "system::leader-locking-kube-controller-manager": "-/configmaps",
    "system::leader-locking-kube-scheduler": "-/configmaps",
}
NEW = {"system:controller:device-taint-eviction-controller", "system:controller:podcertificaterequestcleaner",  # 1.37 has them by default
       "system:controller:kube-apiserver-serving-clustertrustbundle-publisher", "system:controller:storage-version-migrator-controller",
       "system:cluster-trust-bundle-discovery"}
OWN = ("tripod:", "kubeadm:")  # of the boards, and what kubeadm would have made


def rights_in(role):
    """(what, one of the names or "", verb), each alone."""
    return {(what, name, verb) for rule in role.get("rules") or [] for verb in rule["verbs"]
            for name in rule.get("resourceNames") or [""]
            for what in [*rule.get("nonResourceURLs", []),
                         *(f"{group}/{resource}" for group in rule.get("apiGroups", []) for resource in rule.get("resources", []))]}


def expected(name, rights):
    """Of a role of the original, those that do not change."""
    gone = {word[1:] for word in CHANGED.get(name, "").split() if word[0] == "-"}
    return {right for right in rights if right[0] not in gone}


def compare_roles(pair, path):
    answers = [{item["metadata"]["name"]: item for item in answer.body["items"]} for answer in pair.both("GET", f"{RBAC}/{path}")]
    ours, real = answers
    extra = [name for name in ours if name not in real and name not in NEW and not name.startswith(OWN)]
    pair.compare(f"names of {path}", extra, [name for name in real if name not in ours])
    for name in sorted(set(ours) & set(real)):
        lines = []
        added = {word[1:] for word in CHANGED.get(name, "").split() if word[0] == "+"}
        for role in (ours[name], real[name]):
            rights = expected(name, rights_in(role))
            known = rights_in(real[name])
            kept = sorted(right for right in rights if right in known or right[0] not in added)
            # What is aggregated is nobody's rule: a controller fills it in.
            rules = [] if "aggregationRule" in role else [" ".join(right) for right in kept]
            rest = {key: role.get(key) for key in ("roleRef", "subjects", "aggregationRule")}
            lines.append([*rules, *same.lines_of({**rest, **{k: role["metadata"].get(k) for k in ("labels", "annotations")}})])
        pair.compare(f"{path} {name}", *lines)


def begin(t):
    pair = same.Pair(t)
    for path, body in [("/api/v1/namespaces", {"metadata": {"name": "home"}}),
                       (f"{HOME}/serviceaccounts", {"metadata": {"name": "robot"}}), (f"{HOME}/secrets", {"metadata": {"name": "s"}})]:
        pair.both("POST", path, body)
    return pair


def test_default_roles(t):
    pair = same.Pair(t)
    for path in ("clusterroles", "clusterrolebindings", "roles", "rolebindings"):
        compare_roles(pair, path)
    pair.report()


def role(name, *rules):
    return {"metadata": {"name": name}, "rules": list(rules)}


def binding(name, kind, of, *subjects):
    return {"metadata": {"name": name}, "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": of},
            "subjects": [{"kind": kind_of, "name": who, "apiGroup": "rbac.authorization.k8s.io"} for kind_of, who in subjects]}


def compare_rules(pair, user, name_space):
    """Their order has no meaning."""
    answers = pair.both("POST", f"{ASK}/selfsubjectrulesreviews", {"spec": {"namespace": name_space}}, headers={"Impersonate-User": user})
    for answer in answers:
        for kind in ("resourceRules", "nonResourceRules"):
            rules = answer.body.get("status") if isinstance(answer.body.get("status"), dict) else {}
            if kind in rules:
                rules[kind] = sorted({json.dumps(rule, sort_keys=True) for rule in rules[kind]})
    pair.compare(f"rulesreviews of {user} in {name_space}", *(answer.lines(pair.address) for answer in answers))


# ann may do a little, bob nothing; carl's roles are not there.
GRANTS = [
    (f"{RBAC}/namespaces/home/roles", role("r", {"apiGroups": [""], "resources": ["pods", "pods/log"], "verbs": ["get", "list"]},
                                           {"apiGroups": ["apps"], "resources": ["*"], "resourceNames": ["web"], "verbs": ["*"]})),
    (f"{RBAC}/namespaces/home/rolebindings", binding("r", "Role", "r", ("User", "ann"))),
    (f"{RBAC}/clusterroles", role("c", {"nonResourceURLs": ["/logs/*"], "verbs": ["get"]},
                                  {"apiGroups": [""], "resources": ["nodes"], "verbs": ["list"]},
                                  {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["roles", "rolebindings"], "verbs": ["*"]},
                                  {"apiGroups": [""], "resources": ["users"], "resourceNames": ["bob"], "verbs": ["impersonate"]})),
    (f"{RBAC}/clusterrolebindings", binding("c", "ClusterRole", "c", ("User", "ann"))),
    (f"{RBAC}/namespaces/home/rolebindings", binding("gone", "Role", "gone", ("User", "carl"))),
    (f"{RBAC}/clusterrolebindings", binding("gone", "ClusterRole", "gone", ("User", "carl"))),
]
TOUCHES = [("GET", f"{HOME}/pods"), ("GET", f"{HOME}/pods/x"), ("GET", f"{HOME}/pods/x/log"), ("POST", f"{HOME}/pods"),
           ("DELETE", "/apis/apps/v1/namespaces/home/deployments"), ("PATCH", "/apis/apps/v1/namespaces/home/deployments/web"),
           ("GET", "/apis/apps/v1/deployments?watch=true"), ("GET", "/api/v1/nodes/x"), ("GET", "/api/v1/nope"), ("GET", "/metrics"), ("GET", "/api"),
           ("GET", "/logs/x"), ("GET", "/nope"), ("GET", "/healthz"), ("GET", "/.well-known/openid-configuration"),
           ("POST", f"{WHO}/selfsubjectreviews"), ("POST", f"{WHO}/tokenreviews")]
ASKED = [{"resourceAttributes": more} for more in [
    {"namespace": "home", "verb": "get", "resource": "pods"}, {"namespace": "home", "verb": "delete", "resource": "pods"},
    {"namespace": "home", "verb": "get", "resource": "pods", "subresource": "log"}, {"verb": "list", "resource": "nodes"},
    {"namespace": "home", "verb": "update", "group": "apps", "resource": "deployments", "name": "web"},
    {"namespace": "home", "verb": "update", "group": "apps", "resource": "deployments", "name": "other"},
    {"namespace": "home", "verb": "list", "resource": "pods", "labelSelector": {"rawSelector": "a in (b"}},
    {"namespace": "home", "verb": "list", "resource": "pods",
     "fieldSelector": {"rawSelector": "a=b", "requirements": [{"key": "a", "operator": "In", "values": ["b"]}]}}]] + [
    {"nonResourceAttributes": {"path": "/logs/x", "verb": "get"}}, {"nonResourceAttributes": {"path": "/logs/x", "verb": "post"}}, {},
    {"nonResourceAttributes": {"path": "/x", "verb": "get"}, "resourceAttributes": {"verb": "get", "resource": "pods"}}]


def test_refusals_and_reviews(t):
    pair = begin(t)
    for path, body in GRANTS:
        pair.ask("POST", path, body)
    time.sleep(1)  # the original learns of them by a watch, and nothing tells when
    for user in ("ann", "bob", "carl", "system:anonymous"):
        for method, path in TOUCHES:
            pair.ask(method, path, {} if method in ("POST", "PATCH") else None, headers={"Impersonate-User": user})
        for name_space in ("home", "default", ""):
            compare_rules(pair, user, name_space)
    for spec in ASKED:
        pair.ask("POST", f"{ASK}/selfsubjectaccessreviews", {"spec": spec}, headers={"Impersonate-User": "ann"})
        for user in ("ann", "carl"):
            pair.ask("POST", f"{ASK}/subjectaccessreviews", {"spec": {**spec, "user": user, "groups": ["x"]}})
            pair.ask("POST", f"{ASK}/namespaces/home/localsubjectaccessreviews", {"spec": {**spec, "user": user}})
    as_ann = {"headers": {"Impersonate-User": "ann"}}
    secrets = {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]}
    pair.ask("POST", f"{RBAC}/namespaces/home/roles", role("more", secrets), **as_ann)
    pair.ask("POST", f"{RBAC}/namespaces/home/roles", role("same", {**secrets, "resources": ["pods"]}), **as_ann)
    pair.ask("POST", f"{RBAC}/namespaces/home/rolebindings", binding("b", "ClusterRole", "system:node-proxier", ("User", "ann")), **as_ann)
    pair.ask("PATCH", f"{RBAC}/namespaces/home/rolebindings/r", {"roleRef": {"name": "other"}})
    pair.ask("POST", f"{RBAC}/clusterroles", role("bad", {"verbs": []}, {"verbs": ["get"]}, {"verbs": ["get"], "resources": ["pods"]}))
    pair.report()


DISGUISES = [{"User": "bob"}, {"User": "eve"}, {"User": "bob", "Group": "g"}, {"User": "bob", "Uid": "1"},
             {"User": "bob", "Extra-Scopes": "a"}, {"User": "system:serviceaccount:home:robot"}, {"User": "system:anonymous"}]
ORDERS = [{}, {"expirationSeconds": 600}, {"expirationSeconds": 5}, {"expirationSeconds": 1 << 40}, {"audiences": ["x", "y"]}] + [
    {"boundObjectRef": {"apiVersion": "v1", **more}} for more in [
        {"kind": "Secret", "name": "s"}, {"kind": "Secret", "name": "s", "uid": "x"}, {"kind": "Pod", "name": "nope"},
        {"kind": "Node", "name": "nope"}, {"kind": "ConfigMap", "name": "x"}]]


def claims_of(token):
    """Head and claims, with times as what lies between them."""
    head, claims = (json.loads(base64.urlsafe_b64decode(part + "==")) for part in token.split(".")[:2])
    begins = claims["iat"]
    for key in ("iat", "nbf", "exp"):
        claims[key] -= begins
    claims["kubernetes.io"].pop("warnafter", None)
    return {"head": sorted(head), **claims, "jti": len(claims["jti"])}


def order_token(pair, spec):
    """A token of each side, or nothing."""
    answers = pair.both("POST", f"{HOME}/serviceaccounts/robot/token", {"spec": spec})
    lines, tokens = [], {}
    for side, answer in zip(("ours", "real"), answers):
        if answer.status == 201:
            tokens[side] = answer.body["status"].pop("token")
            answer.body = {"status": list(answer.body["status"]), "spec": {**answer.body["spec"], "boundObjectRef": None},
                           "token": claims_of(tokens[side])}
        lines.append(answer.lines(pair.address))
    pair.compare(f"token {json.dumps(spec)}", *lines)
    return tokens


def show_token(pair, what, tokens, path, body=None, headers=lambda token: {"Authorization": f"Bearer {token}"}):
    answers = [pair.ask_one(side, "POST" if body is not None else "GET", path, body, headers=headers(token), certificate=None)
               for side, token in tokens.items()]
    pair.compare(f"{path} with {what}", *(answer.lines(pair.address) for answer in answers))


def test_disguises_and_tokens(t):
    pair = begin(t)
    for each in DISGUISES:
        pair.ask("POST", f"{WHO}/selfsubjectreviews", {}, headers={f"Impersonate-{key}": value for key, value in each.items()})
    for spec in ORDERS:
        tokens = order_token(pair, spec)
        if not tokens:
            continue
        for audiences in ([], ["x"], ["https://kubernetes.default.svc.cluster.local", "z"]):
            answers = [pair.ask_one(side, "POST", f"{WHO}/tokenreviews", {"spec": {"token": token, "audiences": audiences}})
                       for side, token in tokens.items()]
            for answer in answers:
                answer.body["spec"].pop("token", None)
                if answer.body["status"].get("error"):
                    answer.body["status"] = "refused"  # the original says why, to whoever shows a token
            pair.compare(f"review of {json.dumps(spec)} for {audiences}", *(answer.lines(pair.address) for answer in answers))
        show_token(pair, json.dumps(spec), tokens, f"{WHO}/selfsubjectreviews", {})
    pair.ask("POST", f"{HOME}/serviceaccounts/nope/token", {"spec": {}})
    pair.ask("POST", f"{HOME}/serviceaccounts/robot/token", {"metadata": {"name": "other"}, "spec": {}})
    tokens = order_token(pair, {})
    for what, shown in {"another case": "bearer {}", "two blanks": "Bearer  {}", "nothing": "Bearer ", "another scheme": "Basic {}",
                        "a broken token": "Bearer x{}"}.items():
        show_token(pair, what, tokens, f"{HOME}/pods", headers=lambda token, shown=shown: {"Authorization": shown.format(token)})
    pair.report()
