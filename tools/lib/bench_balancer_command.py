"""tools/bench balancer: tripod's balancer beside HAProxy in TCP mode, in turn on this machine, between the same clients and the
same backends. What a direct connection takes is measured, too: latency is what a balancer adds to it."""

import argparse
import contextlib
import datetime
import os
import platform
import resource
import shutil
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import bench_page  # noqa: E402
import tripod_cluster  # noqa: E402
from bench_members import FIRST, run_generator  # noqa: E402
from bench_table import Table, in_turn, note  # noqa: E402
from measure import cpu_seconds  # noqa: E402

SIDES = ("tripod", "HAProxy")
BACKEND_PORT, CONNECTIONS_MAX = 7000, 5000
ANSWER_BYTES = 1 << 25  # of those that measure how much passes

COLUMNS = [("connections/s", "connections", "{:,.0f}"), ("Gbit/s", "gigabits", "{:.1f}"),
           ("added p50 µs", "added_p50", "{:.0f}"), ("added p99 µs", "added_p99", "{:.0f}"),
           ("CPU µs / connection", "cpu_connection", "{:.0f}"), ("CPU ms / Gbit", "cpu_gigabit", "{:.0f}"),
           ("CPU µs / request", "cpu_request", "{:.1f}"), ("KiB / idle connection", "memory", "{:.1f}"),
           ("resident MiB, then", "resident", "{:.0f}")]


class Backends:
    """Three addresses, one process."""

    def __init__(self, prefix, launcher):
        self.addresses = [f"{prefix}{n}:{BACKEND_PORT}" for n in (11, 12, 13)]
        self.child = subprocess.Popen([*launcher, tripod_cluster.program("balancer-load"), "serve", "--endpoints",
                                       ",".join(self.addresses)], stdout=subprocess.PIPE, text=True)
        if "begin" not in self.child.stdout.readline():
            raise tripod_cluster.ClusterError("the backends do not start")

    def end(self):
        self.child.kill()
        self.child.wait()


class Balancer(tripod_cluster.Process):
    """One of the two, alive inside `with`."""

    def __init__(self, side, folder, prefix, backends, launcher):
        self.side, self.address = side, f"{prefix}14:{tripod_cluster.BALANCER_PORT}"
        self.folder = Path(folder) / f"balancer-{side}"
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        config = self.folder / "config"
        if side == "HAProxy":
            config.write_text(self.of_haproxy(backends))
            command = [tripod_cluster.peer("haproxy"), "-db", "-f", config]
        else:
            config.write_text(self.of_tripod(backends, f"{prefix}14"))
            command = [tripod_cluster.program("tripod"), "run", "--config", config]
        super().__init__(side, self.folder, command, config)
        self.launcher = launcher

    def of_tripod(self, backends, ip):
        pki = self.folder / "pki"
        subprocess.run([tripod_cluster.program("tripod"), "pki", "init", "--dir", pki, "--board", f"bench={ip}"], check=True,
                       capture_output=True)
        return f"""[node]
name = bench
roles = balancer
data-dir = {self.folder}

[balancer]
listen = {self.address}
backends = {", ".join(backends)}
max-connections = {CONNECTIONS_MAX}
health-check-ca-file = {pki}/ca.crt
health-check-cert-file = {pki}/bench/balancer.crt
health-check-key-file = {pki}/bench/balancer.key

[metrics]
listen = {ip}:{tripod_cluster.METRICS_PORT}
"""

    def of_haproxy(self, backends):
        servers = "\n".join(f"  server backend-{n} {address} check" for n, address in enumerate(backends, 1))
        return f"""global
  maxconn {CONNECTIONS_MAX}
defaults
  mode tcp
  option splice-auto
  timeout connect 2s
  timeout client 1h
  timeout server 1h
listen api
  bind {self.address}
  balance leastconn
{servers}
"""

    def __enter__(self):
        self.start()
        tripod_cluster.wait_for(f"{self.side} answers", lambda: load("once", "connect", self.address, ["--operations=1"]), 20)
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def used(self):
        pid = self.pid()
        if not pid:
            raise tripod_cluster.ClusterError(f"{self.side} ended: {self.log_tail()}")
        return cpu_seconds(pid), tripod_cluster.resident_bytes_of(pid)


def load(what, kind, address, arguments, used=lambda: (0, 0), launcher=()):
    """(the generator's figures, CPU seconds of the balancer, its bytes when measuring began)"""
    command = [*launcher, tripod_cluster.program("balancer-load"), kind, "--endpoints", address, *arguments]
    result, before, after = run_generator(what, command, used)
    return result, after[0] - before[0], before[1]


def figures_of(balancer, options, launcher, direct):
    """One row of the table: all loads, one after the other."""
    def run(kind, *arguments):
        return load(kind, kind, balancer.address, arguments, balancer.used, launcher)

    seconds = f"--seconds={options.seconds}"
    idle = balancer.used()[1]
    _, _, resident = run("hold", f"--clients={options.idle}", "--seconds=1")
    connect, connect_cpu, _ = run("connect", f"--clients={options.clients}", seconds)
    ask, ask_cpu, _ = run("ask", seconds)
    much, much_cpu, _ = run("ask", "--clients=2", f"--answer-bytes={ANSWER_BYTES}", seconds)
    gigabits = much["operations"] * ANSWER_BYTES * 8 / 1e9
    return {"connections": connect["throughput"], "cpu_connection": connect_cpu * 1e6 / connect["operations"],
            "gigabits": gigabits / much["seconds"], "cpu_gigabit": much_cpu * 1000 / gigabits,
            "added_p50": (ask["p50_ms"] - direct["p50_ms"]) * 1000, "added_p99": (ask["p99_ms"] - direct["p99_ms"]) * 1000,
            "cpu_request": ask_cpu * 1e6 / ask["operations"],
            "memory": (resident - idle) / options.idle / 1024, "resident": resident / 2**20}


def arguments():
    parser = argparse.ArgumentParser(prog="tools/bench balancer", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3, help="of each load")
    parser.add_argument("--clients", type=int, default=32, help="that make connections")
    parser.add_argument("--idle", type=int, default=2000, help="connections whose memory is measured")
    parser.add_argument("--first", action="store_true", help="all run before everything else on the machine (SCHED_FIFO)")
    parser.add_argument("--dir", default=tripod_cluster.ROOT / "build/bench")
    parser.add_argument("--write", action="store_true", help=bench_page.HELP)
    options = parser.parse_args()
    for name in ("rounds", "seconds", "clients", "idle"):
        if getattr(options, name) < 1:
            parser.error(f"--{name}: at least 1 is expected")
    return options


def version_of_haproxy():
    shown = subprocess.run([tripod_cluster.peer("haproxy"), "-v"], capture_output=True, text=True, check=True)
    return shown.stdout.split()[2]


def main():
    options = arguments()
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    begin, load_average = datetime.datetime.now(datetime.UTC), os.getloadavg()[0]
    launcher = FIRST if options.first else []
    if options.first:  # this program reads the clocks in time
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(2))
    table = Table(SIDES, "TCP", "clients", COLUMNS)
    prefix = tripod_cluster.free_subnet()
    with contextlib.ExitStack() as cleanups:
        backends = Backends(prefix, launcher)
        cleanups.callback(backends.end)
        for number, side in in_turn(SIDES, options.rounds):
            direct, _, _ = load("direct", "ask", backends.addresses[0], [f"--seconds={options.seconds}"], launcher=launcher)
            with Balancer(side, options.dir, prefix, backends.addresses, launcher) as balancer:
                figures = figures_of(balancer, options, launcher, direct)
            table.add(f"{options.clients}", side, figures)
            note(f"  round {number} {side:8} " + ", ".join(f"{title}: {form.format(figures[name])}" for title, name, form in COLUMNS))
    text = (f"{begin:%Y-%m-%d %H:%M} UTC, {platform.machine()}, {os.cpu_count()} cores, load average {load_average:.1f} before; HAProxy "
            f"{version_of_haproxy()}; clients, balancer and backends on one machine; medians of {options.rounds} rounds, {options.seconds} s "
            f"a load, {options.idle:,} idle connections.\n\n{table}")
    if options.write:
        bench_page.write("balancer", str(table), f"HAProxy {version_of_haproxy()}")
    print(text)


if __name__ == "__main__":
    try:
        main()
    except tripod_cluster.ClusterError as error:
        sys.exit(f"tools/bench: {error}")
    except KeyboardInterrupt:
        sys.exit("tools/bench: interrupted")
