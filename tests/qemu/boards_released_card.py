"""A card that release e720f800 has made takes today's update by way of 0.3.0 and 0.4.0. The first run builds all three releases."""

import itertools

import older_release
import single_board
from harness import run, tripod_cluster
from update_steps import packed, status, update

CLUSTER = False
ON_REQUEST = True
TEST_SECONDS_MAX = 3600
RELEASE = "e720f800"
RELEASES_BETWEEN = {"0.3.0": "487be1ee", "0.4.0": "fc014d61"}
OPTIONS = single_board.options("qemu-q35", firmware=True, binaries={"release": lambda: older_release.program("release", RELEASE)})


def test_it_takes_the_update_and_keeps_its_data(t):
    board, = t.cluster.run_init()
    card = t.cluster.cards / board.name
    ini = t.write("tripod.ini", tripod_cluster.render_ini((card / "tripod.ini").read_text(), t.cluster.overrides_of(board, True)))
    run([older_release.sources(RELEASE) / "tools/image", "--board", board.row.name, "--binary", older_release.program("release", RELEASE),
         "--config", ini, "--pki", card / "pki", "--no-xz", "-o", board.image], env={"SOURCE_DATE_EPOCH": "1700000000"}, timeout=600)
    board.insert_card()
    single_board.switch_on(t)
    single_board.wait_ready(t)
    single_board.write_marker(t)
    assert "(build 1700000000) in slot a" in status(t)[1]
    newest = packed(t, "new.update", pods=True)
    refused = update(newest, [board], check=False)
    assert refused.code == 1 and "to 0.3.0 first" in refused.err, refused
    between = [packed(t, f"{version}.update", binary=older_release.program("release", commit), version=version, pods=True)
               for version, commit in RELEASES_BETWEEN.items()]
    for file, slot in zip([*between, newest], itertools.cycle("ba")):
        update(file, [board])
        assert f"in slot {slot}, ready" in status(t)[1] and single_board.has_marker(board)
