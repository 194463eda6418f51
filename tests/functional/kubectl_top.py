"""What nodes and containers use, without a metrics server: kubectl top, who may see it, an autoscaler that follows the CPU, and a
kubelet that says nothing. Hollow nodes use what the annotations of their pods say."""

import json
import socket
import time

from access import as_user

NODES = 2
VARIANTS = ["kubectl-1.32", "kubectl-sid"]
SECONDS_MAX = 480
ROOT = "/apis/metrics.k8s.io/v1beta1"


def deploy(t, name_space, name, replicas=1, containers=("main",), cpu="250m", memory="64Mi"):
    labels = {"app": name}
    uses = {"hollow.tripod.dev/cpu": cpu, "hollow.tripod.dev/memory": memory}
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
            "replicas": replicas, "selector": {"matchLabels": labels}, "template": {
                "metadata": {"labels": labels, "annotations": uses}, "spec": {"containers": [
                    {"name": one, "image": "none", "resources": {"requests": {"cpu": "100m"}}} for one in containers]}}}}))
    t.kubectl("wait", "--for=condition=Available", f"deployment/{name}", "-n", name_space, "--timeout=30s")


def top(t, *arguments):
    """Of one board: each measures for itself."""
    return [line.split() for line in t.kubectl("top", *arguments, board=1).out.splitlines()]


def is_about(text, wanted, unit="m"):
    return text.endswith(unit) and abs(int(text.removesuffix(unit)) - wanted) <= wanted / 20


def test_pods_and_their_containers(t):
    name_space = t.namespace()
    deploy(t, name_space, "web", containers=("main", "side"))
    deploy(t, name_space, "db", cpu="100m", memory="512Mi")

    def measured():
        lines = top(t, "pods", "-n", name_space, "--sort-by=cpu")
        return lines if len(lines) == 3 else None
    head, web, db = t.eventually("both are measured", measured, 60)
    assert head == ["NAME", "CPU(cores)", "MEMORY(bytes)"], head
    assert web[0].startswith("web-") and is_about(web[1], 500) and web[2] == "128Mi", web
    assert db[0].startswith("db-") and is_about(db[1], 100) and db[2] == "512Mi", db
    by_memory = top(t, "pods", "-n", name_space, "--sort-by=memory", "--no-headers")
    assert [line[0] for line in by_memory] == [db[0], web[0]], by_memory
    inside = top(t, "pods", "-n", name_space, "-l", "app=web", "--containers", "--no-headers")
    assert sorted(line[:2] for line in inside) == [[web[0], "main"], [web[0], "side"]], inside
    assert all(is_about(line[2], 250) and line[3] == "64Mi" for line in inside), inside
    assert top(t, "pods", web[0], "-n", name_space, "--no-headers")[0][0] == web[0]
    assert [name_space, db[0]] in [line[:2] for line in top(t, "pods", "-A")]
    table = t.kubectl("get", "podmetrics", "-n", name_space, board=1).out.splitlines()
    assert table[0].split() == ["NAME", "CPU", "MEMORY", "WINDOW"] and len(table) == 3, table
    gone = t.kubectl("top", "pods", "gone", "-n", name_space, check=False)
    assert "NotFound" in gone.err, gone


def test_nodes(t):
    name_space = t.namespace()
    deploy(t, name_space, "web", cpu="1")
    busy = t.kubectl("get", "pods", "-n", name_space, "-o", "jsonpath={.items[0].spec.nodeName}").out
    lines = t.eventually("that node is busy", lambda: (
        got := top(t, "nodes", "--sort-by=cpu")) and int(got[1][1].removesuffix("m")) > 900 and got, 60)
    assert lines[0] == ["NAME", "CPU(cores)", "CPU(%)", "MEMORY(bytes)", "MEMORY(%)"], lines
    assert lines[1][0] == busy and len(lines) == 3, lines
    assert top(t, "node", busy, "--no-headers")[0][0] == busy
    assert [line[0] for line in top(t, "nodes", "-l", f"kubernetes.io/hostname={busy}", "--no-headers")] == [busy]


def test_both_versions_have_the_same_figures(t):
    name_space, api = t.namespace(), t.api(1)
    deploy(t, name_space, "web")

    def same(path):
        old, new = (api.must("GET", f"/apis/metrics.k8s.io/{version}/{path}") for version in ("v1beta1", "v1"))
        assert (old["apiVersion"], new["apiVersion"]) == ("metrics.k8s.io/v1beta1", "metrics.k8s.io/v1")
        figures = [[{key: each.get(key) for key in ("timestamp", "window", "usage", "containers")} for each in side["items"]] for side in (old, new)]
        return figures[0] == figures[1] and figures[1]
    pod, = t.eventually("pods are the same", lambda: same(f"namespaces/{name_space}/pods"), 60)
    assert [(each["name"], each["usage"]["memory"]) for each in pod["containers"]] in ([("main", "64Mi")], [("main", "65536Ki")]), pod
    assert all(node["usage"]["memory"] and node["window"] for node in t.eventually("nodes are the same", lambda: same("nodes"), 60))


def test_who_may_view_pods_sees_what_they_use(t):
    name_space = t.namespace()
    eve = as_user(t, "eve")
    refused = t.kubectl("--kubeconfig", eve, "top", "pods", "-n", name_space, check=False)
    assert 'cannot list resource "pods" in API group "metrics.k8s.io"' in refused.err, refused
    t.kubectl("create", "rolebinding", "guests", "--clusterrole=view", "--user=eve", "-n", name_space)
    t.eventually("eve may", lambda: t.kubectl("--kubeconfig", eve, "top", "pods", "-n", name_space, check=False).code == 0)


def test_an_autoscaler_follows_the_cpu(t):
    name_space = t.namespace()
    deploy(t, name_space, "web", cpu="200m")
    at_once = {"stabilizationWindowSeconds": 0}
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps({
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "minReplicas": 1, "maxReplicas": 3,
            "behavior": {"scaleDown": at_once, "scaleUp": at_once},
            "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {
                "type": "Utilization", "averageUtilization": 80}}}]}}))

    def replicas():
        return int(t.kubectl("get", "deployment", "web", "-n", name_space, "-o", "jsonpath={.spec.replicas}").out)
    t.eventually("there are more", lambda: replicas() == 3, 150)
    assert "/80%" in t.kubectl("get", "hpa", "web", "-n", name_space).out
    t.eventually("all are there", lambda: len(t.kubectl("get", "pods", "-l", "app=web", "-n", name_space, "-o", "name").out.split()) == 3, 60)
    t.kubectl("annotate", "pods", "-l", "app=web", "-n", name_space, "--overwrite", "hollow.tripod.dev/cpu=5m")
    t.eventually("there are fewer", lambda: replicas() == 1, 90)


def test_a_kubelet_that_says_nothing(t):
    with socket.create_server(("127.199.250.1", 0)) as silent:
        t.kubectl("apply", "-f", "-", stdin=json.dumps({
            "apiVersion": "v1", "kind": "Node", "metadata": {"name": "silent"}, "status": {
                "addresses": [{"type": "InternalIP", "address": silent.getsockname()[0]}],
                "daemonEndpoints": {"kubeletEndpoint": {"Port": silent.getsockname()[1]}}}}))
        t.cleanups.callback(t.kubectl, "delete", "node", "silent", check=False)
        t.eventually("the others are measured", lambda: len(t.api(board=1).get(f"{ROOT}/nodes")[1]["items"]) == 2)
        begun = time.monotonic()
        lines = top(t, "nodes", "--no-headers")
        took = time.monotonic() - begun
        assert {line[0]: line[1] == "<unknown>" for line in lines}["silent"] and len(lines) == 3, lines
        t.time_bound(took < 10, f"the others were held up for {took:.1f} s")
