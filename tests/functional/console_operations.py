"""A cluster's life through the web console; the command only checks. The tests build on each other. Reboots of cards are in
tests/qemu/boards_console.py."""

import io
import tarfile

import claim_folders
import rest_mock
from console_client import Console
from harness import wait_for
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(4, ("restic",)), False, True


def blank_boards(console, count):
    def found():
        boards = console.get("blank")["boards"]
        return len(boards) == count and sorted(each["address"] for each in boards)
    return ",".join(console.lab.until(f"{count} boards are blank", found))


def set_up(lab, *numbers, **password):
    lab.insert_blank(*numbers)
    console = lab.console = Console(lab, lab.address(1))
    lab.until("the page is there", lambda: console.get("info"))
    return console.claim(**password), blank_boards(console, len(numbers))


def unpack_kit(lab):
    with tarfile.open(fileobj=io.BytesIO(lab.console.post("kit"))) as kit:
        kit.extractall(lab.folder)


def test_adoption(t):
    lab = t.cluster
    console, blank = set_up(lab, 1, 2, 3)
    flags = {"with": blank, "virtual-ip": f"{lab.subnet}.10", "no-pods": "true"}
    console.begin("adopt", flags=flags | {"with": lab.address(2)})
    assert "must become a member" in console.finish("failed")["message"]
    console.begin("adopt", flags=flags)
    assert "Nothing was changed" in console.finish("failed", yes=False)["message"] and console.at(2).get("info")["mode"] == "unclaimed"
    # Only the board finds that mistake, after it was claimed.
    console.begin("adopt", "apiserver.token-auth-file=/none", flags=flags)
    assert "no such file" in console.finish("failed")["message"]
    console.begin("adopt", flags=flags | {"virtual-ip": f"{lab.subnet}.9", "address": f"{lab.subnet}.21/24", "encrypt-secrets": "true"})
    assert console.finish("failed")["message"].endswith(f"again:\n  address: not set\n  encrypt-secrets: not set\n  virtual-ip: {lab.subnet}.10.")
    job = console.run("adopt", flags=flags | {"with": blank_boards(console, 3)})
    assert job["nextURL"] == f"https://{lab.subnet}.10:6446", job
    assert {each.parent.name for each in lab.boards[0].data.glob("board/console/*/*")} == {"history"}
    unpack_kit(lab)
    lab.check_data()
    assert "board-1" in lab.tripod("certs", "renew", "board-1", "--dir", lab.home).out
    assert "kubernetes-admin" in lab.kubectl("--kubeconfig", t.write("config", console.post("kubeconfig").decode()), "auth", "whoami").out


def test_a_change_is_checked_and_logged(t):
    lab, console = t.cluster, t.cluster.console
    console.begin("config set", "node.log-levl=debug")
    assert 'did you mean "log-level"' in console.finish("failed")["message"]
    console.run("config set", "apiserver.token-auth-file=@tokens", "node.log-level=warning", files={"tokens": b"secret-token,ada,1"})
    assert set(console.post("query", command="config get", arguments=["node.log-level"])["json"].values()) == {"warning"}
    log = lab.tripod("logs", "board-1", "--changes").out
    assert f"console at {lab.subnet}.1: began `config set apiserver.token-auth-file node.log-level`" in log and "log-levl` failed" in log, log


def test_an_operation_goes_on_after_it_has_rebooted_its_board(t):
    lab, console, board = t.cluster, t.cluster.console, t.cluster.boards[0]
    lab.wait_healthy()
    console.begin("reboot", "board-1")
    lab.until("the board goes down", lambda: not board.pid())
    (board.root / "asked").unlink()
    board.start()
    # No browser is needed for that.
    lab.until("the job ends", lambda: "`reboot board-1` succeeded" in lab.tripod("logs", "board-1", "--changes").out)
    assert not (board.root / "asked").exists()


def test_an_operation_asks_after_a_power_cut(t):
    lab, console, other = t.cluster, t.cluster.console, t.cluster.console.at(2)
    (file := lab.boards[2].data / "host/old").parent.mkdir(exist_ok=True)
    file.touch()
    console.begin("disk remove", "board-3", "host/old")
    first = console.wait()["question"]
    console.refused(409, "is under way", "job", command="support")
    lab.cut_power(1)
    lab.power_on(1)
    assert "was interrupted" in console.wait(first)["lines"][-1] and file.exists()
    console.refused(409, "no longer open", "job/answer", question=first, yes=True)
    other.get("status")
    other.finish(query="?board=board-1")
    assert not file.exists()


def test_a_board_is_added_and_erased(t):
    lab, console = t.cluster, t.cluster.console
    lab.insert_blank(4)
    console.run("board add", flags={"with": blank_boards(console, 1), "role": "witness"})
    console.at(4).begin("board reset", "board-4")
    assert "cannot erase itself" in console.at(4).finish("failed")["message"]
    console.run("board reset", "board-4")
    lab.until("its console is gone", console.at(4).is_closed)
    lab.cut_power(4)


def test_a_late_yes_is_checked_again(t):
    lab, console = t.cluster, t.cluster.console
    lab.wait_healthy()
    console.begin("board reset", "board-2")
    assert console.wait()["question"]
    lab.cut_power(3)
    lab.until("two boards have a leader", lambda: console.get("status")["leader"])
    assert "which is no quorum" in console.finish("failed")["message"]
    lab.cut_power(2)
    lab.wait_problem("tripod recover")
    console.begin("recover")
    assert console.wait()["question"]
    lab.power_on(2, 3)
    lab.wait_healthy()
    assert "has come back" in console.finish("failed")["message"]


def test_a_lost_majority_is_recovered(t):
    lab, console = t.cluster, t.cluster.console
    lab.insert_blank(2, 3)
    lab.until("the console advises it", lambda: any("tripod recover" in each["fix"] for each in console.get("status")["problems"]))
    console.log_in().run("recover")
    lab.check_data()
    assert console.at(3).get("status")["quorum"]


def test_a_downloaded_backup_is_restored(t):
    lab, console = t.cluster, t.cluster.console
    secret = {"flags": {"passphrase-file": "secret"}, "files": {"secret": b"a long passphrase"}}
    job = console.run("backup", **secret)
    console.refused(409, "first download or delete", "job", command="support")
    lab.refused("nobody has saved", "console", "disable")
    backup = console.at(2).post("job/download?board=board-1", id=job["id"])
    assert not lab.status()["lastBackup"]
    console.post("job/received", id=job["id"])
    assert lab.status()["lastBackup"]
    with tarfile.open(fileobj=io.BytesIO(console.post("job/download", id=console.run("support")["id"]))) as archive:
        assert b"pbkdf2" not in b"".join(archive.extractfile(each).read() for each in archive) and "support/status.json" in archive.getnames()
    lab.cut_power(1, 2, 3)
    console, _ = set_up(lab, 1, 2, 3, password="the new password")
    console.begin("restore", "saved", files={"saved": backup})
    assert "encrypted" in console.finish("failed")["message"]
    console.run("restore", "saved", flags=secret["flags"], files=secret["files"] | {"saved": backup})
    lab.console = console.at(2).log_in("the new password")
    # The old kit has the same CAs, but its key for updates is out of date.
    (lab.home / "cluster-id").unlink()
    lab.refused("only copy of the key", "console", "disable")
    lab.console.log_in(lab.tripod("console", "enable", "-o=json").json()["password"])
    unpack_kit(lab)
    lab.check_data()
    assert (lab.pki / "update.pub").read_text() == (lab.boards[2].data / "pki/update.pub").read_text()


def test_a_scheduled_backup_is_restored_with_its_files(t):
    lab, console = t.cluster, t.cluster.console
    claim_folders.install_restic(lab)
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", rest_mock.Store()))
    (page := claim_folders.add_claim(lab, "wiki", lab.boards[1]) / "page").write_text("the only copy")
    target = f"restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab"
    files = {"passphrase-file": b"a long passphrase", "rest-credentials-file": rest_mock.LOGIN.encode()}
    console.run("config set", f"backup.target={target}", *(f"backup.{name}=@{name}" for name in files), files=files)
    assert console.run("backup", flags={"now": "true"})["message"].startswith("The backup is in ")
    lab.cut_power(1, 2, 3)
    console, _ = set_up(lab, 1, 2, 3)
    assert not page.exists()
    console.begin("restore", target, flags={name: name for name in files}, files=files)
    console.post("job/answer", question=console.wait()["question"], yes=True)
    # A card reboots at this point.
    wait_for("board-1 has its settings", lambda: lab.boards[0].settings.read_text(), lab.timeout, 0.01)
    lab.cut_power(1)
    lab.power_on(1)
    assert "this board has restarted, and goes on" in console.finish()["lines"]
    assert page.read_text() == "the only copy"


def test_a_set_up_that_stops_late_is_finished(t):
    lab = t.cluster
    lab.cut_power(1, 2, 3)
    console, _ = set_up(lab, 1, 2, 3)
    job = console.begin("adopt", flags={"no-pods": "true"})
    console.post("job/answer", question=console.wait()["question"], yes=True)
    wait_for("board-3 has its settings", lambda: lab.boards[2].settings.read_text(), lab.timeout, 0.01)
    lab.cut_power(3)
    lab.until("board-1 is a member", lambda: console.get("info")["mode"] == "cluster")
    console.post("job/cancel", id=job["id"])
    assert console.finish("failed")["mayRetry"]
    lab.power_on(3)
    console.post("job/retry", id=job["id"])
    console.finish()


def test_the_successor_of_the_only_balancer_gets_one(t):
    lab, console = t.cluster, t.cluster.console.at(2)
    unpack_kit(lab)
    lab.insert_blank(1)
    blank_boards(console, 1)
    lab.until("the others are ready", lambda: [each["state"] for each in console.get("status")["boards"]][1:] == ["ready"] * 2)
    console.run("board replace", "board-1")
    lab.wait_healthy()
