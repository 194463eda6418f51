"""A recorder fills its claim on a board whose `eviction-hard` is lower than the default."""

import time

from pod_features import PATIENCE as TIMEOUT
from pod_lab import apply, fresh_namespace, pod, status, wait_phase
from pod_volumes import claim, with_volume
from small_machine import SmallBoards

PLACE = SmallBoards(1, disk_bytes=2 << 30)
OVERRIDES = {("kubelet", "eviction-hard"): "nodefs.available<5%"}
POLLS_SECONDS = 5  # the node looks at its disk once a second, and evicts a pod every three


def test_a_full_claim_evicts_no_other_pod(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("web", "exec sleep 1000"), with_volume("recorder", "exec sleep 1000", claim(t, name_space, "recordings")))
    for name in ("web", "recorder"):
        wait_phase(t, name_space, name, "Running")

    def leave_free(percent):
        t.kubectl("exec", "recorder", "-n", name_space, "--", "sh", "-ec",
                  f'set -- $(stat -f -c "%a %b %S" /v); fallocate -l $((($1 - $2 * {percent} / 100) * $3)) /v/video-{percent}')

    def has_pressure():
        return t.kubectl("get", "nodes", "-o", 'jsonpath={.items[0].status.conditions[?(@.type=="DiskPressure")].status}').out == "True"
    leave_free(9)
    time.sleep(POLLS_SECONDS)
    assert not has_pressure()
    leave_free(4)
    t.eventually("the node reports disk pressure", has_pressure, TIMEOUT)
    time.sleep(POLLS_SECONDS)
    assert [status(t, name_space, name)["phase"] for name in ("web", "recorder")] == ["Running", "Running"]
