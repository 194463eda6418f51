"""A kind that a user defines, through unmodified kubectl: made, shown, explained, scaled, moved to a new version, kept over a restart
of all servers, and gone with its definition."""

import json

VARIANTS = ["kubectl-1.32", "kubectl-sid"]
SECONDS_MAX = 480

SCHEMA = {"type": "object", "description": "A job that runs by the clock.", "properties": {
    "spec": {"type": "object", "description": "What runs, and when.", "required": ["cronSpec"], "properties": {
        "cronSpec": {"type": "string", "pattern": r"^(\d+|\*)(/\d+)?(\s+(\d+|\*)(/\d+)?){4}$", "description": "Minute to weekday."},
        "image": {"type": "string"},
        "replicas": {"type": "integer", "minimum": 0, "maximum": 10, "default": 1}}},
    "status": {"type": "object", "properties": {"replicas": {"type": "integer"}, "labelSelector": {"type": "string"}}}}}
VERSION = {"served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA},
           "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas",
                                                    "labelSelectorPath": ".status.labelSelector"}},
           "additionalPrinterColumns": [{"name": "Spec", "type": "string", "jsonPath": ".spec.cronSpec"},
                                        {"name": "Replicas", "type": "integer", "jsonPath": ".spec.replicas"},
                                        {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}]}


def definition(group, versions):
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"crontabs.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "versions": versions,
                     "names": {"plural": "crontabs", "singular": "crontab", "kind": "CronTab", "shortNames": ["ct"]}}}


def crontab(group, name, version="v1", **spec):
    return {"apiVersion": f"{group}/{version}", "kind": "CronTab", "metadata": {"name": name},
            "spec": {"cronSpec": "* * * * */5", **spec}}


def apply(t, name, item, *arguments, **how):
    return t.kubectl("apply", "-f", t.write(name, json.dumps(item)), *arguments, **how)


def define(t, versions=None):
    """(its group, a namespace for its objects)"""
    namespace = t.namespace()
    group = f"{namespace}.example.com"
    apply(t, "definition.json", definition(group, versions or [{"name": "v1", **VERSION}]))
    t.cleanups.callback(t.kubectl, "delete", "crd", f"crontabs.{group}", "--ignore-not-found", check=False)
    t.kubectl("wait", "--for=condition=Established", f"crd/crontabs.{group}", "--timeout=50s")
    return group, namespace


def test_life_of_a_custom_kind(t):
    group, namespace = define(t)
    kind = f"crontabs.{group}"
    apply(t, "one.json", crontab(group, "one", image="nginx"), "-n", namespace)
    lines = t.kubectl("get", kind, "-n", namespace).out.splitlines()
    assert lines[0].split() == ["NAME", "SPEC", "REPLICAS", "AGE"], lines
    assert lines[1].split()[:7] == ["one", "*", "*", "*", "*", "*/5", "1"], lines

    told = t.kubectl("explain", "crontabs.spec", "--api-version", f"{group}/v1").out
    assert "What runs, and when." in told and "cronSpec" in told and "Minute to weekday." in told, told
    refused = apply(t, "bad.json", crontab(group, "bad", replicas="many"), "-n", namespace, check=False)
    assert refused.code != 0 and "must be of type integer" in refused.err, refused
    refused = apply(t, "odd.json", crontab(group, "odd", colour="red"), "-n", namespace, check=False)
    assert refused.code != 0 and 'unknown field "spec.colour"' in refused.err, refused

    t.kubectl("scale", kind, "one", "--replicas=4", "-n", namespace)
    t.kubectl("patch", kind, "one", "-n", namespace, "--subresource=status", "--type=merge", "-p", '{"status":{"replicas":3}}')
    t.kubectl("patch", kind, "one", "-n", namespace, "--type=json", "-p",
              '[{"op":"replace","path":"/spec/image","value":"httpd"}]')
    kept = t.kubectl("get", kind, "one", "-n", namespace, "-o", "json").json()
    assert kept["spec"] == {"cronSpec": "* * * * */5", "image": "httpd", "replicas": 4}, kept
    assert kept["status"] == {"replicas": 3} and kept["metadata"]["generation"] == 3, kept

    t.kubectl("delete", "crd", kind)

    def gone():
        err = t.kubectl("get", kind, "-n", namespace, check=False).err
        # The second is what it says while it remembers the kind.
        return "doesn't have a resource type" in err or "could not find the requested resource" in err
    t.eventually("nobody knows the kind", gone)


def test_a_new_version_over_old_objects(t):
    group, namespace = define(t)
    apply(t, "old.json", crontab(group, "old"), "-n", namespace)
    older = {"name": "v1", **VERSION, "storage": False, "deprecated": True}
    apply(t, "definition.json", definition(group, [older, {"name": "v2", **VERSION}]))
    t.eventually("both versions are served", lambda: f"{group}/v2" in t.kubectl("api-versions").out)
    for board in (1, 2, 3):
        old = t.eventually(f"board {board} serves the new version", lambda board=board: t.kubectl(
            "get", f"crontabs.v2.{group}", "old", "-n", namespace, "-o", "json", board=board).json())
        assert old["apiVersion"] == f"{group}/v2", old
    warned = t.kubectl("get", f"crontabs.v1.{group}", "-n", namespace)
    assert f"{group}/v1 CronTab is deprecated; use {group}/v2 CronTab" in warned.err, warned


def test_dependents_are_collected_and_orphaned_after_their_version_went(t):
    group, namespace = define(t)
    crontabs = ("get", f"crontabs.{group}", "-n", namespace, "-o", "json")

    def left(*command):
        items = t.kubectl(*command).json()["items"]
        return {item["metadata"]["name"]: len(item["metadata"].get("ownerReferences", [])) for item in items}

    for name in ("seen", "collected", "orphaned"):
        uid = t.kubectl("create", "configmap", name, "-n", namespace, "-o", "json").json()["metadata"]["uid"]
        item = crontab(group, name)
        item["metadata"]["ownerReferences"] = [{"apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": uid}]
        apply(t, f"{name}.json", item, "-n", namespace)
    t.kubectl("delete", "configmap", "seen", "-n", namespace)
    t.eventually("the collector follows the first version", lambda: "seen" not in left(*crontabs), 180)
    # What only the collector asks for has no series of its own.
    for board in (1, 2, 3):
        series = t.kubectl("get", "--raw", "/metrics", board=board).out
        assert f'group="{group}",resource="crontabs",scope="cluster"' not in series
    older = {"name": "v1", **VERSION, "storage": False, "served": False}
    apply(t, "definition.json", definition(group, [older, {"name": "v2", **VERSION}]))
    t.eventually("the first version is gone", lambda: f"{group}/v1" not in t.kubectl("api-versions").out)
    t.kubectl("delete", "configmap", "collected", "-n", namespace)
    t.kubectl("delete", "configmap", "orphaned", "-n", namespace, "--cascade=orphan", "--wait=false")
    path = f"/apis/{group}/v2/namespaces/{namespace}/crontabs"
    t.eventually("one is gone, and the other has no owner", lambda: left("get", "--raw", path) == {"orphaned": 0}, 180)


def test_a_deleted_kind_leaves_no_metric_series(t):
    group, namespace = define(t)
    api, board = t.api(1), t.cluster.board(1)
    path = f"/apis/{group}/v1/namespaces/{namespace}/crontabs"
    api.must("POST", path, crontab(group, "counted"))
    api.must("GET", f"{path}?watch=true&timeoutSeconds=1")
    assert group in board.metrics()
    api.must("DELETE", f"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/crontabs.{group}")
    t.eventually("its APIService is gone", lambda: api.get(f"/apis/apiregistration.k8s.io/v1/apiservices/v1.{group}")[0] == 404, 60)
    t.eventually("no series names it", lambda: group not in board.metrics(), 30)


def test_all_servers_know_the_kind_at_once_and_after_a_restart(t):
    group, namespace = define(t)
    path = f"/apis/{group}/v1/namespaces/{namespace}/crontabs"
    for board in (1, 2, 3):
        status, answer = t.api(board).request("POST", path, crontab(group, f"from-{board}"))
        assert status == 201, answer
    for board in t.cluster.boards:
        board.stop()
    for board in t.cluster.boards:
        board.start()
    t.cluster.wait_ready(60)
    t.eventually("the objects are still there",
                 lambda: len(t.kubectl("get", f"crontabs.{group}", "-n", namespace, "-o", "name").out.split()) == 3, 60)
