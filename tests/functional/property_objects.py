#!/usr/bin/env python3
"""Sends the objects of the property test (tests/property) to a cluster of three boards of its own, as a user with the role `edit`.
Each board is limited to 256 MiB. Fails if a board ends or restarts, if etcd elects another leader, if the lease of the controllers or
the scheduler changes hands, or if objects cannot be deleted. Runs only on request; with pods it needs root."""

import argparse
import collections
import contextlib
import http.client
import json
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True

import pod_lab  # noqa: E402
from harness import ROOT, Api, Failure, tripod_cluster, wait_for  # noqa: E402

DATA = ROOT / "tests/property/objects.json"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
EDITOR = {"Impersonate-User": "editor"}
METADATA_ONLY = {"Accept": "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"}
MERGE = "application/merge-patch+json"
NETWORK_ERRORS = (OSError, http.client.HTTPException)
NAMESPACES_MAX = 8  # that are being deleted at once


class Monitor:
    """Compares the boards, etcd's leader and the leases with what they were at the last poll."""

    def __init__(self, cluster, api):
        self.cluster, self.api = cluster, api
        self.seen, self.peak_bytes, self.incidents = {}, collections.Counter(), collections.Counter()

    def report(self, kind, text):
        self.incidents[kind] += 1
        print(f"  INCIDENT, {kind}: {text}", flush=True)

    def compare(self, kind, name, value, tolerance=0):
        before = self.seen.setdefault((kind, name), value)
        self.seen[kind, name] = value
        if abs(before - value) > tolerance if tolerance else before != value:
            self.report(kind, f"{name}: {before} -> {value}")

    def poll(self):
        for board in self.cluster.boards:
            if not board.pid():
                self.report("crashes", f"{board.name} ended with {board.child.returncode}\n{board.log_tail(8)}")
                board.start()
                continue
            with contextlib.suppress(*NETWORK_ERRORS, TypeError):  # it may end meanwhile
                peak = re.search(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{board.pid()}/status").read_text())[1]
                self.peak_bytes[board.name] = max(self.peak_bytes[board.name], int(peak) * 1024)
                metrics = board.health("/metrics")[1]
                self.compare("restarts", board.name, float(re.search(r"\nprocess_start_time_seconds (\S+)", metrics)[1]), tolerance=2)
                self.compare("etcd leader changes", board.name, re.search(r"\netcd_server_leader_changes_seen_total (\S+)", metrics)[1])
        for name in ("kube-controller-manager", "kube-scheduler"):
            with contextlib.suppress(*NETWORK_ERRORS, Failure):
                lease = self.api.must("GET", LEASES + name)["spec"]
                self.compare("lease holder changes", name, (lease.get("holderIdentity"), lease.get("acquireTime")))


class Tenant:
    """Gives each case a namespace, and removes it again."""

    def __init__(self, api, options):
        self.api, self.options = api, options
        self.data = json.loads(DATA.read_text())
        self.answers, self.slowest = collections.Counter(), (0.0, "")
        self.live, self.terminating = collections.deque(), []
        objects = [(entry["object"]["apiVersion"], entry["resource"]) for entry in self.data["objects"].values()]
        self.collections = sorted({f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/{{}}/{resource}"
                                   for version, resource in objects})

    def send(self, method, path, body=None, content_type="application/json", headers=EDITOR):
        """(status, answer); status 0 without an answer."""
        begin = time.monotonic()
        try:
            status, answer = self.api.request(method, path, body and body.encode(), content_type, headers)
        except NETWORK_ERRORS as error:
            status, answer = 0, repr(error)
        self.answers[status] += 1
        self.slowest = max(self.slowest, (time.monotonic() - begin, f"{method} {path[:200]}"))
        if status == 0 or status >= 500:
            print(f"  {method} {path[:200]}: {status} {str(answer)[:300]}", flush=True)
        return status, answer

    def set_up(self, namespace):
        """Of the property test's setup: what belongs to the namespace, or with None its devices."""
        for step in self.data["setup"]:
            path = step["collection"]
            if path.endswith("/nodes") or (path.endswith("/resourcequotas") and self.options.no_quota):
                continue
            if ("/namespaces" in path) == bool(namespace):
                body = json.dumps(step["object"]).replace('"tenant"', f'"{namespace}"').replace("node-1", "board-1")
                self.send("POST", path.replace("/tenant/", f"/{namespace}/"), body, headers={})

    def create(self, case):
        namespace = f"tenant-{case['seed']}"
        self.set_up(namespace)
        for _ in range(50):
            if self.send("GET", f"/api/v1/namespaces/{namespace}/serviceaccounts/default")[0] == 200:
                break
            time.sleep(0.1)
        objects = []
        for one in case["objects"]:
            collection = one["collection"].replace("/tenant/", f"/{namespace}/")
            body, invalid = (one[key].replace('"tenant"', f'"{namespace}"') for key in ("body", "invalidBody"))
            if invalid and invalid != body:
                self.send("POST", f"{collection}?dryRun=All", invalid)
            if self.send("POST", collection, body)[0] == 201:
                objects.append((f"{collection}/{one['name']}", body if invalid else None))
        self.live.append((namespace, objects))

    def change_and_delete_oldest(self):
        namespace, objects = self.live.popleft()
        for path, inflated in objects:
            if inflated:
                self.send("PATCH", f"{path}?fieldManager=other&force=true", inflated, "application/apply-patch+yaml")
                self.send("PATCH", path, '{"metadata":{"labels":{"changed":"true"}}}', MERGE)
        for path, _ in reversed(objects):
            self.send("DELETE", path)
        self.send("DELETE", f"/api/v1/namespaces/{namespace}", headers={})
        self.terminating.append(namespace)

    def release(self, namespace):
        """Removes finalizers and ends long grace periods. As an administrator: the RoleBinding is gone by now."""
        self.send("DELETE", f"/api/v1/namespaces/{namespace}/pods?gracePeriodSeconds=0", headers={})
        for collection in (pattern.format(namespace) for pattern in self.collections):
            status, answer = self.send("GET", collection, headers=METADATA_ONLY)
            for item in (answer.get("items") or []) if status == 200 else []:
                if item["metadata"].get("finalizers"):
                    self.send("PATCH", f"{collection}/{item['metadata']['name']}", '{"metadata":{"finalizers":null}}', MERGE, headers={})

    def reap(self, keep):
        """Whether at most `keep` namespaces are still being deleted."""
        self.terminating = [name for name in self.terminating if self.send("GET", f"/api/v1/namespaces/{name}", headers={})[0] != 404]
        for namespace in self.terminating[:len(self.terminating) - min(keep, 2)]:
            self.release(namespace)
        return len(self.terminating) <= keep


def end_boards(cluster):
    """Leaves their logs."""
    for process in (cluster.nodes, *cluster.boards):
        process.kill()
    cluster.stop()


@contextlib.contextmanager
def running_cluster(options, folder):
    overrides = {("board", "memory-max"): f"{options.memory}Mi"}
    place = pod_lab.Boards(3)
    with contextlib.ExitStack() as stack:
        if options.no_pods:
            prefix = tripod_cluster.free_subnet()
            cluster = tripod_cluster.Cluster(folder, [f"{prefix}{n}" for n in (11, 12, 13)], options.preset, overrides)
        elif reason := place.why_not():
            sys.exit(f"cannot run pods: {reason}; try --no-pods")
        else:
            cluster = stack.enter_context(place.cluster(folder, options.preset, overrides))
        for board in cluster.boards:
            board.launcher = ["prlimit", "--core=0", f"--data={options.memory << 20}", *board.launcher]
        stack.callback(end_boards, cluster)
        cluster.prepare()
        cluster.start()
        cluster.wait_ready(30)
        cluster.wait_balancer()
        if options.no_pods:
            cluster.start_nodes(2, [])
        else:
            place.bring_up(cluster)
        yield cluster


@contextlib.contextmanager
def generated_cases(options):
    program = ROOT / "build" / options.preset / "tests/property/property_sim"
    command = [program, "--print", "--data", DATA, "--bytes", options.bytes, options.seed, options.seed + 10**9]
    with subprocess.Popen(["nice", *map(str, command)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as generator:
        try:
            yield map(json.loads, generator.stdout)
        finally:
            generator.kill()


def drain(tenant, monitor, keep):
    deadline = time.monotonic() + 60
    while not tenant.reap(keep):
        monitor.poll()
        if time.monotonic() > deadline:
            monitor.report("undeletable namespaces", " ".join(tenant.terminating))
            tenant.terminating.clear()
        time.sleep(1)


def send_cases(cluster, options):
    api = Api(cluster.tls(), cluster.api_address, tripod_cluster.BALANCER_PORT, timeout=30)
    monitor, tenant = Monitor(cluster, api), Tenant(api, options)
    wait_for("both leases are held", lambda: all(
        api.get(LEASES + name)[1]["spec"]["holderIdentity"] for name in ("kube-controller-manager", "kube-scheduler")), 30)
    monitor.poll()
    if len(monitor.seen) != 2 * len(cluster.boards) + 2:
        raise Failure(f"cannot observe every board and lease: {monitor.seen}")
    tenant.set_up(None)
    begin, count = time.monotonic(), 0
    with generated_cases(options) as cases:
        while (elapsed := time.monotonic() - begin) < options.seconds:
            case = next(cases, None)
            if case is None:
                raise Failure(f"the generator ended at seed {options.seed + count}")
            print(f"{elapsed:6.0f} s, {max(monitor.peak_bytes.values()) >> 20} MiB: seed {case['seed']}: {case['case']}", flush=True)
            tenant.create(case)
            count += 1
            time.sleep(options.pause)
            if len(tenant.live) >= options.live:
                tenant.change_and_delete_oldest()
            drain(tenant, monitor, NAMESPACES_MAX)
            monitor.poll()
    while tenant.live:
        tenant.change_and_delete_oldest()
    drain(tenant, monitor, 0)
    monitor.poll()
    print(f"{count} cases, seeds {options.seed} to {options.seed + count - 1}, in {time.monotonic() - begin:.0f} s")
    print("answers by status (0: none):", dict(sorted(tenant.answers.items())))
    print(f"slowest request: {tenant.slowest[0]:.1f} s, {tenant.slowest[1]}")
    print("peak resident memory:", ", ".join(f"{name} {size >> 20} MiB" for name, size in sorted(monitor.peak_bytes.items())))
    for kind in ("crashes", "restarts", "etcd leader changes", "lease holder changes", "undeletable namespaces"):
        print(f"{kind}: {monitor.incidents[kind]}")
    return not monitor.incidents


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="for how long new cases are sent")
    parser.add_argument("--seed", type=int, default=1, help="of the first case")
    parser.add_argument("--bytes", type=int, default=1_400_000, help="what the inflated fields add to a case")
    parser.add_argument("--memory", type=int, default=256, help="of each board, in MiB")
    parser.add_argument("--pause", type=float, default=1, help="seconds between two cases")
    parser.add_argument("--live", type=int, default=3, help="how many cases exist at once")
    parser.add_argument("--no-pods", action="store_true", help="boards on loopback, with hollow nodes")
    parser.add_argument("--no-quota", action="store_true", help="namespaces without a ResourceQuota")
    parser.add_argument("--preset", default="release")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="tripod-property-"))
    with running_cluster(options, folder / "cluster") as cluster:
        passed = send_cases(cluster, options)
    if passed:
        shutil.rmtree(folder)
    print("PASSED" if passed else f"FAILED; the boards' logs are in {folder}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
