"""`tripod export` with tripod as the source: what it refuses, how it stops and starts pods, and what is left when it is killed.
TRIPOD_EXPORT_KILLS=100 makes it long, TRIPOD_SEED=N repeats the choices."""

import contextlib
import functools
import json
import os
import random
import signal
import tarfile
import time
from collections.abc import Iterator
from pathlib import Path

import pod_lab
import pod_machines
import transfer_image
from harness import Background, Harness, run, wait_for
from pod_machines import PodMachines

PLACE, CLUSTER = pod_machines.Place(2, transfer=transfer_image.image), False
SEED = int(os.environ.get("TRIPOD_SEED", random.randrange(1 << 32)))
KILLS = int(os.environ.get("TRIPOD_EXPORT_KILLS", 6))
# It writes the same lines to each claim. The file `slow` delays its end.
WRITER = """log() { for folder in /data/*; do echo $1 >>$folder/log; done; }
trap end=1 TERM; log started
while [ -z "$end" ]; do log $((n += 1)); sleep 0.2; done
log stopping; while [ -e /data/a/slow ]; do sleep 0.1; done; log stopped"""
RESTRICTED = {"runAsUser": 1000, "runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
              "seccompProfile": {"type": "RuntimeDefault"}}


def claim(name: str, mode: str = "ReadWriteOnce") -> dict:
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}}


def writer(name: str, *claims: str, **container: dict) -> dict:
    mounts = [{"name": each, "mountPath": f"/data/{each}"} for each in claims]
    return pod_lab.pod(name, WRITER, container={"volumeMounts": mounts, **container}, terminationGracePeriodSeconds=30,
                       volumes=[{"name": each, "persistentVolumeClaim": {"claimName": each}} for each in claims],
                       nodeSelector={"kubernetes.io/hostname": "board-2"})


def workload(kind: str, pod: dict) -> dict:
    labels = pod["metadata"]["labels"]
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": pod["metadata"],
            "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod["spec"]}}}


def create(lab: PodMachines, name_space: str, *objects: dict) -> None:
    lab.kubectl("create", "-n", name_space, "--validate=false", "-f-", stdin="".join(map(json.dumps, objects)))


def pods(lab: PodMachines, selector: str = "app") -> dict[str, str]:
    items = lab.kubectl("get", "pods", "-A", "-l", selector, "-o=json").json()["items"]
    return {each["metadata"]["uid"]: "Terminating" if "deletionTimestamp" in each["metadata"] else each["status"]["phase"] for each in items}


def wait_running(lab: PodMachines, timeout: int = 30) -> None:
    wait_for("the applications run", lambda: list(pods(lab).values()) == ["Running"] * 2, timeout, 0.5)


def declared(lab: PodMachines) -> list:
    items = lab.kubectl("get", "deployments,replicasets,statefulsets,pvc,pv,namespaces,resourcequotas", "-A", "-o=json").json()["items"]
    return [({**each["metadata"], "resourceVersion": ""}, each["spec"]) for each in items]


def files(lab: PodMachines, key: str) -> Path:
    return next(lab.node.data.glob(f"volumes/{key}/pvc-*"))


@functools.cache
def prepared(lab: PodMachines) -> PodMachines:
    """A Deployment with two claims, and a StatefulSet with an exclusive claim in a restricted namespace. Both run on the worker."""
    lab.wait_discovered(2)
    lab.tripod("adopt", "--dir", lab.home, "--workers=1", "--yes")
    lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE)
    lab.import_image(lab.images["transfer"], transfer_image.NAME)
    lab.kubectl("create", "namespace", "vault")
    lab.kubectl("label", "namespace", "vault", "pod-security.kubernetes.io/enforce=restricted")
    create(lab, "default", claim("a"), claim("b"), claim("unbound"), workload("Deployment", writer("web", "a", "b")))
    create(lab, "vault", claim("c", "ReadWriteOncePod"), workload("StatefulSet", writer("db", "c", securityContext=RESTRICTED)))
    wait_running(lab)
    (files(lab, "default/b") / "large").write_bytes(random.Random(SEED).randbytes(24 << 20))
    return lab


def check_folder(lab: PodMachines, folder: Path) -> None:
    def saved(key: str, name: str) -> bytes:
        with tarfile.open(folder / f"volumes/{key}.tar") as archive:
            return archive.extractfile(f"./{name}").read()
    run(["env", "-C", folder, "sha256sum", "--quiet", "-c", "SHA256SUMS"])
    for key in ("default/a", "default/b", "vault/c"):
        assert saved(key, "log").endswith(b"stopped\n") and (files(lab, key) / "log").read_bytes().startswith(saved(key, "log")), (key, SEED)
    # After an interruption, an old and a new pod may write at the same time.
    assert sorted(saved("default/a", "log").split()) == sorted(saved("default/b", "log").split()), SEED
    assert saved("default/b", "large") == (files(lab, "default/b") / "large").read_bytes(), SEED
    assert "tripod-export-" not in (folder / "source.jsonl").read_text()
    assert not [path for path in (folder, *folder.rglob("*")) if path.stat().st_mode & 0o077]
    wait_for("the transfer pods are gone", lambda: not pods(lab, "tripod.dev/transfer"), 10, 0.5)
    wait_running(lab)


@contextlib.contextmanager
def export_in_pause(lab: PodMachines, folder: Path, *flags: str) -> Iterator[Background]:
    """The export waits for the end of the pod `web`, until the caller removes the file `slow`."""
    (files(lab, "default/a") / "slow").touch()
    try:
        with lab.background("export", folder, "--yes", *flags) as export:
            export.wait_for_line("stop", lambda line: "stopping web" in line, 40)
            wait_for("the successor is held", lambda: "anti-affinity" in lab.kubectl("get", "pods", "-l=app=web", "-o=json").out, 10, 0.2)
            yield export
    finally:
        (files(lab, "default/a") / "slow").unlink(missing_ok=True)


def test_checks_and_refusals_change_nothing(t: Harness) -> None:
    lab = prepared(t.cluster)
    folder, before = lab.folder / "refused", pods(lab, "")
    report = lab.tripod("export", "--check", folder, "-o=json").json()
    assert [each["claim"] for each in report["copied"]] == ["default/a", "default/b", "vault/c"] and report["room"]["freeBytes"] > 0, report
    question = lab.refused("nothing was changed", "export", folder).err
    assert "during the copy of default/a,default/b" in question.partition("the pod default/web-")[2], question
    assert "default/unbound" not in question, question
    assert "2 workloads and 4 claims of yours, in the namespaces default, vault." in question, question
    assert "tripod:worker" not in str(report) and "CoreDNS" not in str(report["findings"]), report
    lab.refused("no such claim", "export", folder, "--yes", "--live=a")
    lab.refused("has no volume", "export", folder, "--yes", "--copy-claims=default/unbound")
    lab.refused("no such namespace", "export", folder, "--yes", "-n=shop")
    level = "pod-security.kubernetes.io/enforce"
    for message, change, undo in (("cordoned", "cordon board-2", "uncordon board-2"),
                                  ("=baseline", f"label namespace default {level}=restricted", f"label namespace default {level}-"),
                                  ("quota", "create quota full --hard=pods=1", "delete quota full")):
        lab.kubectl(*change.split())
        lab.refused(message, "export", folder, "--yes")
        lab.kubectl(*undo.split())
    assert pods(lab, "") == before and not folder.exists()


def test_too_little_room_stops_no_pod(t: Harness) -> None:
    lab = prepared(t.cluster)
    disk, before = lab.folder / "disk", pods(lab, "")
    disk.mkdir()
    done = run(["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs -o size=8m none "$1"; "$0" export "$1" -n default --yes', lab.binary, disk],
               env=lab.environment(), check=False)
    assert done.code == 1 and "the claims need 25 MB" in done.err and pods(lab, "") == before, done


def test_a_pod_that_passes_the_hold_fails_only_its_claims(t: Harness) -> None:
    lab = prepared(t.cluster)
    folder, bare = lab.folder / "disturbed", writer("bare", "a", "b")
    bare["spec"]["nodeName"] = "board-2"
    with export_in_pause(lab, folder) as export:
        lab.refused("another folder", "export", lab.folder / "second", "--yes", "--timeout=5s")
        create(lab, "default", bare)
        assert export.child.wait(40) == 1
        export.wait_for_line("reason", lambda line: "the pod bare has started during the copy" in line)
    index = json.loads((folder / "export.json").read_text())
    assert not index["complete"] and [each["claim"] for each in index["claims"]] == ["vault/c"], index
    lab.refused("nothing would start the pod bare again", "export", folder, "--yes")
    lab.until("the old pod is gone", lambda: list(pods(lab).values()) == ["Running"] * 3)
    before = pods(lab)
    done = lab.tripod("export", folder, "--yes", "--live=default/a", "--skip-claims=default/b", "-o=json").json()
    assert done["complete"] and done["claims"][0] == index["claims"][0] and done["claims"][1]["live"] and pods(lab) == before, done
    assert [each["claim"] for each in done["notSaved"] if "claim" in each] == ["default/b"], done
    lab.kubectl("delete", "pod", "bare")


def test_signals_release_the_pods_at_once(t: Harness) -> None:
    lab = prepared(t.cluster)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        with export_in_pause(lab, lab.folder / "interrupted") as export:
            export.child.send_signal(number)
            assert export.child.wait(20) == 1 and not pods(lab, "tripod.dev/transfer"), export.lines
        wait_running(lab, 15)


def test_no_more_pods_stop_after_one_is_not_back(t: Harness) -> None:
    lab = prepared(t.cluster)
    folder, database = lab.folder / "not-back", pods(lab, "app=db")
    with export_in_pause(lab, folder, "--timeout=8s", f"--image={pod_lab.IMAGE}") as export:
        assert "has no GNU tar" in "".join(export.lines).partition("stopping web")[0], export.lines
        lab.kubectl("cordon", "board-2")
        (files(lab, "default/a") / "slow").unlink()
        export.wait_for_line("end", lambda line: "vault/c: it was not begun" in line, 40)
        assert export.child.wait(5) == 1 and "These applications are NOT back:" in export.lines and pods(lab, "app=db") == database
    assert "is not ready" in lab.refused("nothing was changed", "export", folder, "--skip-claims=vault/c", "--timeout=5s").err
    lab.kubectl("uncordon", "board-2")
    assert "a part of default/a: the image has no GNU tar" in lab.tripod("export", folder, "--yes").out
    check_folder(lab, folder)


def test_pods_come_back_without_a_second_run(t: Harness) -> None:
    lab = prepared(t.cluster)
    with export_in_pause(lab, lab.folder / "abandoned") as export:
        export.child.kill()
    wait_running(lab, 90)


def test_a_second_run_saves_the_stopped_workload_as_ready(t: Harness) -> None:
    lab = prepared(t.cluster)
    folder = lab.folder / "resumed"
    container = {"name": "main", "readinessProbe": {"exec": {"command": ["true"]}, "initialDelaySeconds": 2, "periodSeconds": 1}}
    lab.kubectl("patch", "deployment/web", "-p", json.dumps({"spec": {"template": {"spec": {"containers": [container]}}}}))
    lab.kubectl("rollout", "status", "deployment/web")
    wait_running(lab)
    with export_in_pause(lab, folder) as export:
        export.child.kill()
    done = lab.tripod("export", folder, "--yes")
    check_folder(lab, folder)
    objects = [json.loads(line)["object"] for line in (folder / "source.jsonl").read_text().splitlines()]
    assert [each["status"].get("readyReplicas") for each in objects if each["kind"] in ("Deployment", "StatefulSet")] == [1, 1], done
    assert "ARCHIVE" in done.out and "2 workloads and 4 claims" in done.out, done


def test_killed_at_random_points(t: Harness) -> None:
    lab, choices = prepared(t.cluster), random.Random(SEED)
    before, folder = declared(lab), lab.folder / "killed"
    for number in range(KILLS):
        mark = choices.choice(["This saves", "measuring", "stopping", "stopping", "stopping", "letting"])
        with lab.background("export", folder, "--yes") as export:
            export.wait_for_line(mark, lambda line: mark in line or export.child.poll() is not None, 60)
            time.sleep(choices.uniform(0, 1.5))
            assert export.child.poll() in (None, 0), (export.lines, SEED)
        if (folder / "export.json").exists() and json.loads((folder / "export.json").read_text())["complete"]:
            check_folder(lab, folder)
            folder = lab.folder / f"killed-{number}"
    lab.tripod("export", folder, "--yes")
    check_folder(lab, folder)
    assert declared(lab) == before, SEED
    running = pods(lab)
    assert "NOT refreshed" in lab.tripod("export", folder).out and pods(lab) == running
    os.truncate(folder / "volumes/default/b.tar", 1 << 20)
    lab.refused("is damaged", "export", folder)


def test_a_board_that_is_off(t: Harness) -> None:
    lab = prepared(t.cluster)
    lab.cut_power(2)
    wait_for("the node is not ready", lambda: "NotReady" in lab.kubectl("get", "node", "board-2").out, 90, 1)
    lab.refused("vault/c: the node board-2 is not ready", "export", lab.folder / "off", "--yes")
    assert "is complete" in lab.tripod("export", lab.folder / "off", "--yes", "--skip-claims=default/a,default/b,vault/c").out
