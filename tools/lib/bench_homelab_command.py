"""A home lab on tripod and on the whole of Kubernetes: three nodes, 100 large CRDs, 60 pods, 30 informers and 10 leader elections.
The clusters start one after the other, and are then measured idle side by side. Needs root, micromamba and 12 GiB of memory. Takes 47 minutes.
Meanwhile, this machine has the kernel's default write-back times."""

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
from netlab import Lab, inside, ip  # noqa: E402

SIDES = ("tripod", "original")
TIMEOUT, RESTARTS_MAX, MEMORY_SAMPLES = 900, 30, 10
DEFAULT_WRITEBACK_CENTISECS = {"dirty_expire_centisecs": 3000, "dirty_writeback_centisecs": 500}


class Homelab(contextlib.ExitStack):
    def __init__(self, side: str, binary: Path, folder: Path) -> None:
        super().__init__()
        self.side, self.binary, self.folder, self.home = side, binary, folder / side, folder / side / "home"
        self.machines: list[Machine] = []
        self.apis: list[Api] = []
        self.restarts = 0

    def prepare(self, network: Lab, index: int) -> None:
        self.folder.mkdir()
        hosts = slice(3 * index, 3 * index + 3)
        names, addresses = network.names[hosts], network.addresses[hosts]
        run([self.binary, "init", "--dir", self.home, "--address", f"{addresses[0]}/24", "--boards", "3", "--pods",
             "--virtual-ip", f"{network.subnet}.{10 + index}"])
        tls = ssl.create_default_context(cafile=self.home / "pki/ca.crt")
        tls.load_cert_chain(self.home / "pki/admin.crt", self.home / "pki/admin.key")
        image = image_files.Image(pod_lab.busybox_image().layers, {"Cmd": ["/bin/sleep", "1000000"]})  # containerd's sandbox, too
        for number, (name, address) in enumerate(zip(names, addresses), 1):
            ip("-n", name, "route", "add", "default", "via", f"{network.subnet}.1")
            machine = self.enter_context(Machine(f"board-{number}", address, f"/run/netns/{name}", self.folder))
            machine.boot()
            with inside(machine.network_namespace):
                self.enter_context(pod_lab.Registry(image))
            self.machines.append(machine)
            self.apis.append(Api(tls, address, API_PORT, 90))
        for machine in self.machines:
            if self.side == "original":
                install_original(machine, self.machines, self.home)
            else:
                install_tripod(machine, self.binary, self.home)
        self.written_bytes()

    def restart_services(self) -> None:
        """Those that have ended, as systemd would."""
        self.restarts += sum(machine.start_services() for machine in self.machines)
        if self.restarts > RESTARTS_MAX:
            raise RuntimeError(f"{self.side}: services keep ending")

    def until(self, what: str, condition: Callable[[], object]) -> None:
        def attempt() -> object:
            self.restart_services()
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
        began = time.monotonic()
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
                "- starting the pods": end - installed, "- restarts of services": self.restarts}

    def start_operators(self) -> None:
        self.create(workload.custom_objects())
        self.operators = self.enter_context(Background([peer("operator-load"), self.home / "admin.conf", *(
            f"https://{self.machines[number % 3].address}:{API_PORT},{project},{project}.example,things0"
            for number, project in enumerate(workload.PROJECTS))]))
        self.until("the operators are ready", lambda: "ready" in self.operators.lines or self.operators.child.poll() is not None)
        self.check_operators()

    def check_operators(self) -> None:
        if self.operators.child.poll() is not None:
            raise RuntimeError(f"{self.side}: the operators ended: {self.operators.lines[-5:]}")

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

    def flush_times(self) -> list[float]:
        """When each of tripod's nodes last wrote its state.db."""
        return [path.stat().st_mtime for machine in self.machines for path in machine.disk.glob("var/lib/tripod/*/state.db")]


def is_ready(item: workload.Object) -> bool:
    return any((each["type"], each["status"]) == ("Ready", "True") for each in item["status"].get("conditions", []))


class IdleMeasurement:
    """From its construction to `figures`."""

    def __init__(self, lab: Homelab) -> None:
        self.lab, self.incarnations = lab, lab.incarnations()
        self.written, self.cpu, self.began = lab.written_bytes(), lab.cpu_seconds(), time.monotonic()
        self.memory: collections.Counter[str] = collections.Counter()
        self.flush_times = [{each} for each in lab.flush_times()]

    def sample(self) -> None:
        for seen, latest in zip(self.flush_times, self.lab.flush_times()):
            seen.add(latest)
        for machine in self.lab.machines:
            self.memory.update({name: size // MEMORY_SAMPLES for name, size in machine.pss_bytes().items()})

    def figures(self) -> dict[str, float]:
        lab, seconds = self.lab, time.monotonic() - self.began
        figures = {"memory (PSS), MiB": self.memory.total() / 2**20, "idle CPU, % of a core": 100 * (lab.cpu_seconds() - self.cpu) / seconds,
                   "written a day, GB": (lab.written_bytes() - self.written) / seconds * 86400 / 1e9}
        note(f"{lab.side}: {figures}; MiB: " + ", ".join(f"{name} {size / 2**20:.0f}" for name, size in self.memory.most_common()))
        if self.flush_times:
            note(f"{lab.side}: flushes of state.db during the measurement, by node: {[len(seen) - 1 for seen in self.flush_times]}")
        return figures

    def check(self) -> None:
        lab = self.lab
        lab.check_operators()
        ended = any(machine.start_services() for machine in lab.machines)
        if ended or lab.incarnations() != self.incarnations or lab.count_ready("pods") != workload.PODS:
            raise ClusterError(f"{lab.side}: a service or a pod failed during the measurement")


def measure(labs: list[Homelab], options: argparse.Namespace) -> list[dict[str, float]]:
    starts = []
    for lab in labs:
        settled = time.monotonic() + options.settle_seconds
        starts.append(lab.start())
        note(f"{lab.side}: {starts[-1]}")
    for lab in labs:
        lab.start_operators()
    settled = max(settled, time.monotonic() + 60)
    while time.monotonic() < settled:
        time.sleep(1)
        for lab in labs:
            lab.restart_services()
            lab.check_operators()
    measurements = [IdleMeasurement(lab) for lab in labs]
    for _ in range(MEMORY_SAMPLES):
        time.sleep(options.idle_seconds / MEMORY_SAMPLES)
        for measurement in measurements:
            measurement.sample()
    figures = [measurement.figures() | start for measurement, start in zip(measurements, starts)]
    for measurement in measurements:
        measurement.check()
    return figures


def use_default_writeback(stack: contextlib.ExitStack) -> None:
    """A machine that keeps dirty pages for longer hides writes. No namespace has times of its own."""
    for name, default in DEFAULT_WRITEBACK_CENTISECS.items():
        setting = Path("/proc/sys/vm", name)
        if (before := int(setting.read_text())) != default:
            note(f"vm.{name} is {default} until the end of the run, and then {before} again")
            setting.write_text(str(default))
            stack.callback(setting.write_text, str(before))


def run_sides(sides: dict[str, Path], options: argparse.Namespace) -> list[dict[str, float]]:
    with contextlib.ExitStack() as stack:
        use_default_writeback(stack)
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tripod-bench-")))
        network = stack.enter_context(Lab(3 * len(sides)))
        labs = [stack.enter_context(Homelab(side, binary, folder)) for side, binary in sides.items()]
        try:
            for number, lab in enumerate(labs):
                lab.prepare(network, number)
            figures = measure(labs, options)
        except (ClusterError, RuntimeError):
            for machine in (machine for lab in labs for machine in lab.machines):
                note("\n".join(f"--- {service.name}\n{service.log_tail(5)}" for service in machine.services))
            raise
    return figures


def chosen_sides(options: argparse.Namespace) -> dict[str, Path]:
    """The clusters in the order of their starts, each with the tripod that sets it up. The original comes last, because its start is slow:
    so ours are of nearly the same age, and the flush of each falls into the measurement."""
    presets = {options.against: options.against} if options.against else {}
    presets |= {side: options.preset if side == "tripod" else "release" for side in SIDES if options.only in (None, side)}
    return {side: program("tripod", preset) for side, preset in presets.items()}


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench homelab", description=__doc__)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--only", choices=SIDES, help="leave the other side out")
    choice.add_argument("--write", action="store_true", help=bench_page.HELP)
    parser.add_argument("--preset", default="release", help="measure build/PRESET/firmware/tripod")
    parser.add_argument("--against", metavar="PRESET", help="measure that build too, as one more cluster")
    parser.add_argument("--settle-seconds", type=int, default=940,
                        help="from the last start to the idle measurement; by default, the history of the start is compacted and vacuumed")
    parser.add_argument("--idle-seconds", type=int, default=1800, help="a shorter time can miss the flush of state.db")
    options = parser.parse_args()
    if options.idle_seconds < 1 or options.settle_seconds < 0:
        parser.error("expected --idle-seconds of at least 1, and --settle-seconds of at least 0")
    if options.against in SIDES or "/" in (options.against or ""):
        parser.error(f"expected --against to name a folder of build/ other than {' and '.join(SIDES)}")
    sides = chosen_sides(options)
    if missing := [binary for binary in sides.values() if not binary.is_file()]:
        parser.error(f"{missing[0]} is not built")
    if reason := pod_lab.Boards(3).why_not():
        sys.exit(f"tools/bench: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("tools/bench: ended"))
    for name in ("busybox", "crun", "kubernetes-api", "operator-load", *((*ORIGINAL_PEERS, "cni-plugins", "nft") if "original" in sides else ())):
        peer(name)
    reference_last = sides if "original" in sides else reversed(sides)
    table = Table(reference_last, "Three nodes together", "figure", [("measured", "value", "{:,.2f}")])
    for side, figures in zip(sides, run_sides(sides, options)):
        for row, value in figures.items():
            table.add(row, side, {"value": value})
    print(table)
    if options.write:
        bench_page.write("homelab", str(table))


if __name__ == "__main__":
    try:
        main()
    except (ClusterError, RuntimeError) as error:
        sys.exit(f"tools/bench: {error}")
