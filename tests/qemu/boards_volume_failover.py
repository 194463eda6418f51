"""A replicated volume fails over on three emulated boards, whose cards take time to flush and lose what they have not flushed."""

import re

from cluster_checks import cut_power
from harness import Skip
from project import HOST_ARCH

import volume_lab

CLUSTER, TEST_SECONDS_MAX = False, 900
OPTIONS = volume_lab.options(syncs=200)
# It prints a line's number once that line is synced.
WRITER = """[ -e /data/log ] && exec sleep 1d
for n in $(seq 100000); do
  echo $n | dd of=/data/log oflag=append conv=notrunc,fsync status=none && echo "<2>synced $n" > /dev/kmsg; sleep 0.2
done"""


def synced_lines(board):
    return [int(number) for number in re.findall(r"synced (\d+)\s", board.console_text())]


def test_the_pod_goes_on_elsewhere_with_every_synced_write(t):
    if HOST_ARCH != "amd64":
        raise Skip("the boards run the native build, as x86-64 machines")
    lab = volume_lab.lab_of(t)
    lab.claim("data", "16Mi")
    lab.start_set("app", lab.pod_spec(WRITER, ["data"], container={"securityContext": {"privileged": True}}))
    primary, replica = lab.wait_state("data")
    lab.until("the pod writes", lambda: len(synced_lines(primary)) >= 10)
    lab.away.add(primary)
    cut_power(t, [primary])
    last = synced_lines(primary)[-1]
    assert lab.wait_running("app-0", not_on=primary) is replica
    assert lab.shell("app-0", f"head -n {last} /data/log").split() == [str(number) for number in range(1, last + 1)]
    lab.shell("app-0", "echo more >> /data/log; sync")
    lab.wait_state("data", "Degraded")
