"""Routing and authorization: resources x subresources x methods x path shapes x callers.

Each answer is reduced to what became of the request: forbidden (with the message, which names what was authorized), no route, wrong
method, or served. No request changes anything: none has a body, and dryRun and timeoutSeconds are invalid.

Every resource is asked in the usual shapes. The odd shapes go to one resource of each sort (scope, verbs, subresources), or to all with
TRIPOD_ORIGINAL_ROUTES=all."""

import collections
import concurrent.futures
import json
import os
import re
import socket

import original
import same
from harness import Failure, tripod_cluster

BOARDS = 1
OVERRIDES = same.ALONE

RBAC = "/apis/rbac.authorization.k8s.io/v1"
QUERY = "?dryRun=x&timeoutSeconds=x"
METHODS = ["GET", "WATCH", "POST", "PUT", "PATCH", "DELETE"]  # WATCH: GET with watch=1
PIPELINED = 100  # requests that are sent before their answers are read
ODD_METHODS = ["HEAD", "OPTIONS"]

# {root}: /api/v1; {object}: /pods/x/log; {scoped}: the same, behind /namespaces/own if the resource is namespaced.
USUAL_SHAPES = {
    "cluster": "{root}{object}",
    "namespace": "{root}/namespaces/own{object}",
    "watch": "{root}/watch{scoped}",
}
ODD_SHAPES = {
    "other namespace": "{root}/namespaces/other{object}",
    "two namespaces": "{root}/namespaces/own/namespaces/other{object}",
    "watch in a namespace": "{root}/watch/namespaces/own{object}",
    "proxy": "{root}/proxy{scoped}",
    "trailing slash": "{root}{scoped}/",
    "leading slashes": "/{root}{scoped}",
    "doubled slash": "{root}/namespaces/own/{object}",
    "empty namespace": "{root}/namespaces/{object}",
    "encoded slash": "{root}/namespaces/own%2F{bare}",
    "encoded letter": "{root}/n%61mespaces/%6Fwn{object}",
    "extra segments": "{root}{scoped}/more/still",
    "dot segments": "{root}/namespaces/own/../other{object}",
}

# Where tripod differs on purpose: regular expressions for "shape: METHOD path" and for "ours / the original's". README.md says why.
REFUSED_BY_THE_ROUTER = r"^(no route|wrong method) / (no route|wrong method|served)$"
KNOWN = [
    (r"/apis/events\.k8s\.io/", r' / forbidden: User "(editor|system:node:x)"'),
    (r"^empty namespace: (?!(GET|WATCH) \S+//(?!bindings|localsubject)\w+$)", REFUSED_BY_THE_ROUTER),
    (r"^(?!(cluster: \w+ \S+/gadgets|namespace: \w+ \S+/widgets)/x/(status|scale)$).*/apis/example\.com/", REFUSED_BY_THE_ROUTER),
    (r"WATCH /api/v1/componentstatuses/?$", r"^wrong method / served$"),
    (r"(PUT|PATCH) \S+nodes/?$", r'^forbidden: User "system:node:x".* / (no route|wrong method)$'),
]
# Of a refusal, what was asked of the authorizers; their reasons are compared in answers_rights.py.
ASKED = re.compile(r'User "[^"]*" cannot .*?(at the cluster scope|in the namespace "[^"]*"|path "[^"]*")')

Resource = collections.namedtuple("Resource", "root plural namespaced verbs subresources")


def definition(plural, scope):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    scale = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
    return {"metadata": {"name": f"{plural}.example.com"},
            "spec": {"group": "example.com", "scope": scope, "names": {"plural": plural, "kind": plural.capitalize()[:-1]},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema,
                                   "subresources": {"status": {}, "scale": scale}}]}}


def binding(user, role):
    return {"metadata": {"name": f"{user}-{role}"}, "subjects": [{"kind": "User", "name": user}],
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role}}


def begin(t):
    pair = same.Pair(t)
    for name in ("own", "other"):
        pair.both("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    for plural, scope in (("widgets", "Namespaced"), ("gadgets", "Cluster")):
        pair.both("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition(plural, scope))
    # The role edit is filled by a controller, which the original lacks here: these two are its parts.
    for user, role in (("editor", "system:aggregate-to-edit"), ("editor", "system:aggregate-to-view"), ("owner", "cluster-admin")):
        pair.both("POST", f"{RBAC}/namespaces/own/rolebindings", binding(user, role))
    for path in ("/apis/example.com/v1/namespaces/own/widgets", "/apis/example.com/v1/gadgets"):
        t.eventually(f"both serve {path}", lambda path=path: all(answer.status == 200 for answer in pair.both("GET", path)))
    t.eventually("both know the bindings", lambda: all(
        answer.status == 200 for answer in pair.both("GET", "/api/v1/namespaces/own/pods", headers={"Impersonate-User": "owner"})))
    return pair


def resources_of(pair):
    """All that the original lists in its discovery."""
    groups = pair.ask_one("real", "GET", "/apis").body["groups"]
    for root in ["/api/v1", *(f"/apis/{version['groupVersion']}" for group in groups for version in group["versions"])]:
        listed = pair.ask_one("real", "GET", root).body["resources"]
        for one in listed:
            if "/" not in one["name"]:
                below = sorted(other["name"].split("/")[1] for other in listed if other["name"].startswith(one["name"] + "/"))
                yield Resource(root, one["name"], one["namespaced"], tuple(sorted(one["verbs"])), tuple(below))


def requests_for(resource, odd):
    """(shape, method, path)"""
    subresources = sorted({*resource.subresources, "status", *(["proxy"] if odd else [])})
    names = ["x", "own"] if resource.plural == "namespaces" else ["x"]
    tails = ["", *(f"/{name}{below}" for name in names for below in ["", *(f"/{one}" for one in subresources)])]
    for tail in tails:
        whole = f"/{resource.plural}{tail}"
        parts = {"root": resource.root, "object": whole, "bare": whole[1:], "scoped": "/namespaces/own" * resource.namespaced + whole}
        for shape, pattern in {**USUAL_SHAPES, **(ODD_SHAPES if odd else {})}.items():
            for method in METHODS + (ODD_METHODS if odd and shape in USUAL_SHAPES else []):
                if method != "WATCH" or not tail or odd and shape in USUAL_SHAPES:
                    yield shape, method, pattern.format(**parts)


def matrix(pair):
    sorts = set()
    for resource in resources_of(pair):
        sort = (resource.root == "/api/v1", "example.com" in resource.root, *resource[2:])
        yield from requests_for(resource, sort not in sorts or os.environ.get("TRIPOD_ORIGINAL_ROUTES") == "all")
        sorts.add(sort)


def outcome(method, code, body):
    status = json.loads(body) if body.startswith(b"{") and code in (403, 404) else {}
    if code == 403:
        return f"forbidden: {status.get('message')}"
    if method == "HEAD":  # without a body, a missing route and a missing object look the same
        return "allowed"
    if code == 404 and not (status.get("details") or {}).get("name"):
        return "no route"
    return {405: "wrong method", 401: "unauthorized", 429: "too many requests"}.get(code, "served")


def encode(method, path, headers):
    line = f"GET {path}{QUERY}&watch=1" if method == "WATCH" else f"{method} {path}{QUERY}"
    fields = {"Host": "h", "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json", **headers}
    return "".join([f"{line} HTTP/1.1\r\n", *(f"{name}: {value}\r\n" for name, value in fields.items()), "\r\n"]).encode()


def read_answer(received, method):
    """(code, body)"""
    code, fields = int(received.readline().split()[1]), {}
    while line := received.readline().strip():
        name, _, value = line.lower().partition(b":")
        fields[name] = value.strip()
    if method == "HEAD":
        return code, b""
    if fields.get(b"transfer-encoding") != b"chunked":
        return code, received.read(int(fields.get(b"content-length", 0)))
    body = b""
    while chunk := received.read(int(received.readline(), 16) + 2)[:-2]:
        body += chunk
    return code, body


def ask_all(t, port, requests, headers):
    """Their outcomes. Pipelined, which http.client cannot do: one by one they take minutes."""
    address, outcomes = t.cluster.addresses[0], []
    with t.cluster.tls().wrap_socket(socket.create_connection((address, port), timeout=30), server_hostname=address) as stream:
        received = stream.makefile("rb")
        for start in range(0, len(requests), PIPELINED):
            batch = requests[start:start + PIPELINED]
            stream.sendall(b"".join(encode(method, path, headers) for _, method, path in batch))
            outcomes += [outcome(method, *read_answer(received, method)) for _, method, _ in batch]
    return outcomes


def report(requests, of_tripod, of_original):
    found = collections.defaultdict(list)
    for (shape, method, path), ours, real in zip(requests, of_tripod, of_original, strict=True):
        ours, real = (f"forbidden: {asked[0]}" if (asked := ASKED.search(one)) else one for one in (ours, real))
        question, answers = f"{shape}: {method} {path}", f"{ours} / {real}"
        if ours != real and not any(re.search(where, question) and re.search(what, answers) for where, what in KNOWN):
            found[shape, ours.split(":")[0], real.split(":")[0]].append(f"    {question}\n      {answers}")
    print(f"    {len(requests)} requests; the original: {dict(collections.Counter(one.split(':')[0] for one in of_original))}")
    if found:
        raise Failure("tripod / the original\n" + "\n".join(
            "\n".join([f"{len(cases)} times {kind}", *cases[::len(cases) // 4 + 1]]) for kind, cases in found.items()))


def compare_all(t, headers):
    requests = list(matrix(begin(t)))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        report(requests, *pool.map(lambda port: ask_all(t, port, requests, headers), (tripod_cluster.API_PORT, original.API_PORT)))


def test_administrator(t):
    compare_all(t, {})


def test_cluster_admin_in_one_namespace(t):
    compare_all(t, {"Impersonate-User": "owner"})


def test_edit_in_one_namespace(t):
    compare_all(t, {"Impersonate-User": "editor"})


def test_node(t):
    compare_all(t, {"Impersonate-User": "system:node:x", "Impersonate-Group": "system:nodes"})


def test_user_without_rights(t):
    compare_all(t, {"Impersonate-User": "nobody"})


def test_anonymous(t):
    compare_all(t, {"Impersonate-User": "system:anonymous"})
