"""tools/figures: measures the release build on this machine and prints the table of docs/reference/performance.md. Takes ten minutes."""

import argparse
import contextlib
import json
import os
import platform
import re
import signal
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/functional"))

import homelab_workload  # noqa: E402
import many_kinds  # noqa: E402
from harness import Api, Harness, tripod_cluster, wait_for  # noqa: E402
from leadership import holder_beyond_the_balancer, leader_beyond_the_balancer, lease_holder  # noqa: E402
from measure import cpu_seconds, written_bytes  # noqa: E402
from workload import Writer  # noqa: E402


def over(cluster, seconds):
    """(CPU share, bytes written per second) of the busiest board over that time."""
    pids = [b.pid() for b in cluster.boards]
    before = [(cpu_seconds(p), written_bytes(p)) for p in pids]
    time.sleep(seconds)  # measuring is the one thing that takes its time
    after = [(cpu_seconds(p), written_bytes(p)) for p in pids]
    return (max((a[0] - b[0]) / seconds for a, b in zip(after, before)),
            max((a[1] - b[1]) / seconds for a, b in zip(after, before)))


def resident(cluster):
    return max(b.resident_bytes() for b in cluster.boards)


def mib(value):
    return f"{value / 2**20:.1f} MiB"


class Figures:
    def __init__(self, seconds):
        self.seconds, self.rows = seconds, []

    def add(self, what, value):
        self.rows.append((what, value))
        print(f"  {what}: {value}", file=sys.stderr, flush=True)

    def table(self):
        print(f"| what ({platform.machine()}, {os.cpu_count()} cores, three boards on one machine) | measured |")
        print("|---|---|")
        for row in self.rows:
            print("| " + " | ".join(row) + " |")

    def measure(self, folder, only):
        prefix = tripod_cluster.free_subnet()
        cluster = tripod_cluster.Cluster(folder / "cluster", [f"{prefix}{n}" for n in (11, 12, 13)], virtual_ip=f"{prefix}10/8")
        self.add("binary, stripped", mib(cluster.binary.stat().st_size))
        with contextlib.ExitStack() as stack:
            stack.callback(cluster.destroy)
            stack.callback(cluster.stop)
            cluster.prepare()
            cluster.start()
            cluster.wait_ready(60)
            harness = Harness(cluster, folder)
            stack.enter_context(harness.cleanups)
            for part in (self.idle, self.loaded, self.starts, self.failovers, self.namespaces, self.kinds, self.crds):
                if only in ("", part.__name__):
                    part(cluster, harness)

    def idle(self, cluster, _):
        time.sleep(40)  # elections and first lists are over, and what they changed is committed
        cpu, written = over(cluster, self.seconds)
        self.add("flash written, idle, no nodes", f"{written / 1000:.1f} kB/s")
        self.add("CPU, idle, no nodes", f"{cpu * 100:.2f} % of a core")
        cluster.start_nodes(3)
        wait_for("three nodes", lambda: cluster.boards[0].get("/api/v1/nodes")[1].count('"kubeletVersion"') == 3, 30)
        time.sleep(10)
        cpu, written = over(cluster, self.seconds)
        self.add("resident memory of a board, 3 nodes", mib(resident(cluster)))
        self.add("CPU, idle, 3 nodes", f"{cpu * 100:.2f} % of a core")
        self.add("flash written, idle, 3 nodes", f"{written / 1000:.1f} kB/s")

    def loaded(self, cluster, harness):
        cluster.nodes.stop()
        cluster.start_nodes(10)
        begin = time.monotonic()
        harness.kubectl("create", "deployment", "many", "--image=nginx", "--replicas=1000")
        harness.kubectl("rollout", "status", "deployment/many", "--timeout=180s", timeout=200)
        self.add("1,000 pods created, bound and Ready", f"{time.monotonic() - begin:.1f} s")
        self.add("resident memory of a board, 1,000 pods", mib(resident(cluster)))
        harness.kubectl("delete", "deployment", "many")
        wait_for("no pods", lambda: '"items":[]' in cluster.boards[0].get(
            "/api/v1/namespaces/default/pods")[1].replace(" ", "").replace("\n", ""), 120)

    def starts(self, cluster, _):
        board = cluster.boards[2]
        board.stop()
        begin = time.monotonic()
        board.start()
        wait_for("readyz", board.ready, 30, poll=0.005)
        self.add("start to `/readyz`, data present", f"{time.monotonic() - begin:.2f} s")
        cluster.stop()
        begin = time.monotonic()
        cluster.start()
        cluster.wait_ready(60)
        self.add("cold start of all three boards to `/readyz`", f"{time.monotonic() - begin:.2f} s")

    def failovers(self, cluster, harness):
        cluster.wait_balancer()
        leader = leader_beyond_the_balancer(harness)
        writer = Writer(cluster, cluster.addresses[0], tripod_cluster.BALANCER_PORT, "default", "figure")
        writer.start()
        wait_for("writes flow", lambda: len(writer.acknowledged) > 100, 30)
        moment = time.monotonic()
        cluster.board(leader).kill()
        wait_for("writes go on", lambda: writer.acknowledged_at[-1] > moment + 1, 30)
        self.add("write stall, etcd leader killed", f"{writer.stall_after(moment):.2f} s")
        writer.finish()
        cluster.board(leader).start()
        cluster.wait_ready(60)
        for kind, end in (("killed", signal.SIGKILL), ("stopped", signal.SIGTERM)):
            holder = holder_beyond_the_balancer(harness)
            survivor = next(n for n in (2, 3) if n != holder)
            before = lease_holder(harness)[1]
            moment = time.monotonic()
            cluster.board(holder).send(end)
            wait_for("the lease moves", lambda s=survivor, b=before: lease_holder(
                harness, board=s)[1] not in ("", b), 40, poll=0.02)
            self.add(f"controller manager moves, holder {kind}", f"{time.monotonic() - moment:.2f} s")
            cluster.board(holder).stop()
            cluster.board(holder).start()
            cluster.wait_ready(60)

    def namespaces(self, cluster, _):
        api = Api(cluster.tls(), cluster.board(1).address, tripod_cluster.API_PORT)
        paths = [f"/api/v1/namespaces/brief-{number}" for number in range(500)]
        for path in paths:
            api.must("POST", "/api/v1/namespaces", {"metadata": {"name": path.rpartition("/")[2]}})
        wait_for("they have their ConfigMap", lambda: api.get(f"{paths[-1]}/configmaps/kube-root-ca.crt")[0] == 200, 120)
        begin, cpu = time.monotonic(), sum(cpu_seconds(b.pid()) for b in cluster.boards)
        for path in paths:
            api.must("DELETE", path)
        for path in paths:
            wait_for(f"{path} is gone", lambda p=path: api.get(p)[0] == 404, 900)
        cpu = sum(cpu_seconds(b.pid()) for b in cluster.boards) - cpu
        self.add("500 namespaces deleted", f"{time.monotonic() - begin:.0f} s, with {cpu:.0f} s of CPU on all boards")
        api.close()

    def kinds(self, cluster, _):
        """Of boards that have just started, with and without them."""
        bare = self.after_start(cluster)
        many_kinds.create(cluster, 200, 20)
        full = self.after_start(cluster)
        self.add("200 custom kinds with 20 objects each: memory of the board with the controllers",
                 f"+{mib(full[0][-1] - bare[0][-1])}")
        self.add("the same: of the other boards", f"+{mib(full[0][-2] - bare[0][-2])}")
        self.add("the same: start to `/readyz`", f"+{full[1] - bare[1]:.2f} s")
        self.add("the same: discovery", f"{full[2] * 1000:.1f} ms, {full[3] / 1000:.0f} kB "
                                        f"(without them {bare[2] * 1000:.1f} ms, {bare[3] / 1000:.0f} kB)")

    def crds(self, cluster: tripod_cluster.Cluster, _: Harness) -> None:
        """The large CRDs of `tools/bench homelab`, on empty boards."""
        def memory() -> str:
            time.sleep(self.seconds)
            peak_kib = max(int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{b.pid()}/status").read_text())[0]) for b in cluster.boards)
            return f"{mib(resident(cluster))}, with a peak of {mib(1024 * peak_kib)}"
        cluster.destroy()
        cluster.prepare()
        cluster.start()
        cluster.wait_ready(60)
        with contextlib.closing(Api(cluster.tls(), cluster.board(1).address, tripod_cluster.API_PORT, 60)) as api:
            for path, definition in homelab_workload.definitions():
                api.must("POST", path, definition)
        self.add("100 large CRDs, 10 MB in all: memory of a board", memory())
        cluster.stop()
        cluster.start()
        cluster.wait_ready(60)
        self.add("the same, after a restart", memory())

    def after_start(self, cluster):
        """(memory of the boards from the least, seconds that one needed to be ready, seconds and bytes of a discovery)"""
        cluster.stop()
        cluster.start()
        cluster.wait_ready(60)
        board = cluster.boards[2]
        seconds = []
        for _ in range(3):
            board.stop()
            begin = time.monotonic()
            board.start()
            wait_for("readyz", board.ready, 30, poll=0.005)
            seconds.append(time.monotonic() - begin)
        time.sleep(70)  # controllers have seen everything, and the memory that the start took is given back
        api = Api(cluster.tls(), board.address, tripod_cluster.API_PORT)
        asked = []
        for _ in range(9):
            begin = time.monotonic()
            found = api.request("GET", "/apis", headers={"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"})
            asked.append(time.monotonic() - begin)
        api.close()
        memory = sorted(b.resident_bytes() for b in cluster.boards)
        return memory, min(seconds), min(asked), len(json.dumps(found[1], separators=(",", ":")))


def main():
    parser = argparse.ArgumentParser(prog="tools/figures", description=__doc__)
    parser.add_argument("--seconds", type=int, default=60, help="of each idle measurement")
    parser.add_argument("--only", default="", choices=["idle", "loaded", "starts", "failovers", "namespaces", "kinds", "crds"], help="one part")
    options = parser.parse_args()
    figures = Figures(options.seconds)
    with tempfile.TemporaryDirectory(prefix="tripod-figures-") as folder:
        figures.measure(Path(folder), options.only)
    figures.table()


if __name__ == "__main__":
    main()
