"""A cluster of an earlier release keeps its finished pods while the API has room for them, and a new cluster keeps 1,000."""

import time

BOARDS, CLUSTER, IN_MEMORY = 1, False, True
PODS, SYSTEM, MARK = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/kube-system", "tripod.dev/limit-finished-pods"


def restart(t, settings):
    t.cluster.stop()
    t.cluster.configure(t.cluster.board(1), settings)
    t.cluster.start()
    t.cluster.wait_ready(30)


def pod_names(t):
    return [each["metadata"]["name"] for each in t.api(1).must("GET", PODS)["items"]]


def test_the_oldest_go_only_as_far_as_memory_needs_it(t):
    t.cluster.start()
    t.cluster.wait_ready(30)
    api = t.api(1)
    assert api.must("GET", SYSTEM)["metadata"]["annotations"][MARK] == "true"
    api.must("PATCH", SYSTEM, {"metadata": {"annotations": {MARK: None}}})  # as earlier releases create it
    t.eventually("pods can be created", lambda: api.must("GET", "/api/v1/namespaces/default/serviceaccounts/default"))
    names = [f"run-{number:04}" for number in range(1100)]
    for name in names:
        # The oldest 80 take 16 MB, which is above seven eighths of a quarter of 64 MiB.
        notes = {"log": "x" * 200_000} if name in names[:80] else {}
        api.must("POST", PODS, {"metadata": {"name": name, "annotations": notes},
                                "spec": {"schedulerName": "none", "restartPolicy": "Never", "containers": [{"name": "c", "image": "none"}]}})
        api.must("PATCH", f"{PODS}/{name}/status", {"status": {"phase": "Succeeded"}})
    restart(t, {("board", "memory-max"): "64Mi"})
    t.eventually("the oldest pod goes", lambda: t.api(1).get(f"{PODS}/{names[0]}")[0] == 404, 60)
    time.sleep(3)  # the collector would have removed all 100 by then
    left = pod_names(t)
    assert 1030 < len(left) < 1100 and left == names[-len(left):], len(left)

    t.api(1).must("PATCH", SYSTEM, {"metadata": {"annotations": {MARK: "true"}}})
    t.eventually("1,000 are left", lambda: pod_names(t) == names[-1000:], 60, 1)


def test_a_threshold_that_is_set_is_strict_in_any_cluster(t):
    t.api(1).must("PATCH", SYSTEM, {"metadata": {"annotations": {MARK: None}}})
    restart(t, {("controller-manager", "terminated-pod-gc-threshold"): "990"})
    t.eventually("990 are left", lambda: len(pod_names(t)) == 990, 60, 1)
