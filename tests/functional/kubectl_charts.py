"""A chart as people write it, from one file: it becomes ready without further software, is upgraded, rolled back and removed."""

import json
import signal
import time

from harness import ROOT

NODES = 3
VARIANTS = ["kubectl-sid"]
CHART = (ROOT / "tests/functional/charts/shop.yaml").read_text()
WORKLOADS = {"deployment/shop-web": "web", "statefulset/shop-db": "postgresql", "daemonset/shop-agent": "agent"}
# What every namespace has, and events tell of.
ALWAYS = ("/registry/events/", "/serviceaccounts/NS/default", "/configmaps/NS/kube-root-ca.crt")


def items(t, *arguments):
    return t.kubectl("get", *arguments, "-o", "json").json()["items"]


def pods(t, namespace):
    """Without those of the nightly job, which may begin at any time."""
    return items(t, "pods", "-n", namespace, "-l", "app.kubernetes.io/name=shop")


def volumes_of(t, namespace):
    return [v for v in items(t, "persistentvolumes") if v["spec"].get("claimRef", {}).get("namespace") == namespace]


def expect_version(t, namespace, tag):
    """All workloads run that version, and nothing else."""
    for workload in WORKLOADS:
        t.kubectl("rollout", "status", workload, "-n", namespace, "--timeout=120s", timeout=130)
    expected = sorted([f"web:{tag}"] * 3 + [f"postgresql:{tag}"] * 2 + [f"agent:{tag}"] * NODES)
    t.eventually(f"pods of version {tag} alone", lambda: sorted(
        p["spec"]["containers"][0]["image"] for p in pods(t, namespace)) == expected, 60)


def expect_places(t, namespace):
    """Each replica of the database has its volume, on the node where it runs; the web application is spread. The volumes."""
    where = {p["metadata"]["name"]: p["spec"]["nodeName"] for p in pods(t, namespace)}
    volumes = volumes_of(t, namespace)
    assert sorted(v["spec"]["claimRef"]["name"] for v in volumes) == ["data-shop-db-0", "data-shop-db-1"], volumes
    for volume in volumes:
        term = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]
        assert term["values"] == [where[volume["spec"]["claimRef"]["name"].removeprefix("data-")]], (term, where)
    assert len({node for pod, node in where.items() if pod.startswith("shop-web-")}) == NODES, where
    return {v["metadata"]["uid"] for v in volumes}


def expect_company(t, namespace):
    """What the web application has around it does its work."""
    t.eventually("the budget allows one disruption", lambda: items(
        t, "poddisruptionbudgets", "-n", namespace)[0]["status"].get("disruptionsAllowed") == 1)
    t.eventually("the service has its pods", lambda: sum(
        len(s["endpoints"] or []) for s in items(
            t, "endpointslices", "-n", namespace, "-l", "kubernetes.io/service-name=shop-web")) == 3)
    ingress = t.kubectl("describe", "ingress", "shop", "-n", namespace).out
    assert "shop.example.com" in ingress and "shop-web:http (10." in ingress, ingress
    # Hollow containers use half of what they ask for.
    t.eventually("the autoscaler measures", lambda: "50%/80%" in t.kubectl("get", "hpa", "shop-web", "-n", namespace).out, 120, 0.5)


def run_nightly_job(t, namespace):
    """Last night nobody was there to start it, which is made up for. The test ends its container, as a kubelet would tell."""
    before = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 2 * 24 * 3600))
    t.kubectl("patch", "cronjob", "shop-backup", "-n", namespace, "--subresource=status", "--type=merge", "-p",
              json.dumps({"status": {"lastScheduleTime": before}}))
    pod = t.eventually("the backup runs", lambda: next((
        p["metadata"]["name"] for p in items(t, "pods", "-n", namespace, "-l", "job-name") if p["status"]["phase"] == "Running"), None))
    t.kubectl("patch", "pod", pod, "-n", namespace, "--subresource=status", "-p", '{"status": {"phase": "Succeeded"}}')
    t.kubectl("wait", "job", "--all", "--for=condition=Complete", "-n", namespace, "--timeout=50s")


def test_chart_from_one_file(t):
    signal.alarm(600)  # three roll-outs take long beside other stories
    namespace = t.namespace()

    def apply(tag):
        t.kubectl("apply", "-n", namespace, "-f", "-", stdin=CHART.replace("TAG", tag))
    apply("1")
    expect_version(t, namespace, "1")
    volumes = expect_places(t, namespace)
    apply("2")
    expect_version(t, namespace, "2")
    for workload in WORKLOADS:
        t.kubectl("rollout", "undo", workload, "-n", namespace)
    expect_version(t, namespace, "1")
    # The file of before brings the rest back, and has nothing to change about the pods.
    undone = {p["metadata"]["uid"] for p in pods(t, namespace)}
    apply("1")
    expect_version(t, namespace, "1")
    assert {p["metadata"]["uid"] for p in pods(t, namespace)} == undone
    assert "backup:1" in t.kubectl("get", "cronjob", "shop-backup", "-n", namespace, "-o", "wide").out
    assert {v["metadata"]["uid"] for v in volumes_of(t, namespace)} == volumes
    expect_company(t, namespace)

    t.kubectl("patch", "pvc", "data-shop-db-0", "-n", namespace, "-p",
              json.dumps({"spec": {"resources": {"requests": {"storage": "2Gi"}}}}))
    t.eventually("the claim has grown", lambda: t.kubectl(
        "get", "pvc", "data-shop-db-0", "-n", namespace, "-o", "jsonpath={.status.capacity.storage}").out == "2Gi")
    run_nightly_job(t, namespace)

    t.kubectl("delete", "-n", namespace, "-f", "-", stdin=CHART.replace("TAG", "1"), timeout=90)

    def rest():
        keys = t.etcdctl("get", "/registry/", "--prefix", "--keys-only").out.split()
        return [key for key in keys if f"/{namespace}/" in key and not any(part.replace("NS", namespace) in key for part in ALWAYS)]
    t.eventually("nothing is left", lambda: not volumes_of(t, namespace) and rest() == [], 90)
    t.eventually("nobody makes volumes any more", lambda: not [
        p for p in items(t, "pods", "-n", "kube-system") if p["metadata"]["name"].startswith("make-pvc-")])
