"""The first run: what `tools/cluster up` prints as next steps works."""

import json
import re
import shlex
import socket
import urllib.request

import project
from harness import ROOT, Background, run, tripod_cluster
from supervised_cluster import children_of, command_line

CLUSTER, LONG = False, True


class FirstRun:
    def __init__(self, t):
        self.t, self.data, self.prefix = t, t.folder / "first run", tripod_cluster.free_subnet()
        t.cleanups.callback(self.tool, "down", "--wipe", check=False)

    def tool(self, *words, **how):
        return run([ROOT / "tools/cluster", "--data", self.data, *words], timeout=200, **how)

    def up(self):
        self.printed = self.tool("--prefix", self.prefix, "up").out
        self.set_up = re.search(r"(?m)^  export PATH=.*", self.printed)[0]
        return self

    def shell(self, line):
        return ["bash", "-c", f"{self.set_up}\nHOME={shlex.quote(str(self.t.folder))} exec {line}"]

    def typed(self, line, **how):
        return run(self.shell(line), timeout=200, **how)

    def next_step(self, command):
        return re.search(rf"(?m)^  (tripod {command}\b.*)", self.printed)[1]

    def supervisor(self, number):
        return int((self.data / f"board-{number}.pid").read_text())


def test_the_next_steps_work(t):
    first = FirstRun(t).up()
    assert "The nodes are simulated" in first.printed
    version, commit = re.fullmatch(r"tripod (\S+) \(commit (\S+)\)\n", first.typed("tripod version").out).groups()
    head = run(["git", "-C", ROOT, "rev-parse", "HEAD"], check=False).out.strip() or "unknown"
    assert version == project.version() and commit.removesuffix("-dirty") in (head[:12], head), (version, commit, head)
    status = t.eventually("the status has no error", lambda: first.typed(first.next_step("status")))
    assert len(re.findall(rf"(?m)^board-\d .* ready .* {version} +{commit}$", status.out)) == 3, status
    assert {board["commit"] for board in first.typed("tripod status -o json").json()["boards"]} == {commit}
    assert "server started" in first.typed(first.next_step("logs")).out

    first.typed(first.next_step("backup"))
    assert "The backup is whole" in first.typed(f"tripod restore {shlex.quote(f'{first.data}.backup')} --keys-only --dir {t.folder}/keys").out

    with Background(first.shell(first.next_step("dashboard") + " --no-browser")) as dashboard:
        page, token = dashboard.wait_for_line("its URL", lambda line: line.startswith("http://")).split("#")
        request = urllib.request.Request(f"{page}api/status", headers={"Authorization": f"Bearer {token}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            assert [board["state"] for board in json.load(answer)["boards"]] == ["ready"] * 3

    assert "changed board-" in first.typed(first.next_step("config set")).out
    first.tool("down")
    first.up()
    assert set(first.typed("tripod config get node.log-level -o json").json().values()) == {"debug"}


def test_boards_that_are_killed_blocked_or_reset_come_back(t):
    first = FirstRun(t).up()
    # manage_commands.py tests the refusal, on machines whose systemctl is a mock.
    assert [board["sharedMachine"] for board in first.typed("tripod status -o json", check=False).json()["boards"]] == [True] * 3

    server, = children_of(first.supervisor(3))
    first.tool("kill", "3")
    assert not command_line(server)
    with socket.create_server((f"{first.prefix}13", tripod_cluster.API_PORT)):
        done = first.tool("start", "3", check=False)
        assert done.code == 1 and "the server of board-3 ended" in done.err and "in use" in done.err, done
    t.eventually("all boards are ready", lambda: first.typed("tripod status"), 60)

    first.typed("tripod certs rotate --yes")
    first.typed("tripod certs rotate --finish --yes")
    first.typed("tripod board reset board-1 --yes")
    assert "board-1 was reset" in first.tool("up", check=False).err
    assert "board-1 is ready, as a new member" in first.tool("replace", "1").out
    t.eventually("all boards are ready", lambda: first.typed("tripod status"), 60)


def test_the_folder_of_an_earlier_release_keeps_its_data(t):
    """Its boards shared their keys, and ran without a supervisor."""
    first = FirstRun(t)
    old = tripod_cluster.Cluster(first.data, [f"{first.prefix}{host}" for host in (11, 12, 13)], virtual_ip=f"{first.prefix}10/8")
    old.prepare()
    old.start()
    old.wait_ready(60)
    old.etcdctl("put", "name", "kept")
    first.tool("kill", "1")
    for command in ("start", "replace"):
        assert "board-1 was set up by an earlier release" in first.tool(command, "1", check=False).err
    first.up()
    assert old.etcdctl("get", "name") == "name\nkept\n"
    t.eventually("all boards have the management API", lambda: first.typed("tripod status"), 60)
