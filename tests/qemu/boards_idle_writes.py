"""What reaches the cards of three idle boards with ten elections of client-go, in TRIPOD_IDLE_MINUTES=30, and what `status` and the
dashboard say of it. The tests build on each other."""

import json
import os
import re
import time

import pod_lab
from browser import open_page
from emulated_boards import Options
from harness import ROOT, Background, peer
from managed_cards import IMAGE, Cards

CLUSTER, ON_REQUEST = False, True
IDLE_SECONDS = 60 * int(os.environ.get("TRIPOD_IDLE_MINUTES", "30"))
TEST_SECONDS_MAX = 1500 + IDLE_SECONDS
OPTIONS = Options(boards=("qemu-q35",) * 3, memory_mib=512, firmware=True)
DAILY_BYTES_MAX = 0.55e9  # 1.5 times the figure in docs/reference/performance.md


def disk_of(lab, number):
    (disk,) = next(board for board in lab.status()["boards"] if board["name"] == f"board-{number}")["diskWrites"]
    return disk


def test_status_agrees_with_what_reaches_idle_cards(t):
    elections = peer("election-load")
    lab = t.cluster.lab = Cards(t, ["chromedriver"])
    t.cluster.cleanups.push(lab.stack)
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    # The timers are those of real boards.
    lab.tripod("adopt", "--dir", lab.home, "--address", f"{lab.address(1)}/24", "--virtual-ip", f"{lab.subnet}.10", *lab.network_flags,
               "--yes", *(each for each in lab.settings if each.startswith("registries.")))
    servers = ",".join(f"{lab.address(number)}:6444" for number in (1, 2, 3))
    clients = t.cleanups.enter_context(Background([elections, lab.home / "admin.conf", servers, *["15/10/2"] * 10]))
    time.sleep(300)  # `status` leaves out the same time after a start
    cards = lab.machines((1, 2, 3))
    before = [card.statistics() for card in cards]
    time.sleep(IDLE_SECONDS)
    figures = []
    for number, (card, first) in enumerate(zip(cards, before), 1):
        written, flushes = ((card.statistics()[name] - first[name]) / IDLE_SECONDS for name in ("written_bytes", "flushes"))
        figures.append((86400 * written, disk_of(lab, number)["bytesPerDay"]))
        print(f"         board-{number}: {figures[-1][0] / 1e9:.3f} GB a day, {flushes:.2f} flushes a second; status: {figures[-1][1] / 1e9:.3f} GB")
    print(lab.tripod("status").out)
    assert [line.split()[0] for line in clients.lines if re.match(r"\w+ election-", line)] == ["acquired"] * 10, clients.lines
    assert all(abs(shown / seen - 1) < 0.2 for seen, shown in figures), figures
    # It needs a quiet host, because slow boards defer nothing.
    assert all(seen <= DAILY_BYTES_MAX for seen, _ in figures), f"bytes a day: {figures}"


def test_a_pod_and_a_log_that_write_much_are_named(t):
    lab = t.cluster.lab
    for number, script in ((1, "dd if=/dev/zero of=/tmp/file bs=1M count=60; sync"), (2, "yes $(seq 200) | head -c 9000000; sync")):
        lab.kubectl("create", "--validate=false", "-f-", stdin=json.dumps(pod_lab.pod(
            f"busy-{number}", f"{script}; sleep 1000", container={"image": IMAGE}, nodeName=f"board-{number}")))
    lab.until("the pod leads the writers", lambda: disk_of(lab, 1)["writers"][0]["name"] == "pod default/busy-1")
    lab.until("the log is shown", lambda: "logs of default/busy-2" in lab.tripod("status").out)
    print(lab.tripod("status").out)
    with lab.background("dashboard", "--no-browser") as dashboard:
        url = re.search(r"http://\S+", dashboard.wait_for_line("its address", lambda line: "http://" in line, 60))[0]
        with open_page(url.replace("#", "boards/board-1#")) as page:
            lab.until("the dashboard names the pod", lambda: "pod default/busy-1" in page.text("main"))
            page.screenshot(ROOT / "build/disk-writes.png")
