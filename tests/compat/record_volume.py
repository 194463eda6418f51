#!/usr/bin/env python3
"""Records a replicated volume of a release's x86-64 binary on three emulated boards, as volumes/COMMIT.json: its record in etcd, the one
beside its copy, the copy's files, and what the API said of it. Needs root."""

import argparse
import dataclasses
import json
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path += [str(Path(__file__).resolve().parents[1] / folder) for folder in ("functional", "qemu")]

import released_board  # noqa: E402
import volume_lab  # noqa: E402
from emulated_boards import EmulatedCluster  # noqa: E402
from harness import Harness, peer  # noqa: E402


def record(t):
    lab = volume_lab.lab_of(t)
    lab.claim("data", "32Mi")
    lab.start_set("app", lab.pod_spec("exec sleep 1d", ["data"]))
    primary, _ = lab.wait_state("data")
    volume = lab.volumes()["data"]
    folder = f"/proc/1/root/var/lib/tripod/replicated/{volume['name']}"
    files = lab.host_shell(primary, f"cd {folder}; stat -c '%n %s' *").splitlines()
    return {"listed": volume,
            "inEtcd": t.etcdctl("get", f"/tripod/volumes/{volume['name']}", "--print-value-only", "--command-timeout=60s").out.strip(),
            "besideCopy": lab.host_shell(primary, f"cat {folder}/record.json"),
            "fileBytes": {name: int(size) for name, size in map(str.split, files)}}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("binary", type=lambda text: Path(text).resolve())
    options = parser.parse_args()
    peer("etcdctl")  # the lab has no route to fetch it
    with tempfile.TemporaryDirectory() as folder:
        cluster = EmulatedCluster(Path(folder, "cluster"), options=dataclasses.replace(volume_lab.options(), binaries={"release": options.binary}))
        try:
            recorded = record(Harness(cluster, folder))
        finally:
            cluster.cleanups.close()
            cluster.destroy()
    (released_board.HERE / f"volumes/{options.commit}.json").write_text(json.dumps(recorded, indent=1) + "\n")


if __name__ == "__main__":
    main()
