"""The management commands of every day, on machines that run the package's service."""

import contextlib
import functools
import http.client
import json
import os
import signal
import ssl
import tarfile
from pathlib import Path
from urllib.parse import urlsplit

import drills
from harness import Api, run, wait_for
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480


def management_api(t, number):
    context = ssl.create_default_context(cafile=t.cluster.pki / "ca.crt")
    context.load_cert_chain(t.cluster.pki / "admin.crt", t.cluster.pki / "admin.key")
    return t.cleanups.enter_context(contextlib.closing(Api(context, t.cluster.address(number), 6445)))


def test_status(t):
    lab = t.cluster
    drills.adopt(lab, "--no-pods")
    lab.until("leader and holder are known", lambda: (status := lab.status())["leader"] and status["holder"])
    text = lab.until("status has no errors", lambda: lab.tripod("status")).out
    assert text.count(" ready ") == 3 and "no board knows of a backup\n  -> tripod backup FILE" in text, text
    closed = t.write("closed.conf", (lab.home / "admin.conf").read_text().replace(":6443", ":6440"))
    done = lab.tripod("status", "--kubeconfig", closed, check=False)
    assert done.code == 1 and "error: kubeconfig: its server does not answer" in done.out, done
    lab.refused("there are board-1, board-2, board-3", "logs", "board-9")


def test_a_command_works_as_soon_as_the_quorum_is_back(t):
    lab, api = t.cluster, management_api(t, 3)
    removal = ("board", "remove", "none", "--boards", lab.address(3), "--force")
    for _ in range(2):
        lab.cut_power(1, 2)
        lab.until("board-3 is not ready", lambda: api.request("GET", "/v1/status")[1]["state"] == "not ready")
        lab.power_on(1)
        read = (f"--server=https://{lab.address(3)}:6444", "get", "--raw=/api/v1/namespaces/default")
        wait_for("a read", functools.partial(lab.kubectl, *read), lab.timeout, 0.01)
        lab.refused('no board "none"', *removal)
        lab.power_on(2)
        lab.wait_healthy()


def test_settings_are_validated_and_changed(t):
    lab = t.cluster
    before = lab.tripod("config", "get").out
    for assignment, message in (("node.log-levl=debug", 'did you mean "log-level"'), ("node.log-levl-", "no such setting"),
                                ("node.name=other", "data belong to"), ("node.data-dir=/data", "data are in"),
                                ("etcd.force-new-cluster=true", "tripod recover"), ("apiserver.token-auth-file=/none", "no such file"),
                                (f"apiserver.audit-policy-file=@{t.write('bad', '[')}", "audit-policy-file"), ("alerts.webhook=a\nb", "one line")):
        lab.refused(message, "config", "set", assignment)
    tried = lab.tripod("config", "set", "node.log-level=debug", "--dry-run")
    assert "would change" in tried.out and "board-2: differs in node.log-level\n" in tried.err, tried
    assert lab.tripod("config", "get").out == before
    assignment = f"apiserver.token-auth-file=@{t.write('tokens.csv', 'secret-token,ada,1')}"
    assert len(lab.tripod("config", "set", assignment, "-o", "json").json()["changed"]) == 3
    assert lab.tripod("config", "set", assignment).out == "nothing to change\n"
    whoami = ("--kubeconfig=/dev/null", f"--server=https://{lab.address(2)}:6444", f"--certificate-authority={lab.pki}/ca.crt", "auth", "whoami")
    assert "ada" in lab.until("the token counts", lambda: lab.kubectl(*whoami, "--token=secret-token").out)
    assert lab.tripod("config", "get", "apiserver.token-auth-file", "--content", "--board", "board-1").out == "secret-token,ada,1\n"
    changes = lab.tripod("logs", "board-1", "--changes").out
    assert f"kubernetes-admin at {lab.subnet}.1: change" in changes and "apiserver.token-auth-file" in changes, changes


def test_a_broken_file_is_mended_and_a_crash_is_kept(t):
    lab, board = t.cluster, t.cluster.boards[1]
    with lab.background("logs", "board-2", "-f") as followed:
        followed.wait_for_line("the start", lambda line: "server started" in line, 60)
        os.kill(int(run(["pgrep", "-P", board.pid(), "-f", "run --config"]).out), signal.SIGSEGV)
        followed.wait_for_line("the crash", lambda line: "signal 11" in line, 60)
    assert board.stop(60) and board.child.returncode == 0
    board.settings.write_text(f"{board.settings.read_text()}\nnonsense\n")
    board.start()
    lab.wait_problem("tripod config edit board-2")
    assert "signal 11" in lab.tripod("logs", "board-2", "--previous").out
    lab.tripod("config", "edit", "board-2", env={"VISUAL": "sed -i /nonsense/d"})
    lab.check_data()


def test_damaged_keys_and_settings_heal(t):
    lab, board = t.cluster, t.cluster.boards[1]
    key, secrets = board.data / "pki/board-2/etcd-peer.key", board.data / "pki/encryption.yaml"
    assert board.stop(60)
    whole = {path: path.read_bytes() for path in (board.settings, key, secrets)}
    board.settings.write_bytes(whole[board.settings].replace(b"[node]", b"[nodd]", 1))
    key.write_bytes(bytes(len(whole[key])))
    secrets.write_bytes(whole[secrets].replace(b"secrets", b"secretr", 1))
    board.start()
    lab.until("the files are whole", lambda: all(path.read_bytes() == content for path, content in whole.items()))
    lab.check_data()
    metrics = (f"--server=https://{lab.address(2)}:6444", "get", "--raw=/metrics")
    lab.until("it is counted", lambda: "tripod_damage_healed_total 3" in lab.kubectl(*metrics).out)

    assert board.stop(60)
    board.settings.write_bytes(whole[board.settings] + b"\n[node]\nself-heal = false\nscrub-interval = 1s\n")
    key.write_bytes(b"")
    board.start()
    lab.wait_problem("self-heal is off")
    errors = [each for each in lab.status()["problems"] if (each["subject"], each["severity"]) == ("board-2", "error")]
    assert len(errors) == 1 and key.read_bytes() == b"", errors
    board.settings.write_bytes(whole[board.settings])
    lab.wait_healthy()


def test_support_has_no_secrets(t):
    lab, board, file = t.cluster, t.cluster.boards[2], t.folder / "support.tar.gz"
    settings = board.settings.read_text()
    t.cleanups.callback(board.settings.write_text, settings)
    board.settings.write_text(f"{settings}# hunter2\n[node]\njoin-token = hunter2\n[alerts]\nwebhook = http://{lab.subnet}.1/hunter2\n")
    lab.tripod("support", file)
    with tarfile.open(file) as archive:
        files = {each.name: archive.extractfile(each).read().decode() for each in archive}
    assert "node.name = board-3" in files["support/board-3/settings.txt"] and "started" in files["support/board-1/server.log"]
    assert "join-token" in json.loads(files["support/status.json"])["boards"][2]["settingsProblem"]
    assert not [name for name, text in files.items() if any(secret in text for secret in ("hunter2", "secret-token", "PRIVATE KEY"))]


def test_the_dashboard_needs_its_token(t):
    with t.cluster.background("dashboard", "--no-browser") as dashboard:
        url = urlsplit(dashboard.wait_for_line("its URL", lambda line: line.startswith("http://127.0.0.1:"), 60))

        def status(path, method="GET", **headers):
            connection = http.client.HTTPConnection(url.netloc, timeout=60)
            t.cleanups.callback(connection.close)
            connection.request(method, path, headers=headers)
            return connection.getresponse().status
        token = f"Bearer {url.fragment}"
        for path in ("/api/status", "/api/pods", "/api/events", "/api/logs/board-1"):
            assert [status(path, Authorization=token), status(path), status(path, Authorization=token[:-1]),
                    status(path, "POST", Authorization=token), status(path, Authorization=token, Host="other.test")] == [200, 401, 401, 405, 421]


def test_reboot_drains_first(t):
    lab, board = t.cluster, t.cluster.boards[2]

    def create(kind, name, **spec):
        metadata = {"name": name, "labels": {"app": name}, "ownerReferences": spec.pop("owners", [])}
        return lab.kubectl("create", "-o=json", "-f-", stdin=json.dumps({"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": spec}))
    create("Node", "board-3")
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "data-0", "uid": lab.written["data-0"]["metadata"]["uid"], "controller": True}
    for name, owners in (("managed", [owner]), ("bare", [])):
        create("Pod", name, owners=owners, nodeName="board-3", terminationGracePeriodSeconds=0, containers=[{"name": "a", "image": "a"}])
    lab.kubectl("patch", "pod", "managed", "--subresource=status", "-p", '{"status": {"phase": "Running"}}')
    lab.kubectl("create", "pdb", "keep", "--selector=app=managed", "--min-available=1")
    lab.refused("disruption budget", "reboot", "board-3", "--timeout=10s")
    assert board.pid() and "SchedulingDisabled" not in lab.kubectl("get", "nodes").out
    lab.kubectl("delete", "pdb", "keep")
    with lab.background("reboot", "board-3") as reboot:
        board.wait_gone(120)
        assert Path(board.root, "asked").read_text() == "reboot\n"
        assert "SchedulingDisabled" in lab.until("the nodes", lambda: lab.kubectl("get", "nodes").out)
        board.start()
        reboot.wait_for_line("its end", lambda line: line == "rebooted board-3", 120)
    assert lab.kubectl("get", "pods", "-o=name").out == "pod/bare\n" and "SchedulingDisabled" not in lab.kubectl("get", "nodes").out


def test_a_shared_machine_is_not_rebooted(t):
    lab, board = t.cluster, t.cluster.boards[1]

    def restart(command):
        board.stop()
        board.command = command
        board.start()
        lab.wait_healthy()
    t.cleanups.callback(restart, board.command)
    restart([*board.command, "--shared-machine"])
    for words in (["reboot", "board-2"], ["reboot", "--all", "--force"], ["shutdown", "board-2", "--yes"], ["shutdown", "--all", "--yes"]):
        assert "draining" not in lab.refused("board-2 shares its machine", *words).err
    for action in ("reboot", "shutdown"):  # as an older command would ask
        management_api(t, 2).refused(403, "shares its machine", "POST", "/v1/power", {"action": action})
    assert all(each.pid() for each in lab.boards) and not (board.root / "asked").exists()


def test_a_board_is_reset_and_comes_back(t):
    lab = t.cluster
    lab.refused("nothing was changed", "board", "reset", "board-3", stdin="no\n")
    lab.tripod("board", "reset", "board-3", "--yes")
    lab.wait_problem("start a blank board")
    assert [each["name"] for each in lab.status()["boards"]] == ["board-1", "board-2"]
    assert lab.until("the nodes", lambda: lab.kubectl("get", "nodes", "-o=name")).out == "" and not os.listdir(lab.boards[2].data / "pki")
    lab.tripod("board", "replace", "board-3", "--yes")
    lab.check_data()


def test_board_remove_deletes_the_node(t):
    lab = t.cluster
    lab.kubectl("create", "-f-", stdin='{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "board-2"}}')
    lab.cut_power(2)
    lab.write_data()
    lab.until("a refusal", lambda: lab.refused("the other boards would have no quorum", "board", "remove", "board-3", "--force"))
    assert "Node deleted" in lab.until("it is removed", lambda: lab.tripod("board", "remove", "board-2")).out
    assert lab.kubectl("get", "nodes", "-o=name").out == ""
    lab.kubectl("create", "-f-", stdin='{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "board-2"}}')
    again = lab.tripod("board", "remove", "board-2", "-o", "json", "--boards", lab.address(3)).json()
    assert (again["name"], again["memberRemoved"], again["nodeDeleted"]) == ("board-2", False, True), again
    unknown = lab.tripod("board", "remove", "board-2", "-o", "json", check=False)
    assert unknown.code == 1 and 'no board "board-2"' in unknown.json()["error"], unknown
    lab.power_on(2)
    lab.wait_problem("tripod board replace board-2")
    lab.tripod("board", "replace", "board-2", "--yes")
    lab.check_data()


def test_completion(t):
    script = 'eval "$("$0" completion bash)"; COMP_WORDS=("$0" "$@"); COMP_CWORD=$#; _tripod; echo "${COMPREPLY[@]}"'
    for words, offers in ((["dis"], "discover disk"), (["board", "re"], "remove replace reset"), (["logs", "board-1", "--pr"], "--previous"),
                          (["config", "set", "node.log"], "node.log-level"), (["status", "--kubeconfig", ""], "")):
        assert run(["bash", "-c", script, t.cluster.binary, *words]).out.strip() == offers, words
