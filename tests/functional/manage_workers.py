"""Two members, a witness and workers, on machines that run the package's service. No container runs here; tests/qemu/boards_witness.py has
pods and volumes. The tests build on each other."""

import contextlib
import json
import ssl
import urllib.request

from harness import Api, run
from live_files import files_containing, files_named
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(5, ("crun",)), False, True, 480
ROLES = {"board-1": "member", "board-2": "member", "board-3": "witness", "board-4": "worker"}
MEMBERS = (1, 2, 3)


def roles(lab):
    return {each["name"]: each["role"] for each in lab.status()["boards"]}


def nodes(lab):
    return [each["metadata"]["name"] for each in lab.until("the nodes", lambda: lab.kubectl("get", "nodes", "-o=json")).json()["items"]]


def as_worker(t, number, host=1, port=6444):
    machine = t.cluster.boards[number - 1]
    context = ssl.create_default_context(cafile=t.cluster.pki / "ca.crt")
    context.load_cert_chain(*(next(machine.data.glob(f"pki/*/worker.{half}")) for half in ("crt", "key")))
    return t.cleanups.enter_context(contextlib.closing(Api(context, t.cluster.address(host), port)))


def test_adopt_proposes_workers_and_takes_a_witness(t):
    lab = t.cluster
    allow_kubelets(lab)
    lab.insert_blank(1, 2, 3, 4)
    lab.wait_discovered(4)
    adopt = ("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", f"kubelet.cgroup-root={cgroup_root()}", "alerts.patience=4m",
             "board.ntp-servers=192.0.2.2")
    assert "These become workers" in lab.refused("nothing was changed", *adopt, stdin="no\n").err
    lab.refused("--workers: expected 0 to 3", *adopt, "--workers", "4")
    lab.refused("expected two members beside it", *adopt, "--workers", "2", "--witness", lab.address(3))
    lab.refused("none of the boards to adopt", *adopt, "--witness", lab.address(5))
    assert not lab.home.exists()
    with lab.background(*adopt, "--witness", lab.address(3), "--yes") as command:
        command.wait_for_line("the members start", lambda line: "waiting until it is ready" in line, lab.timeout)
    lab.refused("given the boards other roles", *adopt, "--workers", "0", "--yes")
    assert "board-4 is not a card, and ignores board.ntp-servers." in lab.tripod(*adopt, "--yes").err
    assert roles(lab) == ROLES and "ROLE" in lab.tripod("status").out
    assert nodes(lab) == ["board-1", "board-2", "board-4"]
    published = lab.kubectl("get", "--raw=/api/v1/namespaces/default/endpoints/kubernetes").json()["subsets"][0]["addresses"]
    assert lab.address(3) not in [each["ip"] for each in published]
    lab.write_data()


def test_a_worker_has_no_key_but_its_own(t):
    lab, worker = t.cluster, t.cluster.boards[3]
    keys = [path.name for path in files_containing(worker.data / "pki", "PRIVATE KEY")]
    assert keys == ["worker.key"], keys
    api = as_worker(t, 4)
    assert api.request("GET", "/tripod/v1/workers/board-4")[0] == api.request("GET", "/api/v1/services")[0] == 200
    for route in (("GET", "/api/v1/secrets"), ("GET", "/tripod/v1/workers"), ("GET", "/tripod/v1/workers/board-5"),
                  ("PUT", "/tripod/v1/workers/board-4"), ("POST", "/tripod/v1/workers/board-1/certificates"),
                  ("POST", "/tripod/v1/boards/board-4/certificates"), ("POST", "/tripod/v1/boards/board-4/member"),
                  ("DELETE", "/tripod/v1/boards/board-1")):
        assert api.request(*route, {"address": lab.address(9)})[0] == 403, route
    assert as_worker(t, 4, 1, 6445).request("GET", "/v1/profile")[0] == 403
    request = run(["openssl", "req", "-new", "-key", worker.data / "pki/board-4/worker.key", "-subj", "/O=system:masters/CN=admin"]).out
    signed = api.must("POST", "/tripod/v1/workers/board-4/certificates", {"names": ["kubernetes"], "requests": {"worker": request}})
    facts = run(["openssl", "x509", "-noout", "-subject", "-ext", "subjectAltName"], stdin=signed["certificates"]["worker"]).out
    assert "system:node:board-4" in facts and lab.address(4) in facts and "masters" not in facts and "kubernetes" not in facts, facts
    lab.refused("is a worker, and these are the settings of a member", "config", "apply", "board-4", lab.home / "board-1")
    lab.refused("a worker keeps the name and the address", "config", "set", "--board", "board-4", f"kubelet.node-ip={lab.address(9)}")


def test_a_worker_that_poses_as_a_member_gets_no_keys(t):
    lab, worker = t.cluster, t.cluster.boards[3]
    settings = worker.settings.read_text()
    t.cleanups.callback(worker.settings.write_text, settings)
    worker.settings.write_text(lab.boards[0].settings.read_text())
    lab.refused("is a worker, and these are the settings of a member", "certs", "rotate", "--yes")
    assert roles(lab) == ROLES and not files_named(worker.data, "ca.key")
    worker.settings.write_text(settings.replace(f"node-ip = {lab.address(4)}", f"node-ip = {lab.subnet}.10"))
    lab.refused("a worker keeps the name and the address", "board", "replace", "board-4", "--yes")


def test_settings_reach_the_boards_that_have_them(t):
    lab = t.cluster
    assert "board-4" not in lab.tripod("config", "get", "alerts.patience", "-o=json").json()
    assert sorted(lab.tripod("config", "set", "scheduler.leader-elect-retry-period=1s", "--dry-run", "-o=json").json()["changed"]) == [
        "board-1", "board-2", "board-3"]
    assert len(lab.tripod("config", "set", "kubelet.max-pods=50", "--dry-run", "-o=json").json()["changed"]) == 4
    lab.refused("to change that: tripod board reset board-2", "config", "set", "--board", "board-2", "node.witness=true")
    lab.refused("this board is a worker", "config", "set", "--board", "board-4", "scheduler.leader-elect-retry-period=1s")
    lab.refused("rolled back", "config", "set", "--board", "board-4", f"kubelet.api-server=https://{lab.address(1)}:1", "--timeout", "5s")
    lab.wait_healthy()


def test_a_worker_is_added_removed_and_replaced(t):
    lab = t.cluster
    lab.refused("no blank board found", "board", "add", "--yes")
    lab.insert_blank(5)
    lab.wait_discovered(1)
    for words, message in ((("--role", "boss"), "expected one of member, witness, worker"), (("--name", "board-2"), "tripod board replace board-2"),
                           (("--name", "Pi_5"), "lower-case"), (("etcd.election-timeout=5000",), "a worker has no such setting")):
        lab.refused(message, "board", "add", *words, "--yes")
    lab.wait_discovered(1)
    added = lab.tripod("board", "add", "--yes", "-o=json").json()
    assert (added["name"], added["role"], added["address"]) == ("board-5", "worker", lab.address(5)) and "board-5" in nodes(lab)
    lab.refused("tripod board reset board-5", "board", "replace", "board-5", "--role", "member", "--yes")
    removed = lab.tripod("board", "remove", "board-5", "-o=json").json()
    assert removed["workerRemoved"] and removed["nodeDeleted"] and not removed["memberRemoved"], removed
    lab.wait_problem("tripod board replace board-5")
    assert "board-5" not in nodes(lab) and as_worker(t, 5).request("GET", "/api/v1/pods")[0] == 403
    assert as_worker(t, 5).request("POST", "/tripod/v1/workers/board-5/certificates", {})[0] == 404
    lab.tripod("board", "replace", "board-5", "--yes")
    lab.tripod("board", "reset", "board-5", "--yes")
    lab.until("it is blank", lambda: lab.refused("name it explicitly", "board", "add", "--role", "member", "--yes"))
    lab.cut_power(5)
    assert roles(lab) == ROLES and "board-5" not in nodes(lab)


def test_a_worker_that_was_replaced_at_another_address_stops(t):
    lab, old = t.cluster, t.cluster.boards[3]
    lab.cut_power(4)
    lab.insert_blank(5)
    lab.wait_discovered(1)
    lab.tripod("board", "replace", "board-4", "--address", lab.address(5), "--yes")
    lab.power_on(4)
    lab.until("the old one stops", lambda: f"has the worker board-4 at {lab.address(5)}" in old.log_tail())
    lab.cut_power(5)
    lab.tripod("board", "replace", "board-4", "--yes")
    assert lab.status()["boards"][3]["address"] == lab.address(4)


def test_blank_boards_take_the_roles_of_dead_ones_without_the_folder(t):
    lab = t.cluster
    elsewhere = t.write("elsewhere.conf", (lab.home / "admin.conf").read_text())
    for number in (3, 4):
        lab.insert_blank(number)
        lab.wait_discovered(1)
        lab.wait_problem(f"tripod board replace board-{number}")
        lab.tripod("board", "replace", f"board-{number}", "--kubeconfig", elsewhere, "--yes")
    assert roles(lab) == ROLES and "board-3" not in nodes(lab)
    lab.check_data(MEMBERS)


def test_a_worker_follows_the_virtual_ip_and_new_authorities(t):
    lab = t.cluster
    lab.cut_power(4)
    assert len(lab.tripod("config", "set", "backup.retention=9", "--dry-run", "-o=json").json()["changed"]) == len(MEMBERS)
    assert len(lab.tripod("config", "get", "backup.retention", "-o=json").json()) == len(MEMBERS)
    lab.refused("board-4 does not answer", "config", "set", "backup.retention=9", "node.log-level=debug")
    lab.refused("the worker board-4 does not answer", "address", "set", f"{lab.subnet}.9")
    lab.power_on(4)
    lab.wait_healthy()
    lab.tripod("address", "set", f"{lab.subnet}.9")
    assert f"api-server = https://{lab.subnet}.9:6443" in lab.boards[3].settings.read_text()
    lab.tripod("certs", "rotate", "--yes")
    lab.tripod("certs", "rotate", "--finish", "--yes")
    lab.check_data(MEMBERS)
    assert not files_named(lab.boards[3].data, "ca.key")


def test_a_worker_renews_its_certificate_and_connects_anew(t):
    lab, file = t.cluster, t.cluster.boards[3].data / "pki/board-4/worker.crt"
    lab.tripod("config", "set", "--board", "board-4", "node.certificate-lifetime=20s")
    lab.tripod("certs", "renew", "board-4")
    brief = file.read_text()
    lab.until("it is renewed", lambda: file.read_text() != brief)
    lab.until("the old one has expired", lambda: run(["openssl", "x509", "-checkend", "-7"], stdin=brief, check=False).code != 0)
    lab.wait_healthy()
    lab.tripod("config", "set", "--board", "board-4", "node.certificate-lifetime-")


def test_the_dashboard_remembers_the_members_while_only_a_worker_answers(t):
    lab = t.cluster
    with lab.background("dashboard", "--no-browser") as dashboard:
        url, token = dashboard.wait_for_line("its URL", lambda line: line.startswith("http://127.0.0.1:"), 60).split("#")

        def status():
            request = urllib.request.Request(f"{url}api/status", headers={"Authorization": f"Bearer {token}"})
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
                return json.load(answer)
        lab.cut_power(*MEMBERS)
        shown = {each["name"] for each in status()["boards"]}
        lab.power_on(*MEMBERS)
        assert shown == set(ROLES)
        lab.until("it finds them again", lambda: status()["quorum"])
    lab.wait_healthy()


def test_the_witness_alone_brings_back_both_members(t):
    lab = t.cluster
    lab.kubectl(f"--server=https://{lab.address(3)}:6444", "get", "--raw=/api/v1/namespaces/default/secrets")  # it has caught up
    lab.insert_blank(1, 2)
    lab.wait_discovered(2)
    lab.wait_problem("tripod recover")
    lab.tripod("recover", "--yes")
    lab.check_data(MEMBERS)
    assert roles(lab) == ROLES


def test_a_worker_finds_its_restored_cluster(t):
    lab, file = t.cluster, t.folder / "lab.backup"
    lab.tripod("backup", file)
    lab.insert_blank(5)
    lab.wait_discovered(1)
    lab.tripod("board", "add", "--yes")
    lab.cut_power(1, 2, 3)
    lab.refused("only workers answer", "config", "set", "node.log-level=debug")
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    restored = lab.tripod("restore", file, "--dir", lab.home, "--yes").out
    assert "board-4" not in restored and "tripod board replace board-5" in restored, restored
    lab.wait_problem("tripod board replace board-5")
    lab.tripod("board", "replace", "board-5", "--yes")
    lab.tripod("board", "reset", "board-5", "--yes")
    lab.cut_power(5)
    lab.check_data(MEMBERS)
    assert roles(lab) == ROLES


def test_all_move_to_another_network_despite_an_interruption(t):
    lab = t.cluster
    lab.change_subnet("10.78.0")
    lab.wait_problem("tripod move")
    move = ("move", "--address", f"{lab.address(1)}/24", "--virtual-ip", f"{lab.subnet}.10", "--yes")
    with lab.background(*move) as command:
        command.wait_for_line("the boards restart", lambda line: "waiting until it is ready" in line, lab.timeout)
    lab.wait_problem("tripod board replace board-4")  # the members still have its old address
    lab.tripod(*move)
    lab.check_data(MEMBERS)
    listed = json.loads(lab.kubectl("get", "--raw=/tripod/v1/workers").out)
    assert listed["workers"] == [{"name": "board-4", "role": "worker", "address": lab.address(4)}], listed


def test_the_last_member_is_not_removed(t):
    lab = t.cluster
    lab.tripod("board", "reset", "board-2", "--yes")
    for command in ("reset", "remove"):
        lab.refused("only a witness would be left", "board", command, "board-1", "--yes")
    lab.check_data((1, 3))
