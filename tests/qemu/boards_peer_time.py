"""Boards without a time server take the time from each other."""

import datetime

from boards_clock import shown_time
from emulated_boards import Options

CLUSTER, ON_REQUEST = False, True
OPTIONS = Options(boards=("qemu-q35",) * 3)


def test_boards_that_are_behind_follow_the_latest_clock(t):
    ahead = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=5)
    t.cluster.board(2).devices = ["-rtc", f"base={ahead:%Y-%m-%dT%H:%M:%S}"]
    t.cluster.prepare()
    t.cluster.start()
    t.cluster.wait_ready(240)
    for board in (t.cluster.board(1), t.cluster.board(3)):
        t.eventually(f"{board.name} has the time", lambda board=board: "taken from the board" in shown_time(board)[1], 300)
        assert 0 < shown_time(board)[0] - ahead.timestamp() < 600
    assert "clock set by another board" not in t.cluster.board(2).console_text()
