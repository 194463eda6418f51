"""What the page learns of a job: the field of a mistake, steps, warnings, the history, and uploads that outlive a failure. The tests build on
each other. console_client.py checks the words."""

import json
import shutil
import urllib.parse
import urllib.request

from console_client import COMMAND_LINE_WORDS, Console, check_job_words, check_words
from harness import run, wait_for
from managed_lab import Place

PLACE, CLUSTER = Place(3), False
SECRET = "hunter2hunter2"


def failure_of(console: Console, command: str, *arguments: str, **request: dict) -> dict:
    """The refusal of the request, or else the failure of its job, which must not get as far as its question."""
    status, answer = console.request("POST", "/api/job", {"command": command, "arguments": arguments, **request})
    if status != 200:
        check_words(answer["message"])
        return answer
    job = wait_for("the job ends", lambda: (now := console.get("job")) and (now["question"] or not now["running"]) and now, 60, 0.1)
    assert job["outcome"] == "failed" and job["message"] == job["failure"]["message"], job
    check_job_words(job)
    return job["failure"]


def titles(job: dict) -> list[str]:
    assert job["stepCount"] == len(job["steps"]), job
    return [step["title"] for step in job["steps"]]


def test_the_check_of_words_finds_those_of_the_command_line(_t):
    for text in ("choose by --with", "run: tripod board add", "tripod.ini of board-1:44", "in /var/lib/tripod", "[balancer] virtual-ip = x"):
        assert COMMAND_LINE_WORDS.search(text), text
    assert not COMMAND_LINE_WORDS.search("board-1 runs tripod 0.3.0 at https://tripod.local:6446, with backup.passphrase-file")


def test_a_mistake_in_the_set_up_stands_at_its_field(t):
    lab, net = t.cluster, t.cluster.subnet
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    console = lab.console = lab.until("the page is there", Console(lab, lab.address(1)).claim)
    for field, value in [
        ("address", f"{net}.21"), ("address", f"{net}.0/24"), ("address", f"{net}.41/24"),
        ("virtual-ip", f"{net}.255"),
        ("virtual-ip", "cluster"), ("virtual-ip", "192.0.2.10"), ("virtual-ip", f"{net}.1"), ("virtual-ip", lab.address(2)),
        ("gateway", "router"), ("gateway", "192.0.2.1"), ("nameservers", "dns.example"), ("ntp-servers", "time.example"),
        ("load-balancer-pool", "many"), ("load-balancer-pool", f"{net}.0/24"), ("names", "https://lab.example"), ("names", "a\nb"),
        ("with", f"{net}.99"), ("with", lab.address(2)), ("witness", f"{net}.99"), ("workers", "3"), ("workers", "two"),
        ("node.log-level", "loud"), ("node.log-levl", "debug"), ("alerts.webhook", SECRET), ("alerts.webhok", SECRET),
    ]:
        failure = failure_of(console, "adopt", f"{field}={value}") if "." in field else failure_of(console, "adopt", flags={field: value})
        assert failure.get("field") == field, (field, value, failure)


def test_the_set_up_shows_its_steps_and_warnings(t):
    lab = t.cluster
    job = lab.console.run("adopt", flags={"with": f"{lab.address(1)},{lab.address(2)}", "no-pods": "true"})
    assert titles(job) == ["Checking the boards", "Giving the boards their keys", "Starting the boards", "Waiting for the cluster to answer"]
    assert len(job["warnings"]) == 2 and "virtual IP" in job["warnings"][1], job
    assert job["message"] == f"The cluster is ready. Its console is at https://{lab.address(1)}:6446." and "failure" not in job, job
    assert job["command"] == "adopt" and job["flags"]["no-pods"] == "true" and job["ended"] and job["result"]["server"], job
    lab.home.mkdir()
    (lab.home / "admin.conf").write_bytes(lab.console.post("kubeconfig"))


def test_a_mistake_in_an_operation_stands_at_its_field(t):
    lab, console = t.cluster, t.cluster.console
    for field, value in [("name", "Board_3"), ("name", "board-2"), ("address", lab.address(2)), ("address", "here"), ("role", "boss")]:
        assert (failure := failure_of(console, "board add", flags={field: value})).get("field") == field, failure
    for field, *words in [("BOARD", "reboot", "board-9"), ("BOARD", "board reset"), ("NAME", "board replace", "board-9"),
                          ("NAME", "board remove", "board-9"), ("NAMESPACE/CLAIM", "volume repair", "a/b"),
                          ("NAMESPACE/CLAIM", "volume promote", "a/b"), ("FILE|FOLDER|URL", "update", "file:///boot"),
                          ("backup.target", "config set", f"backup.target=ftp://ada:{SECRET}@{lab.subnet}.1/lab")]:
        assert (failure := failure_of(console, *words)).get("field") == field, (words, failure)
    assert (failure := failure_of(console, "reboot", "board-2")).get("override") == "force", failure


def test_steps_go_on_after_the_board_has_restarted(t):
    lab, console, board = t.cluster, t.cluster.console.at(2), t.cluster.boards[1]
    assert titles(lab.console.run("board add")) == ["Checking the boards", "Joining board-3 to the cluster"]
    lab.wait_healthy()
    plan = console.post("plan", command="reboot", arguments=["board-2"])["json"]["plan"]
    assert [(each["kind"], each["subject"]) for each in plan["pauses"]] == [("board", "board-2")] and not plan["losses"], plan
    console.refused(400, "has no preview", "plan", command="support")
    console.begin("reboot", "board-2")
    lab.until("the board goes down", lambda: not board.pid())
    assert lab.console.get("history")["absent"] == ["board-2"]
    board.start()
    assert titles(job := console.finish()) == ["Checking the boards", "Moving applications off board-2", "Restarting board-2"]
    assert job["plan"] == plan, job


def test_an_upload_outlives_a_failure_but_a_passphrase_does_not(t):
    console, uploads = t.cluster.console, t.cluster.boards[0].data / "board/console/uploads"
    backup = console.must("PUT", "upload", b"a backup")["id"]
    for _ in range(2):
        secret = console.must("PUT", "upload", SECRET)["id"]
        failure = failure_of(console, "volume restore", "a/b", "b", flags={"passphrase-file": "p"}, files={"b": backup, "p": secret})
        assert failure["field"] == "NAMESPACE/CLAIM" and [each.read_bytes() for each in uploads.iterdir()] == [b"a backup"], failure
        assert console.post("uploads", bytes=30, keep=[backup, secret, "../job.json"]) == {"kept": [backup]}
    assert failure_of(console, "update", "b", files={"b": backup})["field"] == "FILE|FOLDER|URL"
    console.refused(400, "expected a list", "uploads", bytes=1, keep=backup)
    (filler := t.cluster.boards[0].data / "filler").write_bytes(bytes(shutil.disk_usage(uploads).free - (20 << 20)))
    wait_for("a full disk ends the upload", lambda: not list(uploads.iterdir()), 10, 0.1)
    filler.unlink()
    assert failure_of(console, "update", "b", files={"b": backup})["field"] == "files"


def test_the_history_has_the_last_jobs_of_all_boards(t):
    lab, console = t.cluster, t.cluster.console
    failure_of(console, "backup list")
    lab.until("all boards answer", lambda: console.get("status") and not console.get("history")["absent"])
    jobs = console.get("history")["jobs"]
    assert [(each["board"], each["command"]) for each in jobs[:4]] == [
        ("board-1", "update"), ("board-1", "volume restore"), ("board-1", "volume restore"), ("board-2", "reboot")], jobs[:4]
    assert len(jobs) == 30 + 1 and not any("lines" in each or "result" in each or each["running"] for each in jobs), len(jobs)
    assert "board-2: waiting until it is ready" in console.get(f"history/board-2/{urllib.parse.quote(jobs[3]['id'])}")["lines"]
    for path in ("", "board-2", "board-2/", "board-2/1", "board-2/..%2Fjob", f"board-9/{jobs[3]['id']}"):
        assert console.request("GET", f"/api/history/{path}")[0] == 404, path
    assert not run(["pgrep", "-P", lab.boards[2].pid(), "-f", "console-server"], check=False).out
    assert not (lab.boards[2].data / "board/console/history").exists()
    files = sorted((lab.boards[0].data / "board/console/history").iterdir(), key=lambda each: int(each.stem))
    assert not (leaks := [text for each in files if SECRET in (text := each.read_text())]), leaks
    files[-1].write_text('{"id": "cut')
    with lab.background("dashboard", "--no-browser") as dashboard:
        page, token = dashboard.wait_for_line("its URL", lambda line: "#" in line).strip().split("#")
        with urllib.request.urlopen(urllib.request.Request(f"{page}api/history", headers={"Authorization": f"Bearer {token}"})) as answer:
            assert json.load(answer) == {"jobs": jobs[1:], "absent": []}
