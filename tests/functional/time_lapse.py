"""Five years by a shifted wall clock, without a restart: three members, a worker, and a node with a kubeconfig. Jobs run on all of them.
After each year a member is cut off. The clock moves in steps that are shorter than the time which a renewal leaves."""

import contextlib
import http.client
import json
import os
import re
import ssl
import time
from pathlib import Path

import wall_clock
from harness import Api, Failure, Skip, peer, run, tripod_cluster, wait_for
from netlab import inside
from pod_lab import Boards, pod
from tripod_cluster import API_PORT, BALANCER_PORT, METRICS_PORT, PEER_PORT

PLACE, CLUSTER, LONG, SECONDS_MAX = Boards(5), False, True, 1800
DAY, STEP_DAYS, STEPS_A_YEAR = 86400, 73, 5
YEARS = int(os.environ.get("TRIPOD_YEARS", "5"))  # 3 to 8
TIMEOUT = 120
JOBS = "/apis/batch/v1/namespaces/default/jobs"
NO_CHECK_TIME = 0x200000  # of OpenSSL; the clock of this process is not shifted
# From the third year on, when each member has been cut off once. The roles of leader and address holder still move between the boards.
GROWTH_MIB_MAX, GROWTH_DESCRIPTORS_MAX = 8, 15  # of all boards together


class TimeLapse:
    def __init__(self, t):
        self.t, self.cluster, self.days = t, t.cluster, 0
        self.boards, self.members = t.cluster.boards, t.cluster.boards[:3]
        self.worker, self.other_node = self.boards[3:]
        self.tls = self.cluster.tls(t.issue("owner", "/O=system:masters/CN=owner", 3000))
        self.tls.verify_flags |= NO_CHECK_TIME

    def must(self, method, path, body=None):
        """On a new connection to the virtual IP. A refusal raises ValueError, which wait_for() takes for a reason to go on."""
        with contextlib.closing(Api(self.tls, self.cluster.api_address, BALANCER_PORT, 30)) as api:
            try:
                return api.must(method, path, body)
            except Failure as refusal:
                raise ValueError(str(refusal)) from None

    def metric(self, board, name):
        with inside(self.cluster.namespace_of(board)), contextlib.closing(http.client.HTTPConnection("127.0.0.1", METRICS_PORT, 30)) as local:
            local.request("GET", "/metrics")
            return [float(value) for value in re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", local.getresponse().read().decode())]

    def start_node(self, board, kubelet):
        board.config.write_text(tripod_cluster.render_ini("", {
            ("node", "name"): board.name, ("node", "data-dir"): board.data, ("node", "roles"): "kubelet",
            ("metrics", "listen"): f"127.0.0.1:{METRICS_PORT}", ("network", "cni-conf-dir"): board.data / "net.d",
            ("kubelet", "node-ip"): board.address, **{("kubelet", key): value for key, value in kubelet.items()}}))
        board.start()

    def renew_kubeconfig(self):
        """As the owner of that node would."""
        certificate, key = self.t.issue(f"node-{self.days}", "/O=system:masters/CN=node", self.days + 365)
        self.other_node.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "own",
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "own"}}],
            "clusters": [{"name": "own", "cluster": {"server": f"https://{self.cluster.api_address}:{BALANCER_PORT}",
                                                     "certificate-authority": str(self.cluster.pki / "ca.crt")}}],
            "users": [{"name": "own", "user": {"client-certificate": str(certificate), "client-key": str(key)}}]}))

    def start(self):
        cluster, pki = self.cluster, self.cluster.pki
        cluster.found(self.members)
        for board in self.members[:2]:  # The third member asks these for its certificates.
            cluster.configure(board, {("node", "ca-key-file"): pki / "ca.key", ("node", "etcd-ca-key-file"): pki / "etcd-ca.key"})
        for board in self.members:
            board.start()
        cluster.wait_ready(TIMEOUT, self.members)
        cluster.wait_balancer(TIMEOUT)
        self.must("PUT", f"/tripod/v1/workers/{self.worker.name}", {"address": self.worker.address})
        certificate, key = self.t.issue("worker", f"/O=system:nodes/CN=system:node:{self.worker.name}", 365)
        self.start_node(self.worker, {"api-server": f"https://{cluster.api_address}:{BALANCER_PORT}", "worker-ca-file": pki / "ca.crt",
                                      "worker-cert-file": certificate, "worker-key-file": key})
        self.renew_kubeconfig()
        self.start_node(self.other_node, {"kubeconfig": self.other_node.kubeconfig})
        PLACE.bring_up(cluster)

    def advance(self):
        self.days += STEP_DAYS
        for board in self.boards:
            wall_clock.shift(board.pid(), self.days * DAY, in_handshakes=True)
        self.renew_kubeconfig()
        next_step = time.time() + (self.days + STEP_DAYS + 1) * DAY
        wait_for(f"the certificates are renewed on day {self.days}", lambda: all(
            min(self.metric(board, "tripod_certificate_not_after_timestamp_seconds")) > next_step
            for board in [*self.members, self.worker]), TIMEOUT, 0.5)

    def run_jobs(self):
        for board in self.boards:
            spec = pod("job", "true", nodeName=board.name, restartPolicy="Never")["spec"]
            self.must("POST", JOBS, {"metadata": {"generateName": "job-"}, "spec": {"template": {"spec": spec}}})
        wait_for(f"the Jobs of day {self.days} succeed",
                 lambda: all(job["status"].get("succeeded") for job in self.must("GET", JOBS)["items"]), TIMEOUT, 0.3)
        self.must("DELETE", JOBS, {"propagationPolicy": "Background"})
        wait_for("their pods are collected", lambda: not self.must("GET", "/api/v1/namespaces/default/pods")["items"], TIMEOUT, 0.3)

    def wait_backends(self, boards):
        """Several times in a row, since a backend counts as down only after some checks."""
        counts = []

        def is_steady():
            counts.append({sum(self.metric(board, "tripod_balancer_backend_up")) for board in boards})
            return counts[-4:] == [{len(boards)}] * 4
        wait_for(f"{len(boards)} backends are up on day {self.days}", is_steady, TIMEOUT, 1)

    def cut_off(self, board):
        """From etcd's peers only. Its API server still accepts connections, so only health checks keep clients from it."""
        nft = [*board.launcher, peer("nft")]
        run([*nft, "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
                   f"add rule ip cut in tcp dport {PEER_PORT} drop; add rule ip cut in tcp sport {PEER_PORT} drop"])
        self.wait_backends([each for each in self.members if each is not board])
        wait_for("the virtual IP answers", lambda: self.must("GET", "/api/v1/namespaces/default"), TIMEOUT)
        for number in range(12):
            self.must("PATCH", "/api/v1/namespaces/default", {"metadata": {"labels": {"write": f"{self.days}-{number}"}}})
        run([*nft, "delete table ip cut"])
        self.wait_backends(self.members)
        # The move breaks the connections that are open at that moment.
        wait_for("the designated board has the virtual IP back",
                 lambda: f" {self.cluster.api_address}/" in run([*self.members[0].launcher, "ip", "address"]).out, TIMEOUT)
        wait_for("it answers there", lambda: self.must("GET", "/api/v1/namespaces/default"), TIMEOUT)

    def served_span_days(self, board):
        with contextlib.closing(Api(self.tls, board.address, API_PORT)) as api:
            api.must("GET", "/version")
            dates = api.connection.sock.getpeercert()
        return (ssl.cert_time_to_seconds(dates["notAfter"]) - ssl.cert_time_to_seconds(dates["notBefore"])) / DAY


def anonymous_mib(pid):
    return round(int(re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) / 1024, 1)


def test_five_years_without_a_restart(t):
    if reason := wall_clock.why_not():
        raise Skip(reason)
    lapse = TimeLapse(t)
    lapse.start()
    pids, memory, descriptors = [board.pid() for board in lapse.boards], [], []
    for year in range(YEARS):
        for _ in range(STEPS_A_YEAR):
            lapse.advance()
            lapse.run_jobs()
        lapse.cut_off(lapse.members[year % 3])
        lapse.run_jobs()
        assert [board.pid() for board in lapse.boards] == pids
        span = max(map(lapse.served_span_days, lapse.members))
        assert span < 825, span
        memory.append([anonymous_mib(pid) for pid in pids])
        descriptors.append([len(list(Path(f"/proc/{pid}/fd").iterdir())) for pid in pids])
        print(f"         year {year + 1}: MiB {memory[-1]}, descriptors {descriptors[-1]}, certificates span {span:.0f} days", flush=True)
    assert sum(memory[-1]) - sum(memory[2]) <= GROWTH_MIB_MAX, memory
    assert sum(descriptors[-1]) - sum(descriptors[2]) <= GROWTH_DESCRIPTORS_MAX, descriptors
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        lapse.members[0].health()
        raise AssertionError("etcd accepts a certificate of the first year, so handshakes do not use the shifted clock")
