"""Workloads other than deployments, seen through unmodified kubectl: sets in order, a pod on each node, jobs and their clock."""

import collections
import json

NODES = 3
VARIANTS = ["kubectl-sid"]
TEMPLATE = {"containers": [{"name": "c", "image": "app:1"}]}


def apply(t, namespace, kind, version, name, spec):
    manifest = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
    t.kubectl("apply", "-n", namespace, "-f", "-", stdin=json.dumps(manifest))


def labelled(name, **template):
    return {"selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": TEMPLATE | template}}


def pods(t, namespace):
    items = t.get(f"/api/v1/namespaces/{namespace}/pods")["items"]
    return [p for p in items if not p["metadata"].get("deletionTimestamp")]


def rolled_out(t, namespace, what):
    done = t.kubectl("rollout", "status", what, "-n", namespace, "--timeout=90s", timeout=100)
    assert "complete" in done.out or "successfully rolled out" in done.out, done


def end_pods(t, namespace):
    """What a kubelet says when the containers of a pod have ended well."""
    for pod in pods(t, namespace):
        if pod["status"].get("phase") == "Running":
            t.kubectl("patch", "pod", pod["metadata"]["name"], "-n", namespace, "--subresource=status", "-p",
                      json.dumps({"status": {"phase": "Succeeded"}}))


def test_stateful_set_in_order(t):
    namespace = t.namespace()
    watch = t.watch_pods(namespace, "--no-headers")
    apply(t, namespace, "StatefulSet", "apps/v1", "db", {"replicas": 3, "serviceName": "db"} | labelled("db"))
    rolled_out(t, namespace, "statefulset/db")
    watch.wait_for_line("the last pod", lambda line: line.startswith("db-2 "))
    lines = [line.split() for line in watch.stop()]
    for before, after in (("db-0", "db-1"), ("db-1", "db-2")):
        ready = next(i for i, line in enumerate(lines) if line[:2] == [before, "1/1"])
        made = next(i for i, line in enumerate(lines) if line[0] == after)
        assert ready < made, lines
    t.kubectl("set", "image", "statefulset/db", "c=app:2", "-n", namespace)
    rolled_out(t, namespace, "statefulset/db")
    t.eventually("all pods have the new image", lambda: [
        (p["metadata"]["name"], p["spec"]["containers"][0]["image"]) for p in pods(t, namespace)
    ] == [("db-0", "app:2"), ("db-1", "app:2"), ("db-2", "app:2")])
    t.kubectl("scale", "statefulset/db", "--replicas=1", "-n", namespace)
    t.eventually("the first pod is left", lambda: [p["metadata"]["name"] for p in pods(t, namespace)] == ["db-0"])


def test_daemon_set_on_every_node(t):
    namespace = t.namespace()
    apply(t, namespace, "DaemonSet", "apps/v1", "agent", labelled("agent"))
    rolled_out(t, namespace, "daemonset/agent")
    nodes = sorted(p["spec"]["nodeName"] for p in pods(t, namespace))
    assert len(set(nodes)) == NODES == len(nodes), nodes
    t.kubectl("set", "image", "daemonset/agent", "c=app:2", "-n", namespace)
    rolled_out(t, namespace, "daemonset/agent")
    assert {p["spec"]["containers"][0]["image"] for p in pods(t, namespace)} == {"app:2"}
    history = t.kubectl("rollout", "history", "daemonset/agent", "-n", namespace).out
    assert [line.split()[0] for line in history.splitlines()[2:4]] == ["1", "2"], history
    t.kubectl("rollout", "undo", "daemonset/agent", "-n", namespace)
    rolled_out(t, namespace, "daemonset/agent")
    assert {p["spec"]["containers"][0]["image"] for p in pods(t, namespace)} == {"app:1"}


def test_indexed_job_completes(t):
    namespace = t.namespace()
    apply(t, namespace, "Job", "batch/v1", "pi",
          {"completions": 4, "parallelism": 2, "completionMode": "Indexed",
           "template": {"spec": TEMPLATE | {"restartPolicy": "Never"}}})

    def complete():
        end_pods(t, namespace)
        job = t.kubectl("get", "job", "pi", "-n", namespace, "-o", "json").json()
        return any(c["type"] == "Complete" for c in job["status"].get("conditions", [])) and job
    job = t.eventually("the job is complete", complete, 60)
    assert job["status"]["completedIndexes"] == "0-3" and job["status"]["succeeded"] == 4, job["status"]
    assert "Completed" in t.kubectl("describe", "job", "pi", "-n", namespace).out
    t.kubectl("delete", "job", "pi", "-n", namespace)
    t.eventually("its pods are gone", lambda: not pods(t, namespace))


def test_cron_job_starts_one(t):
    namespace = t.namespace()
    t.kubectl("create", "cronjob", "tick", "--image=app:1", "--schedule=* * * * *", "-n", namespace)
    t.eventually("a job has started", lambda: "job.batch/tick-" in t.kubectl(
        "get", "jobs", "-o", "name", "-n", namespace).out, 75, 1)
    listed = t.kubectl("get", "cronjob", "tick", "--no-headers", "-n", namespace).out.split()
    assert (listed[0], listed[8]) == ("tick", "1"), listed


def test_a_hundred_replicas_are_spread_evenly(t):
    namespace = t.namespace()
    # The pods prefer one node: only the constraint makes it even.
    first = t.kubectl("get", "nodes", "-o", "jsonpath={.items[0].metadata.name}").out
    liking = {"weight": 100, "preference": {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [first]}]}}
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule",
              "labelSelector": {"matchLabels": {"app": "web"}}}
    apply(t, namespace, "Deployment", "apps/v1", "web", {"replicas": 100} | labelled(
        "web", topologySpreadConstraints=[spread], affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [liking]}}))
    rolled_out(t, namespace, "deployment/web")
    counts = collections.Counter(pod["spec"]["nodeName"] for pod in pods(t, namespace))
    assert sorted(counts.values()) == [33, 33, 34], counts
