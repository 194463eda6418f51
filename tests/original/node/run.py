#!/usr/bin/env python3
"""Runs generated pods on a kubelet with containerd and on a node of build/release, and fails on each difference that known.py does not
explain. Needs root and micromamba."""

import argparse
import collections
import hashlib
import json
import os
import re
import signal
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[2] / "functional"))

import generator  # noqa: E402
import known  # noqa: E402
import observations  # noqa: E402
import pod_lab  # noqa: E402
from harness import peer, tripod_cluster  # noqa: E402
import bench_pods_command as nodes  # noqa: E402 - harness has put tools/lib on the path
from test_results import Outcome  # noqa: E402
from test_steps import execute, on_sigterm  # noqa: E402

API = "/api/v1/namespaces/default"
PEERS = ("kubelet", "containerd-2", "runc", "cni-plugins")
PODS_AT_ONCE = 25
POD_TIMEOUT_S = 240
SETTLE_S = 3  # events follow the status
FINAL_REASONS = {"CreateContainerConfigError", "CreateContainerError", "ErrImageNeverPull"}


def record_file(folder, kind, case):
    """A recording is valid for these objects and images."""
    inputs = json.dumps([case.pod, case.objects, generator.shared_objects(), [image.digest for image in generator.images().values()]])
    return folder / f"{kind}-{case.name}-{hashlib.sha256(inputs.encode()).hexdigest()[:12]}.json"


def has_settled(pod):
    status = pod["status"]
    conditions = {each["type"]: each["status"] == "True" for each in status.get("conditions", [])}
    states = [each["state"] for each in status.get("initContainerStatuses", []) + status.get("containerStatuses", [])]
    if status["phase"] in ("Succeeded", "Failed"):
        return not conditions.get("PodReadyToStartContainers")
    return any(state.get("waiting", {}).get("reason") in FINAL_REASONS for state in states) or (
        pod["spec"]["restartPolicy"] == "Always" and conditions.get("Ready"))


def create(t, api, case):
    for folder in case.folders:
        (folder / "deep").mkdir(parents=True)
        (folder / "deep/b").write_text("of the node\n")
        for path, mode in ((folder, 0o755), (folder / "deep", 0o750), (folder / "deep/b", 0o600)):
            os.chown(path, 1000, 1000)
            path.chmod(mode)
    for resource, body in case.objects:
        api.must("POST", f"{'/api/v1' if resource == 'persistentvolumes' else API}/{resource}", body)
        if resource == "persistentvolumeclaims":
            path = f"{API}/{resource}/{body['metadata']['name']}"
            t.eventually("the claim is bound", lambda path=path: api.must("GET", path)["status"].get("phase") == "Bound", 60, 0.02)
    api.must("POST", f"{API}/pods", case.pod)


def collect(api, pod):
    name = pod["metadata"]["name"]

    def log(query):
        answer = api.get(f"{API}/pods/{name}/log?container=main{query}")[1] or ""
        return answer["message"] if isinstance(answer, dict) else answer
    return {"status": pod["status"], "log": log(""), "previous": log("&previous=true"),
            "events": api.must("GET", f"{API}/events?fieldSelector=involvedObject.name={name}")["items"]}


def run_pods(t, api, cases):
    """Yields (case, record). A pod that does not settle is recorded as it is."""
    waiting, running = collections.deque(cases), {}
    while waiting or running:
        pods = {pod["metadata"]["name"]: pod for pod in api.must("GET", f"{API}/pods")["items"]}
        for case, deadline in list(running.items()):
            if time.monotonic() >= deadline:
                yield case, collect(api, pods[case.name])
                api.must("DELETE", f"{API}/pods/{case.name}")
                del running[case]
            elif has_settled(pods[case.name]):
                running[case] = min(deadline, time.monotonic() + SETTLE_S)
        while waiting and len(running) < PODS_AT_ONCE:
            create(t, api, case := waiting.popleft())
            running[case] = time.monotonic() + POD_TIMEOUT_S
        time.sleep(1)


def start_node(t, node):
    resolver = t.write("resolv.conf", "nameserver 192.0.2.53\nsearch lan\n")
    if isinstance(node, nodes.Tripod):
        return node.start(t, f"resolv-conf = {resolver}\ncluster-dns = 10.96.0.10\nallowed-unsafe-sysctls = {generator.UNSAFE_SYSCTL}")
    return node.start(t, "containerd-2", {
        "resolvConf": str(resolver), "clusterDNS": ["10.96.0.10"], "clusterDomain": "cluster.local", "registryPullQPS": 0,
        "allowedUnsafeSysctls": [generator.UNSAFE_SYSCTL], "authentication": {"x509": {"clientCAFile": str(t.cluster.pki / "ca.crt")}},
        "authorization": {"mode": "AlwaysAllow"}})


def record(kind, cases, folder):
    with nodes.control_plane(generator.images()["busybox"], generator.images()) as t, getattr(nodes, kind)(t, generator.NODE) as node:
        api = t.api(1, timeout=120)
        start_node(t, node)
        nodes.wait_until_ready(t, api, node)
        for resource, body in generator.shared_objects():
            api.must("POST", f"{API}/{resource}", body)
        api.must("POST", f"{API}/pods", pod_lab.pod("pulls", "", nodeName=node.name, restartPolicy="Never", containers=[
            {"name": name, "image": f"127.0.0.1:{pod_lab.REGISTRY_PORT}/{name}:1", "command": ["true"]} for name in generator.IMAGE_CONFIGS]))
        t.eventually("the images are there", lambda: api.must("GET", f"{API}/pods/pulls")["status"]["phase"] == "Succeeded", POD_TIMEOUT_S, 1)
        for case, result in run_pods(t, api, cases):
            record_file(folder, kind, case).write_text(json.dumps(result))
        nodes.delete_pods(api)


def compare(cases, folder):
    """Prints the differences. Whether all of them are explained."""
    unexplained, explained, facts, probed = collections.defaultdict(list), collections.defaultdict(set), 0, 0
    for case in cases:
        theirs, ours = (observations.observe(json.loads(record_file(folder, kind, case).read_text())) for kind in ("Original", "Tripod"))
        facts, probed = facts + len(theirs), probed + ("section end" in theirs)
        if ("section end" in theirs) != ("section end" in ours):
            theirs, ours = ({key: value for key, value in each.items() if re.match("event|section end", key)} for each in (theirs, ours))
        for key in theirs | ours:
            # In the node's /dev/shm, the probe's file belongs to whichever pod came first.
            if theirs.get(key) == ours.get(key) or (key == "writable /dev/shm" and "hostIPC" in case.spec):
                continue
            difference = re.sub(r"\bv\d\b", "vN", f"{key}: {theirs.get(key)} -> {ours.get(key)}".replace(case.name, "POD"))
            if reason := known.reason_for("rejected" if "status.reason" in theirs else case.lifecycle, difference):
                explained[reason].add(case.name)
            else:
                unexplained[difference].append(case.name)
    for reason, names in explained.items():
        print(f"known, {len(names)} pods: {reason}")
    for difference, names in sorted(unexplained.items()):
        print(f"{difference}  ({len(names)} times, as {names[0]})")
    print(f"{len(cases)} pods, {probed} ran the probe, {facts} facts compared, {len(unexplained)} unexplained differences")
    return probed > 0 and not unexplained


def why_not():
    if reason := pod_lab.Boards(1).why_not():
        return reason
    try:
        for name in (*PEERS, *pod_lab.Boards(1).peers):
            peer(name)
    except tripod_cluster.Unavailable as reason:
        return str(reason)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pods", type=int, default=100)
    parser.add_argument("--seed", type=int, default=0, help="of the first pod")
    parser.add_argument("--records", type=Path, help="keep what the pods showed in this folder, and use the original's records from there")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    parser.add_argument("--summary", type=Path, help="write the outcome there as JSON")
    options = parser.parse_args()
    if reason := why_not():
        print(f"skipped: {reason}")
        if options.summary:
            Outcome(skipped=[f"original/node: {reason}"]).write(options.summary)
        return os.EX_UNAVAILABLE
    signal.signal(signal.SIGTERM, on_sigterm)  # so that the nodes are stopped
    cases = [generator.Case(options.seed + number) for number in range(options.pods)]
    if kind := options.inside:
        if missing := [case for case in cases if kind == "Tripod" or not record_file(options.records, kind, case).exists()]:
            record(kind, missing, options.records)
        return 0
    with tempfile.TemporaryDirectory() as temporary:
        folder = options.records or Path(temporary)
        folder.mkdir(exist_ok=True)
        for kind in ("Original", "Tripod"):
            if code := execute([*nodes.UNSHARE, sys.executable, *sys.argv, "--records", folder, "--inside", kind]):
                return code
        good = compare(cases, folder)
    if options.summary:
        (Outcome(passed=1) if good else Outcome(failed=["original/node"])).write(options.summary)
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
