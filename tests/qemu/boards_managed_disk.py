"""An adopted board whose data are on a second disk. The tests build on each other."""

import shutil

import single_board
from console_client import PASSWORD, Console
from harness import run
from managed_cards import Cards

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 900
OPTIONS = single_board.options("qemu-q35", memory_mib=512, firmware=True)


def test_a_new_card_is_restored_beside_the_old_disk(t):
    lab = t.cluster.lab = Cards(t)
    t.cluster.cleanups.push(lab.stack)
    board, ssd, backup = t.cluster.board(1), lab.folder / "ssd", lab.folder / "lab.backup"
    run(["truncate", "-s", "256M", ssd])
    board.devices = ["-drive", f"if=none,id=ssd,format=raw,file={ssd}", "-device", "nvme,drive=ssd,serial=ssd"]
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--address", f"{lab.address(1)}/24", "--ntp-servers", f"{lab.subnet}.1", "--no-pods", "--yes",
               "board.data-disk=/dev/nvme0n1")
    lab.write_data()
    lab.tripod("backup", backup)
    lab.write_data()
    lab.refused("data are on that disk", "config", "set", "board.data-disk-", "--no-rollback")
    lab.tripod("shutdown", "--all", "--yes")
    board.wait_gone(lab.timeout)
    run(["/sbin/debugfs", "-w", "-f", "-", ssd], stdin="mkdir volumes\nmkdir volumes/photos\n")
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("restore", backup, "--dir", lab.home, "--yes")
    assert lab.kubectl("get", "secrets", "-o=name").out == "secret/data-0\n"
    assert "volumes/photos" in lab.tripod("disk", "usage", "board-1", "volumes").out
    assert "raft.db" in lab.tripod("disk", "usage", "board-1", "etcd-replaced-1/etcd").out


def test_a_reset_erases_the_disk_too(t):
    lab = t.cluster.lab
    lab.refused("last copy", "board", "reset", "board-1", "--yes")
    assert "ext4" in run(["/sbin/blkid", "-p", lab.folder / "ssd"]).out
    lab.tripod("board", "reset", "board-1", "--yes", "--force")
    lab.wait_discovered(1)
    assert run(["/sbin/blkid", "-p", lab.folder / "ssd"], check=False).out == ""


def test_a_set_up_in_the_browser_moves_to_the_disk(t):
    lab, board = t.cluster.lab, t.cluster.board(1)
    blank = Console(lab, lab.tripod("discover", "-o=json").json()["boards"][0]["address"]).claim()
    blank.begin("adopt", "board.data-disk=/dev/nvme0n1",
                flags={"address": f"{lab.address(1)}/24", "ntp-servers": f"{lab.subnet}.1", "no-pods": "true"})
    blank.post("job/answer", question=blank.wait()["question"], yes=True)
    console = lab.until("the console is there", blank.at(1).log_in)
    assert "this board has restarted, and goes on" in console.finish()["lines"]
    shutil.rmtree(lab.home)
    lab.home.mkdir()
    (lab.home / "admin.conf").write_bytes(console.post("kubeconfig"))
    console.post("password", current=PASSWORD, password="another password")
    lab.cut_power(1)
    board.devices = []
    lab.power_on(1)
    lab.until("the board answers without its disk", lambda: lab.tripod("logs", lab.address(1)))
    assert console.is_closed(), "the card still has the first password"
