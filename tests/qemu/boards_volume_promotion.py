"""`tripod volume promote` on three emulated boards: a volume goes on from its stale copy. The tests build on each other."""

import volume_lab
from cluster_checks import cut_power
from volume_lab import TIMEOUT, lab_of

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200
OPTIONS = volume_lab.options()
CHECKSUMS = "cd /data; md5sum *"


def write(lab, name):
    return lab.shell("app-0", f"head -c 1000000 /dev/urandom > /data/{name}; sync; {CHECKSUMS}")


def wait_state_on_survivors(lab, state):
    survivors = [api for board, api in lab.apis.items() if board not in lab.away]
    lab.until(f"the volume is {state}", lambda: all(
        [volume["state"] for volume in api.get("/tripod/v1/volumes")[1].get("volumes", [])] == [state] for api in survivors))


def lose_the_current_copy(t, lab):
    """Returns the board that is off, and the one with the stale copy."""
    primary, replica = lab.wait_state("data")
    lab.away.add(replica)
    replica.pull_cable()
    t.eventually("the primary writes alone", lambda: write(lab, "given-up"), TIMEOUT, 1)
    cut_power(t, [primary])
    replica.pull_cable(False)
    lab.away = {primary}
    wait_state_on_survivors(lab, "Unavailable")
    return primary, replica


def promote(lab):
    lab.until("status names the command", lambda: "tripod volume promote default/data" in lab.tripod("status", check=False).out)
    lab.tripod("volume", "promote", "default/data", stdin="yes\n")


def test_an_unavailable_volume_goes_on_and_the_newer_copy_follows_it(t):
    lab = lab_of(t)
    lab.claim("data", "16Mi")
    lab.start_set("app", lab.pod_spec("exec sleep 1d", ["data"]))
    lab.wait_state("data")
    on_both = write(lab, "first")
    newer, stale = lose_the_current_copy(t, lab)
    promote(lab)
    assert lab.wait_running("app-0", not_on=newer) is stale
    assert lab.shell("app-0", CHECKSUMS) == on_both
    write(lab, "second")
    lab.power_on(newer)
    lab.wait_boards()
    assert lab.wait_state("data") == [stale, newer]


def test_a_lost_volume_goes_on_and_gets_a_second_copy(t):
    """From the copy that the test before has overwritten."""
    lab = lab_of(t)
    on_both = lab.shell("app-0", CHECKSUMS)
    assert on_both.split()[1::2] == ["first", "second"]
    lost, stale = lose_the_current_copy(t, lab)
    t.eventually("the board is removed", lambda: lab.tripod("board", "remove", lost.name, "--force"), TIMEOUT, 2)
    wait_state_on_survivors(lab, "Lost")
    promote(lab)
    assert lab.wait_running("app-0", not_on=lost) is stale
    assert lab.shell("app-0", CHECKSUMS) == on_both
    lab.scale("app", 0)
    lab.check_copies("data")
