"""Three boards go from the last release to this one and back, under a Helm release with a StatefulSet. No pod and no object notices.

On request, because it builds that release from the history first. TRIPOD_OLD_BINARY names a binary instead."""

import json
import os
import time

import older_release
from harness import wait_for
from helm_releases import Helm
from pod_lab import IMAGE, Boards, fresh_namespace, pod
from pod_signer import BUNDLES, Signer, bundle, requests_in
from release_update import restart
from specs_certificates import request

ON_REQUEST, SECONDS_MAX = True, 900
SETTLING_SECONDS = 25  # a new leader takes over, and its controllers look at every object
CHANGING = {"events", "events.events.k8s.io", "pods.metrics.k8s.io", "podcertificaterequests.certificates.k8s.io"}


class BoardsOfTheLastRelease(Boards):
    def cluster(self, folder, preset, overrides):
        older_release.native_program()  # the boards' network has no route for a build
        return super().cluster(folder, preset, overrides)

    def bring_up(self, cluster):
        cluster.stop()
        for board in cluster.boards:
            board.lose_etcd_data()
            board.command[0] = str(older_release.native_program())
        cluster.start()
        cluster.wait_ready(60)
        cluster.wait_balancer(60)
        super().bring_up(cluster)


PLACE = BoardsOfTheLastRelease(3, peers=("helm-4",))


def workload(kind, name, container, **spec):
    template = pod(name, "sleep 3600", container={"resources": {"requests": {"cpu": "10m"}}} | container)
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": template["spec"]}} | spec}


def write_chart(t):
    claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Mi"}}}}
    objects = [
        workload("StatefulSet", "db", {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}, replicas=3, serviceName="db",
                 volumeClaimTemplates=[claim]),
        workload("Deployment", "web", {}, replicas=2), workload("DaemonSet", "agent", {}),
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": {"selector": {"app": "db"}, "ports": [{"port": 80}]}},
        {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "db"},
         "spec": {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "db"}}}}]
    (t.folder / "chart/templates").mkdir(parents=True)
    t.write("chart/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
    t.write("chart/templates/all.yaml", "\n---\n".join(map(json.dumps, objects)))
    return t.folder / "chart"


def everything(t, namespace):
    """With resourceVersions, so that any write shows."""
    kinds = set(t.kubectl("api-resources", "--namespaced", "--verbs=list", "-o", "name").out.split()) - CHANGING
    items = t.kubectl("get", ",".join([*kinds, "pv"]), "-n", namespace, "-o", "json", "--show-managed-fields").json()["items"]
    return {(each["kind"], each["metadata"]["name"]): each for each in items}


def assert_unchanged(t, namespace, before):
    time.sleep(SETTLING_SECONDS)
    now = everything(t, namespace)
    changed = {key: (before.get(key), now.get(key)) for key in before.keys() | now.keys() if before.get(key) != now.get(key)}
    assert not changed, json.dumps(list(changed.values()), indent=1)


def switch(t, boards, binary):
    for board in boards:
        restart(t, board, binary)
        assert os.path.samefile(f"/proc/{board.pid()}/exe", binary)
    t.cluster.wait_balancer(60)


def minors(t):
    return [t.api(board.number).must("GET", "/version")["minor"] for board in t.cluster.boards]


def test_an_update_and_its_rollback_change_nothing(t):
    namespace, boards = fresh_namespace(t), t.cluster.boards
    helm, chart = Helm(t, "helm-4", namespace), write_chart(t)
    helm("install", "shop", chart, "--wait", "--timeout=120s", timeout=150)
    t.kubectl("exec", "-n", namespace, "db-0", "--", "sh", "-c", f"echo {IMAGE} > /data/kept")
    time.sleep(SETTLING_SECONDS)
    before, anchors = everything(t, namespace), bundle("own", Signer(t.folder).ca)
    assert minors(t) == ["36"] * 3 and sum(kind == "Pod" for kind, _ in before) == 8, before.keys()

    switch(t, boards[:2], t.cluster.binary)
    t.api(1).refused(409, f"{boards[2].name} has an older release", "POST", BUNDLES, anchors)
    t.api(1).must("POST", f"{requests_in(namespace)}?dryRun=All", request())
    assert_unchanged(t, namespace, before)
    boards[2].stop()
    t.api(1).refused(409, f"{boards[2].name} has an older release", "POST", BUNDLES, anchors)
    switch(t, boards[2:], t.cluster.binary)
    assert minors(t) == ["37"] * 3
    wait_for("the new kinds can be used", lambda: t.api(1).request("POST", BUNDLES, anchors)[0] == 201, 60)
    assert_unchanged(t, namespace, before)

    switch(t, boards, older_release.native_program())
    assert minors(t) == ["36"] * 3
    assert_unchanged(t, namespace, before)
    assert t.kubectl("exec", "-n", namespace, "db-0", "--", "cat", "/data/kept").out.strip() == IMAGE

    switch(t, boards, t.cluster.binary)
    assert t.api(1).must("GET", f"{BUNDLES}/own")["spec"] == anchors["spec"]
    helm("upgrade", "shop", chart, "--wait", "--timeout=120s", timeout=150)
    after = everything(t, namespace)
    assert all(after[key] == each for key, each in before.items() if key[0] in ("Pod", "ControllerRevision", "StatefulSet"))
