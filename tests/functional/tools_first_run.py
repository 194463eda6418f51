"""The first run: what `tools/cluster up` prints as next steps works."""

import json
import re
import shlex
import urllib.request

import project
from console_client import Console
from harness import ROOT, Background, run, tripod_cluster

CLUSTER, LONG = False, True


class FirstRun:
    timeout = 60

    def __init__(self, t):
        self.t, self.data, self.prefix = t, t.folder / "first run", tripod_cluster.free_subnet()
        t.cleanups.callback(self.tool, "down", "--wipe", check=False)

    def tool(self, *words, **how):
        return run([ROOT / "tools/cluster", "--data", self.data, *words], timeout=200, **how)

    def up(self, *flags):
        self.printed = self.tool("--prefix", self.prefix, "up", *flags).out
        self.set_up = re.search(r"(?m)^  export PATH=.*", self.printed)[0]
        return self

    def shell(self, line):
        return ["bash", "-c", f"{self.set_up}\nHOME={shlex.quote(str(self.t.folder))} exec {line}"]

    def typed(self, line, **how):
        return run(self.shell(line), timeout=200, **how)

    def next_step(self, command):
        return re.search(rf"(?m)^  (tripod {command}\b.*)", self.printed)[1]

    def console(self):
        address, password = re.search(r"The web console is at https://(\S+):6446 .* Its password is (\w+)", self.printed).groups()
        return Console(self, address, authority=(self.data / "pki/local-ca.crt").read_text()).log_in(password)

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
    # manage_commands.py tests the refusal to reboot, on machines whose systemctl is a mock.
    assert [board["sharedMachine"] for board in first.typed("tripod status -o json").json()["boards"]] == [True] * 3
    assert "server started" in first.typed(first.next_step("logs")).out
    assert [board["state"] for board in first.console().get("status")["boards"]] == ["ready"] * 3

    first.typed("kubectl create configmap saved")
    first.typed(first.next_step("backup"))
    first.typed("kubectl delete configmap saved")
    first.typed(f"tripod restore {shlex.quote(f'{first.data}.backup')} --dir {shlex.quote(str(first.data))} --yes")
    t.eventually("the backup's data are back", lambda: first.typed("kubectl get configmap saved"))

    with Background(first.shell(first.next_step("dashboard") + " --no-browser")) as dashboard:
        page, token = dashboard.wait_for_line("its URL", lambda line: line.startswith("http://")).split("#")
        request = urllib.request.Request(f"{page}api/status", headers={"Authorization": f"Bearer {token}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            assert [board["state"] for board in json.load(answer)["boards"]] == ["ready"] * 3

    assert "changed board-" in first.typed(first.next_step("config set")).out
    session = first.console()
    first.tool("down")
    first.up()
    assert session.get("job")["board"] == "board-1"
    first.console().post("password", current=(first.data / "console-password").read_text().strip(), password="one of my own")
    assert set(first.typed("tripod config get node.log-level -o json").json().values()) == {"debug"}
    assert len(first.up("--nodes", "3").typed("kubectl get nodes -o name").out.split()) == 3
    assert "Its password was changed" in first.printed and session.log_in("one of my own")
