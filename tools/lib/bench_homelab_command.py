"""A home lab on tripod and on the whole of Kubernetes, in turn: three nodes, 100 large CRDs, 60 pods, 30 informers and 10 leader elections.
Needs root, micromamba and 12 GiB of memory. Takes 30 minutes."""

import argparse
import collections
import contextlib
import http.client
import json
import signal
import ssl
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

import bench_page
from bench_table import Table, note
from tripod_cluster import API_PORT, ROOT, ClusterError, peer, program, wait_for

sys.path.insert(0, str(ROOT / "tests/functional"))

import homelab_workload as workload  # noqa: E402
import image_files  # noqa: E402
import pod_lab  # noqa: E402
from harness import Api, Background, run  # noqa: E402
from homelab_clusters import ORIGINAL_PEERS, install_original, install_tripod  # noqa: E402
from homelab_machine import Machine  # noqa: E402
from netlab import Lab, ip  # noqa: E402

SIDES = {"tripod": install_tripod, "original": install_original}
TIMEOUT, RESTARTS_MAX = 900, 30


class Homelab(contextlib.ExitStack):
    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder, self.home = folder, folder / "home"
        self.machines: list[Machine] = []
        self.apis: list[Api] = []
        self.restarts, self.began = 0, 0.0

    def prepare(self, side: str) -> None:
        self.enter_context(pod_lab.inside())
        network = self.enter_context(Lab(3))
        run([program("tripod"), "init", "--dir", self.home, "--address", f"{network.addresses[0]}/24", "--boards", "3", "--pods",
             "--virtual-ip", f"{network.subnet}.10"])
        tls = ssl.create_default_context(cafile=self.home / "pki/ca.crt")
        tls.load_cert_chain(self.home / "pki/admin.crt", self.home / "pki/admin.key")
        image = image_files.Image(pod_lab.busybox_image().layers, {"Cmd": ["/bin/sleep", "1000000"]})  # containerd's sandbox, too
        for number, (name, address) in enumerate(zip(network.names, network.addresses), 1):
            ip("-n", name, "route", "add", "default", "via", f"{network.subnet}.1")
            machine = self.enter_context(Machine(f"board-{number}", address, f"/run/netns/{name}", self.folder))
            machine.boot()
            with pod_lab.inside(machine.network_namespace):
                self.enter_context(pod_lab.Registry(image))
            self.machines.append(machine)
            self.apis.append(Api(tls, address, API_PORT, 90))
        for machine in self.machines:
            SIDES[side](machine, self.machines, self.home)
        self.written_bytes()

    def until(self, what: str, condition: Callable[[], object]) -> None:
        """Meanwhile, a service that ends is started again."""
        def attempt() -> object:
            self.restarts += sum(machine.start_services() for machine in self.machines)
            if self.restarts > RESTARTS_MAX:
                raise RuntimeError("services keep ending")
            return condition()
        wait_for(what, attempt, TIMEOUT, 0.25)

    def create(self, objects: Iterable[tuple[str, object]]) -> None:
        def created() -> bool:
            status, answer = self.apis[0].request("POST", path, body)
            if status not in (201, 409):
                raise (ClusterError if status in (404, 429) or status >= 500 else RuntimeError)(f"{path}: {status} {answer}")  # the first is retried
            return True
        for path, body in objects:
            self.until(f"POST {path}", created)

    def count_ready(self, resource: str) -> int:
        return sum(map(is_ready, self.apis[0].get(f"/api/v1/{resource}")[1]["items"]))

    def watch_until_pods_are_ready(self) -> bool:
        ready = {}
        api = Api(self.apis[0].tls, self.machines[0].address, API_PORT, 10)
        with contextlib.closing(api.watch("/api/v1/pods?watch=1")) as events:
            for event in events:
                ready[event["object"]["metadata"]["uid"]] = event["type"] != "DELETED" and is_ready(event["object"])
                if sum(ready.values()) == workload.PODS:
                    return True
        raise http.client.HTTPException("the watch ended")

    def start(self) -> dict[str, float]:
        definitions = [(path, json.dumps(body)) for path, body in workload.definitions()]
        began = self.began = time.monotonic()
        for machine in self.machines:
            machine.start_services()
        self.until("the nodes are ready", lambda: all(api.get("/readyz")[0] == 200 for api in self.apis) and self.count_ready("nodes") == 3)
        nodes = time.monotonic()
        self.create(definitions)
        installed = time.monotonic()
        self.create(workload.applications())
        self.until("the pods are ready", self.watch_until_pods_are_ready)
        end = time.monotonic()
        return {"start to all pods ready, s": end - began, "- until the nodes are ready": nodes - began, "- creating the CRDs": installed - nodes,
                "- starting the pods": end - installed}

    def idle(self, options: argparse.Namespace) -> dict[str, float]:
        self.create(workload.custom_objects())
        operators = self.enter_context(Background([peer("operator-load"), self.home / "admin.conf", *(
            f"https://{self.machines[number % 3].address}:{API_PORT},{project},{project}.example,things0"
            for number, project in enumerate(workload.PROJECTS))]))
        self.until("the operators are ready", lambda: "ready" in operators.lines or operators.child.poll() is not None)
        time.sleep(max(60, self.began + options.settle_seconds - time.monotonic()))
        before = self.incarnations()
        written, cpu, began = self.written_bytes(), self.cpu_seconds(), time.monotonic()
        memory: collections.Counter[str] = collections.Counter()
        for _ in range(10):
            time.sleep(options.idle_seconds / 10)
            for machine in self.machines:
                memory.update({name: size // 10 for name, size in machine.pss_bytes().items()})
        seconds = time.monotonic() - began
        figures = {"memory (PSS), MiB": memory.total() / 2**20, "idle CPU, % of a core": 100 * (self.cpu_seconds() - cpu) / seconds,
                   "written a day, GB": (self.written_bytes() - written) / seconds * 86400 / 1e9}
        note("  MiB: " + ", ".join(f"{name} {size / 2**20:.0f}" for name, size in memory.most_common()))
        if operators.child.poll() is not None:
            raise ClusterError(f"the operators ended: {operators.lines[-5:]}")
        ended = any(machine.start_services() for machine in self.machines)
        if ended or self.incarnations() != before or self.count_ready("pods") != workload.PODS:
            raise ClusterError("a service or a pod failed during the measurement")
        return figures

    def incarnations(self) -> list[object]:
        """Changes when a container or tripod's server is restarted."""
        self.apis[0].close()  # the server may have closed the idle connection
        pods = self.apis[0].must("GET", "/api/v1/pods")["items"]
        return [*(each["containerID"] for pod in pods for each in pod["status"]["containerStatuses"]),
                *(machine.services[0].log_file.read_text().count("node started") for machine in self.machines)]

    def cpu_seconds(self) -> float:
        return sum(machine.cpu_seconds() for machine in self.machines)

    def written_bytes(self) -> int:
        return sum(machine.written_bytes() for machine in self.machines)


def is_ready(item: workload.Object) -> bool:
    return any((each["type"], each["status"]) == ("Ready", "True") for each in item["status"].get("conditions", []))


def measure(side: str, options: argparse.Namespace) -> dict[str, float]:
    with tempfile.TemporaryDirectory(prefix="tripod-bench-") as folder, Homelab(Path(folder)) as lab:
        try:
            lab.prepare(side)
            started = lab.start()
            note(f"{side}: {started}; {lab.restarts} restarts of services")
            figures = lab.idle(options) | started
        except (ClusterError, RuntimeError):
            for machine in lab.machines:
                note("\n".join(f"--- {service.name}\n{service.log_tail(5)}" for service in machine.services))
            raise
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench homelab", description=__doc__)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--only", choices=SIDES, help="one side")
    choice.add_argument("--write", action="store_true", help=bench_page.HELP)
    parser.add_argument("--settle-seconds", type=int, default=480, help="from the start to the idle measurement")
    parser.add_argument("--idle-seconds", type=int, default=300, help="with the defaults, it holds one compaction of etcd")
    options = parser.parse_args()
    if options.idle_seconds < 1 or options.settle_seconds < 0:
        parser.error("expected --idle-seconds of at least 1, and --settle-seconds of at least 0")
    if reason := pod_lab.Boards(3).why_not():
        sys.exit(f"tools/bench: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("tools/bench: ended"))
    sides = [options.only] if options.only else list(SIDES)
    for name in ("busybox", "crun", "kubernetes-api", "operator-load", *((*ORIGINAL_PEERS, "cni-plugins", "nft") if "original" in sides else ())):
        peer(name)
    table = Table(sides, "Three nodes together", "figure", [("measured", "value", "{:,.1f}")])
    for side in sides:
        for row, value in measure(side, options).items():
            table.add(row, side, {"value": value})
    print(table)
    if options.write:
        bench_page.write("homelab", str(table))


if __name__ == "__main__":
    try:
        main()
    except (ClusterError, RuntimeError) as error:
        sys.exit(f"tools/bench: {error}")
