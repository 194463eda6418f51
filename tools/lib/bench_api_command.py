"""tools/bench api: three boards under a load on the Kubernetes API, and what an operation costs all of them."""

import argparse
import datetime
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import tripod_cluster  # noqa: E402
from bench_members import FIRST, run_generator  # noqa: E402
from bench_table import SPEED, Table, in_turn, note  # noqa: E402
from measure import cpu_seconds  # noqa: E402

COLUMNS = [*SPEED, ("CPU ms / op, all servers", "cpu", "{:.3f}"), ("watch events / op", "events_each", "{:.1f}"),
           ("resident MiB, busiest", "resident", "{:.0f}")]
CROWD_COLUMNS = [*SPEED, ("slowest ms", "max_ms", "{:.0f}"), ("lists meanwhile", "lists", "{:.0f}"),
                 ("events told, %", "told", "{:.0f}"), COLUMNS[-1]]
CROWD_SECONDS = 20
# What, whether each watcher follows one pod only, writes a second. Without a rate the writer fills the machine with events.
CROWDS = [("each follows one pod", True, 0), ("each follows all pods; 25 writes a second", False, 25),
          ("each follows all pods; no pause between writes", False, 0)]


def loads(pods):
    """(what, arguments of api-load), in this order on one cluster."""
    return [("create a pod", ["create", f"--operations={pods}"]), ("get one", ["get"]), ("patch its status", ["patch"]),
            (f"list by label ({pods // 10:,} pods)", ["select"]), (f"list all ({pods:,})", ["list"]),
            ("delete one", ["delete", f"--operations={pods}"])]


class Servers:
    """`processes` are measured, and alive inside `with`; `addresses` have API servers."""

    def __init__(self, cluster, processes, addresses, first):
        self.cluster, self.processes, self.addresses, self.first = cluster, processes, addresses, first

    def __enter__(self):
        shutil.rmtree(self.cluster.folder, ignore_errors=True)
        self.prepare()
        try:
            for process in self.processes:
                process.launcher = FIRST if self.first else []
                process.start()
            for board in self.cluster.boards:
                tripod_cluster.wait_for(f"{board.address} is ready", board.ready, 120)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
        self.cluster.destroy()

    def used(self):
        return sum(cpu_seconds(process.pid()) for process in self.processes)

    def resident_mib(self):
        return max(tripod_cluster.resident_bytes_of(process.pid()) for process in self.processes) / 2**20

    def command(self, arguments, options):
        """Of api-load; what `arguments` say holds over `options`."""
        pki = self.cluster.pki
        endpoints = ",".join(f"{address}:{tripod_cluster.API_PORT}" for address in self.addresses)
        return [*(FIRST if self.first else []), tripod_cluster.program("api-load"), arguments[0],
                f"--pods={options.pods}", f"--seconds={options.seconds}", f"--clients={options.clients}",
                f"--watchers={options.watchers}", f"--shape={options.shape}", f"--window-bytes={options.window_bytes}",
                f"--endpoints={endpoints}", f"--cacert={pki}/ca.crt",
                f"--cert={pki}/admin.crt", f"--key={pki}/admin.key", *arguments[1:]]

    def run(self, what, arguments, options):
        result, before, after = run_generator(what, self.command(arguments, options), self.used)
        return result | {"cpu": (after - before) * 1000 / result["operations"], "resident": self.resident_mib(),
                         "events_each": result["events"] / result["operations"]}

    def run_in_crowd(self, what, narrow, rate, options):
        """The patches of one client while another lists everything, again and again, and `options.crowd` watch."""
        alone = ["--clients=1", "--watchers=0"]
        watchers = f"--{'narrow-' if narrow else ''}watchers={options.crowd}"
        watched = min(options.crowd, options.pods) if narrow else options.pods
        lister = self.command(["list", *alone, watchers, f"--seconds={CROWD_SECONDS + 2}"], options)
        with subprocess.Popen(list(map(str, lister)), stdout=subprocess.PIPE, text=True) as crowd:
            crowd.stdout.readline()  # all watch
            writes = self.run(what, ["patch", *alone, f"--pods={watched}", f"--rate={rate}", f"--seconds={CROWD_SECONDS}"], options)
            said = crowd.stdout.read()
        if crowd.returncode != 0:
            raise tripod_cluster.ClusterError(f"{what}: exit code {crowd.returncode}: {said}")
        lists = json.loads(said)
        due = writes["operations"] * (options.crowd / watched if narrow else options.crowd)
        return writes | {"lists": lists["operations"], "told": 100 * lists["events"] / due}


class Boards(Servers):
    """Three of that build, with their controllers and their scheduler."""

    def __init__(self, preset, folder, first):
        prefix = tripod_cluster.free_subnet()
        cluster = tripod_cluster.Cluster(Path(folder) / f"api-{preset}", [f"{prefix}{n}" for n in (11, 12, 13)], preset)
        super().__init__(cluster, cluster.boards, cluster.addresses, first)

    def prepare(self):
        self.cluster.prepare()
        self.cluster.leave_out_unknown_keys()


class Original(Servers):
    """One kube-apiserver over three members of etcd, without controllers and scheduler."""

    def __init__(self, program, folder, first):
        address = f"{tripod_cluster.free_subnet()}11"
        cluster = tripod_cluster.Cluster(Path(folder) / "api-original", [address], topology="external")
        pki, own = cluster.pki, cluster.pki / cluster.boards[0].name
        flags = {
            "etcd-servers": ",".join(store.client_url for store in cluster.stores), "etcd-cafile": pki / "etcd-ca.crt",
            "etcd-certfile": own / "apiserver-etcd-client.crt", "etcd-keyfile": own / "apiserver-etcd-client.key",
            "bind-address": address, "advertise-address": address, "secure-port": tripod_cluster.API_PORT,
            "tls-cert-file": own / "apiserver.crt", "tls-private-key-file": own / "apiserver.key", "client-ca-file": pki / "ca.crt",
            "service-account-issuer": "https://kubernetes.default.svc.cluster.local",
            "service-account-key-file": own / "apiserver.crt", "service-account-signing-key-file": own / "apiserver.key",
            "service-cluster-ip-range": tripod_cluster.SERVICE_CIDR, "authorization-mode": "Node,RBAC",
            "disable-admission-plugins": "ServiceAccount",  # no controller makes the account `default`
            "endpoint-reconciler-type": "none"}  # the others take no loopback address
        server = tripod_cluster.Process("original", cluster.folder, [program, *(f"--{k}={v}" for k, v in flags.items())],
                                        f"--client-ca-file={pki / 'ca.crt'}")
        super().__init__(cluster, [*cluster.stores, server], [address], first)

    def prepare(self):
        self.cluster.prepare()


def arguments():
    parser = argparse.ArgumentParser(prog="tools/bench api", description=__doc__)
    parser.add_argument("--preset", default="release", help="the build to measure, build/PRESET/firmware/tripod")
    parser.add_argument("--against", metavar="PRESET", action="append", default=[], help="in turn with another build; may be repeated")
    parser.add_argument("--original", metavar="PROGRAM", type=lambda path: Path(path).resolve(),
                        help="in turn with this kube-apiserver over three etcds; `tools/peers path kube-apiserver` brings one")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=3, help="of each load that is not counted in pods")
    parser.add_argument("--pods", type=int, default=2000)
    parser.add_argument("--shape", choices=["plain", "chart"], default="plain", help="of the pods: tools/api-load/README.md")
    parser.add_argument("--clients", type=int, default=20)
    parser.add_argument("--watchers", type=int, default=10)
    parser.add_argument("--crowd", type=int, default=0, metavar="WATCHERS",
                        help="also the writes of one client beside lists of everything and so many watchers")
    parser.add_argument("--window-bytes", type=int, default=4 << 20, help="of the HTTP/2 streams of the load; as client-go")
    parser.add_argument("--first", action="store_true", help="boards and load run before everything else (SCHED_FIFO)")
    parser.add_argument("--dir", default=tripod_cluster.ROOT / "build/bench", help="where the boards keep their data")
    options = parser.parse_args()
    for name in ("rounds", "seconds", "clients"):
        if getattr(options, name) < 1:
            parser.error(f"--{name}: at least 1 is expected")
    if options.original and not os.access(options.original, os.X_OK):
        parser.error(f"--original: {options.original} is no program")
    binaries = [tripod_cluster.program("tripod", preset) for preset in (options.preset, *options.against)]
    for binary in binaries:
        if not binary.exists() or binaries.count(binary) > 1:
            parser.error(f"{binary} is {'named twice' if binary.exists() else 'not built'}")
    if options.crowd < 0:
        parser.error("--crowd: a number of watchers is expected")
    if options.pods < 10:
        parser.error("--pods: at least 10 are expected")
    return options


def main():
    options = arguments()
    sides = [options.preset, *options.against, *(["original"] if options.original else [])]
    table = Table(sides, "Kubernetes API", "load", COLUMNS)
    crowded = Table(sides, f"One writer beside lists of everything and {options.crowd:,} watchers", "watchers", CROWD_COLUMNS)
    begin, load_average = datetime.datetime.now(datetime.UTC), os.getloadavg()[0]
    for number, side in in_turn(sides, options.rounds):
        kind, which = (Original, options.original) if options.original and side == "original" else (Boards, side)
        with kind(which, options.dir, options.first) as servers:
            for what, load in loads(options.pods):
                if load[0] == "delete" and options.crowd:
                    for crowd in CROWDS:
                        crowded.add(crowd[0], side, servers.run_in_crowd(*crowd, options))
                run = servers.run(what, load, options)
                table.add(what, side, run)
                if load[0] in ("create", "patch", "delete") and run["events_each"] < 0.95 * options.watchers:
                    note(f"  {side}: its watchers got only {run['events_each']:.1f} events a write, so its cost is understated")
                note(f"  round {number} {side:8} {what:28} {run['throughput']:9,.0f}/s  p99 {run['p99_ms']:7.1f} ms  "
                     f"{run['cpu']:.3f} ms of CPU")
    print(f"{begin:%Y-%m-%d %H:%M} UTC, {os.cpu_count()} cores, load average {load_average:.1f} before; three boards, "
          f"{options.clients} clients, {options.watchers} watchers, {options.shape} pods, medians of {options.rounds}.\n\n{table}")
    if options.crowd:
        print(f"\n{crowded}")


if __name__ == "__main__":
    try:
        main()
    except tripod_cluster.ClusterError as error:
        sys.exit(f"tools/bench: {error}")
    except KeyboardInterrupt:
        sys.exit("tools/bench: interrupted")
