"""`tripod apps`, its routes in the console, and what reboot, shutdown and update say beforehand. The boards' nodes are hollow.
The tests build on each other."""

import json
import re
import signal
from pathlib import Path

from console_client import Console, check_words
from harness import Background, tripod_cluster
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(), False, True


def apps(lab, *words: str) -> dict[str, dict]:
    return {each["name"]: each for each in lab.tripod("apps", "-o=json", *words).json()["apps"]}


def is_caught(pid: int, number: int) -> bool:
    return bool(int(re.search(r"SigCgt:\s+(\w+)", Path(f"/proc/{pid}/status").read_text())[1], 16) >> (number - 1) & 1)


def deploy(lab, name: str, board: str, **spec: object) -> None:
    preference = {"weight": 100, "preference": {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [board]}]}}
    spec |= {"containers": [{"name": "c", "image": "app:1"}],
             "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [preference]}}}
    lab.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": spec}}}))


def test_verdicts_use_the_configured_scheduler(t) -> None:
    lab = t.cluster
    lab.timeout = 60
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["board-2"]}]}
    affinity = {"addedAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    profiles = t.write("scheduler.json", json.dumps({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", "profiles": [
            {"schedulerName": "default-scheduler"}, {"schedulerName": "narrow", "pluginConfig": [{"name": "NodeAffinity", "args": affinity}]}]}))
    lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--no-pods", "--yes", f"scheduler.config=@{profiles}")
    assert lab.tripod("apps").out == "There are no applications.\n"
    nodes = Background([tripod_cluster.program("hollow-node"), "--kubeconfig", lab.home / "admin.conf", "--nodes", "3", "--name-prefix", "board-"])
    t.cleanups.enter_context(nodes)
    lab.until("the nodes", lambda: sum(not each["spec"].get("taints") for each in lab.kubectl("get", "nodes", "-o=json").json()["items"]) == 3)
    lab.kubectl("create", "secret", "generic", "key")
    deploy(lab, "web", "board-1", volumes=[{"name": "key", "secret": {"secretName": "key"}}])
    deploy(lab, "zigbee", "board-1", volumes=[{"name": "stick", "hostPath": {"path": "/dev/ttyUSB0"}}])
    deploy(lab, "narrow", "board-2", schedulerName="narrow")
    lab.kubectl("create", "deployment", "many", "--image=app:1", "--replicas=45")  # several pages
    lab.until("all are ready", lambda: [each["ready"] for each in apps(lab).values()] == [45, 1, 1, 1])
    assert apps(lab)["web"]["failures"][0]["cause"] == "registry"
    lab.kubectl("patch", "node", "board-2", "board-3", "--subresource=status", "-p", '{"status": {"images": [{"names": ["app:1"]}]}}')
    assert {name: each["verdict"] for name, each in apps(lab).items()} == {
        "many": "keeps-serving", "narrow": "stops", "web": "restarts-elsewhere", "zigbee": "stops"}
    assert "scheduler-enforced" in lab.tripod("apps", "narrow").out
    assert "default/zigbee, if board-1 dies: stops\n  It uses the device /dev/ttyUSB0" in lab.tripod("apps").out


def test_filters(t) -> None:
    lab = t.cluster
    assert list(apps(lab, "default/deployment/web")) == list(apps(lab, "-n", "default", "web")) == ["web"]
    assert apps(lab, "--namespace=kube-system") == {}
    lab.refused("no namespace", "apps", "-n", "absent")
    lab.refused("no application", "apps", "-n", "kube-system", "default/web")
    lab.kubectl("create", "cronjob", "web", "--image=app:1", "--schedule=@yearly")
    lab.refused("default/CronJob/web or default/Deployment/web", "apps", "web")
    lab.kubectl("delete", "cronjob", "web")


def test_a_risk_is_accepted(t) -> None:
    lab = t.cluster
    lab.refused("expected unknown, stops, loses-data or none", "apps", "accept", "zigbee", "yes")
    assert "worse risk" in lab.tripod("apps", "accept", "zigbee", "unknown").err
    lab.tripod("apps", "accept", "default/zigbee", "stops")
    assert "stops (accepted)" in (text := lab.tripod("apps").out) and "ttyUSB0" not in text, text
    lab.kubectl("annotate", "deployment", "narrow", "tripod.dev/accept-risk=true")
    assert "warning: default/narrow: The annotation" in lab.tripod("apps").out


def test_the_console_says_the_same(t) -> None:
    lab = t.cluster
    console = Console(lab, lab.address(1)).log_in(lab.tripod("console", "enable", "-o=json").json()["password"])
    assert console.get("apps")["apps"] == list(apps(lab).values())
    console.run("apps accept", "default/Deployment/zigbee", "none")
    assert not apps(lab)["zigbee"]["accepted"]
    notice = console.get("pauses/drain/board-1")
    assert notice["pauses"] == lab.tripod("reboot", "board-1", "--dry-run", "-o=json").json()["pauses"]
    check_words(notice["message"])
    assert len(console.get("pauses/restart/")["pauses"]) == 4


def test_pauses_are_named_beforehand(t) -> None:
    lab = t.cluster

    def pauses(*words: str) -> dict[str, str]:
        return {each["name"]: each["pause"] for each in lab.tripod(*words, "--dry-run", "-o=json").json()["pauses"]}
    assert pauses("reboot", "board-1") == pauses("shutdown", "board-1") == {"web": "until-moved", "zigbee": "stranded"}
    assert pauses("reboot", "board-1", "--no-drain") == {"web": "until-back", "zigbee": "until-back"}
    assert pauses("reboot", "board-3") == {}
    assert "default/narrow pauses, and may have to wait" in lab.refused("nothing was changed", "shutdown", "board-2", stdin="no\n").err
    with lab.background("shutdown", "board-2", stdin="ye") as asking:
        asking.wait_for_line("its plan", lambda line: "default/narrow" in line, lab.timeout)
        lab.until("it asks", lambda: is_caught(asking.child.pid, signal.SIGINT))
        asking.child.send_signal(signal.SIGINT)
        asking.wait_for_line("its error", lambda line: "nothing was changed" in line)
        assert asking.child.wait(lab.timeout) == -signal.SIGINT, asking.lines
    file = t.folder / "new.update"
    lab.tripod("update-file", "pack", "--board=qemu-q35", "--build=1", "--image", t.write("slot", "x" * 4096), "--key", lab.pki / "update.key",
               "--output", file)

    def waiting(*flags: str) -> list[str]:
        lines = lab.tripod("update", file, "--dry-run", *flags).out.splitlines()
        return [line.split()[0] for line in lines if line.endswith("until the board is back")]
    assert waiting() == ["default/narrow", "default/web", "default/zigbee"]
    assert waiting("--boards", lab.address(2)) == ["default/narrow"]
    assert not any((each.root / "asked").exists() for each in lab.boards) and "SchedulingDisabled" not in lab.kubectl("get", "nodes").out


def test_boards_that_are_off(t) -> None:
    lab = t.cluster
    lab.cut_power(3)
    lab.until("no vote is spare", lambda: apps(lab)["web"]["failures"][0]["cause"] == "no-quorum")
    lab.cut_power(2)
    with lab.background("reboot", "board-1", "--force", "--no-drain"):
        lab.until("it reboots without the API", (lab.boards[0].root / "asked").exists)
