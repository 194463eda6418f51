"""tools/bench arm: how many instructions the arm64 binary executes in user space, without the crypto extensions (Pi 4) and with them (Pi 5).
These are counts under qemu-user, not times."""

import argparse
import contextlib
import http.client
import json
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import project

project.use_fixtures()
import bench_page  # noqa: E402
import image_files  # noqa: E402
import netlab  # noqa: E402
from bench_members import run_generator  # noqa: E402
from bench_table import Table, note  # noqa: E402
from cipher_relay import relay  # noqa: E402
from cluster_command import settings  # noqa: E402
from cluster_console import CONSOLE_PORT  # noqa: E402
from instruction_counter import PROCESSORS, CountedProgram, Processor, build_plugin  # noqa: E402
from supervised_cluster import SupervisedBoard, SupervisedCluster  # noqa: E402
from tripod_cluster import API_PORT, ClusterError, Unavailable, free_subnet, https_get, peer, program, wait_for  # noqa: E402

PODS, HANDSHAKES, LISTS, LAYER_BYTES, FILE_BYTES = 200, 11, 5, 8 << 20, 64 << 10
SETTLE_SECONDS, REGISTRY_PORT = 10, 5000
SETTINGS = {("etcd", "election-timeout"): "3000"}  # the emulator stalls while it translates new code
MILLION = 1e6


class Figure(NamedTuple):
    what: str
    instructions: float
    peer: str  # the other end of the connections
    ciphers: set[str]


def output_of(*command: str | Path) -> bytes:
    done = subprocess.run(command, capture_output=True, timeout=300)
    expect(done.returncode == 0, f"{' '.join(map(str, command))}: exit code {done.returncode}: {done.stderr.decode()}")
    return done.stdout


def expect(condition: bool, failure: str) -> None:
    if not condition:
        raise ClusterError(failure)


class Boards:
    """Three supervised boards whose processes are counted. The commands that set them up are this machine's own build."""

    def __init__(self, folder: Path, preset: str, processor: Processor, plugin: Path) -> None:
        subnet = free_subnet()
        self.processor = processor
        self.cluster = SupervisedCluster(folder, [f"{subnet}{n}" for n in (11, 12, 13)], overrides=settings(folder) | SETTINGS)
        self.cluster.prepare()
        self.programs = {board: CountedProgram(folder / f"tripod-{board.number}", program("tripod", preset), processor, plugin)
                         for board in self.cluster.boards}
        self.idle_rates = dict.fromkeys(self.programs, 0.0)  # instructions a second
        for board, counted in self.programs.items():
            board.command[0] = str(counted.path)

    def leader(self) -> SupervisedBoard:
        leaders = [board for board in self.programs if self.cluster.alive(board) and board.leads_etcd()]
        expect(len(leaders) == 1, "etcd has no leader")
        return leaders[0]

    @contextlib.contextmanager
    def idling(self) -> Iterator[None]:
        began, before = time.monotonic(), {board: counted.counts().all for board, counted in self.programs.items()}
        yield
        self.idle_rates = {board: (counted.counts().all - before[board]) / (time.monotonic() - began) for board, counted in self.programs.items()}

    def work(self, *boards: SupervisedBoard) -> float:
        """The difference of two readings is what the boards have executed beyond their idle rate."""
        return sum(self.programs[board].counts().all - self.idle_rates[board] * time.monotonic() for board in boards)


def creates(boards: Boards, leader: SupervisedBoard) -> Iterator[Figure]:
    pki = boards.cluster.pki
    with relay(leader.address, API_PORT) as (endpoint, ciphers):
        command = [program("api-load"), "create", f"--operations={PODS}", f"--pods={PODS}", "--clients=1", "--shape=chart", "--seconds=60",
                   f"--endpoints={endpoint}", f"--cacert={pki}/ca.crt", f"--cert={pki}/admin.crt", f"--key={pki}/admin.key"]
        result, before, after = run_generator("create", command, lambda: boards.work(*boards.programs))
    yield Figure("a chart pod's create, on three boards together, millions", (after - before) / result["operations"] / MILLION, "api-load", ciphers)


def reads(boards: Boards, leader: SupervisedBoard) -> Iterator[Figure]:
    with relay(leader.address, API_PORT) as (endpoint, ciphers):
        def get(path: str, *flags: str) -> tuple[float, bytes]:
            before = boards.work(leader)
            body = output_of(peer("kubectl"), "--kubeconfig", leader.kubeconfig, f"--server=https://{endpoint}", "get", "--raw", path, *flags)
            return boards.work(leader) - before, body

        def list_pods(*flags: str) -> tuple[float, int]:
            work, body = get("/api/v1/namespaces/api-load/pods", *flags)
            expect(len(json.loads(body)["items"]) == PODS, "a list lacks pods")
            return work - handshake, len(body)

        handshake = statistics.median(get("/livez/ping")[0] for _ in range(HANDSHAKES))
        yield Figure("a handshake with kubectl and a small request, millions", handshake / MILLION, "kubectl", ciphers)
        yield Figure(f"the first list of {PODS} pods, with gzip, millions", list_pods()[0] / MILLION, "kubectl", ciphers)
        yield Figure("the same list again, millions", statistics.median(list_pods()[0] for _ in range(LISTS)) / MILLION, "kubectl", ciphers)
        plain = [list_pods("--disable-compression") for _ in range(LISTS)]
        yield Figure("a byte served to kubectl, without gzip", statistics.median(work / size for work, size in plain), "kubectl", ciphers)


@contextlib.contextmanager
def registry_beside(board: SupervisedBoard) -> Iterator[image_files.Registry]:
    config, keys, tls = board.data / "registry.json", board.pki / board.name, board.cluster.tls()
    config.write_text(json.dumps({
        "version": 0.1, "storage": {"inmemory": {}},
        "http": {"addr": f"{board.address}:{REGISTRY_PORT}", "tls": {"certificate": f"{keys}/apiserver.crt", "key": f"{keys}/apiserver.key"}}}))
    with subprocess.Popen([peer("registry"), "serve", config], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            wait_for("the registry answers", lambda: https_get(board.address, REGISTRY_PORT, "/v2/", tls, 5), 30)
            registry = image_files.Registry(board.address, REGISTRY_PORT)
            registry.connection = http.client.HTTPSConnection(board.address, REGISTRY_PORT, timeout=60, context=tls)
            yield registry
        finally:
            server.kill()


def pulls(boards: Boards, board: SupervisedBoard) -> Iterator[Figure]:
    """The difference between a large image and a small one leaves out the program's start and the handshakes."""
    counted, content = boards.programs[board], Path(peer("kubectl-1.32")).read_bytes()
    with registry_beside(board) as registry, relay(board.address, REGISTRY_PORT) as (endpoint, ciphers):
        def pull(size: int) -> tuple[int, int]:
            files = [image_files.entry(f"usr/lib/{start:09}", content[start:start + FILE_BYTES]) for start in range(0, size, FILE_BYTES)]
            image, store = image_files.Image([image_files.tar(files)], architecture="arm64"), board.data / f"images-{size}"
            registry.push("bench", image, str(size))
            before = counted.counts("image").all
            output_of(counted.path, "image", "pull", f"{endpoint}/bench:{size}", "--registry", f"{endpoint}=https://{endpoint}",
                      "--cacert", board.pki / "ca.crt", "--dir", store)
            expect(b"".join(file.read_bytes() for file in sorted(store.glob("layers/*/usr/lib/*"))) == content[:size], "a pulled image differs")
            return counted.counts("image").all - before, len(image.packed[0])

        (small, small_bytes), (large, large_bytes) = pull(FILE_BYTES), pull(LAYER_BYTES)
    per_mib = (large - small) / (large_bytes - small_bytes) * 2**20
    yield Figure("a downloaded MiB of an image pull, millions", per_mib / MILLION, "the registry", ciphers)


def logins(boards: Boards, board: SupervisedBoard) -> Iterator[Figure]:
    password = json.loads(output_of(boards.cluster.binary, "console", "enable", "--kubeconfig", boards.cluster.admin_conf, "-o=json"))["password"]
    tls = ssl.create_default_context(cadata="".join(file.read_text() for file in (board.pki / "ca.crt", *board.pki.glob("local-ca.crt"))))
    host = f"{board.address}:{CONSOLE_PORT}"
    with (relay(board.address, CONSOLE_PORT) as (endpoint, ciphers),
          contextlib.closing(http.client.HTTPSConnection(endpoint, timeout=300, context=tls)) as connection):
        connection.connect()  # starts the console's process
        before = boards.work(board)
        connection.request("POST", "/api/login", json.dumps({"password": password}), {"Host": host, "Origin": f"https://{host}"})
        answer = json.load(connection.getresponse())
        expect("token" in answer, f"the login failed: {answer}")
        yield Figure("a login to the console, millions", (boards.work(board) - before) / MILLION, "the console's client", ciphers)


def figures_of(boards: Boards, leader: SupervisedBoard) -> Iterator[Figure]:
    yield Figure("an idle minute, on three boards together, millions", sum(boards.idle_rates.values()) * 60 / MILLION, "", set())
    for operations in (creates, reads, pulls, logins):
        yield from operations(boards, leader)
    expect(boards.leader() is leader, "etcd's leader has changed, which spoils the counts; the machine is too busy")
    crypto = sum(counted.counts().crypto for counted in boards.programs.values())
    expect(bool(crypto) == boards.processor.has_crypto, f"a {boards.processor.name} has executed {crypto:,} instructions of the crypto extensions")


def measure(preset: str, plugin: Path, idle_seconds: int) -> Iterator[tuple[Processor, Figure]]:
    """The clusters of both processors idle at the same time."""
    with tempfile.TemporaryDirectory(dir=plugin.parent) as folder, contextlib.ExitStack() as running:
        clusters = [Boards(Path(folder, processor.model), preset, processor, plugin) for processor in PROCESSORS]
        for boards in clusters:
            running.callback(boards.cluster.destroy)
            boards.cluster.start()
        for boards in clusters:
            boards.cluster.wait_ready(120)
        time.sleep(SETTLE_SECONDS)
        leaders = [boards.leader() for boards in clusters]
        with clusters[0].idling(), clusters[1].idling():
            time.sleep(idle_seconds)
        for boards, leader in zip(clusters, leaders):
            yield from ((boards.processor, figure) for figure in figures_of(boards, leader))
            boards.cluster.destroy()


def tables(presets: list[str], plugin: Path, idle_seconds: int) -> str:
    counts = Table(presets, "Instructions in user space (counts, not times)", "of", [(each.name, each.name, "{:,.1f}") for each in PROCESSORS])
    ciphers: dict[str, dict[str, set[str]]] = {}
    for preset in presets:
        for processor, figure in measure(preset, plugin, idle_seconds):
            note(f"  {preset}, {processor.name}: {figure.what}: {figure.instructions:,.2f} {' '.join(figure.ciphers)}")
            counts.add(figure.what, preset, {processor.name: figure.instructions})
            if figure.ciphers:
                ciphers.setdefault(f"{preset}, {processor.name}", {})[figure.peer] = figure.ciphers
    peers = list(next(iter(ciphers.values())))
    rows = [["cipher agreed with", *peers], ["---"] * (len(peers) + 1),
            *([side, *(", ".join(sorted(seen[name])) for name in peers)] for side, seen in ciphers.items())]
    return "\n".join([str(counts), "", *(f"| {' | '.join(row)} |" for row in rows)])


def is_arm64_program(file: Path) -> bool:
    return file.is_file() and file.read_bytes()[18:20] == b"\xb7\0"  # ELF's e_machine


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench arm", description=__doc__)
    parser.add_argument("--preset", default="aarch64", help="count build/PRESET/firmware/tripod; only the default, aarch64, is built first")
    parser.add_argument("--against", metavar="PRESET", help="also count another build, and print the ratios")
    parser.add_argument("--idle-seconds", type=int, default=60, metavar="N", help="for how long the idle boards are counted")
    parser.add_argument("--write", action="store_true", help=bench_page.HELP)
    options = parser.parse_args()
    if options.idle_seconds < 1:
        parser.error("--idle-seconds: at least 1 is expected")
    # The environment can make a preset stand for another build.
    presets = [program("tripod", preset).parents[1].name for preset in (options.preset, options.against) if preset]
    if len(set(presets)) < len(presets):
        parser.error("--against: another build than that of --preset is expected")
    if reason := netlab.why_not():
        raise ClusterError(reason)
    for preset in presets:
        if preset != "aarch64" and not is_arm64_program(program("tripod", preset)):
            parser.error(f"{program('tripod', preset)} is not an arm64 program")
    if "aarch64" in presets:
        subprocess.run([project.ROOT / "tools/build", "aarch64", "tripod"], check=True)
    with tempfile.TemporaryDirectory(prefix="tripod-bench-arm-") as folder, netlab.inside():
        netlab.ip("link", "set", "lo", "up")
        text = tables(presets, build_plugin(Path(folder)), options.idle_seconds)
    print(text)
    if options.write:
        bench_page.write("arm", text, "under qemu-user")


if __name__ == "__main__":
    try:
        main()
    except (ClusterError, Unavailable, RuntimeError, subprocess.SubprocessError) as error:
        sys.exit(f"tools/bench: {error}")
    except KeyboardInterrupt:
        sys.exit("tools/bench: interrupted")
