"""A recorder fills its claim on a board whose `eviction-hard` is lower than the default."""

import time

from pod_features import PATIENCE as TIMEOUT
from pod_lab import apply, fresh_namespace, pod, status, wait_phase
from pod_volumes import claim, with_volume
from small_machine import SmallBoards

DISK_BYTES = 2 << 30


class BoardWithVolumesOnItsDisk(SmallBoards):
    def cluster(self, folder, preset, overrides):
        return super().cluster(folder, preset, {("controller-manager", "local-volume-dir"): folder / "board-1/volumes",
                                                ("kubelet", "eviction-hard"): "nodefs.available<5%"})


PLACE = BoardWithVolumesOnItsDisk(1, disk_bytes=DISK_BYTES)
POLLS_SECONDS = 5  # the node looks at its disk once a second, and evicts a pod every three


def test_a_full_claim_evicts_no_other_pod(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("web", "exec sleep 1000"), with_volume("recorder", "exec sleep 1000", claim(t, name_space, "recordings")))
    for name in ("web", "recorder"):
        wait_phase(t, name_space, name, "Running")

    def leave_free(percent):
        shell = ("exec", "recorder", "-n", name_space, "--")
        free, total, block = map(int, t.kubectl(*shell, "stat", "-f", "-c", "%a %b %S", "/v").out.split())
        assert total * block <= DISK_BYTES, "the claim is on the disk of this machine, which must not be filled"
        t.kubectl(*shell, "fallocate", "-l", str((free - total * percent // 100) * block), f"/v/video-{percent}")

    def has_pressure():
        return t.kubectl("get", "nodes", "-o", 'jsonpath={.items[0].status.conditions[?(@.type=="DiskPressure")].status}').out == "True"
    leave_free(9)
    time.sleep(POLLS_SECONDS)
    assert not has_pressure()
    leave_free(4)
    t.eventually("the node reports disk pressure", has_pressure, TIMEOUT)
    time.sleep(POLLS_SECONDS)
    assert [status(t, name_space, name)["phase"] for name in ("web", "recorder")] == ["Running", "Running"]
