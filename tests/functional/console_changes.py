"""The console's jobs that change the addresses or the keys of the board that runs them. The tests build on each other."""

import io
import socket
import ssl
import tarfile

from console_client import PORT, Console
from console_cluster import adopt, plain, refused_field
from harness import wait_for
from managed_lab import Machines, Place
from netlab import ip

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(4, ("crun",)), False, True, 600


def check_access(lab: Machines, host: str) -> None:
    """A new kit and a new kubeconfig work, and a browser with the CA accepts the console at `host`."""
    with tarfile.open(fileobj=io.BytesIO(lab.console.post("kit"))) as kit:
        kit.extractall(lab.folder)
    kubeconfig = lab.console.at(2).post("kubeconfig").decode()
    assert f"server: https://{host}:" in kubeconfig, kubeconfig[:250]
    (lab.home / "admin.conf").write_text(kubeconfig)
    lab.check_data()
    verified = Console(lab, host, lab.console.token, (lab.pki / "ca.crt").read_text())
    lab.until("all boards are ready", lambda: [each["state"] for each in verified.get("status")["boards"]] == ["ready"] * 4)
    if host != lab.address(1):
        check_shared_certificate(lab, host)


def check_shared_certificate(lab: Machines, host: str) -> None:
    def subject() -> tuple:
        with socket.create_connection((host, PORT), 5) as lower:
            with ssl.create_default_context(cafile=lab.pki / "ca.crt").wrap_socket(lower, server_hostname=host) as session:
                return session.getpeercert()["subject"]
    lab.until("the virtual IP shows the shared certificate", lambda: "tripod console" in str(subject()))


def begin_and_agree(console: Console, *words: str, **how: dict) -> dict:
    console.begin(*words, **how)
    job = console.wait()
    assert job["question"], job
    console.post("job/answer", question=job["question"], yes=True)
    return job


def test_the_virtual_ip_is_removed_and_set(t) -> None:
    lab = t.cluster
    console = lab.console = adopt(lab)
    for wrong in ("router", "192.0.2.1", lab.address(2), f"{lab.subnet}.1"):
        assert refused_field(console, "address set", wrong) == "IP" and not console.get("job")["nextURL"]
    assert plain(console.run("address remove"))["nextURL"] == f"https://{lab.address(1)}:6446"
    check_access(lab, lab.address(1))
    assert "no virtual IP" in console.get("status")["survival"]["sentence"]
    assert plain(console.run("address set", f"{lab.subnet}.11"))["nextURL"] == f"https://{lab.subnet}.11:6446"
    check_access(lab, f"{lab.subnet}.11")


def test_a_rotation_outlasts_a_stop_and_a_power_cut(t) -> None:
    lab, console, finish = t.cluster, t.cluster.console, {"flags": {"finish": "true"}}
    assert refused_field(console, "certs rotate", **finish) == "finish"
    authority = plain(console.run("certs rotate"))["result"]["authority"]
    assert console.get("status")["rotationBegun"] and not list(lab.boards[3].data.glob("pki/next-*"))

    with tarfile.open(fileobj=io.BytesIO(console.post("kit"))) as kit:
        assert not [name for name in kit.getnames() if "next-" in name]

    def bundles() -> list[str]:
        return [(board.data / "pki/ca.crt").read_text() for board in lab.boards]
    job = begin_and_agree(console.at(2), "certs rotate", **finish)
    wait_for("two boards sign with the new CA", lambda: sum(each.startswith(authority) for each in bundles()) > 1, lab.timeout, 0.05)
    console.at(2).post("job/cancel", id=job["id"])
    console.at(2).finish("failed")
    begin_and_agree(console.at(3), "certs rotate", **finish)
    wait_for("the job's board trusts only the new CA", lambda: bundles()[2] == authority, lab.timeout, 0.05)
    lab.cut_power(3)
    lab.power_on(3)
    job = plain(console.at(3).finish())
    assert job["starts"] == 2 and job["nextAuthority"] == authority and bundles() == [authority] * 4, job
    assert not console.get("status")["rotationBegun"] and not any(key.read_text() for each in lab.boards for key in each.data.glob("pki/next-*"))
    assert lab.kubectl("get", "nodes", check=False).code != 0
    check_access(lab, f"{lab.subnet}.11")


def move_flags(subnet: str) -> dict:
    return {"address": f"{subnet}.21/24", "virtual-ip": f"{subnet}.10"}


def test_machines_follow_a_new_router(t) -> None:
    lab = t.cluster
    lab.change_subnet("10.99.1")
    console = lab.console = lab.console.at(1)
    lab.until("each board advises a move", lambda: [each["id"] for each in console.get("status")["problems"]].count("AddressUnreachable") == 4)
    assert refused_field(console, "move", flags=move_flags("10.99.7")) == "address"
    assert plain(console.run("move", flags=move_flags(lab.subnet)))["nextURL"] == "https://10.99.1.10:6446"
    check_access(lab, "10.99.1.10")


def test_a_move_goes_on_after_a_reboot(t) -> None:
    """As on cards: the cluster runs at its old addresses, and has only the new ones after all boards have gone down."""
    lab = t.cluster
    for number, name in enumerate(lab.network.names, 21):
        ip("-n", name, "address", "add", f"10.99.2.{number}/24", "dev", "eth0")
    begin_and_agree(lab.console, "move", flags=move_flags("10.99.2"))
    wait_for("board-1 has its settings", lambda: "10.99.2.21" in lab.boards[0].settings.read_text(), lab.timeout, 0.01)
    lab.cut_power(1, 2, 3, 4)
    lab.change_subnet("10.99.2")
    lab.power_on(1, 2, 3, 4)
    lab.console = lab.console.at(1)
    job = plain(lab.console.finish())
    assert job["starts"] == 2 and sum("All boards restart" in line for line in job["lines"]) == 1, job
    check_access(lab, "10.99.2.10")


def test_a_recovery_without_spare_boards_succeeds(t) -> None:
    lab, console = t.cluster, t.cluster.console
    lab.cut_power(2, 3)
    lab.until("the quorum is lost", lambda: not console.get("status")["quorum"])
    job = plain(console.run("recover"))
    assert sorted(job["result"]["missing"]) == ["board-2", "board-3"] and "board-2" in job["warnings"][0], job
    lab.write_data()


def test_a_restore_names_the_field_at_fault(t) -> None:
    lab = t.cluster
    lab.tripod("backup", lab.folder / "saved", "--passphrase-file", t.write("secret", "a long passphrase"))
    lab.cut_power(1, 4)
    lab.insert_blank(1)
    console = Console(lab, lab.address(1))
    lab.until("the page is there", lambda: console.get("info"))
    console.claim()
    saved = {"saved": (lab.folder / "saved").read_bytes()}
    assert refused_field(console, "restore", "saved", files=saved) == "passphrase-file"
    assert refused_field(console, "restore", "saved", flags={"passphrase-file": "p"}, files=saved | {"p": b"not the passphrase"}) == "passphrase-file"
    assert refused_field(console, "restore", "photo", files={"photo": b"JFIF" * 999}) == "FILE|TARGET"
    flags = {"s3-endpoint": f"http://{lab.address(2)}:9000", "s3-credentials-file": "keys"}
    keys = b"[default]\naws_access_key_id = a\naws_secret_access_key = b\n"
    assert refused_field(console, "restore", "s3://bucket/lab", flags=flags, files={"keys": keys}) in ("FILE|TARGET", "s3-endpoint")
