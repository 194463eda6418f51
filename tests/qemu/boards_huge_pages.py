"""A card of 1 GiB, whose kernel uses transparent huge pages always, holds the home lab's CRDs and ten pods.
Prints the memory of tripod's processes."""

import dataclasses
import re
import statistics
import time

from harness import Skip
from project import HOST_ARCH

import homelab_workload
import pod_steps
import volume_lab

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 900
OPTIONS = dataclasses.replace(volume_lab.options(), boards=("qemu-q35",), memory_mib=1024)  # below 512 MiB, the kernel turns them off
PROCESSES = {"process 1": r"(?m)^ *(1) ", "server": r"(?m)^ *(\d+) .* run --config", "shim": r"(?m)^ *(\d+) .* keep-containers",
             "monitor": r"(?m)^ *(\d+) .* monitor /"}  # in ps
RELEASE_SECONDS, SAMPLES = 30, 3  # the server gives free memory back that often, and khugepaged fills the gaps in between


class Lab(volume_lab.Lab):
    def wait_boards(self):
        self.until("the node is ready", lambda: any(map(pod_steps.is_ready, self.request("GET", "/api/v1/nodes")["items"])))
        self.until("pods have a service account", lambda: self.request("GET", "/api/v1/namespaces/default/serviceaccounts/default"))

    def on_board(self, script):
        return self.host_shell(self.cluster.board(1), script)

    def mib_in(self, path):
        return {name: int(kib) / 1024 for name, kib in re.findall(r"(\w+): +(\d+) kB", self.on_board(f"cat {path}"))}


def lab_of(t):
    if HOST_ARCH != "amd64":
        raise Skip("the board runs the native build, as an x86-64 machine")
    return volume_lab.lab_of(t, Lab)


def test_the_processes_of_tripod_have_no_huge_pages(t):
    definitions = list(homelab_workload.definitions())
    lab = lab_of(t)
    for path, definition in definitions:
        lab.request("POST", path, definition)
    for number in range(9):
        lab.start_pod(f"pod-{number}", lab.pod_spec("exec sleep 1d", []))
    assert "[always]" in lab.on_board("cat /sys/kernel/mm/transparent_hugepage/enabled")
    time.sleep(RELEASE_SECONDS)
    listing = lab.on_board("ps")
    pids = {name: re.search(pattern, listing)[1] for name, pattern in PROCESSES.items()}
    samples = {name: [] for name in PROCESSES}
    for _ in range(SAMPLES):
        time.sleep(RELEASE_SECONDS / SAMPLES)
        for name, pid in pids.items():
            samples[name].append(lab.mib_in(f"/proc/{pid}/smaps_rollup"))
    for name, taken in samples.items():
        pss, anonymous, huge = (statistics.mean(each[key] for each in taken) for key in ("Pss", "Anonymous", "AnonHugePages"))
        print(f"         {name}: {pss:.1f} MiB PSS, {anonymous:.1f} anonymous, {huge:.1f} in huge pages")
    print(f"         available: {lab.mib_in('/proc/meminfo')['MemAvailable']:.0f} MiB")
    assert not any(each["AnonHugePages"] for taken in samples.values() for each in taken)


def test_a_pod_gets_huge_pages(t):
    lab = lab_of(t)
    lab.start_pod("large", lab.pod_spec("dd if=/dev/zero bs=16M | sleep 1d", []))
    lab.until("its buffer has some", lambda: int(lab.shell("large", "grep AnonHugePages /proc/$(pidof dd)/smaps_rollup").split()[1]), 60)
