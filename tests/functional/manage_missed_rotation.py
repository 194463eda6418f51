"""A worker that was removed for a CA rotation comes back by the steps that `board replace` prints."""

import re

from harness import run
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place

PLACE, CLUSTER, SECONDS_MAX = Place(2, ("crun",)), False, 300


def test_the_printed_steps_bring_it_back_with_its_volumes(t):
    lab, worker = t.cluster, t.cluster.boards[1]
    allow_kubelets(lab)
    lab.insert_blank(1, 2)
    lab.wait_discovered(2)
    lab.tripod("adopt", "--dir", lab.home, "--with", f"{lab.address(1)},{lab.address(2)}", "--workers=1", "--yes",
               f"kubelet.cgroup-root={cgroup_root()}")
    (worker.data / "volumes").mkdir(exist_ok=True)
    (worker.data / "volumes/photo").write_text("kept")
    lab.cut_power(2)
    lab.tripod("board", "remove", "board-2")
    lab.tripod("certs", "rotate", "--yes")
    lab.tripod("certs", "rotate", "--finish", "--yes")
    lab.power_on(2)
    lab.wait_discovered(2, None)
    advice = lab.refused("has missed a CA rotation", "board", "replace", "board-2", "--yes").err
    service = {"systemctl stop tripod": worker.stop, "systemctl start tripod": worker.start}
    for step in re.findall(r"keeps its volumes: (.+)", advice)[0].split("; "):
        if step in service:
            service[step]()
        else:
            run([*lab.network.launcher(1), "unshare", f"--root={worker.root}", "--mount", "--mount-proc", "/bin/sh", "-c", f"PATH=/bin; {step}"],
                stdin="yes\n")
    lab.wait_discovered(1)
    assert "is a worker and ready" in lab.tripod("board", "replace", "board-2", "--yes").out
    assert (worker.data / "volumes/photo").read_text() == "kept"
