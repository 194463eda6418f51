"""Blank cards become a cluster and are cared for in Chromium, without the `tripod` command. The tests build on each other."""

import contextlib
import json
import os
import re
import socket
import time
from unittest import mock

import browser
import image_command
import pod_lab
import release_command
from console_client import PASSWORD, Console, plain_request
from console_page import PEERS, Owner
from emulated_boards import Options
from harness import wait_for
from home_apps import service
from managed_cards import IMAGE, Cards

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 4200
OPTIONS = Options(boards=("qemu-q35",) * 4, memory_mib=1024, firmware=True)
MARKUP = "<img src=x onerror=alert(1)>"


def resolve(lab):
    """tripod.local, by a one-shot query of multicast DNS. The test's network namespace has no resolver that would do it for the browser."""
    with socket.socket(type=socket.SOCK_DGRAM) as asker:
        asker.settimeout(2)
        asker.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(f"{lab.subnet}.1"))
        asker.sendto(b"\0\7\0\0\0\1" + bytes(6) + b"\6tripod\5local\0\0\1\0\1", ("224.0.0.251", 5353))
        answer, (address, _) = asker.recvfrom(1500)
        network = socket.inet_aton(address)[:3]
        return network in answer and socket.inet_ntoa(answer[answer.index(network):][:4])


def wait_blank(lab, machines):
    def is_shown(board):
        return re.search(r"unclaimed +fingerprint", text := board.console_text()) and re.search(rf"{lab.subnet}\.\d+/24", text)
    lab.until("the cards have started", lambda: all(map(is_shown, machines)))


def open_setup(lab, password, count):
    """In a new browser, up to the list of the blank boards."""
    lab.browser.close()
    wait_blank(lab, [board for board in lab.cluster.boards if board.pid()])
    hosts = {"tripod.local": lab.until("a card answers for tripod.local", lambda: resolve(lab))}
    owner = lab.owner = Owner(lab.browser.enter_context(browser.open_page("http://tripod.local", lab.folder, hosts)), lab.folder, lab.timeout)
    owner.look("welcome")
    owner.press("Start the set-up")
    owner.open_setup(password, count)
    return owner


def client_of(lab):
    return Console(lab, f"{lab.subnet}.{lab.first - 1}", lab.owner.page.evaluate("localStorage.token"))


def status(lab):
    return lab.until("the status", lambda: client_of(lab).get("status"))


def in_volume(lab, script):
    def done():
        assert [each["state"] for each in status(lab)["volumes"]] == ["Healthy"]
        return lab.kubectl("exec", "deployment/app", "--", "sh", "-ec", f"cd /data; {script}")
    return lab.until("the application runs with two copies", done).out


def check_data(lab):
    assert in_volume(lab, "md5sum file") == lab.checksum


def test_blank_cards_become_a_cluster(t):
    lab = t.cluster.lab = Cards(t, PEERS)
    t.cluster.cleanups.push(lab.stack)
    lab.binary, lab.browser, began = None, lab.stack.enter_context(contextlib.ExitStack()), time.monotonic()
    lab.insert_blank(1, 2, 3, 4)
    owner = open_setup(lab, PASSWORD, 4)
    shown = re.findall(r"Fingerprint (\S+)", owner.text())
    assert all(any(each in board.console_text() for each in shown) for board in t.cluster.boards), shown
    lab.first = int(owner.value("address").removeprefix(f"{lab.subnet}.").removesuffix("/24"))
    owner.look("setup")
    owner.press("More options")
    owner.fill("Time servers", f"{lab.subnet}.1")
    owner.fill("Settings", "\n".join(lab.settings))
    owner.press("Make the cluster")
    lab.url, _ = owner.follow_move("Make the cluster", PASSWORD, lab.home)
    print(f"         the kubeconfig is there {time.monotonic() - began:.0f} s after the cards were switched on")
    owner.save_kit()
    owner.look("adopted")
    assert [each["role"] for each in status(lab)["boards"]] == ["member"] * 3 + ["worker"]
    assert Console(lab, lab.address(4)).is_closed()
    lab.until("the cluster keeps its name", lambda: resolve(lab))
    lab.until("a board's screen has the address", lambda: lab.url in lab.machines([1])[0].console_text())


def test_the_kubeconfig_deploys_an_application(t):
    lab = t.cluster.lab
    spec = pod_lab.pod("app", "trap exit TERM; sleep 9d & wait", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
                       container={"image": IMAGE, "volumeMounts": [{"name": "data", "mountPath": "/data"}]})["spec"]
    lab.kubectl("create", "--validate=false", "-f-", stdin="".join(map(json.dumps, [
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": {
            "storageClassName": "replicated", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}}}},
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "app"}, "spec": {
            "selector": {"matchLabels": {"app": "app"}}, "template": {"metadata": {"labels": {"app": "app"}}, "spec": spec}}},
        {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "markup"}, "message": MARKUP, "lastTimestamp": "2099-01-01T00:00:00Z",
         "involvedObject": {"kind": "Pod", "namespace": "default", "name": "app"}}])))
    lab.checksum = in_volume(lab, "head -c 1000000 /dev/urandom > file; sync; md5sum file")
    lab.owner.press("Workloads")
    lab.owner.read(MARKUP)
    lab.owner.look("workloads")
    assert lab.owner.page.evaluate("document.images.length") == 0
    lab.kubectl("delete", "event", "markup")


def test_the_boards_get_a_name_server_outside_the_cluster(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner
    inside = lab.kubectl("create", "--validate=false", "-f-", "-o=jsonpath={.spec.clusterIP}",
                         stdin=json.dumps(service("dns", 53, kind="ClusterIP", app="app"))).out
    owner.change_setting("board.nameservers", inside, "board-4")
    owner.press("Apply")
    owner.finish()
    owner.press("Overview")
    owner.read(f"name server {inside} of board-4 runs in this cluster", "#problems")
    owner.look("name-server")
    owner.press("Add a name server outside the cluster to board-4…")
    owner.read("Preview the change", "dialog")
    assert (owner.value("value"), owner.value("board")) == (f"{inside},", "board-4")
    owner.fill("Value", f"{inside},{lab.subnet}.3")
    owner.press("Preview the change", "Apply")
    owner.finish()
    wanted = [f"{lab.subnet}.3"] * 3 + [f"{inside}, {lab.subnet}.3"]
    owner.until("only that board has changed", lambda: [each["network"]["nameservers"] for each in status(lab)["boards"]] == wanted)
    owner.until("the problem is gone", lambda: "4 of 4 boards ready" in (text := owner.text()) and "runs in this cluster" not in text)
    lab.kubectl("delete", "service", "dns")


def test_the_board_that_serves_the_page_dies_and_is_replaced(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner
    name = status(lab)["holder"]
    machines = lab.machines([int(name[-1])])
    lab.cut_power(int(name[-1]))
    owner.press("Overview")
    owner.read(f"{name} does not answer", "#problems")
    owner.look("console")
    lab.insert_blank(int(name[-1]))
    wait_blank(lab, machines)
    owner.press(f"Replace {name}…")
    owner.read("Search again", "dialog")
    owner.press("Replace it")
    assert "must not be started again" in owner.agree()
    owner.finish()
    owner.read("4 of 4 boards ready")
    check_data(lab)


def test_a_setting_reboots_the_board_that_changes_it(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner
    name = status(lab)["holder"]
    owner.change_setting("board.sysctls", "vm.swappiness=7", name)
    owner.read(f"This reboots {name}", "dialog")
    owner.press("Apply")
    assert "this board has restarted, and goes on" in owner.finish()
    owner.read(f"vm.swappiness=7 on {name}")


def test_an_update_goes_on_without_the_page(t):
    lab, owner, release = t.cluster.lab, t.cluster.lab.owner, t.folder / "release"
    release.mkdir()
    build = image_command.epoch_of_build() + 60
    with mock.patch.dict(os.environ, SOURCE_DATE_EPOCH=str(build)):
        release_command.add_image("qemu-q35", release)
    release_command.add_checksums(release)
    owner.press("Updates", "Update from files…")
    owner.fill("Files of the release", "\n".join(str(file) for file in release.iterdir() if file.suffix in (".xz", ".manifest", "")))
    owner.press("Update")
    owner.read("Running", ".job")
    client = client_of(lab)
    owner.page.open("about:blank")
    wait_for("a board is sent the update", lambda: "sending tripod" in str(client.get("job")["lines"]), 900, 3)
    owner.until("the page is back", lambda: owner.text("nav") or owner.page.open(lab.url))
    owner.press("Show it")
    owner.read("Update the boards", ".job")
    owner.look("updating")
    text = owner.wait_job(timeout=3000)
    assert "this board has restarted, and goes on" in text and "The update is installed" in text, text
    assert all(time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(build)) in each["version"] for each in status(lab)["boards"])
    check_data(lab)


def test_the_pod_of_a_dead_worker_moves(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner

    def nodes():
        pods = lab.kubectl("get", "pods", "-lapp=web", "-o=json").json()["items"]
        return {each["spec"]["nodeName"] for each in pods if each["status"]["phase"] == "Running"}
    lab.kubectl("cordon", "board-1", "board-2", "board-3")
    lab.kubectl("create", "deployment", "web", f"--image={IMAGE}", "--", "sleep", "9d")
    lab.until("the pod runs on the worker", lambda: nodes() == {"board-4"})
    lab.kubectl("uncordon", "board-1", "board-2", "board-3")
    lab.cut_power(4)
    lab.until("the pod runs elsewhere", lambda: nodes() - {"board-4"})
    owner.press("Boards", "board-4", "Remove…", "Remove it")
    owner.finish()
    owner.read("3 of 3 boards ready")


def test_the_cluster_moves_to_other_addresses(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner
    lab.first = 61
    owner.press("Network", "Move to another network")
    owner.fill("Address of the cluster", f"{lab.subnet}.{lab.first - 1}")
    owner.fill("Address of the first board", f"{lab.address(1)}/24")
    owner.fill("Address of the router", f"{lab.subnet}.1" + browser.ENTER)
    lab.url, _ = owner.follow_move("Move to another network", PASSWORD, lab.home)
    assert [each["address"] for each in status(lab)["boards"]] == [lab.address(number) for number in (1, 2, 3)]
    check_data(lab)


def test_a_volume_in_use_is_restored_from_a_file(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner
    owner.press("Backups", "Back up to a file…")
    owner.fill("Passphrase", "a long passphrase")
    owner.fill("The same again", "a long passphrase" + browser.ENTER)
    assert "1 replicated volume" in owner.wait_job()
    lab.backup = owner.download("Download the file", "tripod-*.backup")
    owner.press("I have saved it")
    lab.until("the backup counts", lambda: status(lab)["lastBackup"])
    in_volume(lab, "echo spoilt > file; sync")
    owner.press("Close", "Restore", "From a file…")
    owner.fill("Backup file", str(lab.backup))
    owner.fill("Its passphrase", "a long passphrase" + browser.ENTER)
    assert "while the data of" in owner.agree()
    owner.finish()
    check_data(lab)


def test_all_cards_are_lost_and_restored(t):
    lab = t.cluster.lab
    lab.insert_blank(1, 2, 3)
    owner = open_setup(lab, "another password", 3)
    owner.choose("I want to", "Restore")
    owner.choose("The backup is", "In a file")
    owner.fill("Backup file", str(lab.backup))
    owner.fill("The backup's passphrase", "a wrong passphrase" + browser.ENTER)
    owner.error_at("The backup's passphrase")
    owner.fill("The backup's passphrase", "a long passphrase" + browser.ENTER)
    assert "default/data" in owner.follow_move("Restore the cluster", "another password", lab.home)[1]
    check_data(lab)


def test_the_name_alone_leads_to_the_console(t):
    lab = t.cluster.lab
    lab.until("port 80 redirects", lambda: plain_request(resolve(lab), 80, Host="tripod.local") == (307, "https://tripod.local:6446/"))
