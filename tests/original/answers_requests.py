"""Requests as clients may word them: bodies, parameters, lists and watches of all kinds, deletions."""

import http.client
import json
import threading
import time

import original
import same
from harness import tripod_cluster

BOARDS = 1
OVERRIDES = same.ALONE

HOME = "/api/v1/namespaces/home"
MAPS = f"{HOME}/configmaps"
JSON = {"Content-Type": "application/json"}
YAML = {"Content-Type": "application/yaml"}
PROTOBUF = {"Content-Type": "application/vnd.kubernetes.protobuf"}


def config_map(name, **metadata):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, **metadata}, "data": {"a": "b"}}


def begin(t):
    pair = same.Pair(t)
    pair.both("POST", "/api/v1/namespaces", {"metadata": {"name": "home"}})
    pair.both("DELETE", MAPS)  # of the test before
    return pair


# A body, and its type where that is not JSON's.
BODIES = [
    ("", JSON), ("{", JSON), ("[]", JSON), ("{}", JSON), ('"x"', JSON), ('{"metadata":{"name":"x"}} y', JSON),
    ('{"metadata":{"name":"a","name":"b"}}', JSON),
    ("{}", {"Content-Type": "text/plain"}), ("{}", {"Content-Type": "application/cbor"}),
    ("{}", {"Content-Type": "application/json; charset=utf-8"}),
    ("metadata: {name: x}", YAML), ("a: [", YAML), ("k8s\0abc", PROTOBUF), ("abc", PROTOBUF),
    *[({"apiVersion": "v1", "kind": "ConfigMap", **more}, None) for more in [
        {"kind": "Secret", "metadata": {"name": "x"}}, {"apiVersion": "v2", "metadata": {"name": "x"}},
        {"kind": "Nope", "metadata": {"name": "x"}}, {"metadata": {"name": "x"}, "data": {"a": 1}}, {"metadata": "x"},
        {"metadata": {"name": "X_"}}, {"metadata": {"name": "x", "namespace": "other"}}, {"metadata": {}},
        {"metadata": {"name": "x", "creationTimestamp": "y"}}, {"metadata": {"name": "x" * 300}}]],
    ("x" * 3_200_000, JSON),
]
PARAMETERS = ["fieldValidation=Strict", "fieldValidation=Warn", "fieldValidation=Ignore", "fieldValidation=Nope", "dryRun=Nope",
              "dryRun=All&dryRun=All", "fieldManager=" + "x" * 200, "fieldManager=a%00b", "unknown=1", "pretty=1"]
# Of PUT, PATCH and POST the body is a ConfigMap `none`.
METHODS = [("POST", f"{MAPS}/a"), ("PUT", MAPS), ("PATCH", MAPS), ("DELETE", "/api/v1/namespaces"), ("GET", f"{HOME}/bindings"),
           ("POST", "/api/v1/configmaps"), ("OPTIONS", f"{MAPS}/a"), ("GET", f"{MAPS}/a/status"), ("GET", f"{HOME}/pods/x/nope"),
           ("GET", f"{MAPS}/none"), ("DELETE", f"{MAPS}/none"), ("PUT", f"{MAPS}/none"), ("PATCH", f"{MAPS}/none"),
           ("GET", "/api/v1/namespaces/nope/configmaps"), ("POST", "/api/v1/namespaces/nope/configmaps"),
           ("GET", "/apis/apps/v1/namespaces/home/deployments/x/scale"), ("GET", f"{MAPS}/a?pretty=true"),
           ("GET", f"{MAPS}/a?resourceVersion=999999999"), ("GET", f"{MAPS}/a?resourceVersion=0")]


def test_bodies_and_parameters(t):
    pair = begin(t)
    pair.ask("POST", MAPS, config_map("a", labels={"x": "1"}))
    pair.ask("POST", MAPS, config_map("a"))
    for body, headers in BODIES:
        pair.ask("POST", f"{MAPS}?dryRun=All", body, headers=headers)
    for each in PARAMETERS:
        also = "" if "dryRun" in each else "dryRun=All&"
        pair.ask("POST", f"{MAPS}?{also}{each}", {"metadata": {"name": "q", "foo": 1}, "data": {}, "bar": 2})
    for method, path in METHODS:
        pair.ask(method, path, config_map("none") if method in ("POST", "PUT", "PATCH") else None)
    for kind in ("merge-patch", "strategic-merge-patch"):
        for patch in ("{}", '{"data":{"c":"d","a":null}}', '{"metadata":{"name":"other"}}', '{"metadata":{"labels":null}}'):
            pair.ask("PATCH", f"{MAPS}/a?dryRun=All", patch, headers={"Content-Type": f"application/{kind}+json"})
    pair.report()


# {N} is the revision at which object N was made, {next} where the first page of two has ended.
LISTS = """limit=2 limit=2&continue={next} continue={next} continue={next}&resourceVersion={1} continue={next}&labelSelector=x=1 limit=0 limit=-1
limit=x limit=1000 timeoutSeconds=x resourceVersion=0 resourceVersion={2} resourceVersion={2}&limit=2
resourceVersion={2}&resourceVersionMatch=Exact resourceVersion={2}&resourceVersionMatch=Exact&limit=1
resourceVersion={2}&resourceVersionMatch=NotOlderThan resourceVersion=0&resourceVersionMatch=Exact resourceVersionMatch=Exact
resourceVersionMatch=Nope&resourceVersion=1 resourceVersion=x resourceVersion=-1 resourceVersion=999999999
resourceVersion=1&resourceVersionMatch=Exact sendInitialEvents=true pretty=true&limit=1 foo=bar&limit=1 labelSelector=x=1 labelSelector=x=1,,
labelSelector=x%20in%20(1,2),!a labelSelector=x=~ labelSelector=a%20b labelSelector=x%3E1 labelSelector=x%3Ea labelSelector==
labelSelector=x%20in%20() labelSelector=x%20notin%20(1) labelSelector=!x labelSelector=x=%2F%2F fieldSelector=metadata.name=a
fieldSelector=metadata.name!=a fieldSelector=metadata.namespace=home fieldSelector=metadata.namespace=x fieldSelector=data.a=b
fieldSelector=metadata.name fieldSelector=metadata.name=a,metadata.name=b fieldSelector==""".split()
FORMS = ["application/json;as=Table;v=v1;g=meta.k8s.io", "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io",
         "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io", "application/yaml", "text/html", "application/json;as=Nope;v=v1;g=meta.k8s.io",
         "application/json;as=Table;v=v9;g=meta.k8s.io,application/json"]


def make_seven(pair):
    """Objects a to g, of which a, b and c have x=1; where each side has made them."""
    made = {"ours": {}, "real": {}}
    for number, name in enumerate("abcdefg"):
        answers = pair.both("POST", MAPS, config_map(name, labels={"x": "1" if name in "abc" else "2", name: name}))
        for side, answer in zip(made, answers):
            made[side][f"{{{number}}}"] = answer.body["metadata"]["resourceVersion"]
    for side, answer in zip(made, pair.both("GET", f"{MAPS}?limit=2")):
        made[side]["{next}"] = answer.body["metadata"]["continue"]
    return made


def filled(text, places):
    for place, value in places.items():
        text = text.replace(place, value)
    return text


def test_lists(t):
    pair = begin(t)
    made = make_seven(pair)
    for query in LISTS:
        answers = [pair.ask_one(side, "GET", f"{MAPS}?{filled(query, made[side])}") for side in made]
        pair.compare(f"GET {MAPS}?{query}", *(answer.lines(pair.address) for answer in answers))
    for form in FORMS:
        pair.ask("GET", f"{MAPS}?limit=2", headers={"Accept": form})
        pair.ask("GET", f"{MAPS}/a", headers={"Accept": form})
    pair.report()


WATCHES = """labelSelector=x%3D1 fieldSelector=metadata.name%3Da resourceVersion={6} resourceVersion={6}&labelSelector=x%3D1 resourceVersion=0
sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true sendInitialEvents=true&resourceVersionMatch=NotOlderThan
sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&resourceVersion={6}
sendInitialEvents=false&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&resourceVersion={6} allowWatchBookmarks=true
resourceVersion=0&allowWatchBookmarks=true sendInitialEvents=true resourceVersionMatch=NotOlderThan
sendInitialEvents=true&resourceVersionMatch=Exact limit=1 labelSelector=x=~ fieldSelector=foo=1 resourceVersion=999999999 timeoutSeconds=x
""".split()


def change_all(pair):
    """Objects enter and leave what a selector shows."""
    for method, name, body in [
            ("PATCH", "a", {"metadata": {"labels": {"x": "2"}}}), ("PATCH", "d", {"metadata": {"labels": {"x": "1"}}}),
            ("PATCH", "b", {"data": {"n": "1"}}), ("DELETE", "b", None), ("POST", "", config_map("z", labels={"x": "1"})),
            ("DELETE", "g", None), ("DELETE", "z", None), ("PATCH", "a", {"metadata": {"labels": {"x": "1"}}}),
            ("PATCH", "d", {"metadata": {"labels": {"x": "2"}}}), ("POST", "", config_map("b", labels={"x": "1"}))]:
        pair.both(method, f"{MAPS}/{name}" if name else MAPS, body)


def watched(pair, side, query, headers):
    """What came, until the server has ended it: a line for each part of each event."""
    port = tripod_cluster.API_PORT if side == "ours" else original.API_PORT
    connection = http.client.HTTPSConnection(pair.address, port, timeout=30, context=pair.cluster.tls())
    connection.request("GET", f"{MAPS}?watch=true&{query}", headers=headers)
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    events = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
    return [f"status={answer.status}", f"type={answer.getheader('content-type')}", *map(same.steady, same.lines_of(events))]


def watch(pair, made, query, change=False, headers=None):
    lines = {}

    def one(side):
        limit = "" if "timeoutSeconds" in query else "&timeoutSeconds=2" if change else "&timeoutSeconds=1"
        lines[side] = watched(pair, side, filled(query, made[side]) + limit, headers or {})
    threads = [threading.Thread(target=one, args=(side,)) for side in made]
    for thread in threads:
        thread.start()
    if change:
        time.sleep(0.5)  # both have begun; what they miss would be told as a difference
        change_all(pair)
    for thread in threads:
        thread.join()
    pair.compare(f"watch {query}{' while all changes' if change else ''}{headers or ''}", lines["ours"], lines["real"])


def test_watches(t):
    pair = begin(t)
    made = make_seven(pair)
    for query in WATCHES:
        watch(pair, made, query)
    for query in ("labelSelector=x%3D1", "labelSelector=x%3D2", "fieldSelector=metadata.name%3Da", "resourceVersion={6}"):
        watch(pair, made, query, change=True)
    for form in FORMS[:3]:
        watch(pair, made, "allowWatchBookmarks=true", headers={"Accept": form})
    pair.report()


PRECONDITIONS = [{"uid": "x"}, {"resourceVersion": "1"}, {"uid": "x", "resourceVersion": "1"}]


def test_deletions(t):
    pair = begin(t)
    for name in "abcd":
        pair.both("POST", MAPS, config_map(name, labels={name: name}, finalizers=["a.b/c"] if name == "d" else []))
    for wanted in PRECONDITIONS:
        pair.ask("DELETE", f"{MAPS}/a", {"preconditions": wanted})
    for query in ("dryRun=All", "dryRun=x", "propagationPolicy=x", "orphanDependents=true&propagationPolicy=Orphan",
                  "gracePeriodSeconds=x", "gracePeriodSeconds=-1&dryRun=All"):
        pair.ask("DELETE", f"{MAPS}/a?{query}")
    for body in ({"dryRun": ["All"]}, {"propagationPolicy": "Foreground", "dryRun": ["All"]}, {"gracePeriodSeconds": 0, "dryRun": ["All"]}):
        pair.ask("DELETE", f"{MAPS}/a", body)
    pair.ask("DELETE", f"{MAPS}?labelSelector=a")
    pair.ask("DELETE", f"{MAPS}/b")
    pair.ask("DELETE", f"{MAPS}/d")
    pair.ask("GET", f"{MAPS}/d")
    pair.ask("PATCH", f"{MAPS}/d", {"metadata": {"finalizers": None}})
    pair.ask("DELETE", f"{MAPS}?limit=1")
    pair.ask("GET", MAPS)
    for name in ("default", "kube-system", "home", "home"):
        pair.ask("DELETE", f"/api/v1/namespaces/{name}")
    pair.report()
