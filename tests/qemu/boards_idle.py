"""What idle arm64 boards with three nodes and the shared address cost, counted in instructions by the emulator over
TRIPOD_IDLE_MINUTES=2. A count includes the board's kernel. On a busy host it is too low, because the boards' clocks fall behind."""

import os
import re
import time

from emulated_boards import PATIENT, Options, monitor
from harness import Failure

ON_REQUEST = True
IDLE_SECONDS = 60 * float(os.environ.get("TRIPOD_IDLE_MINUTES", "2"))
TEST_SECONDS_MAX = 600 + int(IDLE_SECONDS)
SHIFT = 2  # an instruction takes 2^SHIFT ns of the board's time, so the processor time that its kernel accounts is a count, too
OPTIONS = Options(devices=("-icount", f"shift={SHIFT}"), overrides=dict.fromkeys(PATIENT))  # timers as real boards have them
# 1 % of a Raspberry Pi 4's core is 15 million cycles a second. Assumed, for code that has just woken up: 4 cycles an instruction.
INSTRUCTIONS_MAX = 15e6 / 4


def series(text, name):
    return float(re.search(rf"(?m)^{name} (\S+)$", text)[1])


def roles(t, board, text):
    lines = {"leads etcd": "etcd_server_is_leader 1", "holds the address": "tripod_balancer_virtual_ip_held 1"}
    found = [role for role, line in lines.items() if line in text.splitlines()]
    for role, lease in {"runs the controllers": "kube-controller-manager", "schedules": "kube-scheduler"}.items():
        holder = t.kubectl("get", "lease", "-n", "kube-system", lease, "-o", "jsonpath={.spec.holderIdentity}").out
        if holder.startswith(f"{board.name}_"):
            found.append(role)
    return ", ".join(found) or "follows"


def test_an_idle_board_stays_within_its_instructions(t):
    boards = t.cluster.boards
    t.cluster.start_nodes(3)
    t.eventually("three nodes are Ready", lambda: t.kubectl("get", "nodes").out.count(" Ready") == 3, 240, 2)
    time.sleep(40)  # elections and first lists are over

    def metrics():
        return [board.get("/metrics", timeout=60)[1] for board in boards]

    def instructions():
        return [monitor(board.monitor, "query-replay")["icount"] for board in boards]
    first, began, before = metrics(), time.monotonic(), instructions()
    time.sleep(IDLE_SECONDS)
    after, seconds, last = instructions(), time.monotonic() - began, metrics()
    rates = [(two - one) / seconds for one, two in zip(before, after)]
    for board, rate, one, two in zip(boards, rates, first, last):
        if series(one, "etcd_server_leader_changes_seen_total") != series(two, "etcd_server_leader_changes_seen_total"):
            raise Failure("there was an election: the boards were not idle")
        server = (series(two, "process_cpu_seconds_total") - series(one, "process_cpu_seconds_total")) * 1e9 / 2**SHIFT / seconds
        print(f"         {board.name} ({roles(t, board, two)}): {rate / 1e6:.2f} million instructions a second, the server with one scrape "
              f"{server / 1e6:.2f}; {series(two, 'process_resident_memory_bytes') / 2**20:.1f} MiB resident")
    if max(rates) > INSTRUCTIONS_MAX:
        raise Failure(f"over {INSTRUCTIONS_MAX / 1e6} million instructions a second")
