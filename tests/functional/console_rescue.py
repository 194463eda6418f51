"""The console's jobs after a theft or a loss: new CAs, a recovery and a restore. The tests build on each other."""

import io
import tarfile

from console_client import Console
from console_cluster import adopt, begin_and_agree, check_access, plain, refused_field
from harness import wait_for
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(4, ("crun",)), False, True, 600


def test_a_rotation_outlasts_a_stop_and_a_power_cut(t) -> None:
    lab, finish = t.cluster, {"flags": {"finish": "true"}}
    console = lab.console = adopt(lab)
    assert refused_field(console, "certs rotate", **finish) == "finish"
    plain(console.run("certs rotate"))
    authority, stolen = (lab.boards[0].data / "pki/next-ca.crt").read_text(), console.get("info")["authority"]
    assert console.get("status")["rotationBegun"] and not list(lab.boards[3].data.glob("pki/next-*"))
    assert "page Access" in next(each["fix"] for each in console.get("status")["problems"] if each["id"] == "RotationUnfinished")
    lab.refused("began in the console", "certs", "rotate", "--finish", "--yes")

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
    assert job["starts"] == 2 and job["nextAuthority"] == console.get("info")["authority"] != stolen and bundles() == [authority] * 4, job
    assert not console.get("status")["rotationBegun"] and not any(key.read_text() for each in lab.boards for key in each.data.glob("pki/next-*"))
    assert lab.kubectl("get", "nodes", check=False).code != 0
    check_access(lab, f"{lab.subnet}.10")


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
