"""`tripod volume replicate` on three emulated boards, whose cards lose what was not flushed: the plain path and the way back, and
PostgreSQL with a power cut at each step."""

import contextlib
import re
import time
from collections.abc import Callable

import pod_steps
import postgres
import volume_lab
from cluster_checks import cut_power
from console_client import Console
from emulated_boards import SEGMENT
from harness import Api, Background, tripod_cluster
from volume_lab import CLAIMS, PODS, TIMEOUT

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 3600
OPTIONS = volume_lab.options()
VOLUMES, MOVING = "/api/v1/persistentvolumes", "tripod.dev/moving-to"
FILL = ("mkdir -m 700 a; head -c 2000000 /dev/urandom > a/file; ln a/file hard; ln -s /etc/passwd link; mkfifo pipe; truncate -s 1G sparse; "
        "chown 7:8 . hard; chmod 2750 .")
LISTING = "stat -c '%N %a %u:%g %F %h %y' . * a/*; stat -c '%s %b' sparse; md5sum hard"


class Lab(volume_lab.Lab):
    timeout = TIMEOUT

    def replicate(self, claim: str) -> Background:
        return Background([tripod_cluster.program("tripod"), "volume", "replicate", f"default/{claim}", "--yes",
                           "--kubeconfig", self.cluster.cards / "admin.conf"])

    def watch_for(self, path: str, matches: Callable[[dict], bool]) -> None:
        """Some steps are too short for polling."""
        api = Api(self.cluster.tls(), self.cluster.boards[0].address, tripod_cluster.API_PORT, 180)
        with contextlib.closing(api.watch(f"{path}?watch=1")) as events:
            assert any(matches(event["object"]) for event in events)

    def wait_mounts(self, board, count: int, written_bytes: int = 0) -> None:
        """A volume is mounted once for the copy, and again for the comparison."""
        def mounts() -> int:
            return len(re.findall(r"\(drbd\d+\): mounted", board.console_text()))
        count += mounts()
        tripod_cluster.wait_for("the volume is mounted", lambda: mounts() >= count, 180, 0.1)
        goal = board.statistics()["written_bytes"] + written_bytes
        tripod_cluster.wait_for("the card has got the data", lambda: board.statistics()["written_bytes"] >= goal, 120, 0.05)


def lab_of(t) -> Lab:
    return volume_lab.lab_of(t, Lab, postgres=postgres.image)


def identity_of(claim: dict) -> dict:
    metadata = claim["metadata"]
    return {key: metadata.get(key) for key in ("uid", "labels", "ownerReferences")} | {"annotations": set(metadata["annotations"])}


def test_files_arrive_unchanged_and_the_claim_can_go_back(t):
    lab, path = lab_of(t), f"{CLAIMS}/files"
    lab.claim("files", "100Gi", "local-path")
    board = lab.start_set("app", lab.pod_spec("exec sleep 1d", ["files"]))
    # Its next pods bypass the scheduler, so only the kubelet keeps them off the old data.
    lab.request("PATCH", f"{volume_lab.SETS}/app", {"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None},
                                                             "template": {"spec": {"nodeName": board.name}}}})
    files = lab.shell("app-0", f"cd /files; {FILL}; {LISTING}")
    old = lab.request("PATCH", path, {"metadata": {"labels": {"app": "files"}, "annotations": {"note": "mine"}}})
    assert "choose a size from 32Mi" in (done := lab.tripod("volume", "replicate", "default/files", check=False)).err, done

    done = lab.tripod("volume", "replicate", "default/files", "--size=32Mi", "--timeout=100s", stdin="yes\n")
    assert f"is replicated on {board.name} and" in done.out and "tripod volume remove-old default/files" in done.out, done
    assert lab.shell("app-0", f"cd /files; grep -q 'drbd.* /files' /proc/mounts; {LISTING}; touch later") == files
    new = lab.request("GET", path)
    assert identity_of(new) == identity_of(old) and new["status"]["capacity"] == {"storage": "32Mi"}, new
    assert not any("f:volumeName" in each["fieldsV1"].get("f:spec", {}) for each in new["metadata"]["managedFields"]), new
    assert lab.tripod("volume", "replicate", "default/files").out == done.out

    # The manual's way back.
    name = lab.tripod("volume", "list", "-o=json").json()["oldData"][0]["volume"]
    lab.scale("app", 0)
    lab.request("PATCH", f"{VOLUMES}/{name}", {"spec": {"claimRef": {"uid": None}}})
    lab.request("PATCH", path, {"metadata": {"annotations": {MOVING: name}}, "spec": {"volumeName": name, "storageClassName": "local-path"}})
    lab.request("PATCH", f"{VOLUMES}/{new['spec']['volumeName']}", {"spec": {"claimRef": {"uid": "replaced"}}})
    lab.scale("app", 1)
    assert lab.shell("app-0", f"cd /files; {LISTING}") == files
    assert "may be newer" in lab.tripod("volume", "remove-old", "default/files", "--timeout=60s", stdin="yes\n").err
    lab.until("the replicated volume is gone", lambda: not lab.volumes())

    lab.request("PATCH", f"{VOLUMES}/{name}", {"spec": {"persistentVolumeReclaimPolicy": "Delete"}})
    with lab.replicate("files") as command:
        command.wait_for_line("the start", lambda line: "has begun" in line, 60)
    lab.until("the board has finished alone", lambda: lab.tripod("volume", "list", "-o=json").json()["oldData"], 120)
    assert lab.tripod("volume", "remove-old", "default/files", "--yes", "--timeout=60s", "-o=json").json()["removed"] == [name]
    assert lab.shell("app-0", f"cd /files; {LISTING}") == files
    lab.scale("app", 0)
    lab.request("DELETE", path)
    lab.until("the volume has gone with its claim", lambda: not lab.volumes(), 60)


def test_postgresql_loses_no_commit_with_a_power_cut_at_each_step(t):
    lab = lab_of(t)
    client = postgres.start(lab, "local-path")
    source, everybody = client.wait_commits(), t.cluster.boards
    size = int(lab.shell("pg-0", "du -sk /data").split()[0]) << 10
    password = lab.tripod("console", "enable", "-o=json").json()["password"]
    console = lab.until("the console answers", lambda: Console(lab, f"{SEGMENT}{10 + source.number}").log_in(password), 60)

    def check(step: str, storage_class: str, began: float) -> None:
        client.check()
        assert lab.request("GET", f"{CLAIMS}/data")["spec"]["storageClassName"] == storage_class, step
        print(f"         {step}: {len(client.commits)} commits kept, on {storage_class} ({time.monotonic() - began:.0f} s)", flush=True)

    for step, reach, victims in [
        ("the pod is stopping", lambda: lab.watch_for(PODS, lambda pod: "deletionTimestamp" in pod["metadata"]), [source]),
        ("the volume is being made", lambda: lab.until("it has a record", lambda: "data" in lab.volumes()), [source]),
        ("the files are being copied", lambda: lab.wait_mounts(source, 1, size // 2), everybody),
        ("the files are being compared", lambda: lab.wait_mounts(source, 2), [source]),
        ("the copy is complete", lambda: lab.watch_for(VOLUMES, lambda volume: "tripod.dev/copy-of" in volume["metadata"]["annotations"]), everybody),
    ]:
        began = time.monotonic()
        with lab.replicate("data") as command:
            command.wait_for_line("the question", lambda line: "This copies" in line, 120)
            reach()
            cut_power(t, victims)
        lab.power_on(*victims)
        lab.wait_boards()
        check(step, "local-path", began)
        lab.until("the pod is ready", lambda: pod_steps.is_ready(lab.request("GET", f"{PODS}/pg-0")))
        lab.wait_problem("its change to replicated has failed")
        lab.until("the copy is gone", lambda: "data" not in lab.volumes() and len(lab.request("GET", VOLUMES)["items"]) == 1)

    began = time.monotonic()
    lab.until("the console answers", lambda: console.log_in(password))
    console.begin("volume replicate", "default/data")
    console.post("job/answer", question=console.wait()["question"], yes=True)
    lab.watch_for(CLAIMS, lambda claim: claim["spec"]["storageClassName"] == "replicated")
    lab.power_cycle(t, staying_off=[source])
    check("the claim is switched, and its old board stays off", "replicated", began)
    lab.power_on(source)
    lab.wait_boards()
    lab.until("the console answers", lambda: console.log_in(password))
    assert "is replicated on" in console.finish()["message"]
    console.get("status")
    assert [old["board"] for old in console.get("class-changes")["oldData"]] == [source.name]
    console.run("volume remove-old", "default/data")
    assert console.get("class-changes") == {"classChanges": [], "oldData": []}
    lab.power_cycle(t)
    check("the old data are removed", "replicated", began)
    lab.wait_boards()
    lab.scale("pg", 0)
    lab.check_copies("data")
