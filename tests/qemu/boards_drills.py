"""Three blank generic cards become a cluster and are rescued, with the `tripod` command alone. TRIPOD_SCREENSHOTS names a folder that
keeps the pictures of the dashboard."""

import json
import os
from pathlib import Path

import browser
import drills
import pod_lab
import wall_clock
from emulated_boards import Options
from harness import Background, Skip
from managed_cards import IMAGE, Cards

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1500
OPTIONS = Options(boards=("qemu-q35",) * 3, memory_mib=512, firmware=True)
MARKUP = "<img src=x onerror=alert(1)>"


def lab_of(t):
    if not hasattr(t.cluster, "lab"):
        lab = t.cluster.lab = Cards(t, ["chromedriver"])
        t.cluster.cleanups.push(lab.stack)
        lab.found = drills.adopt(lab, "--address", f"{lab.address(1)}/24", "--ntp-servers", f"{lab.subnet}.1", *lab.settings)
    return t.cluster.lab


def wait_for_web(lab):
    lab.until("the Deployment runs", lambda: lab.kubectl("get", "deployment", "web", "-o=json").json()["status"].get("readyReplicas") == 3)


def in_volume(lab, script):
    """Runs the script in a new pod, in the replicated volume. Returns what it printed."""
    name = f"volume-{next(lab.numbers)}"
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": {
        "storageClassName": "replicated", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}}}}
    pod = pod_lab.pod(name, f"cd /data; {script}", container={"image": IMAGE, "volumeMounts": [{"name": "data", "mountPath": "/data"}]},
                      restartPolicy="Never", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    lab.until("the pod is made", lambda: lab.kubectl("apply", "--validate=false", "-f-", stdin=json.dumps(claim) + json.dumps(pod)))
    lab.until("the pod ends", lambda: lab.kubectl("get", "pod", name, "-o=json").json()["status"]["phase"] in ("Succeeded", "Failed"))
    printed = lab.until("its log", lambda: lab.kubectl("logs", name)).out
    lab.until("the pod is deleted", lambda: lab.kubectl("delete", "pod", name, "--ignore-not-found"))
    lab.until("the volume has two copies", lambda: "Healthy" in lab.tripod("volume", "list").out)
    return printed


def check_volume(lab):
    assert in_volume(lab, "md5sum -c sum") == "file: OK\n"


def test_blank_cards_run_a_deployment(t):
    lab = lab_of(t)
    lab.kubectl("create", "deployment", "web", f"--image={IMAGE}", "--replicas=3", "--", "sh", "-c", "trap exit TERM; sleep 9d & wait")
    wait_for_web(lab)
    consoles = "".join(board.console.with_suffix(".console.before").read_text(errors="replace") for board in t.cluster.boards)
    assert all(each["fingerprint"] in consoles for each in lab.found), lab.found
    assert "Linux version" in lab.tripod("logs", "board-1", "--kernel").out
    assert "claimed this board" in lab.tripod("logs", "board-1", "--previous").out
    assert "tripod.log" in lab.kubectl("get", "--raw=/api/v1/nodes/board-1/proxy/logs/").out
    assert "server started" in lab.kubectl("get", "--raw=/api/v1/nodes/board-1/proxy/logs/tripod.log").out


def test_only_administrators_are_served(t):
    drills.only_administrators_are_served(t, lab_of(t))


def test_the_dashboard_while_boards_die(t):
    lab, pictures = lab_of(t), Path(os.environ.get("TRIPOD_SCREENSHOTS", t.folder))
    t.cleanups.callback(lab.wait_healthy)
    t.cleanups.callback(lab.power_on, 2, 3)
    dashboard = t.cleanups.enter_context(lab.background("dashboard", "--no-browser"))
    page = t.cleanups.enter_context(browser.open_page(dashboard.wait_for_line("its URL", lambda line: line.startswith("http"), 120)))

    def wait_text(element, text, picture=None):
        lab.until(f"{element} shows {text}", lambda: text in page.text(element))
        if picture:
            page.screenshot(pictures / f"{picture}.png")

    def follow_link(path):
        page.type(lab.until(f"a link to {path}", lambda: page.find(f'//a[@href="{path}"]'))[0], browser.ENTER)
    wait_text("#summary", "3 of 3 boards ready", "healthy")
    lab.cut_power(3)
    wait_text("#problems", "tripod board replace board-3")
    lab.until("the others serve", lambda: page.evaluate("!document.querySelector('.stale')"))
    wait_text("#summary", "2 of 3 boards ready", "one-dead")
    event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "markup"}, "involvedObject": {"namespace": "default"}, "message": MARKUP}
    lab.until("an event", lambda: lab.kubectl("apply", "--validate=false", "-f-", stdin=json.dumps(event)))
    follow_link("/workloads")
    wait_text("main", MARKUP)
    assert page.evaluate("document.images.length") == 0
    lab.cut_power(2)
    wait_text("#summary", "Too few boards run")
    for path in ("/boards", "/boards/board-1", "/boards/board-1/logs/server"):
        follow_link(path)
    wait_text(".log", "peer", "no-quorum")


def test_a_full_disk(t):
    drills.full_disk(lab_of(t))


def test_a_setting_that_cuts_a_board_off(t):
    drills.setting_cuts_a_board_off(lab_of(t))


def test_a_power_cut_during_config(t):
    drills.power_cut_during_config(lab_of(t))


def test_one_card_dead(t):
    drills.one_card_dead(lab_of(t))


def test_two_cards_dead(t):
    drills.two_cards_dead(lab_of(t))


def test_all_cards_dead(t):
    lab = lab_of(t)
    in_volume(lab, "head -c 3000000 /dev/urandom > file; md5sum file > sum; sync")
    drills.all_cards_dead(lab)
    check_volume(lab)


def test_another_subnet(t):
    drills.another_subnet(lab_of(t))
    check_volume(lab_of(t))


def test_off_for_400_days(t):
    if reason := wall_clock.why_not():
        raise Skip(reason)
    lab, gate = lab_of(t), t.folder / "gate"
    lab.tripod("shutdown", "--all", "--yes")
    for board in t.cluster.boards:
        board.wait_gone(lab.timeout)
    lab.clock_offset = 400 * 86400
    lab.power_on(1, 2, 3)
    lab.until("all boards refuse the old certificate", lambda: lab.tripod("status", check=False).err.count("certificate expired") >= 3)
    # The command waits for the first of its kubeconfigs, a pipe, while its clock is shifted.
    os.mkfifo(gate)
    with Background([lab.binary, "certs", "renew"], env={"KUBECONFIG": f"{gate}:{lab.home}/admin.conf"}) as renew:
        with gate.open("w"):
            wall_clock.shift(renew.child.pid, lab.clock_offset)
        assert renew.child.wait(lab.timeout) == 0, renew.lines
    lab.check_data()


def test_reboot_and_reset(t):
    lab = lab_of(t)
    assert "draining" in lab.tripod("reboot", "board-2").err
    lab.tripod("board", "reset", "board-3", "--yes")
    lab.until("it is blank", lambda: "unclaimed" in lab.tripod("discover").out)
    assert lab.kubectl("get", "nodes", "-o=name").out.split() == ["node/board-1", "node/board-2"]
