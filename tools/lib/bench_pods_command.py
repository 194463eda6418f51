"""tools/bench pods: a node of tripod beside a kubelet with containerd and runc, in turn, under the same control plane and with the same pods.
Each node has a disk of its own (a loop device); all of it is in mount and network namespaces that end with this program."""

import argparse
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import bench_page
from tripod_cluster import API_PORT, ROOT, Process, end_pods, peer, wait_for

sys.path.insert(0, str(ROOT / "tests/functional"))

import image_files  # noqa: E402
import pod_lab  # noqa: E402
import small_machine  # noqa: E402
from harness import Api, Harness, run  # noqa: E402

NODE_IP = "192.0.2.1"
PODS = "/api/v1/namespaces/default/pods"
IDLE_SECONDS = 30
UNSHARE = ["unshare", "--mount", "--net", "--ipc"]
# A kubelet sets these for the whole machine unless they are so already; it is shown files that say so.
KERNEL_SETTINGS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
                   "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}


def command_lines():
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            yield int(name), Path(f"/proc/{name}/cmdline").read_text()


class Node(contextlib.ExitStack):
    """What both kinds have: a disk, a kubeconfig, control groups."""

    def __init__(self, t, name):
        super().__init__()
        self.name, self.folder, self.group = name, t.folder / name / "disk-of-node", f"/tripod-{os.getpid()}-{name}"
        self.changes = {("kubelet", "cgroup-root"): self.group}  # as small_machine wants it of a board
        if not small_machine.SmallBoards(1, disk_bytes=2 << 30).mount_disk(self.folder, self):
            sys.exit("this machine has no loop devices")
        self.callback(small_machine.remove_groups, self)
        certificate, key = t.issue(name, f"/O=system:nodes/CN=system:node:{name}")
        self.kubeconfig = t.write(f"{name}.conf", f"""apiVersion: v1
kind: Config
clusters:
- name: c
  cluster:
    certificate-authority: {t.cluster.pki / "ca.crt"}
    server: https://{t.cluster.addresses[0]}:{API_PORT}
contexts:
- name: c
  context:
    cluster: c
    user: u
current-context: c
users:
- name: u
  user:
    client-certificate: {certificate}
    client-key: {key}
""")
        self.logs = t.folder

    def launch(self, name, command, marker):
        process = Process(name, self.logs, command, marker)
        process.start()
        self.callback(process.kill)
        return process

    def processes(self):
        """All that is not the pods' own: each of them has the node's name in its command line."""
        return [pid for pid, line in command_lines() if any(mark in line for mark in self.marks)]

    def memory_bytes(self, field):
        return sum(int(line.split()[1]) << 10 for pid in self.processes()
                   for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines() if line.startswith(f"{field}:"))

    def processor_seconds(self):
        return sum(int(path.read_text().split()[0]) for pid in self.processes() for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9

    def written_bytes(self):
        return small_machine.written_bytes(self.folder)


class Tripod(Node):
    def start(self, t, settings: str = ""):
        config = self.folder / "tripod.ini"
        config.write_text(f"""[node]
name = {self.name}
roles = kubelet
data-dir = {self.folder}
[kubelet]
kubeconfig = {self.kubeconfig}
node-ip = {NODE_IP}
cgroup-root = {self.group}
pod-logs-dir = {self.folder}/log/pods
{settings}
[network]
cni-conf-dir = {self.folder}/net.d
""")
        self.data, self.launcher = self.folder, []  # as end_pods wants them of a board
        self.marks = [str(config), f"/run/tripod/{self.name}-"]
        self.callback(end_pods, self)
        self.launch(self.name, [t.cluster.binary, "run", "--config", config], config)


def containerd_config(folder: Path, subnet: str) -> Path:
    """Of a containerd with its data and containerd.sock in the folder, and pods on a bridge."""
    (folder / "cni").mkdir()
    (folder / "cni/pods.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [{
        "type": "bridge", "bridge": "cni0", "isDefaultGateway": True,
        "ipam": {"type": "host-local", "subnet": subnet, "dataDir": str(folder / "addresses")}}]}))
    (folder / "containerd.toml").write_text(f"""version = 2
root = "{folder}/containerd"
[grpc]
address = "{folder}/containerd.sock"
[plugins."io.containerd.internal.v1.opt"]
path = "{folder}/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pod_lab.IMAGE}"
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{peer("cni-plugins")}"
conf_dir = "{folder}/cni"
""")
    return folder / "containerd.toml"


class Original(Node):
    def start(self, t, runtime_peer: str = "containerd", settings: dict | None = None):
        folder = self.folder
        self.marks = [str(folder)]
        for name, value in KERNEL_SETTINGS.items():
            run(["mount", "--bind", t.write(name.replace("/", "."), f"{value}\n"), f"/proc/sys/{name}"])
        for controller in [small_machine.GROUPS] if small_machine.ONE_TREE else small_machine.GROUPS.iterdir():
            (group := controller / self.group[1:]).mkdir(exist_ok=True)
            for name in ("cpuset.cpus", "cpuset.mems") if controller.name == "cpuset" else ():
                (group / name).write_text((controller / name).read_text())
        containerd, socket, runtime = Path(peer(runtime_peer)).resolve(), folder / "containerd.sock", containerd_config(folder, "10.250.0.0/24")
        os.environ["PATH"] = f"{containerd.parent}:{Path(peer('runc')).parent}:{os.environ['PATH']}"
        self.callback(lambda: [os.kill(pid, 9) for pid in self.processes()])  # shims
        self.launch("containerd", [containerd, "--config", runtime], runtime)
        wait_for("containerd listens", socket.exists, 60)
        config = folder / "kubelet.json"
        config.write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "containerRuntimeEndpoint": f"unix://{socket}",
            "cgroupRoot": self.group, "cgroupDriver": "cgroupfs", "failSwapOn": False, "oomScoreAdj": 0, "makeIPTablesUtilChains": False,
            "podLogsDir": str(folder / "log"), "volumePluginDir": str(folder / "volume-plugins"), **(settings or {})}))
        self.launch("kubelet", [peer("kubelet"), "--config", config, "--kubeconfig", self.kubeconfig, "--root-dir", folder / "kubelet",
                                "--cert-dir", folder / "pki", "--hostname-override", self.name, "--node-ip", NODE_IP], config)


def start_pod(t, api, node, name):
    """Seconds from the request for a pod that has its node until a watch says that it runs."""
    version = api.must("GET", f"{PODS}?limit=1")["metadata"]["resourceVersion"]
    began = time.monotonic()
    api.must("POST", PODS, pod_lab.pod(name, "exec sleep 1000000", nodeName=node.name, terminationGracePeriodSeconds=1))
    with contextlib.closing(api.watch(f"{PODS}?watch=1&resourceVersion={version}&fieldSelector=metadata.name={name}")) as events:
        next(event for event in events if event["object"]["status"].get("phase") == "Running")
    return time.monotonic() - began


def delete_pods(api):
    api.must("DELETE", PODS)
    wait_for("the pods are gone", lambda: not api.must("GET", PODS)["items"], 300, 0.5)


def idle(node, count):
    time.sleep(10)
    processor, written = node.processor_seconds(), node.written_bytes()
    time.sleep(IDLE_SECONDS)
    return {f"memory, {count} pods (PSS)": (node.memory_bytes("Pss") / 2**20, "MiB"),
            f"memory, {count} pods (RSS)": (node.memory_bytes("Rss") / 2**20, "MiB"),
            f"processor, idle, {count} pods": (100 * (node.processor_seconds() - processor) / IDLE_SECONDS, "% of a core"),
            f"written, idle, {count} pods": ((node.written_bytes() - written) / IDLE_SECONDS / 1000, "kB/s")}


def wait_until_ready(t: Harness, api: Api, node: Node) -> None:
    t.eventually(f"{node.name} is Ready", lambda: any(
        (c["type"], c["status"]) == ("Ready", "True") for c in api.must("GET", f"/api/v1/nodes/{node.name}")["status"]["conditions"]), 120)


def prepare_namespaces() -> None:
    """Hides the machine's own state, and adds the node's address. The caller has the namespaces of UNSHARE."""
    for point in ("/run", "/var/log", "/var/lib", "/dev/shm"):
        run(["mount", "-t", "tmpfs", "none", point])
    pod_lab.ip("link", "set", "lo", "up")
    pod_lab.ip("address", "add", f"{NODE_IP}/32", "dev", "lo")


def prepare_cluster(t: Harness) -> None:
    t.eventually("pods may be made", lambda: t.api(1).must("GET", "/api/v1/namespaces/default/serviceaccounts/default"), 60)
    t.kubectl("create", "clusterrolebinding", "node-network", "--clusterrole=tripod:node-network", "--group=system:nodes")


@contextlib.contextmanager
def control_plane(image: image_files.Image, others: dict[str, image_files.Image] | None = None) -> Iterator[Harness]:
    """One board without pods, and a registry. The caller runs under UNSHARE."""
    prepare_namespaces()
    with tempfile.TemporaryDirectory(prefix="tripod-bench-") as folder, pod_lab.Registry(image, others):
        cluster = pod_lab.PodCluster(Path(folder) / "cluster", ["127.0.0.11"])
        t = Harness(cluster, folder)
        try:
            cluster.prepare()
            cluster.start()
            cluster.wait_ready()
            prepare_cluster(t)
            yield t
        except Exception:
            print(*(f"--- {log.name}\n{log.read_text()[-3000:]}" for log in Path(folder).glob("*.log")), sep="\n", file=sys.stderr)
            print(t.kubectl("get", "events", "--field-selector=type=Warning", check=False).out, file=sys.stderr)
            raise
        finally:
            cluster.destroy()


def measure(t, node, options):
    api = t.api(1, timeout=120)
    node.start(t)
    wait_until_ready(t, api, node)
    start_pod(t, api, node, "pulls-the-image")
    delete_pods(api)
    figures, times, written = idle(node, 0), [], 0
    for number in range(options.rounds):
        before = node.written_bytes()
        times += [start_pod(t, api, node, f"pod-{number}-{n}") for n in range(options.pods)]
        written += node.written_bytes() - before
        if number == 0:
            figures |= idle(node, options.pods)
        delete_pods(api)
    api.must("DELETE", f"/api/v1/nodes/{node.name}")
    times.sort()
    return figures | {"start of a pod, p50": (1000 * times[len(times) // 2], "ms"),
                      f"start of a pod, p99 of {len(times)}": (1000 * times[len(times) * 99 // 100], "ms"),
                      "written for the start of a pod": (written / len(times) / 1000, "kB")}


def report(ours, theirs):
    version = " ".join(run([peer("containerd"), "--version"]).out.split()[2:3])
    lines = [f"| | tripod, crun | {run([peer('kubelet'), '--version']).out.split()[1]} kubelet, containerd {version}, runc |", "|---|---|---|"]
    lines += [f"| {what} | {value:.{2 if value < 10 else 0}f} {unit} | {theirs[what][0]:.{2 if theirs[what][0] < 10 else 0}f} {unit} |"
              for what, (value, unit) in ours.items()]
    return "\n".join(lines) + "\n"


def main():
    parser = argparse.ArgumentParser(prog="tools/bench pods", description=__doc__)
    parser.add_argument("--pods", type=int, default=30)
    parser.add_argument("--rounds", type=int, default=3, help="how often they are started; %(default)s by default")
    parser.add_argument("--write", action="store_true", help=bench_page.HELP)
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if reason := pod_lab.Boards(1).why_not():
        sys.exit(reason)
    if not options.inside:
        for name in pod_lab.Boards(1).peers:
            peer(name)
        sys.exit(subprocess.run([*UNSHARE, sys.executable, __file__, "--inside", *sys.argv[1:]]).returncode)
    figures = []
    # containerd runs the same image as the sandbox of each pod.
    with control_plane(image_files.Image(pod_lab.busybox_image().layers, {"Cmd": ["/bin/sleep", "1000000"]})) as t:
        for kind in (Tripod, Original):
            with kind(t, f"bench-{kind.__name__.lower()}") as node:
                figures.append(measure(t, node, options))
    text = report(*figures)
    print(text)
    if options.write:
        bench_page.write("pods", text, f"cgroup v{2 if small_machine.ONE_TREE else 1}")


if __name__ == "__main__":
    main()
