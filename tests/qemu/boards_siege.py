"""Another machine on the segment, without a certificate, attacks boards of 256 MiB as tests/functional/siege.py does. Clients beside
it are answered, the leader stays, and memory is back within a minute."""

import contextlib
import os
import re
import resource
import time

import attackers
import outside
import siege
from cluster_checks import state_of, wait_for_leader_placement
from emulated_boards import API_PORT, FORWARDED
from harness import Failure

ON_REQUEST = True
TEST_SECONDS_MAX = 900
# The strength, in multiples of what was seen to do harm to boards as processes.
TIMES = int(os.environ.get("TRIPOD_SIEGE_TIMES", "10"))
USUAL_SECONDS, SECONDS = 20, 30
# Attackers and emulated processors share the host's cores, where a handshake alone takes seconds.
SLOWER_MAX, FLOOR_SECONDS, TIMEOUT_SECONDS = 5, 10, 30
RESIDENT_MIB_MAX, GROWN_MIB_MAX = 64, 8


def kubelet(t, board):
    """Its certificate is good from this second on, which the board's clock may have yet to reach."""
    heartbeats = outside.Heartbeats(t, board.address, TIMEOUT_SECONDS)
    return heartbeats if heartbeats.beat() == 200 else None


class Bystanders(outside.Bystanders):
    def __init__(self, t, board):
        heartbeats = t.eventually("a new kubelet's heartbeat counts", lambda: kubelet(t, board), 120, 1)
        self.calls = {
            "a kubelet's heartbeat": heartbeats.beat,
            "a new client of the board": lambda: board.get("/api/v1/namespaces/default", API_PORT, TIMEOUT_SECONDS)[0],
        }


def resident_mib(t):
    """Of the largest server."""
    sizes = []
    for board in t.cluster.boards:
        status, text = t.api(board.number, timeout=TIMEOUT_SECONDS).get("/metrics")
        found = re.search(r"^process_resident_memory_bytes ([\d.e+]+)$", str(text), re.M)
        if status != 200 or not found:
            raise Failure(f"{board.name} does not say how large it is: {status}")
        sizes.append(float(found[1]) / 2**20)
    return max(sizes)


def withstand(t, name):
    # The stranger's QEMU has a descriptor for each of its connections.
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    besieged = siege.Siege(t, t.cluster.start_stranger(), FORWARDED)
    bystanders = Bystanders(t, t.cluster.board(2))
    wait_for_leader_placement(t)
    _, leader = state_of(t)
    small = resident_mib(t)
    usual, refused = bystanders.watch(USUAL_SECONDS)
    if refused:
        raise Failure(f"refused before the attack: {refused[:5]}")
    with contextlib.ExitStack() as attack:
        running = [attack.enter_context(attackers.Attack(*call)) for call in siege.ATTACKS[name][1](besieged, TIMES)]
        strength = " and ".join(each.wait(300) for each in running)
        slowest, refused = bystanders.watch(SECONDS)
        most_mib = resident_mib(t)
    ended = time.monotonic()
    t.eventually("memory is back", lambda: resident_mib(t) <= small + GROWN_MIB_MAX, 60, 1)
    _, leader_now = state_of(t)
    figures = "; ".join(f"{who} {usual[who]:.1f} -> {slowest[who]:.1f} s" for who in slowest)
    print(f"         {strength}: slowest answers: {figures}; {small:.0f} -> {most_mib:.0f} MiB, back after "
          f"{time.monotonic() - ended:.0f} s", flush=True)
    slow = [who for who in slowest if slowest[who] > max(FLOOR_SECONDS, SLOWER_MAX * usual[who])]
    t.time_bound(not slow, slow)
    if refused or most_mib > RESIDENT_MIB_MAX or leader is None or leader_now != leader:
        raise Failure(f"refused {len(refused)}: {refused[:5]}\n{most_mib:.0f} MiB\n"
                      f"leader {leader}, now {leader_now}")


def test_heads_whose_answers_nobody_reads(t):
    withstand(t, "heads whose answers nobody reads")


def test_silent_connections(t):
    withstand(t, "silent connections")


def test_a_version_far_in_the_future(t):
    withstand(t, "a version far in the future")


def test_certificates_that_take_long_to_check(t):
    withstand(t, "certificates of RSA 8192")
