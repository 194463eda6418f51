"""Upstream's command lines: `tripod etcd`, and links named kube-apiserver, kube-controller-manager and kube-scheduler. The flags that
kubeadm writes are in components_kubeadm.py."""

import json
import ssl

from harness import Background, peer, run, tripod_cluster
from netlab import OwnLoopback

PLACE, CLUSTER = OwnLoopback(1, ["etcdctl", "kubectl-1.32"]), False


def start(t, *words, env=None):
    return t.cleanups.enter_context(Background(words, env=env))


def link(t, name):
    path = t.folder / name
    if not path.exists():
        path.symlink_to(t.cluster.binary)
    return path


def etcdctl(port, *words):
    return run([peer("etcdctl"), f"--endpoints=http://127.0.0.1:{port}", "--command-timeout=2s", *words]).out


def test_three_members_find_each_other_by_host_names(t):
    cluster = ",".join(f"{name}=http://localhost:{2380 + 10 * number}" for number, name in enumerate("abc"))

    def member(number, name):
        url = f"http://localhost:{2379 + 10 * number}"
        return start(t, t.cluster.binary, "etcd", "--name", name, "--initial-cluster", cluster, "--initial-cluster-state", "new",
                     "-listen-client-urls", url, f"--advertise-client-urls={url}", "--snapshot-count", "100",
                     env={"ETCD_DATA_DIR": str(t.folder / name)})

    members = [member(*each) for each in enumerate("abc")]
    t.eventually("a write", lambda: etcdctl(2379, "put", "name", "john"))
    assert "http://localhost:2400" in etcdctl(2389, "member", "list")
    assert any("--snapshot-count has no effect" in line for line in members[0].stop())
    t.eventually("two of three take a write", lambda: etcdctl(2399, "put", "name", "jane"))
    member(0, "a")
    t.eventually("the first has caught up", lambda: etcdctl(2379, "get", "name", "--print-value-only") == "jane\n")


def test_the_data_of_upstream_etcd_are_not_taken_for_none(t):
    (t.folder / "old/member/wal").mkdir(parents=True)
    done = run([link(t, "etcd"), f"--data-dir={t.folder / 'old'}"], check=False)
    assert done.code == 1 and "files of upstream etcd" in done.err, done
    assert [path.name for path in (t.folder / "old").iterdir()] == ["member"]


def test_the_elected_components_fail_over(t):
    t.cluster.make_pki(t.cluster.pki)
    pki, address = t.cluster.pki, t.cluster.addresses[0]
    t.cluster.write_kubeconfig(t.cluster.admin_conf, f"https://{address}:6443")
    start(t, link(t, "etcd"), "--data-dir", t.folder / "single")
    start(t, link(t, "kube-apiserver"), "--etcd-servers=http://localhost:2379", f"--advertise-address={address}", f"--client-ca-file={pki}/ca.crt",
          f"--tls-cert-file={pki}/board-1/apiserver.crt", f"--tls-private-key-file={pki}/board-1/apiserver.key")
    election = ["--kubeconfig", t.cluster.admin_conf, "--leader-elect", "true", "--leader-elect-lease-duration", "3s",
                "--leader-elect-renew-deadline", "2s", "--leader-elect-retry-period", "500ms"]

    def kubectl(*words):
        return run([peer("kubectl-1.32"), "--kubeconfig", t.cluster.admin_conf, *words]).out

    def scheduled(count):
        pods = json.loads(kubectl("get", "pods", "-o=json"))["items"]
        return len(pods) == count and all(pod["status"].get("conditions") for pod in pods)

    def readiness(port):
        return tripod_cluster.https_get("127.0.0.1", port, "/readyz", ssl._create_unverified_context(), 5)

    astray = start(t, link(t, "kube-scheduler"), *election, "--secure-port=10260", "--master=https://127.0.0.1:1")
    t.eventually("one that reaches no API server is not ready", lambda: readiness(10260)[0] == 500 and "refused" in readiness(10260)[1])
    astray.stop()
    first = [start(t, link(t, name), *election) for name in ("kube-controller-manager", "kube-scheduler")]
    t.eventually("the API serves", lambda: kubectl("create", "deployment", "web", "--image=web", "--replicas=2"))
    t.eventually("both have acted", lambda: scheduled(2))
    for port in (10257, 10259):
        assert tripod_cluster.https_get("127.0.0.1", port, "/healthz", ssl._create_unverified_context(), 5) == (200, "ok")
        t.eventually("it is ready", lambda port=port: readiness(port) == (200, "ok"))
    second = [start(t, link(t, name), *election, "--secure-port=0") for name in ("kube-controller-manager", "kube-scheduler")]
    for process in first:
        process.stop()
    kubectl("scale", "deployment/web", "--replicas=3")
    t.eventually("their successors have acted", lambda: scheduled(3))
    for process in second:
        process.child.terminate()
        assert process.child.wait(15) == 0, process.lines
    assert kubectl("get", "lease", "kube-scheduler", "-n", "kube-system", "-o=jsonpath={.spec.holderIdentity}") == ""
