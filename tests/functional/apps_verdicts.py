"""What `tripod apps` says about the death of a board is what its applications' clients then see. The tests build on each other."""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import os
import stat
import time
from pathlib import Path

import pod_lab
from netlab import ip
from pod_machines import Place, PodMachines

PLACE, CLUSTER, SECONDS_MAX = Place(3), False, 240
VICTIM = "board-3"
HOST = "kubernetes.io/hostname"
# Each container serves an id of its own, and the id of its data if it has any.
SERVE = """mkdir /www; id=/proc/sys/kernel/random/uuid; cat $id >/www/index.html
if [ -d /data ]; then [ -f /data/data-id ] || cat $id >/data/data-id; cat /data/data-id >>/www/index.html; fi
exec httpd -f -h /www"""
EXPECTED = {
    "replicas": "keeps-serving", "daemon": "keeps-serving", "ballast": "keeps-serving",
    "single": "restarts-elsewhere", "stateful": "restarts-elsewhere", "urgent": "restarts-elsewhere",
    "bare": "stops", "pinned": "stops", "stick": "stops", "large": "stops", "preempted": "stops", "tolerant": "stops",
    "local-path": "loses-data", "host-path": "loses-data",
}
REPLICAS = collections.defaultdict(lambda: 1, replicas=2, daemon=3, ballast=2)
PORTS = {name: 30100 + index for index, name in enumerate(EXPECTED)}

Answers = set[tuple[str, ...]]


def workload(kind: str, name: str, boards: tuple[int, ...] = (1, 2, 3), **spec) -> dict:
    """Its pods run on different ones of these boards, and prefer the victim."""
    def on(*names: str) -> dict:
        return {"matchExpressions": [{"key": HOST, "operator": "In", "values": names}]}
    selector = {"matchLabels": {"app": name}}
    pod = pod_lab.pod(name, SERVE, terminationGracePeriodSeconds=1, **spec, affinity={
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [on(*(f"board-{each}" for each in boards))]},
                         "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": on(VICTIM)}]},
        "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": selector, "topologyKey": HOST}]}})
    count = {} if kind == "DaemonSet" else {"replicas": REPLICAS[name]}
    return pod if kind == "Pod" else {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {
        **count, "selector": selector, "template": {"metadata": {"labels": {"app": name}}, "spec": pod["spec"]}}}


def mounting(path: str, **source) -> dict:
    return {"volumes": [{"name": "volume", **source}], "container": {"volumeMounts": [{"name": "volume", "mountPath": path}]}}


def manifests(memory_kib: int) -> list[dict]:
    most_memory = {"resources": {"requests": {"memory": f"{memory_kib * 6 // 10}Ki"}}}
    host_port = {"ports": [{"containerPort": 80, "hostPort": 8080}]}
    return [
        {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
         "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}},
        *({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
           "spec": {"type": "NodePort", "selector": {"app": name}, "ports": [{"port": 80, "nodePort": port}]}} for name, port in PORTS.items()),
        workload("Deployment", "replicas"),
        workload("DaemonSet", "daemon"),
        workload("Deployment", "single"),
        workload("StatefulSet", "stateful"),
        workload("Pod", "bare"),
        workload("Deployment", "pinned", (3,)),
        workload("Deployment", "stick", **mounting("/dev/ttyUSB0", hostPath={"path": "/dev/ttyUSB0", "type": "CharDevice"})),
        workload("Deployment", "tolerant", tolerations=[{"key": "node.kubernetes.io/unreachable", "operator": "Exists"}]),
        workload("StatefulSet", "local-path", **mounting("/data", persistentVolumeClaim={"claimName": "data"})),
        workload("Deployment", "host-path", **mounting("/data", hostPath={"path": "/srv/notes", "type": "DirectoryOrCreate"})),
        workload("Deployment", "ballast", (1, 2), container=most_memory),
        workload("Deployment", "large", container=most_memory),
        workload("Deployment", "preempted", (2,), container=host_port),
        workload("Deployment", "urgent", (2, 3), container=host_port, priorityClassName="high"),
    ]


def plug_stick(lab: PodMachines) -> None:
    """A second /dev/null, in the victim's own /dev."""
    devices = Path(f"/proc/{lab.node.pid()}/root/dev")
    assert not devices.samefile("/dev")
    os.mknod(devices / "ttyUSB0", stat.S_IFCHR | 0o666, Path("/dev/null").stat().st_rdev)


def ask_all(lab: PodMachines) -> dict[str, Answers]:
    """Asks each application so often that every replica answers, or until a request fails."""
    def ask(name: str) -> Answers:
        answers = set()
        with contextlib.suppress(OSError, http.client.HTTPException):
            for _ in range(50 if REPLICAS[name] > 1 else 1):
                with contextlib.closing(http.client.HTTPConnection(lab.address(1), PORTS[name], timeout=3)) as connection:
                    connection.request("GET", "/")
                    answers.add(tuple(connection.getresponse().read().decode().split()))
        return answers
    with concurrent.futures.ThreadPoolExecutor(len(PORTS)) as pool:
        return dict(zip(PORTS, pool.map(ask, PORTS)))


def data_ids(machines: list) -> set[str]:
    return {file.read_text().strip() for machine in machines
            for pattern in ("srv/*/data-id", "var/lib/tripod/volumes/*/*/*/data-id") for file in machine.root.glob(pattern)}


def outcome(before: Answers, after: Answers, data_left: set[str]) -> str:
    if any(not data_left.issuperset(data) for _container, *data in before):
        return "loses-data"
    return "keeps-serving" if before & after else "restarts-elsewhere" if after else "stops"


def apps(lab: PodMachines) -> dict[str, dict]:
    return {app["name"]: app for app in lab.tripod("apps", "-n", "default", "-o", "json", check=False).json()["apps"]}


def verdicts(lab: PodMachines, board: str) -> dict[str, str]:
    """For clients that use the node ports of another board."""
    def concerns(failure: dict) -> bool:
        return failure["board"] == board and failure["cause"] != "board-address"
    return {name: next((each["verdict"] for each in app["failures"] if concerns(each)), "keeps-serving") for name, app in apps(lab).items()}


def wait_equal(lab: PodMachines, what: str, read, expected: dict) -> None:
    def is_equal() -> bool:
        found = read()
        if found != expected:
            raise ValueError({name: found.get(name) for name in found | expected if found.get(name) != expected.get(name)})
        return True
    lab.until(what, is_equal)


def test_each_kind_of_workload_gets_its_verdict(t):
    lab = t.cluster
    lab.timeout = 45
    lab.wait_discovered(3)
    lab.tripod("adopt", "--dir", lab.home, "--yes")
    lab.tripod("config", "set", "apiserver.default-unreachable-toleration-seconds=5")
    for machine in lab.boards:
        lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE, machine)
    plug_stick(lab)
    lab.until("pods are admitted", lambda: lab.kubectl("get", "serviceaccount", "default"))
    lab.until("all nodes take pods",
              lambda: [node["spec"].get("taints") for node in lab.kubectl("get", "nodes", "-o=json").json()["items"]] == [None] * 3)
    memory = lab.kubectl("get", "node", VICTIM, "-o=jsonpath={.status.allocatable.memory}").out
    lab.kubectl("create", "--validate=false", "-f-", stdin="".join(map(json.dumps, manifests(int(memory.removesuffix("Ki"))))))
    replicas = {name: REPLICAS[name] for name in EXPECTED}
    wait_equal(lab, "all replicas answer", lambda: {name: len(answers) for name, answers in ask_all(lab).items()}, replicas)
    wait_equal(lab, "the verdicts are given", lambda: verdicts(lab, VICTIM), EXPECTED)
    assert {name: app["ready"] for name, app in apps(lab).items()} == replicas
    single = apps(lab)["single"]
    assert single["verdict"] == "stops" and single["ports"][0]["address"] == f"{lab.address(3)}:{PORTS['single']}", single
    assert {"board": VICTIM, "verdict": "stops"} in single["ports"][0]["failures"], single


def test_an_annotation_accepts_a_risk_but_no_greater_one(t):
    lab = t.cluster
    before = apps(lab)
    assert not any(app["accepted"] for app in before.values())
    lab.kubectl("annotate", "deployment", "pinned", "host-path", "tripod.dev/accept-risk=stops")
    lab.tripod("apps", "accept", "default/StatefulSet/local-path", "loses-data")
    after = apps(lab)
    assert {name for name, app in after.items() if app["accepted"]} == {"pinned", "local-path"}
    assert all(after[name]["verdict"] == before[name]["verdict"] and after[name]["pods"] == before[name]["pods"] for name in before)


def test_a_reboot_names_the_applications_that_would_pause(t):
    lab = t.cluster
    before = ask_all(lab)
    done = lab.tripod("reboot", VICTIM, "--dry-run")
    named = {name for name in EXPECTED if f"default/{name}" in done.out + done.err}
    assert named == {name for name, verdict in EXPECTED.items() if verdict != "keeps-serving"}, done
    assert ask_all(lab) == before and not (lab.node.root / "asked").exists()


def test_a_power_cut_does_what_the_verdicts_say(t):
    lab = t.cluster
    predicted, before = verdicts(lab, VICTIM), ask_all(lab)

    def observe(machines: list) -> dict[str, str]:
        return {name: outcome(before[name], after, data_ids(machines)) for name, after in ask_all(lab).items()}
    assert set(observe(lab.boards).values()) == {"keeps-serving"}
    ip("link", "set", f"{lab.network.names[2]}o", "nomaster")  # its network namespace would still answer pings
    lab.cut_power(3)
    lab.until("the tolerations have ended, and a pod starts without its host path's data", lambda: ask_all(lab)["host-path"])
    wait_equal(lab, "the applications do as predicted", lambda: observe(lab.boards[:2]), predicted)
    time.sleep(12)  # longer than the scheduler's backoff: what has stopped stays so
    assert observe(lab.boards[:2]) == predicted


def test_no_restart_is_promised_while_a_second_failure_would_end_the_quorum(t):
    lab = t.cluster
    found = apps(lab)
    assert {name for name, app in found.items() if app["ready"]} == {name for name, answers in ask_all(lab).items() if answers}
    assert "restarts-elsewhere" not in {each["verdict"] for app in found.values() for each in app["failures"]}
    assert found["single"]["verdict"] == "stops", found["single"]
