"""Whoever has a kubelet's certificate, or writes to etcd, gets no further than that: no leader's lease, no secrets of other
nodes' pods, no stalled servers, no controllers that end."""

import contextlib
import json
import re
import socket
import threading
import time

from tripod_cluster import API_PORT

LEASE_SECONDS = 4
OVERRIDES = {(section, f"leader-elect-{key}"): f"{seconds}s" for section in ("controller-manager", "scheduler")
             for key, seconds in (("lease-duration", LEASE_SECONDS), ("renew-deadline", 3), ("retry-period", 1))}

LEASES = "/apis/coordination.k8s.io/v1/namespaces/{}/leases"
MERGE = "application/merge-patch+json"
STRATEGIC = "application/strategic-merge-patch+json"
JSON_PATCH = "application/json-patch+json"


def kubelet(t, node="evil", board=None):
    return t.api(board, timeout=60, certificate=t.issue(node, f"/O=system:nodes/CN=system:node:{node}"))


def deploy(t, name, namespace, replicas=2):
    """Controllers and scheduler are at work when its pods appear."""
    t.kubectl("create", "deployment", name, "--image=x", f"--replicas={replicas}", "-n", namespace)

    def pods():
        return t.kubectl("get", "pods", "-n", namespace, "-l", f"app={name}", "-o", "name").out.split()
    t.eventually(f"{replicas} pods of {name}", lambda: len(pods()) == replicas, 30)


def pids(t):
    return [board.pid() for board in t.cluster.boards]


def test_a_kubelet_writes_its_own_lease_alone(t):
    evil, lease = kubelet(t), {"metadata": {"name": "evil"}, "spec": {"holderIdentity": "evil"}}
    for name in ("kube-controller-manager", "kube-scheduler"):
        status, body = evil.request("PATCH", f"{LEASES.format('kube-system')}/{name}",
                                    {"spec": {"holderIdentity": "evil", "leaseDurationSeconds": 2_000_000_000}}, MERGE)
        assert status == 403, (status, body)
    assert evil.request("POST", LEASES.format("kube-node-lease"), lease)[0] == 201
    assert evil.request("POST", LEASES.format("kube-node-lease"), {"metadata": {"name": "other"}})[0] == 403
    assert evil.request("POST", LEASES.format("kube-system"), lease)[0] == 403


def test_a_lease_of_decades_is_not_believed(t):
    for name in ("kube-controller-manager", "kube-scheduler"):
        path = f"{LEASES.format('kube-system')}/{name}"
        _, lease = t.api().get(path)
        lease["spec"] |= {"holderIdentity": "vandal", "leaseDurationSeconds": 2_000_000_000}
        del lease["metadata"]["resourceVersion"]
        t.etcdctl("put", f"/registry/leases/kube-system/{name}", stdin=json.dumps(lease))

        def holder():
            return t.api().get(path)[1]["spec"]["holderIdentity"]
        t.eventually(f"{name} has a leader again", lambda: holder() != "vandal", 6 * LEASE_SECONDS)
    deploy(t, "after", t.namespace())


def test_a_lease_that_cannot_be_read_is_made_anew(t):
    for name in ("kube-controller-manager", "kube-scheduler"):
        t.etcdctl("put", f"/registry/leases/kube-system/{name}", stdin="{}")

        def holder(name=name):
            return t.api().get(f"{LEASES.format('kube-system')}/{name}")[1]["spec"]["holderIdentity"]
        t.eventually(f"{name} has a leader again", holder, 10 * LEASE_SECONDS)
    deploy(t, "anew", t.namespace())


def test_a_node_that_lives_where_an_api_server_does(t):
    """Whoever may speak to kubelets would speak to the API with the rights that API servers have at kubelets: all."""
    evil, namespace = kubelet(t), t.namespace()
    evil.request("POST", "/api/v1/nodes", {"metadata": {"name": "evil"}})
    place = {"addresses": [{"type": "InternalIP", "address": t.cluster.board(2).address}],
             "daemonEndpoints": {"kubeletEndpoint": {"Port": API_PORT}}}
    assert evil.request("PATCH", "/api/v1/nodes/evil/status", {"status": place}, MERGE)[0] == 200
    status, body = t.api(1, timeout=30).get(f"/api/v1/nodes/evil/proxy/api/v1/namespaces/{namespace}")
    assert status == 401, (status, body)


def test_a_kubelet_sees_what_its_own_pods_use(t):
    namespace, evil = t.namespace(), kubelet(t)
    for name in ("mine", "theirs"):
        t.kubectl("create", "secret", "generic", name, "--from-literal=a=b", "-n", namespace)
    for node, secret in (("evil", "mine"), ("good", "theirs")):
        t.kubectl("create", "-n", namespace, "-f", "-", stdin=json.dumps(
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": node},
             "spec": {"nodeName": node, "containers": [{"name": "c", "image": "x"}],
                      "volumes": [{"name": "v", "secret": {"secretName": secret}}]}}))
    secrets = f"/api/v1/namespaces/{namespace}/secrets"
    assert evil.get(f"{secrets}/mine")[0] == 200
    status, listed = evil.get(f"{secrets}?fieldSelector=metadata.name%3Dmine")
    assert status == 200 and [s["metadata"]["name"] for s in listed["items"]] == ["mine"], listed
    for path in (f"{secrets}/theirs", secrets, "/api/v1/secrets", f"{secrets}?fieldSelector=metadata.name%3Dtheirs",
                 "/api/v1/secrets?fieldSelector=metadata.name%3Dmine", "/api/v1/secrets?fieldSelector=metadata.name%3Dtheirs"):
        status, body = evil.get(path)
        assert status == 403, (path, status, body)


# A small write beside a patch of megabytes may take so many times what the slowest took just before, and that many seconds are
# never too long. Quadratic patches took 13 s and more.
SLOWER_MAX, FLOOR_SECONDS = 50, 3


def slowest_beside(t, attack):
    """The longest that a small write of somebody else took while `attack` ran, and just before, in seconds."""
    namespace, done, times = t.namespace(), threading.Event(), []
    client = t.api(1, timeout=60)
    path = f"/api/v1/namespaces/{namespace}/configmaps"
    assert client.request("POST", path, {"metadata": {"name": "beat"}})[0] == 201

    def beat():
        while not done.is_set():
            begun = time.monotonic()
            client.request("PATCH", f"{path}/beat", {"data": {"at": str(begun)}}, MERGE)
            times.append((begun, time.monotonic() - begun))
            time.sleep(0.01)
    thread = threading.Thread(target=beat)
    thread.start()
    try:
        time.sleep(1)
        attacked = time.monotonic()
        attack()
    finally:
        done.set()
        thread.join()
    usual = max(took for begun, took in times if begun + took < attacked)
    return max(took for begun, took in times if begun + took >= attacked), usual


def test_patches_of_megabytes_stall_nobody(t):
    evil, admin = kubelet(t, board=1), t.api(1, timeout=60)
    evil.request("POST", "/api/v1/nodes", {"metadata": {"name": "evil"}})
    status = "/api/v1/nodes/evil/status"
    many = [{"type": f"t{n}", "address": ""} for n in range(80_000)]
    order = [{"type": each["type"]} for each in many]
    patches = {
        "merged by key": (STRATEGIC, {"status": {"addresses": many}}),
        "ordered": (STRATEGIC, {"status": {"$setElementOrder/addresses": order, "addresses": many[:100]}}),
        "deleted": (STRATEGIC, {"status": {"addresses": [{"$patch": "delete", "type": f"t{n}"} for n in range(70_000)]}}),
        "unknown fields": (MERGE, {"status": {f"x{n}": 1 for n in range(200_000)}}),
        "operations": (JSON_PATCH, [{"op": "add", "path": "/status/addresses", "value": many[:30_000]},
                                    *({"op": "add", "path": "/status/addresses/0", "value": many[0]} for _ in range(9_000))]),
    }
    with contextlib.suppress(OSError):  # the answer may come while the body is still being sent
        assert evil.request("PATCH", status, {"status": {"addresses": many}}, STRATEGIC)[0] == 413, "more than a kubelet ever needs"
    assert admin.request("PATCH", status, {"status": {"addresses": many[:30_000]}}, STRATEGIC)[0] == 200
    for name, (kind, patch) in patches.items():
        body = json.dumps(patch, separators=(",", ":"))
        slowest, usual = slowest_beside(t, lambda kind=kind, body=body: admin.request("PATCH", status, body, kind))
        print(f"    {name}: {len(body) / 1e6:.1f} MB, slowest write beside it {slowest * 1000:.0f} ms, before it {usual * 1000:.0f} ms")
        t.time_bound(slowest < max(FLOOR_SECONDS, SLOWER_MAX * usual), (name, slowest, usual))


def test_a_binding_of_many_subjects_stalls_nobody(t):
    """Whoever administers a namespace may write one, and every board reads it, again at each start."""
    rbac = "rbac.authorization.k8s.io"
    subjects = [{"kind": "ServiceAccount", "name": f"a{n}", "namespace": "x"} for n in range(26_000)]
    path, admin = f"/apis/{rbac}/v1/namespaces/{t.namespace()}/rolebindings", t.api(1, timeout=60)
    body = json.dumps({"metadata": {"name": "crowd"}, "subjects": subjects,
                       "roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": "view"}})
    slowest, usual = slowest_beside(t, lambda: admin.must("POST", path, body))
    print(f"    slowest write beside it {slowest * 1000:.0f} ms, before it {usual * 1000:.0f} ms")
    t.time_bound(slowest < max(1, SLOWER_MAX * usual), (slowest, usual))


def test_values_that_are_no_objects_end_nobody(t):
    before, namespace = pids(t), t.namespace()
    kinds = ("deployments", "replicasets", "pods", "services/specs", "services/endpoints", "endpointslices", "configmaps",
             "secrets", "serviceaccounts", "events", "controllers", "leases")
    for kind in kinds:
        for name, value in (("empty", "{}"), ("text", "no JSON"), ("list", "[]")):
            t.etcdctl("put", f"/registry/{kind}/{namespace}/{name}", stdin=value)
    for kind in ("minions", "namespaces"):
        t.etcdctl("put", f"/registry/{kind}/empty", stdin="{}")
    deploy(t, "beside", t.namespace())
    status, body = t.api().get(f"/apis/apps/v1/namespaces/{namespace}/deployments/empty")
    assert status == 500 and "corrupt object" in body["message"], (status, body)
    listed = t.kubectl("get", "deployments", "-n", namespace, board=1, check=False)  # which has a cache of them then
    assert listed.code == 1 and "failed to read one or more deployments.apps" in listed.err, listed
    metrics = t.cluster.board(1).metrics()
    counted = re.search(r'^apiserver_storage_decode_errors_total{.*resource="deployments".*} (\d+)$', metrics, re.M)
    assert counted and int(counted[1]) >= 3, counted
    status, body = t.api().request("DELETE", f"/apis/apps/v1/namespaces/{namespace}/deployments/empty",
                                   {"ignoreStoreReadErrorWithClusterBreakingPotential": True})
    assert status == 200, (status, body)
    assert t.api().get(f"/apis/apps/v1/namespaces/{namespace}/deployments/empty")[0] == 404
    for kind in ("minions", "namespaces"):
        t.etcdctl("del", f"/registry/{kind}/empty")
    for kind in kinds:
        for name in ("empty", "text", "list"):
            t.etcdctl("del", f"/registry/{kind}/{namespace}/{name}")
    assert pids(t) == before, "a board has ended"


def test_two_host_headers_are_refused(t):
    tls = t.cluster.tls()
    address = t.cluster.board(1).address
    with socket.create_connection((address, API_PORT), 10) as plain, tls.wrap_socket(plain, server_hostname=address) as talk:
        talk.sendall(b"GET /version HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n")
        assert talk.recv(64).startswith(b"HTTP/1.1 400 "), "two Host headers were taken"
