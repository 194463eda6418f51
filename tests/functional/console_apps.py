"""Applications in a browser, with the real Traefik and Avahi, on two members, a witness and a worker. The tests build on each other.
Replicated volumes and the pulled plug are in tests/qemu/boards_first_application.py."""

import contextlib
import json

import first_application as steps
import ingress
import pod_lab
import pod_machines
from avahi import Avahi
from browser import ENTER
from console_client import PASSWORD, PORT
from console_page import PEERS
from harness import peer


class Place(pod_machines.Place):
    def cluster(self, *arguments):
        for name in (*PEERS, "avahi", "certutil", "traefik"):
            peer(name)
        return super().cluster(*arguments)


PLACE, CLUSTER, LONG = Place(4), False, True


def test_the_set_up(t):
    lab, stack = t.cluster, contextlib.ExitStack()
    lab.on_destroy.append(stack.close)
    lab.avahi, lab.browser = stack.enter_context(Avahi(t.folder)), stack.enter_context(contextlib.ExitStack())
    lab.wait_discovered(4)
    owner = steps.open_browser(lab, f"http://{lab.address(1)}:{PORT}")
    owner.open_setup(PASSWORD, 4)
    owner.type(f'//select[@name="role of {lab.address(3)}"]', "Witness")
    owner.fill("Address of the cluster", f"{lab.subnet}.10" + ENTER)
    owner.follow_move("Make the cluster", PASSWORD, lab.home)
    for name, image in {"docker.io/library/busybox:1.37": pod_lab.busybox_image(), ingress.image_name(): ingress.traefik_image(t.folder)}.items():
        for index in (0, 1, 3):
            lab.import_image(image, name, lab.boards[index])
    owner.read("There is no application yet")


def test_the_example_gets_a_name_and_a_certificate(t):
    lab = t.cluster
    steps.turn_on_names(lab)
    steps.deploy_example(lab.owner, "local-path")
    steps.import_authority(lab)
    steps.write_note(lab.owner, "<b>Käse</b> & milk")


def test_a_risk_is_shown_until_it_is_accepted(t):
    owner = t.cluster.owner
    owner.page.open(steps.CONSOLE)
    owner.read("Applications at risk")
    owner.look("risks")
    owner.press("notes")
    owner.read(": loses data")
    owner.look("application")
    owner.press("Accept the risk…", "Accept it")
    owner.finish()
    owner.press("Applications")
    owner.read("Loses data (accepted)")
    owner.look("applications")


def test_a_reboot_names_what_will_pause(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.visit("/boards/" + lab.kubectl("get", "pod", "notes-0", "-o=jsonpath={.spec.nodeName}").out)
    owner.press("Reboot…")
    owner.read("notes", "dialog")
    owner.look("pauses")
    owner.press("Cancel")


def test_a_pasted_manifest_is_corrected_and_its_pod_tells_why_it_fails(t):
    owner = t.cluster.owner
    text = json.dumps(pod_lab.pod("broken", r"printf '\033[31m<img src=x> no\033[0m database\n'; exit 3", container={"image": "busybox:1.37"}))
    owner.press("Applications", "Deploy an application")
    owner.fill("Manifest", text.replace('"command"', '"comand"'))
    owner.press("Start the dry run")
    assert "comand" in owner.error_at("Manifest")
    owner.look("refused")
    owner.fill("Manifest", text)
    owner.press("Start the dry run")
    owner.agree()
    owner.wait_job()
    owner.press("See the applications", "broken")
    owner.read("Pods and their logs")
    owner.press("broken")
    for shown in ("<img src=x> no database", "Ended with code 3", "Scheduled"):
        owner.read(shown)
    owner.look("pod")
    owner.press("History")
    owner.read("Deploy broken")


def test_alerts_reach_a_local_name_without_more_settings(t):
    lab = t.cluster
    lab.tripod("config", "set", "alerts.webhook=https://notes.local/")
    done = lab.tripod("alerts", "test", check=False)
    assert done.out.count("notes.local answered with 303") == 3, done  # as to every form
    assert "CircularDependency" in {each["id"] for each in lab.status()["problems"]}
