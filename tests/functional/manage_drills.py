"""The drills, on machines that run the package's service. tests/qemu/boards_drills.py has them on cards."""

import re

import drills
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480


def test_blank_machines_are_found_and_adopted(t):
    found = drills.adopt(t.cluster, "--no-pods")
    assert [each["fingerprint"] for each in found] == [board.fingerprint for board in t.cluster.boards], found


def test_only_administrators_are_served(t):
    drills.only_administrators_are_served(t, t.cluster)


def test_a_setting_that_cuts_a_board_off(t):
    drills.setting_cuts_a_board_off(t.cluster)


def test_a_full_disk(t):
    drills.full_disk(t.cluster)


def test_one_machine_dead(t):
    drills.one_card_dead(t.cluster)


def test_two_machines_dead(t):
    drills.two_cards_dead(t.cluster)


def test_all_machines_dead(t):
    drills.all_cards_dead(t.cluster)


def test_a_move_warns_of_settings_that_name_the_old_network(t):
    lab = t.cluster
    lab.tripod("config", "set", f"backup.s3-endpoint=https://{lab.subnet}.5:9000", "--board", "board-1")
    for subnet, expected in (("10.78.0", ["backup.s3-endpoint"]), (lab.subnet, [])):
        done = lab.refused("does not have", "move", "--address", f"{subnet}.51/24", "--virtual-ip", f"{subnet}.50")
        assert re.findall(r"warning: (\S+) names the old network", done.err) == expected, done


def test_another_subnet(t):
    drills.another_subnet(t.cluster)
