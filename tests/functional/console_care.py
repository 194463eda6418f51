"""Ordinary care in a browser, with pods and with real servers: rclone for backups, and ntfy for alerts. The cluster has two members, a
witness and a worker. The tests build on each other."""

import contextlib
import json
import urllib.request

import browser
import pod_lab
import pod_machines
from browser import ENTER
from console_client import PASSWORD, PORT
from console_page import PEERS, READ_ONLY_PAGES, Owner
from harness import Background, peer


class Place(pod_machines.Place):
    def cluster(self, *arguments):
        for name in (*PEERS, "rclone", "ntfy", "firefox", "certutil", "geckodriver"):
            peer(name)
        return super().cluster(*arguments)


PLACE, CLUSTER, LONG = Place(4), False, True


def start_servers(lab):
    lab.stack = contextlib.ExitStack()
    lab.on_destroy.append(lab.stack.close)
    lab.nas, lab.ntfy = f"{lab.subnet}.1:8081", f"{lab.subnet}.1:8082"
    for command in ([peer("rclone"), "serve", "restic", lab.folder / "nas", "--addr", lab.nas, "--user", "ada", "--pass", "secret"],
                    [peer("ntfy"), "serve", f"--listen-http={lab.ntfy}"]):
        lab.stack.enter_context(Background(command))


def deploy_notes(lab):
    for machine in lab.boards:
        lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE, machine)
    spec = pod_lab.pod("notes", "trap exit TERM; sleep 9d & wait", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
                       container={"volumeMounts": [{"name": "data", "mountPath": "/data"}]},
                       nodeSelector={"kubernetes.io/hostname": f"board-{lab.node.number}"})["spec"]
    lab.kubectl("create", "namespace", "notes")
    lab.kubectl("create", "-n=notes", "--validate=false", "-f-", stdin="".join(map(json.dumps, [
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}},
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "notes"}, "spec": {
            "selector": {"matchLabels": {"app": "notes"}}, "template": {"metadata": {"labels": {"app": "notes"}}, "spec": spec}}}])))
    in_notes(lab, "echo milk > /data/list")


def in_notes(lab, script):
    return lab.until("the application runs", lambda: lab.kubectl("exec", "-n=notes", "deployment/notes", "--", "sh", "-ec", script)).out


def test_the_set_up(t):
    lab = t.cluster
    start_servers(lab)
    lab.wait_discovered(4)
    owner = lab.owner = Owner(lab.stack.enter_context(browser.open_page(f"http://{lab.address(1)}:{PORT}", t.folder)), t.folder, lab.timeout)
    owner.open_setup(PASSWORD, 4)
    owner.type(f'//select[@name="role of {lab.address(3)}"]', "Witness")
    owner.fill("Address of the cluster", f"{lab.subnet}.10" + ENTER)
    lab.url, _ = owner.follow_move("Make the cluster", PASSWORD, lab.home)
    assert [each["role"] for each in lab.status()["boards"]] == ["member", "member", "witness", "worker"]
    owner.save_kit()
    deploy_notes(lab)


def test_a_server_for_backups_is_tested_before_it_is_saved(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.press("Set up backups")
    owner.choose("Kind of server", "REST")
    for label, text in {"Server": f"http://{lab.subnet}.1:9", "Repository": "lab", "User": "ada", "Password": "wrong",
                        "Passphrase": "two words", "The same again": "two words" + ENTER}.items():
        owner.fill(label, text)
    owner.error_at("Server")
    owner.fill("Server", f"http://{lab.nas}" + ENTER)
    owner.error_at("Password")
    owner.look("wrong-login")
    assert "restic" not in lab.tripod("config", "get", "backup.target").out
    owner.fill("Password", "secret" + ENTER)
    owner.wait_job()
    owner.look("saved")
    owner.press("See the backups")
    owner.until("the claim has a backup", lambda: "notes/data" in (text := owner.text("table")) and "None known" not in text)
    assert list((lab.folder / "nas/lab/snapshots").iterdir())


def test_a_test_alert_arrives(t):
    lab, owner = t.cluster, t.cluster.owner

    def messages():
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{lab.ntfy}/lab/json?poll=1") as answer:
            return [line for line in answer if json.loads(line)["title"].startswith("Test")]
    owner.press("Overview", "Set up alerts", "Choose a service…")
    owner.fill("Server", f"http://{lab.ntfy}/")
    owner.fill("Topic", "lab")
    owner.look("service")
    owner.press("Send a test and save")
    owner.finish()
    assert (before := messages())
    owner.press("Send a test")
    owner.finish()
    assert len(messages()) == len(before) + 3


def test_nothing_is_left_to_do(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.press("Overview", "Choose addresses", "Choose a range…")
    owner.fill("Range of addresses", f"{lab.subnet}.240 - {lab.subnet}.249" + ENTER)
    owner.press("Apply")
    owner.finish()
    owner.press("Overview")
    owner.until("the list is gone", lambda: "There are no problems" in (text := owner.text()) and "Still to do" not in text)
    owner.look_at_pages("healthy")


def test_a_deleted_namespace_is_restored(t):
    lab, owner = t.cluster, t.cluster.owner
    lab.kubectl("delete", "namespace", "notes")
    owner.press("Backups", "Restore from a backup", "Restore notes…", "Restore it")
    owner.wait_job("Needs your answer")
    owner.look("plan")
    owner.agree()
    owner.finish()
    assert in_notes(lab, "cat /data/list") == "milk\n"


def test_a_claim_is_restored_and_that_is_undone(t):
    lab, owner = t.cluster, t.cluster.owner
    in_notes(lab, "echo nothing > /data/list")
    owner.press("Backups", "Restore", "Restore notes/data…", "Restore it")
    owner.agree()
    owner.finish()
    assert in_notes(lab, "cat /data/list") == "milk\n"
    owner.press("Backups", "Undo the restore…")
    owner.agree()
    owner.finish()
    assert in_notes(lab, "cat /data/list") == "nothing\n"
    in_notes(lab, "echo milk > /data/list")


def test_a_board_is_uncordoned_and_tested(t):
    lab, owner = t.cluster, t.cluster.owner
    lab.kubectl("cordon", "board-4")
    owner.press("Boards", "board-4", "Let it take pods")
    owner.finish()
    assert not lab.kubectl("get", "node", "board-4", "-o=json").json()["spec"].get("unschedulable")
    owner.press("Self-test…", "Start the test")
    owner.wait_job()
    owner.read("Clock", "dialog table")
    owner.look("self-test")
    owner.press("Close")
    assert owner.page.evaluate("document.querySelector('.plots .line').getAttribute('d')").count("L") > 0


def test_a_dead_board_is_replaced(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.press("Overview")
    lab.cut_power(2)
    owner.read("Replace board-2…", "#problems")
    owner.look_at_pages("broken")
    owner.look_at_pages("broken", ["/boards/board-2"])
    owner.press("Overview", "Replace board-2…")
    owner.read("No blank board is there yet", "dialog")
    lab.insert_blank(2)
    owner.read("Search again", "dialog")
    owner.look("replace")
    owner.press("Replace it")
    owner.agree()
    owner.finish()
    owner.read("4 of 4 boards ready")
    owner.press("History", "Replace board-2")
    owner.wait_job()
    owner.look("operation")


def test_firefox_logs_in_with_the_imported_authority(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.press("Log out", "Why does the browser warn?")
    owner.look("login")
    with browser.open_in_firefox(lab.url, t.folder / "profile", owner.download("Download the CA certificate", "tripod-ca.crt")) as page:
        other = Owner(page, t.folder, lab.timeout)
        other.fill("Password", PASSWORD + ENTER)
        other.read("4 of 4 boards ready")
        other.read("board-4", "#boards")
        other.read("survive", "#survival")


def test_the_dashboard_has_the_same_pages_without_actions(t):
    lab, owner = t.cluster, t.cluster.owner
    with lab.background("dashboard", "--no-browser") as dashboard:
        owner.page.open(dashboard.wait_for_line("its URL", lambda line: line.startswith("http://127.0.0.1:"), 60))
        owner.read("4 of 4 boards ready")
        for path in READ_ONLY_PAGES:
            owner.look_at_pages("dashboard", [path])
            assert not owner.text("main button, main .callout.warning"), path
        owner.press("History", "Replace board-2")
        owner.wait_job()
