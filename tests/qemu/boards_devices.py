"""Drivers load while a board runs: for a device that is plugged in, and for what a pod asks of the kernel."""

import re
import socket

import image_files
import pod_steps
import single_board
from emulated_boards import monitor
from pod_steps import apply, container, get, kubectl, pod

ON_REQUEST = True
OPTIONS = single_board.options("qemu-q35", pods=True, devices=("-device", "qemu-xhci,addr=9"))
IMAGE = "devices.test/busybox:1"


def run_pod(t, name, script, host_path, path_type):
    """Its log. It has `host_path` at /host."""
    one = container(IMAGE, f"set -e; {script}", securityContext={"privileged": True}, volumeMounts=[{"name": "host", "mountPath": "/host"}])
    apply(t, pod(name, one, restartPolicy="Never", hostPID=True, volumes=[{"name": "host", "hostPath": {"path": host_path, "type": path_type}}]))
    single_board.wait_for(t, f"{name} has ended", lambda: get(t, "pod", name)["status"]["phase"] in ("Succeeded", "Failed"))
    log = kubectl(t, "logs", name).out
    assert get(t, "pod", name)["status"]["phase"] == "Succeeded", log
    return log


def check_stick_reaches_pod(t, name):
    board = t.cluster.board(1)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(t.folder / name))
        listener.listen()
        address = {"type": "unix", "data": {"path": str(t.folder / name)}}
        monitor(board.monitor, "chardev-add", {"id": name, "backend": {"type": "socket", "data": {"addr": address, "server": False}}})
        monitor(board.monitor, "device_add", {"driver": "usb-serial", "chardev": name, "serial": name})
        with listener.accept()[0] as line:
            line.settimeout(60)
            path = f"/dev/serial/by-id/usb-QEMU_QEMU_USB_SERIAL_{name}-if00-port0"
            assert run_pod(t, name, "echo hello > /host; stat -c '%g %a' /host", path, "CharDevice") == "20 660\n"
            assert line.makefile().readline() == "hello\n"


def test_the_kernel_loads_modules_on_its_own_request(t):
    pod_steps.wait_nodes(t)
    packages = pod_steps.debian_archive.fetch_all("amd64", "trixie", "main", ["busybox-static"])
    pod_steps.import_image(t, IMAGE, image=image_files.Image([pod_steps.busybox_layer(packages, "amd64")], {"Env": ["PATH=/usr/bin"]}, "amd64"))
    script = ("cat /proc/modules; echo ---; ip link add wg0 type wireguard; ip link add link eth0 name mv0 type macvlan; : < /dev/net/tun; "
              "mount -t nfs4 none /tmp || true; cat /proc/modules; echo ---; ls /host/*")
    before, after, names = (set(re.findall(r"(?m)^\S+", part)) for part in run_pod(t, "modules", script, "/dev/disk", "Directory").split("---"))
    assert {"wireguard", "macvlan", "tun", "nfs"} <= after - before and "ftdi_sio" not in after, after - before
    assert {"/host/by-uuid:", "/host/by-path:", "/host/by-partuuid:", "TRIPOD-BOOT", "tripod-data"} <= names, names


def test_a_serial_stick_that_is_plugged_in_reaches_a_pod_by_its_id(t):
    check_stick_reaches_pod(t, "zigbee")


def test_udev_is_started_again_when_it_ends(t):
    script = "pid=$(ps -o pid,ppid,comm | awk '$2 == 1 && /udevd/ {print $1}'); grep Rss /proc/$pid/status; kill -9 $pid"
    print("         udev:", *run_pod(t, "kill", script, "/dev", "Directory").split())
    check_stick_reaches_pod(t, "zwave")
    assert "udev has ended; starting it again" in t.cluster.board(1).console_text()
    single_board.switch_off(t.cluster.board(1))
