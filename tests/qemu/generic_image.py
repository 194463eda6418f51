"""Cards made as the manual says, from a release's generic image and the folders of `tripod init`, become a cluster of three arm64
boards. It keeps every acknowledged write when all lose their power."""

import json

import board_firmware
import image_command
from cluster_checks import cut_power, members_agree
from emulated_boards import Options
from harness import run, tripod_cluster
from workload import Writer, nothing_lost, present

CLUSTER = False  # the first test makes the cards
OPTIONS = Options(memory_mib=512)
BOOT_SECONDS = 300
TEST_SECONDS_MAX = 900  # the first test may have to fetch a kernel


def test_a_generic_image_and_copied_files_become_a_cluster(t):
    image = t.folder / "generic.img"
    image_command.write_generic(t.cluster.options.boards[0], image, compress=False)
    listed = run(["mdir", "-b", "-i", f"{image}@@{board_firmware.first_byte(image, 1)}", "::"]).out.split()
    assert sorted(listed) == ["::/README.txt", "::/autoboot.txt"], listed
    for board in t.cluster.run_init():
        folder = t.cluster.cards / board.name
        ini = folder / "tripod.ini"
        ini.write_text(tripod_cluster.render_ini(ini.read_text(), t.cluster.overrides_of(board, True)))  # timeouts for an emulator
        board.image = image
        board.insert_card()
        copied = list(folder.iterdir()) if board.number == 1 else [folder]
        run(["mcopy", "-s", "-i", f"{board.disk_file}@@{board_firmware.first_byte(image, 1)}", *copied, "::"])
    t.cluster.start()
    t.cluster.wait_ready(BOOT_SECONDS)
    t.cluster.wait_balancer(BOOT_SECONDS)
    t.eventually("kubectl is served", lambda: "kube-system" in t.kubectl("get", "namespaces").out, 120)


def test_the_image_has_notices_and_an_sbom(t):
    image = t.folder / "generic.img"
    components = json.loads(board_firmware.read_file(image, 2, "sbom.cdx.json"))["components"]
    names = {each["name"] for each in components}
    assert {"crun", "libnftnl-dev", "libc6"} <= names and any(name.startswith("linux-") for name in names), names
    notices = board_firmware.read_file(image, 2, "THIRD-PARTY.txt").decode()
    assert all(f"{each['name']} {each['version']}" in notices for each in components if each["type"] == "library")


def test_acknowledged_writes_survive_a_power_cut(t):
    writers = [Writer(t.cluster, board.address, tripod_cluster.API_PORT, "default", board.name, timeout=15) for board in t.cluster.boards]
    for writer in writers:
        writer.start()
    t.eventually("each board acknowledges writes", lambda: all(len(writer.acknowledged) >= 10 for writer in writers), 120, 0.01)
    cut_power(t, t.cluster.boards)
    acknowledged = [name for writer in writers for name in writer.finish()]
    t.cluster.start()
    t.cluster.wait_ready(BOOT_SECONDS)
    for board in t.cluster.boards:
        nothing_lost(acknowledged, t.eventually("the list is served", lambda n=board.number: present(t, "default", board=n), 60))
    members_agree(t)
