"""An owner follows every remedy of the pages about applications, in a browser, with 25 of them. The tests build on each other."""

import contextlib

import browser
import pod_lab
import pod_machines
import rest_mock
from alert_receiver import Receiver
from claim_folders import PASSPHRASE
from console_client import PORT
from console_page import PEERS, Owner
from home_apps import NEWER_IMAGE, app_problems, apps, preferring, service, set_up, wait_ready, with_claim, workload
from netlab import ip
from pod_machines import claim_object

PLACE, CLUSTER, LONG = pod_machines.Place(3, PEERS), False, True
NOTES = "/applications/default/Deployment/notes"
BROKEN_ADDRESSES = """[...document.querySelectorAll(".address")].filter((each) => {
    const range = document.createRange();
    range.selectNodeContents(each);
    return range.getClientRects().length > 1;
}).map((each) => each.textContent)"""


def agree(owner):
    """A dialog below may still show its error."""
    owner.read("Needs your answer", "dialog")
    return owner.agree()


def carry_out(owner, *buttons):
    """Returns the plan."""
    owner.press(*buttons)
    plan = agree(owner)
    owner.read("Done", ".job .badge")
    owner.finish()
    return plan


def in_problem(owner, name, button):
    owner.visit("/")
    owner.type(f'//*[@id="problems"]//li[contains(., "default/{name}")]//*[self::button or self::a][normalize-space()="{button}"]', browser.ENTER)


def change_tag(owner, tag):
    owner.fill("New tag", tag)
    owner.press("Check the change")
    agree(owner)


def test_a_healthy_lab(t):
    lab = t.cluster
    lab.timeout, lab.browser = 90, contextlib.ExitStack()
    lab.on_destroy.append(lab.browser.close)
    set_up(lab, "alerts.patience=3s")
    fillers = [f"app-{number}" for number in range(21)]
    host_port = {"ports": [{"containerPort": 80, "hostPort": 5300}]}
    helm = {"annotations": {"meta.helm.sh/release-name": "notes"}}
    lab.apply("default", *(workload(name, **preferring(f"board-{index % 3 + 1}")) for index, name in enumerate(fillers)), *map(service, fillers),
              claim_object("notes"), workload("notes", metadata=helm, fields={"strategy": {"type": "Recreate"}}, **with_claim("notes")),
              service("notes"), workload("db", nodeSelector={"kubernetes.io/hostname": "board-3"}), service("db", kind="ClusterIP"),
              workload("shop", container={"env": [{"name": "DB_HOST", "value": "db"}]}, **preferring("board-2")),
              workload("dns", container=host_port, **preferring("board-2")), service("dns", 53))
    wait_ready(lab, *fillers, "notes", "db", "shop", "dns")
    password = lab.tripod("console", "enable", "-o=json").json()["password"]
    owner = lab.owner = Owner(lab.browser.enter_context(browser.open_page("about:blank", lab.folder)), lab.folder, lab.timeout)
    owner.log_in(f"https://{lab.address(1)}:{PORT}", password)
    owner.read("Applications at risk")
    owner.look_at_pages("healthy", ("/", "/applications", NOTES, "/applications/default/Deployment/dns", "/applications/default/Deployment/shop"))
    owner.read("inferred")


def test_the_buttons_of_an_application(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.visit(NOTES)
    before = apps(lab)["notes"]["pods"]
    carry_out(owner, "Restart…")
    assert apps(lab)["notes"]["ready"] == 1 and apps(lab)["notes"]["pods"] != before
    owner.press("Change the tag…")
    owner.fill("New tag", "busybox:2")
    owner.press("Check the change")
    assert "what follows the colon" in owner.error_at("New tag")
    owner.look("wrong-tag")
    change_tag(owner, "newer")
    owner.finish()
    owner.read(NEWER_IMAGE)
    owner.press("Delete the claim…")
    owner.read("uses default/notes", "dialog")
    plan = carry_out(owner, "Stop it…")
    assert "Helm manages it" in plan and not apps(lab)["notes"]["pods"], plan
    owner.visit(NOTES)
    owner.read("Stopped")
    owner.press("Start")
    owner.finish()
    assert apps(lab)["notes"]["ready"] == 1
    carry_out(owner, "Stop…")
    owner.press("Remove…")
    owner.read("the Service default/notes", "dialog")
    owner.look("removal")
    agree(owner)
    owner.wait_job()
    owner.read("Delete the claim default/notes…", "dialog")
    owner.visit("/applications")
    owner.read("Claims that no application uses")
    carry_out(owner, "Delete the claim…")
    assert "notes" not in apps(lab) and not lab.kubectl("get", "pvc,pv", "-o=name").out
    owner.press("History")
    owner.read("Remove default/notes")


def test_the_remedies_of_problems(t):
    lab, owner = t.cluster, t.cluster.owner
    flag = {"container": {"envFrom": [{"configMapRef": {"name": "flag", "optional": True}}]}}
    unbound = claim_object("empty")
    unbound["spec"]["storageClassName"] = "absent"
    lab.apply("default", workload("crash", '[ "$READY" ] && exec sleep 1d', **flag), workload("typo", container={"image": pod_lab.IMAGE + "x"}),
              workload("huge", container={"resources": {"requests": {"memory": "9Ti"}}}), unbound, workload("waiting", **with_claim("empty")))
    (lab.boards[1].root / "etc/resolv.conf").write_text(f"nameserver {lab.kubectl('get', 'service/dns', '-o=jsonpath={..ingress[0].ip}').out}\n")
    lab.until("all are problems", lambda: app_problems(lab).keys() == {"crash", "typo", "huge", "waiting", "dns"})
    owner.look_at_pages("broken", ("/", "/applications/default/Deployment/crash", "/applications/default/Deployment/waiting", "/applications"))
    for width in (390, 1280):
        owner.page.resize(width, 850)
        assert owner.page.evaluate("document.querySelectorAll('.address').length") > 20 and not owner.page.evaluate(BROKEN_ADDRESSES)
    in_problem(owner, "crash", "See its pods, events and logs")
    owner.read("ended with code 1")
    lab.kubectl("create", "configmap", "flag", "--from-literal=READY=1")
    for name, button in (("crash", "Restart it…"), ("huge", "Stop it…")):
        in_problem(owner, name, button)
        carry_out(owner)
    in_problem(owner, "typo", "Change the tag…")
    change_tag(owner, "newer")
    owner.finish()
    owner.visit("/applications/default/Deployment/typo")
    owner.press("Change the tag…")
    change_tag(owner, "wrong")
    owner.read("cannot be pulled", "dialog")
    owner.press("Go back to newer…")
    owner.read("Its image is", "dialog")
    owner.press("Check the change")
    carry_out(owner)
    in_problem(owner, "dns", "Accept that…")
    owner.press("Accept it")
    owner.finish()
    owner.visit("/applications/default/Deployment/waiting")
    owner.read("delete this empty claim")
    carry_out(owner, "Remove…")
    owner.visit("/applications")
    plan = carry_out(owner, "Delete the claim…")
    assert "no data are lost" in plan, plan
    lab.until("no problem is left", lambda: not app_problems(lab))


def test_servers_for_alerts_and_backups_move_out_of_the_cluster(t):
    lab, owner, receiver = t.cluster, t.cluster.owner, Receiver(f"{t.cluster.subnet}.1")
    t.cleanups.callback(receiver.shutdown)
    alerts, backups = (apps(lab)[name]["addresses"][0] for name in ("app-0", "app-1"))
    lab.tripod("config", "set", f"alerts.webhook=http://{alerts}/", f"backup.target=restic:rest:http://{backups}/lab",
               f"backup.passphrase-file=@{t.write('passphrase', PASSPHRASE)}")
    lab.until("both are problems", lambda: app_problems(lab).keys() == {"app-0", "app-1"})
    in_problem(owner, "app-0", "Open the alerts")
    owner.press("Change…")
    owner.fill("Webhook URL", receiver.url)
    owner.press("Send a test and save")
    owner.finish()
    assert receiver.alerts
    in_problem(owner, "app-1", "Set up backups")
    user, password = rest_mock.LOGIN.split(":")
    for label, text in {"Server": f"http://{lab.subnet}.1:{rest_mock.PORT}", "User": user, "Password": password + browser.ENTER}.items():
        owner.fill(label, text)
    owner.wait_job()
    lab.until("the new target has a backup", lambda: any("/snapshots/" in path for path in list(lab.store.files)))
    lab.until("no problem is left", lambda: not app_problems(lab))


def test_the_overview_begins_with_what_is_down(t):
    lab, owner = t.cluster, t.cluster.owner
    ip("link", "set", f"{lab.network.names[2]}o", "nomaster")
    lab.cut_power(3)
    owner.visit("/")
    for line in ("Down now: default/db.", "Moved: default/app-"):
        owner.read(line, "#survival")
    owner.look_at_pages("death", ("/", "/applications"))
