"""A blank board of release 0.3.0 joins a cluster whose settings have the keys that `adopt` takes from a DHCP lease.

On request, because it builds that release from the history first."""

import shutil

from released_programs import PlaceWithReleases, program_0_3_0

PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = PlaceWithReleases(2), False, True, 1800
LEASE = {"search-domains": "home.test", "mtu": "1400", "fallback-ntp-servers": "time.test"}


def test_the_keys_that_it_does_not_know_are_left_out_with_a_warning(t):
    lab = t.cluster
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes", *(f"board.{key}={value}" for key, value in LEASE.items()))
    shutil.copy(program_0_3_0(), lab.boards[1].root / "bin/tripod")
    lab.insert_blank(2)
    lab.wait_discovered(1)
    added = lab.tripod("board", "add", "--yes")
    for key in LEASE:
        assert f"does not know board.{key}" in added.err, added
        assert [f"{key} =" in each.settings.read_text() for each in lab.boards] == [True, False]
