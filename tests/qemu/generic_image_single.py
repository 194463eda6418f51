"""One arm64 board starts from a release's generic image, and keeps every acknowledged write when it loses its power."""

import subprocess

import generic_cards
import single_board
from harness import ROOT, tripod_cluster

CLUSTER = False  # the first test makes the card
PRESET = "aarch64-unoptimized"  # generic_image.py starts the program as it is shipped
TEST_SECONDS_MAX = 900  # the first test may have to fetch a kernel


def program():
    subprocess.run([ROOT / "tools/build", PRESET, "tripod"], check=True)
    return tripod_cluster.program("tripod", PRESET)


OPTIONS = single_board.options("qemu-virt", memory_mib=512, binaries={"aarch64": program})


def test_a_generic_image_and_copied_files_become_a_cluster(t):
    generic_cards.insert(t.cluster)
    generic_cards.start(t)


def test_the_image_has_notices_and_an_sbom(t):
    generic_cards.check_notices(t)


def test_acknowledged_writes_survive_a_power_cut(t):
    generic_cards.check_power_cut(t)
