"""tools/bench network: the network of two boards beside what others install for it, in turn: kube-proxy (nftables) for Services, and the
CNI plugin `bridge` with plain routes, as flannel's host-gw makes them. The control plane and the pods are the same on both sides. All of
it is in network namespaces that end with this program."""

import argparse
import contextlib
import datetime
import json
import os
import platform
import re
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import bench_page
from bench_members import run_generator
from bench_table import Table, in_turn, note
from tripod_cluster import METRICS_PORT, ROOT, ClusterError, Process, peer, program, resident_bytes_of, wait_for

sys.path.insert(0, str(ROOT / "tests/functional"))

import pod_lab  # noqa: E402
from harness import Harness, run  # noqa: E402

SIDES = ("tripod", "original")
PORT, PROXY_METRICS_PORT = 7000, 10259
SERVICES, SLICES = "/api/v1/namespaces/default/services", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
UPDATES = 5
THROUGHPUT = [("Gbit/s", "gigabits", "{:.1f}")]
SERVICE = [("connections/s", "connections", "{:,.0f}"), ("one change in the kernel, ms", "sync", "{:.1f}"),
           ("from the write to the new endpoint, ms", "latency", "{:.0f}"), ("resident MiB of a node", "resident", "{:.0f}")]


def cluster_ip(number):
    return f"10.96.{1 + number // 250}.{1 + number % 250}"


def slice_of(number, addresses):
    return {"metadata": {"name": f"s{number}", "labels": {"kubernetes.io/service-name": f"s{number}"}}, "addressType": "IPv4",
            "ports": [{"name": "", "port": PORT}], "endpoints": [{"addresses": [address]} for address in addresses]}


class Side:
    """Two boards with the pods `client` and `near` on the first, `far` on the second."""

    def __init__(self, name, cleanups):
        self.original, self.cleanups = name == "original", cleanups
        place, folder = pod_lab.Boards(2, ["iperf3", "kube-proxy"]), Path(cleanups.enter_context(tempfile.TemporaryDirectory(prefix="tripod-bench-")))
        overrides = {("network", "services"): "false", ("network", "policies"): "false"} if self.original else {}
        self.cluster = cleanups.enter_context(place.cluster(folder / "cluster", "release", overrides))
        cleanups.callback(self.cluster.destroy)
        self.cluster.prepare()
        self.cluster.start()
        self.cluster.wait_ready(60)
        self.cluster.wait_balancer()
        place.bring_up(self.cluster)
        self.t, self.board = Harness(self.cluster, folder), self.cluster.board(1)
        self.api, self.services, self.proxy = self.t.api(1, timeout=60), 0, None
        if self.original:
            self.install_original(folder)
        self.t.eventually("pods may be made", lambda: self.t.kubectl("get", "serviceaccount", "default"))
        pod_lab.apply(self.t, "default", *(pod_lab.pod(pod, "exec sleep 100000", nodeName=f"board-{board}")
                                           for pod, board in (("client", 1), ("near", 1), ("far", 2))))
        self.ips = {pod: pod_lab.wait_phase(self.t, "default", pod, "Running")["podIP"] for pod in ("client", "near", "far")}
        for pod in ("near", "far"):
            self.serve(pod, peer("iperf3"), "--server")
            self.serve(pod, program("balancer-load"), "serve", "--endpoints", f"{self.ips[pod]}:{PORT}")

    def install_original(self, folder):
        ranges = {b: self.api.must("GET", f"/api/v1/nodes/{b.name}")["spec"]["podCIDR"] for b in self.cluster.boards}
        for board, own in ranges.items():
            (board.data / "net.d").mkdir()
            (board.data / "net.d/10-bridge.conf").write_text(json.dumps({
                "cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": True, "hairpinMode": True,
                "ipam": {"type": "host-local", "subnet": own, "dataDir": str(folder / board.name)}}))
            run([*board.launcher, "sh", "-c", "echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables"])
            for other, its in ranges.items():
                if other is not board:
                    run([*board.launcher, "ip", "route", "replace", its, "via", other.address])
            proxy = Process(f"kube-proxy-{board.number}", folder, [
                peer("kube-proxy"), "--kubeconfig", board.kubeconfig, f"--hostname-override={board.name}", "--proxy-mode=nftables",
                "--cluster-cidr=10.244.0.0/16", f"--metrics-bind-address=127.0.0.1:{PROXY_METRICS_PORT}", "--conntrack-max-per-core=0",
                "--conntrack-tcp-timeout-established=0s", "--conntrack-tcp-timeout-close-wait=0s"], board.kubeconfig)
            proxy.launcher = board.launcher
            proxy.start()
            self.cleanups.callback(proxy.kill)
            self.proxy = self.proxy or proxy

    def within(self, pod):
        return ["nsenter", f"--net={pod_lab.network_of(self.t, 'default', pod)}"]

    def serve(self, pod, *command):
        child = subprocess.Popen([*self.within(pod), *command], stdout=subprocess.DEVNULL)
        self.cleanups.callback(child.wait)
        self.cleanups.callback(child.kill)

    def gigabits(self, pod, seconds):
        command = [*self.within("client"), peer("iperf3"), "--json", "--time", seconds, "--client", self.ips[pod]]
        return self.t.eventually("iperf3 answers", lambda: run(command).json()["end"]["sum_received"]["bits_per_second"]) / 1e9

    def grow(self, count):
        """Services with two endpoints each. The last one's are real."""
        for number in range(self.services, count):
            addresses = [self.ips["near"], self.ips["far"]] if number == count - 1 else [
                f"10.245.{number // 120}.{2 * (number % 120) + k}" for k in (1, 2)]
            self.api.must("POST", SLICES, slice_of(number, addresses))
            self.api.must("POST", SERVICES, {"metadata": {"name": f"s{number}"},
                                             "spec": {"clusterIP": cluster_ip(number), "ports": [{"port": 80}]}})
        self.services = count
        with pod_lab.inside(pod_lab.network_of(self.t, "default", "client")):
            wait_for("the last Service answers", lambda: self.connects(count - 1), 600)

    @staticmethod
    def connects(number):
        with socket.socket() as probe:
            probe.settimeout(0.005)
            return probe.connect_ex((cluster_ip(number), 80)) == 0

    def sync_seconds(self):
        """Spent on rules so far, as the program itself counts it."""
        name, port = (("kubeproxy_sync_proxy_rules_duration_seconds", PROXY_METRICS_PORT) if self.original else
                      ("tripod_network_sync_duration_seconds", METRICS_PORT))
        text = run([*self.board.launcher, "curl", "-s", f"http://127.0.0.1:{port}/metrics"]).out
        return sum(map(float, re.findall(rf"(?m)^{name}_sum\S* (\S+)", text)))

    def change(self):
        """The first Service loses its endpoints and gets a real one: (seconds of work for that, seconds until it answers)."""
        self.api.must("PUT", f"{SLICES}/s0", slice_of(0, []))
        with pod_lab.inside(pod_lab.network_of(self.t, "default", "client")):
            wait_for("it has no endpoint", lambda: not self.connects(0), 60)
            time.sleep(2.5)  # kube-proxy writes once a second at most: that is not measured
            before, began = self.sync_seconds(), time.monotonic()
            self.api.must("PUT", f"{SLICES}/s0", slice_of(0, [self.ips["near"]]))
            wait_for("it answers", lambda: self.connects(0), 60, poll=0.001)
            latency = time.monotonic() - began
        return wait_for("it has counted", lambda: self.sync_seconds() - before, 60), latency

    def service_figures(self, count, seconds):
        self.grow(count)
        syncs, latencies = zip(*(self.change() for _ in range(UPDATES)))
        result, _, _ = run_generator("connections", [*self.within("client"), program("balancer-load"), "connect", "--endpoints",
                                                     f"{cluster_ip(count - 1)}:80", "--clients=8", f"--seconds={seconds}"], lambda: 0)
        resident = self.board.resident_bytes() + (resident_bytes_of(self.proxy.pid()) if self.proxy else 0)
        return {"connections": result["throughput"], "sync": statistics.median(syncs) * 1000,
                "latency": statistics.median(latencies) * 1000, "resident": resident / 2**20}


def main():
    parser = argparse.ArgumentParser(prog="tools/bench network", description=__doc__)
    parser.add_argument("--services", type=int, default=5000, help="of the larger cluster; the smaller has 10")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=3, help="of each load")
    parser.add_argument("--write", action="store_true", help=bench_page.HELP)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("tools/bench: ended"))  # so that the boards end, too
    if reason := pod_lab.Boards(2).why_not():
        sys.exit(f"tools/bench: {reason}")
    begin, load_average = datetime.datetime.now(datetime.UTC), os.getloadavg()[0]
    pods, services = Table(SIDES, "Between pods", "one TCP stream", THROUGHPUT), Table(SIDES, "Through a Service", "Services", SERVICE)
    for number, name in in_turn(SIDES, options.rounds):
        with contextlib.ExitStack() as cleanups:
            side = Side(name, cleanups)
            for row, pod in (("on one board", "near"), ("on two", "far")):
                pods.add(row, name, {"gigabits": side.gigabits(pod, options.seconds)})
            for count in (10, options.services):
                services.add(f"{count:,}", name, figures := side.service_figures(count, options.seconds))
                note(f"  round {number} {name:8} {count} Services: {figures}")
    text = (f"{begin:%Y-%m-%d %H:%M} UTC, {platform.machine()}, {os.cpu_count()} cores, load average {load_average:.1f} before; "
            f"{run([peer('kube-proxy'), '--version']).out.strip()}; medians of {options.rounds} round(s). Memory is that of the whole "
            f"board with its control plane, and on the original's side of kube-proxy, too.\n\n{pods}\n\n{services}\n")
    if options.write:
        bench_page.write("network", f"{pods}\n\n{services}", f"kube-proxy of {run([peer('kube-proxy'), '--version']).out.strip()}")
    print(text)


if __name__ == "__main__":
    try:
        main()
    except ClusterError as error:
        sys.exit(f"tools/bench: {error}")
