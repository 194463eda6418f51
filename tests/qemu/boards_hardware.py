"""One adopted mini PC under UEFI: the kernel's settings, VLANs, a stalled transmitter and `tripod selftest`. The tests build on each other."""

import contextlib
import json
import signal
import socket
import struct
import threading
import time

import pod_lab
import single_board
from managed_cards import IMAGE, Cards
from update_steps import packed

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200
OPTIONS = single_board.options("uefi-amd64", pods=True, devices=("-device", "i6300esb", "-watchdog-action", "reset"))
VLAN, VLAN_PEER = 20, "10.20.0.1"
SOL_PACKET, PACKET_AUXDATA, ALL_PROTOCOLS = 263, 8, 3
BOUNCED = "the transmitter has stalled"


def on_host(lab, script, **spec):
    """The output of a privileged pod in the host's network, with the host's root at /host."""
    name = f"script-{next(lab.numbers)}"
    mounts = [{"name": "host", "mountPath": "/host"}, *({"name": each["name"], "mountPath": f"/{each['name']}"} for each in spec.get("volumes", ()))]
    spec = {"hostNetwork": True, **spec, "volumes": [{"name": "host", "hostPath": {"path": "/"}}, *spec.get("volumes", ())]}
    pod = pod_lab.pod(name, f"set -e; {script}", container={"image": IMAGE, "securityContext": {"privileged": True}, "volumeMounts": mounts},
                      restartPolicy="Never", **spec)
    lab.until("the pod is made", lambda: lab.kubectl("create", "--validate=false", "-f-", stdin=json.dumps(pod)))
    phase = lab.until("it has ended", lambda: {lab.kubectl("get", "pod", name, "-o=jsonpath={.status.phase}").out} & {"Succeeded", "Failed"})
    log = lab.kubectl("logs", name).out
    assert phase == {"Succeeded"}, log
    return log


@contextlib.contextmanager
def vlan_peer():
    """Answers ARP requests for VLAN_PEER, but only those with the tag."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS)) as link:
        link.bind(("lan", 0))
        link.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
        own, address = link.getsockname()[4], socket.inet_aton(VLAN_PEER)

        def answer():
            with contextlib.suppress(OSError):
                while True:
                    frame, ((*_, auxiliary),), *_ = link.recvmsg(2000, 64)
                    if struct.unpack_from("H", auxiliary, 16)[0] & 0xfff == VLAN and frame[12:14] == b"\x08\x06" and frame[38:42] == address:
                        link.send(frame[6:12] + own + struct.pack(">HH", 0x8100, VLAN) + frame[12:20] + b"\0\2" + own + address + frame[22:32])
        threading.Thread(target=answer, daemon=True).start()
        yield


def check_vlan(lab):
    with vlan_peer():
        assert f"reply from {VLAN_PEER}" in on_host(lab, f"! arping -c1 -w2 -I eth0 {VLAN_PEER}; arping -f -w20 -I eth0.{VLAN} {VLAN_PEER}")


def stall(t, *plugs):
    (t.cluster.folder / "stalled.json").write_text(json.dumps(plugs))
    t.cluster.switch.send(signal.SIGUSR2)


def verdicts(done):
    return {each["test"]: each["verdict"] for each in done.json()["findings"]}


def test_the_defaults_suit_a_home_lab(t):
    lab = t.cluster.lab = Cards(t)
    t.cluster.cleanups.push(lab.stack)
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--address", f"{lab.address(1)}/24", *lab.network_flags, "--yes", *lab.settings, "board.trim-interval=1m")
    values = on_host(lab, "cd /proc/sys; cat fs/inotify/max_user_instances net/core/rmem_max net/ipv6/conf/eth0/accept_ra_rt_info_max_plen")
    assert values.split() == ["8192", "7500000", "64"]
    files = on_host(lab, "chroot /host /sbin/modprobe i915; grep ^i915 /proc/modules; ls /host/system/usr/lib/firmware/*")
    assert "rtl8168h-2.fw" in files and "tgl_guc_70.bin" in files, files
    single_board.wait_console(t, "the data disk is trimmed")


def test_a_file_that_a_cni_chart_leaves_changes_nothing(t):
    lab = t.cluster.lab
    other = json.dumps({"cniVersion": "1.0.0", "name": "other", "plugins": [{"type": "other-cni"}]})
    on_host(lab, f"echo '{other}' > /conf/05-other.conflist; sleep 20",
            volumes=[{"name": "conf", "hostPath": {"path": "/etc/cni/net.d", "type": "DirectoryOrCreate"}}])
    on_host(lab, "nslookup kubernetes.default.svc.cluster.local", hostNetwork=False)


def test_what_the_board_cannot_honour_is_refused(t):
    lab, boots = t.cluster.lab, t.cluster.board(1).boots()
    for setting, reason in (("kernel-arguments=init=/bin/sh", "its own value"), ("firmware-config=arm_boost=1", "only a Raspberry Pi"),
                            ("sysctls=vm.swapiness=1", "has no vm.swapiness"), ("vlans=eth7.20", "no interface eth7"), ("vlans=20", "INTERFACE.ID")):
        lab.refused(reason, "config", "set", f"board.{setting}")
    assert t.cluster.board(1).boots() == boots
    lab.refused("rolled back: [board] sysctls: vm.swappiness=999", "config", "set", "board.sysctls=vm.swappiness=999")


def test_settings_take_effect_and_survive_an_update(t):
    lab = t.cluster.lab
    lab.tripod("config", "set", "board.kernel-arguments=usb-storage.quirks=1234:5678:u quiet_lab=1", "board.sysctls=vm.max_map_count=262145",
               f"board.vlans=eth0.{VLAN}")
    script = "grep -o 'quiet_lab=.' /proc/cmdline; cat /sys/module/usb_storage/parameters/quirks /proc/sys/vm/max_map_count"
    assert on_host(lab, script).split() == ["quiet_lab=1", "1234:5678:u", "262145"] and "in slot b" in lab.tripod("update", "status").out
    check_vlan(lab)
    on_host(lab, "echo 70000 > /proc/sys/vm/max_map_count")
    assert any("changed vm.max_map_count to 70000" in each["message"] for each in lab.status()["problems"])
    lab.tripod("update", packed(t, "next.update", epoch=int(time.time()), pods=True))
    assert on_host(lab, script).split() == ["quiet_lab=1", "1234:5678:u", "262145"] and "in slot a" in lab.tripod("update", "status").out


def test_an_argument_that_panics_the_kernel_is_undone(t):
    lab, board = t.cluster.lab, t.cluster.board(1)
    lab.refused("went back", "config", "set", "board.kernel-arguments=initcall_blacklist=populate_rootfs")
    assert board.console_text().count("Kernel panic - not syncing") == 1
    lab.wait_healthy()
    assert "quiet_lab=1" in lab.tripod("config", "get", "board.kernel-arguments").out and "quiet_lab=1" in on_host(lab, "cat /proc/cmdline")


def test_a_pulled_cable_and_a_dead_switch_reboot_nothing(t):
    board, boots = t.cluster.board(1), t.cluster.board(1).boots()
    board.pull_cable()
    time.sleep(25)
    board.pull_cable(False)
    (t.cluster.folder / "blocked.json").write_text("[[1, 0], [1, 2], [0, 1], [2, 1]]")
    t.cluster.switch.send(signal.SIGUSR1)
    time.sleep(25)
    (t.cluster.folder / "blocked.json").write_text("[]")
    t.cluster.switch.send(signal.SIGUSR1)
    t.cluster.lab.wait_healthy()
    assert board.boots() == boots and BOUNCED not in board.console_text()


def stall_until(t, text):
    """The board's answers to pings fill the socket between emulator and switch; then its queue stands still."""
    board, before = t.cluster.board(1), t.cluster.board(1).console_text().count(text)
    stall(t, 1)
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as pinger:
        def has_reacted():
            for _ in range(50):
                with contextlib.suppress(OSError):
                    pinger.sendto(b"\x08\0\xf7\xff" + bytes(1400), socket.MSG_DONTWAIT, (board.ip, 0))
            return board.console_text().count(text) > before
        single_board.wait_for(t, text, has_reacted)
    stall(t)


def test_a_stalled_queue_heals(t):
    lab, board, boots = t.cluster.lab, t.cluster.board(1), t.cluster.board(1).boots()
    stall_until(t, BOUNCED)
    lab.wait_healthy()
    check_vlan(lab)
    assert board.boots() == boots and "default via" in on_host(lab, "ip route")
    stall_until(t, "stays stalled")
    single_board.wait_for(t, "it has rebooted", lambda: board.boots() > boots)
    lab.wait_healthy()
    assert any("transmitter stalled" in each["message"] for each in lab.status()["problems"])
    lab.until("it is counted", lambda: "tripod_network_last_stall_timestamp_seconds" in lab.kubectl("get", "--raw=/metrics").out)


def test_selftest_finds_a_sound_card_fit(t):
    lab, report = t.cluster.lab, t.folder / "report.txt"
    found = verdicts(lab.tripod("selftest", "board-1", report, "--yes", "-o=json"))
    assert all(found[name] == "ok" for name in ("disk", "flushes", "clock", "watchdog", "fallback")), found
    assert "virtio" in report.read_text() and "PRIVATE KEY" not in report.read_text()
    assert "quiet_lab=1" in on_host(lab, "cat /proc/cmdline")


def test_selftest_finds_slow_syncs(t):
    lab, board = t.cluster.lab, t.cluster.board(1)
    single_board.switch_off(board)
    board.disk_options = ["--syncs", "8"]
    board.start()
    lab.wait_healthy()
    done = lab.tripod("selftest", "board-1", t.folder / "slow.txt", "-o=json", check=False)
    assert done.code == 1 and verdicts(done)["disk"] == "UNFIT" and verdicts(done)["watchdog"] == "not tried", done
