"""What a home lab runs, on one card: an image from a LAN registry with a private authority, WireGuard, NFS, a serial stick through a
device plugin, and host paths over a shutdown and a power cut."""

import json
import re
import shutil
import socket
from pathlib import Path

import debian_archive
import image_files
import pod_parts
import pod_registries
import pod_steps
import single_board
from emulated_boards import SEGMENT, monitor
from harness import peer, run, tripod_cluster
from pod_steps import apply, container, get, kubectl, pod

ON_REQUEST = True
CLUSTER = False
TEST_SECONDS_MAX = 900
HOST = f"{SEGMENT}2"  # this machine's loopback, as the board sees it
IMAGE = "workloads.test/tools:1"
OPTIONS = single_board.options("qemu-q35", {
    ("registries", "ca-file"): "/var/lib/tripod/pki/registry-ca.crt", ("kubelet", "allowed-unsafe-sysctls"): "net.ipv4.conf.all.src_valid_mark",
}, pods=True, memory_mib=768, devices=("-device", "qemu-xhci,addr=9"))
PACKAGES = ["busybox-static", "wireguard-tools", "nfs-kernel-server", "libc6", "libtirpc3t64", "libwrap0", "libblkid1", "libuuid1", "libxml2",
            "zlib1g", "liblzma5", "libgssapi-krb5-2", "libkrb5-3", "libk5crypto3", "libkrb5support0", "libcom-err2", "libkeyutils1"]
PRIVILEGED = {"privileged": True}


def tools_image():
    packages = debian_archive.fetch_all("amd64", "trixie", "main", PACKAGES)
    programs = pod_parts.with_libraries(packages, ["usr/bin/wg", "usr/sbin/rpc.mountd", "usr/sbin/exportfs"])
    plugin = image_files.entry("usr/bin/device-plugin", Path(peer("device-plugin")).read_bytes(), mode=0o755)
    return image_files.Image([pod_steps.busybox_layer(packages, "amd64"), pod_steps.layer(programs, [plugin])], {}, "amd64")


def start(t, name, script, volumes=None, spec=None, **more):
    """`volumes`: sources by their mount paths."""
    numbered = {f"v{number}": each for number, each in enumerate((volumes or {}).items())}
    one = container(IMAGE, f"set -e; {script}", volumeMounts=[{"name": key, "mountPath": path} for key, (path, _) in numbered.items()], **more)
    apply(t, pod(name, one, **{"restartPolicy": "Never", "terminationGracePeriodSeconds": 1, **(spec or {})},
                 volumes=[{"name": key, **source} for key, (_, source) in numbered.items()]))


def wait_log(t, name, pattern):
    board = t.cluster.board(1)

    def printed():
        path = f"/api/v1/namespaces/default/pods/{name}"
        has_failed = json.loads(board.get(path, timeout=60)[1])["status"]["phase"] == "Failed"
        log = board.get(f"{path}/log", timeout=60)[1]
        return (has_failed or re.search(pattern, log)) and [log]
    log, = t.eventually(f"{name} has printed {pattern}", printed, pod_steps.READY_SECONDS, 2)
    assert re.search(pattern, log), log
    return log


def test_an_image_comes_from_a_registry_with_a_private_authority(t):
    context = pod_registries.make_authority(t.folder, f"IP:{HOST}")
    port = pod_registries.serve(t.cleanups, ("127.0.0.1", 0), tools_image(), context)
    t.cluster.options.overrides["registries", "mirrors"] = f"workloads.test=https://{HOST}:{port}"
    t.cluster.options.overrides["registries", "proxy"] = f"http://{HOST}:{port}"  # if the mirror fails, nobody else is asked
    t.cluster.options.overrides["registries", "no-proxy"] = HOST
    board, = t.cluster.run_init()
    card = t.cluster.cards / board.name
    shutil.copy(t.folder / "registry-ca.crt", card / "pki")
    t.cluster.insert_new_card(board, (card / "tripod.ini").read_text(), card / "pki")
    t.cluster.start()
    single_board.wait_ready(t)
    pod_steps.wait_nodes(t)
    start(t, "pulled", "TZ=:/etc/localtime date +zone-%Z", {"/etc/localtime": {"hostPath": {"path": "/etc/localtime"}}})
    wait_log(t, "pulled", "zone-UTC")


def test_two_pods_speak_through_wireguard(t):
    def start_peer(name, own, other, endpoint, then):
        start(t, name, f"ip link add wg0 type wireguard; echo {keys[own]} > /tmp/key; wg set wg0 private-key /tmp/key listen-port 51820 "
                       f"peer `echo {keys[other]} | wg pubkey` allowed-ips 10.9.0.{other}/32 {endpoint}; "
                       f"ip address add 10.9.0.{own}/24 dev wg0; ip link set wg0 up; {then}",
              spec={"securityContext": {"sysctls": [{"name": "net.ipv4.conf.all.src_valid_mark", "value": "1"}]}},
              securityContext={"capabilities": {"add": ["NET_ADMIN"]}})
    keys = {number: run(["openssl", "rand", "-base64", "32"]).out.strip() for number in (1, 2)}
    start_peer("wg-server", 1, 2, "", "echo up; exec sleep 1d")
    wait_log(t, "wg-server", "(?m)^up")
    start_peer("wg-client", 2, 1, f"endpoint {get(t, 'pod', 'wg-server')['status']['podIP']}:51820", "ping -c 1 -W 30 10.9.0.1")
    wait_log(t, "wg-client", "1 packets received")


def check_nfs_fields(t, server: str) -> None:
    """The export has the folders a and b, each with a file that names it."""
    size = {"storage": "1Mi"}
    common = {"accessModes": ["ReadWriteMany"], "storageClassName": ""}
    apply(t, {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "nfs"},
              "spec": {**common, "capacity": size, "nfs": {"server": server, "path": "/b"}}})
    apply(t, {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "nfs"},
              "spec": {**common, "resources": {"requests": size}, "volumeName": "nfs"}})
    volumes = {"/first": {"nfs": {"server": server, "path": "/a"}}, "/second": {"nfs": {"server": server, "path": "/b", "readOnly": True}},
               "/claim": {"persistentVolumeClaim": {"claimName": "nfs"}}}
    start(t, "fields", f"for v in {' '.join(volumes)}; do cat $v/name; touch $v/new 2>/dev/null && echo rw || echo ro; done; echo end", volumes)
    log = wait_log(t, "fields", "(?m)^end")
    assert log.split() == ["a", "rw", "b", "ro", "b", "rw", "end"], log
    kubectl(t, "delete", "pod/fields", "pvc/nfs", "pv/nfs")


def test_nfs_is_written_and_read_back(t):
    """The server is the kernel's, in a pod. The board's scheduled backup goes there, too."""
    serve = ("for name in a b; do mkdir /export/$name; echo $name > /export/$name/name; done; "
             "mkdir -p /var/lib/nfs; touch /var/lib/nfs/etab /etc/exports; mount -t nfsd nfsd /proc/fs/nfsd; cd /proc/fs/nfsd; "
             "echo -3 > versions; echo 10 > nfsv4gracetime; exportfs -o rw,fsid=0,insecure,no_root_squash '*:/export'; rpc.mountd -N 3; "
             "echo tcp 2049 > portlist; echo 2 > threads; trap 'echo 0 > threads; exit' TERM; echo up; sleep 1d & wait")
    start(t, "nfs", serve, {"/export": {"emptyDir": {}}}, {"terminationGracePeriodSeconds": 30}, securityContext=PRIVILEGED)
    wait_log(t, "nfs", "(?m)^up")
    share = {"/v": {"nfs": {"server": get(t, "pod", "nfs")["status"]["podIP"], "path": "/"}}}
    start(t, "writer", "head -c 1000000 /dev/urandom | tee /v/file | md5sum", share)
    digest = wait_log(t, "writer", r"\w{32}")[:32]
    kubectl(t, "delete", "pod", "writer")  # the page cache goes with the mount
    start(t, "reader", "grep ' /v ' /proc/mounts; md5sum /v/file", share)
    log = wait_log(t, "reader", r"\w{32}")
    assert digest in log and "vers=4.2" in log, log
    check_nfs_fields(t, share["/v"]["nfs"]["server"])
    tripod = [tripod_cluster.program("tripod"), "config", "set", "--kubeconfig", t.cluster.board(1).kubeconfig]
    run([*tripod, "--test", f"backup.target=nfs://{share['/v']['nfs']['server']}/"], timeout=600)
    start(t, "backups", "until tar -tf /v/tripod-*.backup; do sleep 5; done", share)
    wait_log(t, "backups", "state.db.gz")
    run([*tripod, "--test", f"backup.target=restic:nfs://{share['/v']['nfs']['server']}/",
         f"backup.passphrase-file=@{t.write('passphrase', 'a b')}"], timeout=600)
    run([tripod[0], "backup", "--now", "--timeout=15m", *tripod[3:]], timeout=1800)
    start(t, "snapshots", "ls /v/snapshots", share)
    wait_log(t, "snapshots", r"\w{64}")
    run([*tripod, "backup.target-"], timeout=600)
    for name in ("backups", "snapshots", "reader", "nfs"):
        kubectl(t, "delete", "pod", name)


def test_a_serial_stick_reaches_an_unprivileged_pod_through_a_device_plugin(t):
    board = t.cluster.board(1)
    start(t, "plugin", "exec device-plugin", {path: {"hostPath": {"path": path}} for path in ("/dev", "/var/lib/kubelet/device-plugins")},
          securityContext=PRIVILEGED)
    start(t, "zigbee", "echo hello > /dev/stick; echo sent", resources={"limits": {"example.com/serial": 1}})
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(t.folder / "stick"))
        listener.listen()
        address = {"type": "unix", "data": {"path": str(t.folder / "stick")}}
        monitor(board.monitor, "chardev-add", {"id": "stick", "backend": {"type": "socket", "data": {"addr": address, "server": False}}})
        monitor(board.monitor, "device_add", {"driver": "usb-serial", "chardev": "stick"})
        with listener.accept()[0] as line:
            wait_log(t, "zigbee", "sent")
            assert line.makefile().readline() == "hello\n"


def test_a_host_path_outlasts_a_shutdown_with_hooks_and_a_power_cut(t):
    board = t.cluster.board(1)
    start(t, "keeps", "trap 'echo term >> /v/steps; exit' TERM; echo start >> /v/steps; sync; echo `cat /v/steps`; sleep 1d & wait",
          {"/v": {"hostPath": {"path": "/mnt/data", "type": "DirectoryOrCreate"}}, "/host-etc": {"hostPath": {"path": "/etc"}}},
          {"restartPolicy": "Always", "terminationGracePeriodSeconds": 30},
          lifecycle={"preStop": {"exec": {"command": ["sh", "-c", "echo hook >> /v/steps"]}}})
    wait_log(t, "keeps", "^start$")
    assert "/etc is in this node's memory" in kubectl(t, "describe", "pod", "keeps").out
    single_board.switch_off(board)
    assert "still mounted" not in board.console_text()
    single_board.switch_on(t)
    single_board.wait_ready(t)
    wait_log(t, "keeps", "^start hook term start$")
    board.kill()
    board.disk.stop()
    single_board.switch_on(t)
    single_board.wait_ready(t)
    wait_log(t, "keeps", "^start hook term start start$")
