"""tools/bench apps: the time and memory of `tripod apps` on three boards, and the latency of writes through etcd with and without it."""

import argparse
import concurrent.futures
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True

import tripod_cluster  # noqa: E402
from supervised_cluster import SupervisedCluster  # noqa: E402

sys.path.insert(0, str(tripod_cluster.ROOT / "tests/functional"))

from harness import Api  # noqa: E402

CORE, DEPLOYMENTS = "/api/v1/namespaces/default", "/apis/apps/v1/namespaces/default/deployments"
REPLICAS = (1, 1, 3, 5)
POD_MIB, NODE_PODS_MAX = 64, 250


def add_application(api: Api, number: int, replicas: int) -> None:
    """Every third one has a higher priority, and the replicas of some keep apart."""
    name, labels = f"app-{number}", {"app": f"app-{number}"}
    spec: dict[str, Any] = {"containers": [{"name": "c", "image": "app:1", "resources": {"requests": {"memory": f"{POD_MIB}Mi"}},
                                            "env": [{"name": f"SETTING_{each}", "value": "x" * 30} for each in range(10)]}]}
    if number % 3 == 0:
        spec["priorityClassName"] = "high"
    if replicas == 3:
        spec["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
            {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": labels}}]}}
    api.must("POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": {
        "replicas": replicas, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}}})
    api.must("POST", f"{CORE}/services", {"metadata": {"name": name}, "spec": {"selector": labels, "ports": [{"port": 80}]}})


def run_command(cluster: SupervisedCluster) -> tuple[float, int]:
    """Seconds, and the peak of its resident KiB. A child's ru_maxrss would include the memory of this program."""
    begun, peak = time.monotonic(), 0
    with open(cluster.folder / "apps.json", "w") as output:
        child = subprocess.Popen([cluster.binary, "apps", "--kubeconfig", cluster.admin_conf, "-o=json"], stdout=output)
        while child.poll() is None:
            status = Path(f"/proc/{child.pid}/status").read_text().partition("VmHWM:")[2]
            peak = int(status.split()[0]) if status else peak
            time.sleep(0.002)
    if child.returncode != os.EX_OK:
        sys.exit("tripod apps has failed")
    return time.monotonic() - begun, peak


def time_writes(api: Api, is_over: Callable[[], bool]) -> list[float]:
    latencies = []
    while not is_over():
        begun = time.monotonic()
        api.must("PUT", f"{CORE}/configmaps/probe", {"metadata": {"name": "probe"}, "data": {"time": str(begun)}})
        latencies.append(1000 * (time.monotonic() - begun))
        time.sleep(0.005)
    return latencies


def measure(cluster: SupervisedCluster, api: Api, pods: int, rounds: int) -> str:
    runs, alone, beside = [], [], []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for _ in range(rounds):
            command = pool.submit(run_command, cluster)
            beside += time_writes(api, command.done)
            runs.append(command.result())
            alone += time_writes(api, pool.submit(time.sleep, runs[-1][0]).done)
    apps = json.loads((cluster.folder / "apps.json").read_text())["apps"]
    if sum(app["ready"] for app in apps) != pods:
        sys.exit("tripod apps has not seen all pods")
    seconds, peaks = zip(*runs, strict=True)
    writes = [f"{statistics.median(each):.1f} / {sorted(each)[len(each) * 99 // 100]:.1f}" for each in (alone, beside)]
    return f"| {pods:,} | {len(apps)} | {statistics.median(seconds):.2f} | {max(peaks) >> 10} | {writes[0]} | {writes[1]} |"


def run_sizes(cluster: SupervisedCluster, options: argparse.Namespace) -> None:
    most = max(options.pods)
    memory = f"{most * POD_MIB * 100 // options.percent // options.nodes}Mi"
    cluster.start_nodes(options.nodes, ["--name-prefix", "board-", "--pods-max", str(NODE_PODS_MAX), "--memory", memory])
    api = Api(cluster.tls(), cluster.boards[0].address, tripod_cluster.API_PORT, 30)
    api.must("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "high"}, "value": 100})
    api.must("POST", f"{CORE}/configmaps", {"metadata": {"name": "probe"}})
    print("| pods | applications | seconds | peak MiB | a write without it, median / p99 in ms | while it runs |\n|---|---|---|---|---|---|")
    sizes, made = enumerate(itertools.cycle(REPLICAS)), 0
    for pods in sorted(options.pods):
        while made < pods:
            number, replicas = next(sizes)
            add_application(api, number, min(replicas, pods - made))
            made = min(made + replicas, pods)
        tripod_cluster.wait_for("all pods are ready", lambda wanted=pods: wanted == sum(
            each["status"].get("readyReplicas", 0) for each in api.must("GET", DEPLOYMENTS)["items"]), 30 + pods / 8, 2)
        time.sleep(3)  # endpoints and events are written meanwhile
        print(measure(cluster, api, pods, options.rounds), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench apps", description=__doc__)
    parser.add_argument("--pods", type=int, nargs="+", default=[100, 1000])
    parser.add_argument("--nodes", type=int, default=6, help="hollow ones; at least 3")
    parser.add_argument("--percent", type=int, default=90, help="of the nodes' memory that the most pods request")
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    if options.nodes < 3 or min(*options.pods, options.rounds) < 1 or not 1 <= options.percent <= 95:
        parser.error("expected at least 3 nodes, 1 pod and 1 round, and 1 to 95 percent")
    if max(options.pods) > options.nodes * NODE_PODS_MAX:
        parser.error(f"a node takes at most {NODE_PODS_MAX} pods")
    with tempfile.TemporaryDirectory() as folder:
        subnet = tripod_cluster.free_subnet()
        cluster = SupervisedCluster(Path(folder, "cluster"), [f"{subnet}{each}" for each in (11, 12, 13)])
        try:
            cluster.prepare()
            cluster.start()
            cluster.wait_ready(60)
            cluster.wait_balancer()
            run_sizes(cluster, options)
        finally:
            cluster.destroy()


if __name__ == "__main__":
    main()
