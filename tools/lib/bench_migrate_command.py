"""`tripod export` and `tripod import` of one claim, beside tar through `kubectl exec`. The board runs on this machine, in a network namespace.
Needs root, and three times the size on the disk."""

import argparse
import collections
import contextlib
import os
import shutil
import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import bench_page
from bench_table import note
from project import use_fixtures

use_fixtures()

import transfer_lab  # noqa: E402
from harness import peer, run  # noqa: E402
from pod_machines import PodMachines  # noqa: E402
from transfer_lab import NAMESPACE  # noqa: E402

FILE_MIB = 4
LINKS = {"unlimited": None, "1 Gbit/s": "1gbit"}


class Sample(NamedTuple):
    seconds: float
    memory_kib: int


def measure(lab: PodMachines, *command: object) -> Sample:
    os.sync()
    began = time.monotonic()
    done = run([peer("busybox"), "time", "-f", "%M", *command], env=lab.environment(), stdin="", timeout=3000)
    return Sample(time.monotonic() - began, int(done.err.split()[-1]))


@contextlib.contextmanager
def limited_link(lab: PodMachines, rate: str | None) -> Iterator[None]:
    board = lab.network.names[0]
    with contextlib.ExitStack() as cleanups:
        for tc, device in ((["tc"], f"{board}o"), (["tc", "-n", board], "eth0")) if rate else ():
            run([*tc, "qdisc", "add", "dev", device, "root", "tbf", "rate", rate, "burst", "512kb", "latency", "20ms"])
            cleanups.callback(run, [*tc, "qdisc", "delete", "dev", device, "root"])
        yield


def round_trips(lab: PodMachines) -> Iterator[tuple[str, Sample]]:
    """By hand, only the copy and its sync count: the pod runs already. tripod's commands count as a whole."""
    archive, folder = lab.folder / "data.tar", lab.folder / "export"

    def by_hand(script: str) -> Sample:
        return measure(lab, shutil.which("sh"), "-ec", f'"$1" -n {NAMESPACE} exec {script}', "sh", peer("kubectl-1.32"), archive)
    transfer_lab.start_shell(lab)
    yield "export by hand", by_hand('shell -- tar -C /data -cf - . >"$2"; sync "$2"')
    for file in transfer_lab.claim_folder(lab).iterdir():
        file.unlink()
    yield "import by hand", by_hand('-i shell -- sh -ec "tar -C /data -xf -; sync -f /data" <"$2"')
    archive.unlink()
    transfer_lab.stop_shell(lab)
    yield "export", measure(lab, lab.binary, "export", folder, "--namespace", NAMESPACE, "--yes")
    transfer_lab.delete_claim(lab)
    yield "import", measure(lab, lab.binary, "import", folder, "--yes")
    shutil.rmtree(folder)


def compare(lab: PodMachines, mib: int, link: str, rounds: int) -> Iterator[str]:
    def checksums() -> str:
        return str(run(["sh", "-ec", 'cd "$1"; cksum *', "sh", transfer_lab.claim_folder(lab)]).out)
    transfer_lab.start_shell(lab)
    data = transfer_lab.claim_folder(lab)
    for number in range(len(list(data.iterdir())), mib // FILE_MIB):
        (data / str(number)).write_bytes(os.urandom(FILE_MIB << 20))
    before, samples = checksums(), collections.defaultdict(list)
    with limited_link(lab, LINKS[link]):
        for _ in range(rounds):
            for name, sample in round_trips(lab):
                note(f"  {mib} MiB, {link}, {name}: {sample.seconds:.2f} s")
                samples[name].append(sample)
    assert checksums() == before, "the files have changed"
    for command in ("export", "import"):
        sides = samples[command], samples[f"{command} by hand"]
        ours, theirs = (statistics.median(each.seconds for each in side) for side in sides)
        memory = " / ".join(str(max(each.memory_kib for each in side) >> 10) for side in sides)
        yield f"| {mib:,} MiB | {link} | `{command}` | {ours:.1f} s | {theirs:.1f} s | {ours / theirs:.2f} | {memory} MiB |"


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench migrate", description=__doc__)
    parser.add_argument("--mib", type=int, default=2048, help="the size of the claim; a first run has an eighth of it")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--write", action="store_true", help=bench_page.HELP)
    options = parser.parse_args()
    if options.mib < 8 * FILE_MIB or options.rounds < 1:
        parser.error(f"expected at least {8 * FILE_MIB} MiB and one round")
    lines = ["| claim | link | command | tripod | tar and kubectl | ratio | peak memory, tripod / kubectl |", "|---|---|---|---|---|---|---|"]
    with (tempfile.TemporaryDirectory(prefix="tripod-bench-migrate-") as folder, transfer_lab.PLACE.cluster(Path(folder), "release", {}) as lab,
          contextlib.ExitStack() as cleanups):
        cleanups.callback(lab.destroy)
        lab.prepare()
        transfer_lab.start(lab)
        for mib, link in ((options.mib // 8, "unlimited"), *((options.mib, link) for link in LINKS)):
            lines += compare(lab, mib, link, options.rounds)
    print(*lines, sep="\n")
    if options.write:
        bench_page.write("migrate", "\n".join(lines), f"random data in files of {FILE_MIB} MiB")


if __name__ == "__main__":
    main()
