"""tools/bench scheduler: what pods that fit nowhere cost a board while other pods come and go."""

import argparse
import re
import sys
import tempfile
import time

sys.dont_write_bytecode = True

import tripod_cluster  # noqa: E402
from measure import cpu_seconds  # noqa: E402

sys.path.insert(0, str(tripod_cluster.ROOT / "tests/functional"))

from harness import Api  # noqa: E402

PODS = "/api/v1/namespaces/default/pods"
CONTAINERS = [{"name": "c", "image": "app:1"}]
# Each waits for another plugin.
WAITING = [
    {"containers": [CONTAINERS[0] | {"resources": {"requests": {"cpu": "1000"}}}]},
    {"nodeSelector": {"disk": "none"}},
    {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "missing"}}]},
    {"affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "missing"}}}]}}},
]


def pod(name, spec):
    return {"metadata": {"name": name}, "spec": {"containers": CONTAINERS} | spec}


def sample(board, series):
    found = re.search(rf"^{series} (\S+)$", board.metrics(), re.M)
    return int(float(found.group(1))) if found else 0


def failed_attempts(board):
    return sample(board, r'scheduler_schedule_attempts_total\{.*result="unschedulable".*\}')


def churn(api, board, options):
    """(failed attempts, processor seconds) while a pod a second is created, bound and deleted."""
    attempts, used, begun = failed_attempts(board), cpu_seconds(board.pid()), time.monotonic()
    for second in range(options.seconds):
        api.must("POST", PODS, pod(f"passing-{second}", {}))
        time.sleep(max(0, begun + second + 1 - time.monotonic()))
        api.must("DELETE", f"{PODS}/passing-{second}?gracePeriodSeconds=0")
    return failed_attempts(board) - attempts, cpu_seconds(board.pid()) - used


def measure(preset, folder, options):
    cluster = tripod_cluster.Cluster(f"{folder}/{preset}", [f"{tripod_cluster.free_subnet()}11"], preset)
    board = cluster.boards[0]
    try:
        cluster.prepare()
        cluster.leave_out_unknown_keys()
        cluster.start()
        cluster.wait_ready(60)
        cluster.preset = "release"  # the same hollow nodes for both builds
        cluster.start_nodes(options.nodes)
        api = Api(cluster.tls(), board.address, tripod_cluster.API_PORT, 30)

        def usable_nodes():
            return sum(not node["spec"].get("taints") for node in api.must("GET", "/api/v1/nodes")["items"])
        tripod_cluster.wait_for("the nodes are ready", lambda: usable_nodes() == options.nodes, 120, 1)
        for number in range(options.waiting):
            api.must("POST", PODS, pod(f"waiting-{number}", WAITING[number % len(WAITING)]))
        tripod_cluster.wait_for("all were tried", lambda: failed_attempts(board) >= options.waiting, 120, 1)
        time.sleep(15)  # their conditions and events are written meanwhile
        return churn(api, board, options)
    finally:
        cluster.destroy()


def main():
    parser = argparse.ArgumentParser(prog="tools/bench scheduler", description=__doc__)
    parser.add_argument("--waiting", type=int, default=400, help="pods that fit nowhere")
    parser.add_argument("--nodes", type=int, default=20)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--against", metavar="PRESET", help="another build, in build/PRESET/firmware/tripod")
    options = parser.parse_args()
    print("| build | failed attempts | processor time of the board, s |\n|---|---|---|")
    with tempfile.TemporaryDirectory() as folder:
        for preset in filter(None, ("release", options.against)):
            attempts, used = measure(preset, folder, options)
            print(f"| {preset} | {attempts:,} | {used:.2f} |", flush=True)


if __name__ == "__main__":
    main()
