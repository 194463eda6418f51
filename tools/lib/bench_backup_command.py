"""A board's backup of a local-path claim, beside restic run by hand on the same files. Both go to rclone's REST server on this machine.
The ratios are to restic by hand with `check` and `forget --prune`. In the first rounds all backups stay, and in each later one the oldest
expires. With --sparse, restores of sparse files are measured instead. Needs root and conda-forge, and four times the size on the disk."""

import argparse
import concurrent.futures
import contextlib
import itertools
import os
import random
import re
import shlex
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import bench_page
from project import use_fixtures

use_fixtures()

import claim_folders  # noqa: E402
from harness import peer, run, tripod_cluster  # noqa: E402
from managed_lab import Machines, Place  # noqa: E402

PORT, PASSPHRASE = 8000, "a b"
SIDES = ("`restic backup` by hand", "by hand with `check` and `forget --prune`", "`tripod backup --now`")


class Sample(NamedTuple):
    seconds: float
    sent_bytes: int
    memory_bytes: int
    has_forgotten: bool


def restic_memory_bytes() -> int:
    """What this benchmark's restic, and a job of tripod, have resident without files that can be dropped."""
    total = 0
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            words = (process / "cmdline").read_bytes().split(b"\0")
            if words[0].endswith(b"restic") or b"backup-job" in words:
                total += 1024 * sum(map(int, re.findall(r"RssAnon:\s+(\d+)", (process / "status").read_text())))
                # Packs wait for their upload in deleted files, which a board has in memory.
                total += sum(file.stat().st_size for file in (process / "fd").iterdir() if "restic-temp-pack" in os.readlink(file))
    return total


def measure(repository: Path, work: Callable[[], object]) -> Sample:
    def files() -> dict[Path, int]:
        return {path: path.stat().st_size for path in repository.rglob("*") if path.is_file()}

    def timed() -> float:
        began = time.monotonic()
        work()
        return time.monotonic() - began
    before, memory = files(), 0
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        seconds = thread.submit(timed)
        while not seconds.done():
            memory = max(memory, restic_memory_bytes())
            time.sleep(0.1)
    return Sample(seconds.result(), sum(size for path, size in files().items() if path not in before), memory,
                  any(path.parent.name == "snapshots" and not path.exists() for path in before))


@contextlib.contextmanager
def board_with_server(folder: Path, preset: str) -> Iterator[Machines]:
    with Place(1, ("restic", "rclone")).cluster(folder, preset, {}) as lab, contextlib.ExitStack() as cleanups:
        cleanups.callback(lab.destroy)
        lab.binary = tripod_cluster.program("tripod", preset)
        lab.prepare()
        board = lab.boards[0]
        claim_folders.install_restic(lab)
        lab.insert_blank(1)
        lab.wait_discovered(1)
        lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes")
        lab.cut_power(1)
        mounts = ((folder / "volumes", board.data / "volumes"), (folder / "cache", board.data / "restic-cache"),
                  (Path("/sys/fs/cgroup"), board.root / "sys/fs/cgroup"))
        for source, point in mounts:
            for each in (source, point):
                each.mkdir(parents=True, exist_ok=True)
        run(["mount", "--bind", *mounts[0]])
        # In the board's own mount namespace, so that deleting the folder cannot reach this machine's control groups.
        script = "".join(shlex.join(["mount", "--rbind", str(source), str(point)]) + " && " for source, point in mounts[1:])
        board.command = ["unshare", "--mount", "sh", "-c", script + 'exec "$@"', "sh", *board.command]
        lab.power_on(1)
        lab.wait_healthy()
        (folder / "served").mkdir()
        server = cleanups.enter_context(subprocess.Popen(
            [peer("rclone"), "serve", "restic", folder / "served", "--addr", f"{lab.subnet}.1:{PORT}"], stderr=subprocess.DEVNULL))
        cleanups.callback(server.kill)
        yield lab


def compare(folder: Path, empty_repository: Path, count: int, preset: str, options: argparse.Namespace) -> Iterator[str]:
    with board_with_server(folder, preset) as lab:
        data, passphrase = claim_folders.add_claim(lab, "data", lab.boards[0]), folder / "passphrase"
        files, size = [data / f"{number // 100}/{number}" for number in range(count)], (options.mib << 20) // count
        for file in files:
            file.parent.mkdir(exist_ok=True)
            file.write_bytes(os.urandom(size))
        passphrase.write_text(PASSPHRASE)
        server = f"rest:http://{lab.subnet}.1:{PORT}"
        keep = 1 + options.rounds

        def restic(repository: int, *words: object) -> None:
            run([peer("restic"), "-r", f"{server}/{repository}", "-p", passphrase, "--cache-dir", folder / "own-cache", *words], timeout=3000)

        def with_upkeep() -> None:
            for words in (("backup", data), ("check", "--read-data-subset=1/30"), ("forget", f"--keep-last={keep}", "--prune")):
                restic(1, *words)

        def first_scheduled() -> None:
            lab.tripod("config", "set", f"backup.target=restic:{server}/2", f"backup.passphrase-file=@{passphrase}",
                       f"backup.retention={keep}", *(f"backup.restic-keep-{period}=0" for period in ("daily", "weekly", "monthly")))
            lab.until("the first backup", lambda: lab.status()["lastBackup"])
        lab.timeout = 3000
        for repository in range(len(SIDES)):
            shutil.copytree(empty_repository, folder / f"served/{repository}")
        sides = [lambda: restic(0, "backup", data), with_upkeep, lambda: lab.tripod("backup", "--now")]
        first = [measure(folder / f"served/{n}", work) for n, work in enumerate([*sides[:2], first_scheduled])]
        rounds = []
        for expires in [False] * options.rounds + [True] * options.rounds:
            for file in random.sample(files, count // 100):
                file.write_bytes(os.urandom(size))
            os.sync()
            rounds.append([measure(folder / f"served/{n}", work) for n, work in enumerate(sides)])
            if any(each.has_forgotten != expires for each in rounds[-1][1:]):
                raise SystemExit(f"tools/bench: expected that {'a' if expires else 'no'} backup expires in round {len(rounds)}")
        cases = rounds[:options.rounds], rounds[options.rounds:]
        medians = [[statistics.median(each.seconds for each in samples) for samples in zip(*case)] for case in cases]
        names = (*SIDES[:2], f"{SIDES[2]}, {preset}") if options.against else SIDES
        for side, name in enumerate(names):
            sent = statistics.median(each[side].sent_bytes for each in cases[0])
            times = " | ".join(f"{seconds[side]:.1f} s | {seconds[side] / seconds[1]:.2f}" for seconds in medians)
            memory = max(each[side].memory_bytes for each in (first, *rounds))
            yield f"| {count:,} | {name} | {100 * sent / (count * size):.2f} % | {times} | {memory >> 20} MiB |"


def compare_sparse_restores(folder: Path, empty_repository: Path, options: argparse.Namespace) -> Iterator[str]:
    with board_with_server(folder, options.preset) as lab:
        data, passphrase = claim_folders.add_claim(lab, "data", lab.boards[0]), folder / "passphrase"
        passphrase.write_text(PASSPHRASE)
        shutil.copytree(empty_repository, folder / "served/sparse")
        repository = f"rest:http://{lab.subnet}.1:{PORT}/sparse"
        lab.tripod("config", "set", f"backup.target=restic:{repository}", f"backup.passphrase-file=@{passphrase}",
                   "backup.restic-disk-mib-per-second=0")  # as by hand
        restic = [peer("restic"), "-r", repository, "-p", passphrase, "--no-cache"]

        def by_hand() -> None:
            target = tempfile.mkdtemp(dir=folder)
            run([*restic, "restore", "--sparse", "--target", target, "--path=/run/tripod-claims/default/data", "latest"], timeout=3000)
            run(["sync", "--file-system", target])
        for count in (100, 1000):
            for number in range(count):
                (data / str(number)).write_bytes(os.urandom(8192))
                os.truncate(data / str(number), 1 << 20)
            lab.tripod("backup", "--now")
            sides = (by_hand, lambda: lab.tripod("volume", "restore", "default/data", "--yes"))
            rounds = [[measure(folder / "served", work).seconds for work in sides] for _ in range(options.rounds)]
            plain, own = (statistics.median(each[side] for each in rounds) for side in (0, 1))
            yield f"| {count:,} | {plain:.1f} s | {own:.1f} s | {own / plain:.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench backup", description=__doc__)
    parser.add_argument("--mib", type=int, default=2048, help="the size of the claim")
    parser.add_argument("--files", type=int, default=10_000, help="their number; a second run has ten times as many")
    parser.add_argument("--rounds", type=int, default=3, help="for each of the two cases; in a round, 1 %% of the files get new content")
    parser.add_argument("--preset", default="release", help="the build to measure, build/PRESET/firmware/tripod")
    parser.add_argument("--against", metavar="PRESET", help="another build, which is measured first, with its own runs by hand")
    parser.add_argument("--sparse", action="store_true", help="measure restores of sparse files instead")
    parser.add_argument("--write", action="store_true", help=bench_page.HELP)
    options = parser.parse_args()
    presets = [options.against, options.preset] if options.against else [options.preset]
    for preset in presets:
        if not tripod_cluster.program("tripod", preset).exists():
            parser.error(f"there is no build/{preset}/firmware/tripod")
    lines = ["| files | | sent | no backup expires | ratio | one expires | ratio | peak memory |", "|---|---|---|---|---|---|---|---|"]
    with tempfile.TemporaryDirectory(prefix="tripod-bench-backup-") as empty:
        # restic chooses the cost of a new key by a short measurement. So all sides get the same key.
        run([peer("restic"), "--no-cache", "-r", empty, "init"], env={"RESTIC_PASSWORD": PASSPHRASE})
        if options.sparse:
            lines = ["| files | `restic restore --sparse` and `sync` | `tripod volume restore` | ratio |", "|---|---|---|---|"]
            with tempfile.TemporaryDirectory(prefix="tripod-bench-backup-") as folder:
                lines += compare_sparse_restores(Path(folder), Path(empty), options)
        else:
            for count, preset in itertools.product((options.files, 10 * options.files), presets):
                with tempfile.TemporaryDirectory(prefix="tripod-bench-backup-") as folder:
                    lines += compare(Path(folder), Path(empty), count, preset, options)
    print(*lines, sep="\n")
    if options.write and options.sparse:
        bench_page.write("backup", "\n".join(lines), f"files of 1 MiB with 8 KiB of data; medians of {options.rounds} rounds", section="sparse")
    elif options.write:
        bench_page.write("backup", "\n".join(lines),
                         f"{options.mib:,} MiB of random data; {1 + options.rounds} backups are kept; medians of {options.rounds} rounds")


if __name__ == "__main__":
    main()
