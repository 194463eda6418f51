"""Three control plane nodes run the command lines that kubeadm writes, with its certificates and kubeconfigs, on links to tripod. HAProxy
is in front. A fourth machine joins by `kubeadm join`, with the real kubelet and containerd."""

import contextlib
import json
import shutil
from pathlib import Path

import pod_lab
from bench_pods_command import containerd_config
from harness import Background, peer, run, tripod_cluster
from homelab_machine import Machine
from netlab import Lab, ip, why_not
from original_cluster import serve_images

PEERS = ("kubeadm", "kubelet", "containerd-2", "runc", "cni-plugins", "haproxy", "kubectl-1.32", "busybox")
COMPONENTS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
SHARED_FILES = ("ca.*", "sa.*", "front-proxy-ca.*", "etcd/ca.*")
TOKEN = "abcdef.0123456789abcdef"


class Place:
    why_not = staticmethod(why_not)

    @contextlib.contextmanager
    def cluster(self, folder, preset, _overrides):
        for name in PEERS:
            peer(name)
        with Lab(4) as lab:
            cluster = tripod_cluster.Cluster(folder, ["127.0.0.11"], preset)
            cluster.lab = lab
            yield cluster


PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = Place(), False, True, 420


def inside(machine, *words):
    return ["nsenter", "-t", machine.init_pid, "-m", "-p", "-u", "-i", "-n", "env", f"PATH={machine.disk}/bin:/usr/sbin:/usr/bin:/sbin:/bin", *words]


def boot(t, index):
    """What it writes below /etc stays on its own disk."""
    lab = t.cluster.lab
    ip("-n", lab.names[index], "route", "add", "default", "via", f"{lab.subnet}.1")
    machine = t.cleanups.enter_context(Machine(f"node-{index + 1}", lab.addresses[index], f"/run/netns/{lab.names[index]}", t.folder))
    machine.boot()
    t.cleanups.callback(lambda: [print(service.name, service.log_tail(8)) for service in machine.services if not service.pid()])
    (machine.disk / "work").mkdir()
    run(inside(machine, "mount", "-t", "overlay", "none", "/etc", "-o", f"lowerdir=/etc,upperdir={machine.disk}/etc,workdir={machine.disk}/work"))
    machine.install(peer("kubeadm"))
    return machine


def write_configuration(machine, machines, endpoint):
    members = ",".join(f"{each.name}=https://{each.address}:2380" for each in machines)
    kinds = {"InitConfiguration": {"localAPIEndpoint": {"advertiseAddress": machine.address}, "bootstrapTokens": [{"token": TOKEN}]},
             "ClusterConfiguration": {"kubernetesVersion": "v1.34.3", "controlPlaneEndpoint": endpoint, "networking": {"podSubnet": "10.244.0.0/16"},
                                      "etcd": {"local": {"extraArgs": [{"name": "initial-cluster", "value": members}]}}}}
    path = machine.disk / "kubeadm.yaml"
    path.write_text("\n---\n".join(json.dumps({"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": kind, **rest}) for kind, rest in kinds.items()))


def phase(machine, *words):
    run(inside(machine, "kubeadm", "init", "phase", *words, "--config", machine.disk / "kubeadm.yaml"), timeout=120)


def start_control_plane(t, machine, first):
    if machine is not first:
        for source in (path for pattern in SHARED_FILES for path in (first.disk / "etc/kubernetes/pki").glob(pattern)):
            run(inside(machine, "install", "-D", source, f"/{source.relative_to(first.disk)}"))
    for words in (("certs", "all"), ("kubeconfig", "all"), ("etcd", "local"), ("control-plane", "all")):
        phase(machine, *words)
    for name in COMPONENTS:
        (machine.disk / "bin" / name).symlink_to(t.cluster.binary)
        manifest = run([peer("kubectl-1.32"), "annotate", "--local", "-f", machine.disk / f"etc/kubernetes/manifests/{name}.yaml",
                        "read=yes", "-o=json"])
        machine.add_service(*manifest.json()["spec"]["containers"][0]["command"])
    machine.start_services()


def start_haproxy(t, endpoint, machines):
    servers = "".join(f"  server {each.name} {each.address}:6443 check check-ssl verify none inter 1s\n" for each in machines)
    config = t.write("haproxy.cfg", "defaults\n  mode tcp\n  timeout connect 2s\n  timeout client 1h\n  timeout server 1h\n"
                                    f"listen api\n  bind {endpoint}\n  option httpchk GET /readyz\n{servers}")
    t.cleanups.enter_context(Background([peer("haproxy"), "-db", "-f", config]))


def join(t, machine, endpoint):
    serve_images(t.cleanups, t.cluster.lab.names[3], {})
    containerd = Path(peer("containerd-2")).resolve()
    for program in (peer("kubelet"), peer("runc"), containerd, containerd.with_name("containerd-shim-runc-v2")):
        machine.install(program)
    machine.add_service("containerd", "--config", containerd_config(machine.disk, "10.244.0.0/24"))
    machine.start_services()
    socket = f"unix://{machine.disk}/containerd.sock"
    with Background(inside(machine, "kubeadm", "join", endpoint, "--token", TOKEN, "--discovery-token-unsafe-skip-ca-verification",
                           "--cri-socket", socket, "--ignore-preflight-errors=all")) as kubeadm:
        kubeadm.wait_for_line("the kubelet's files", lambda line: "Starting the kubelet" in line, 40)
        # As the package's unit starts it. The other flags keep it within this machine's control groups.
        machine.add_service("kubelet", "--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf", "--kubeconfig=/etc/kubernetes/kubelet.conf",
                            "--config=/var/lib/kubelet/config.yaml", f"--container-runtime-endpoint={socket}", "--cgroup-driver=cgroupfs",
                            f"--cgroup-root=/{machine.group}", "--fail-swap-on=false", "--oom-score-adj=0", "--make-iptables-util-chains=false",
                            "--volume-plugin-dir=/var/lib/volume-plugins")
        machine.start_services()
        kubeadm.wait_for_line("its success", lambda line: "This node has joined the cluster" in line, 60)


def test_a_real_kubelet_joins_and_runs_a_deployment(t):
    endpoint = f"{t.cluster.lab.subnet}.1:6443"
    *machines, worker = (boot(t, index) for index in range(4))
    for machine in machines:
        write_configuration(machine, machines, endpoint)
        start_control_plane(t, machine, machines[0])
    start_haproxy(t, endpoint, machines)
    kubeconfig = shutil.copy(machines[0].disk / "etc/kubernetes/admin.conf", t.folder)

    def kubectl(*words):
        return run([peer("kubectl-1.32"), "--kubeconfig", kubeconfig, "--request-timeout=10s", *words]).out

    def has_ready(count):
        return kubectl("get", "deployment", "web", "-o=jsonpath={.status.readyReplicas}") == str(count)

    t.eventually("the API serves", lambda: kubectl("get", "--raw=/readyz"))
    assert all(service.pid() for machine in machines for service in machine.services)
    for words in (("upload-config", "all"), ("bootstrap-token",)):
        phase(machines[0], *words)
    join(t, worker, endpoint)
    kubectl("create", "deployment", "web", f"--image={pod_lab.IMAGE}", "--replicas=2", "--", "sh", "-c", "echo hello; exec sleep 1000")
    t.eventually("two pods run", lambda: has_ready(2), 60)
    assert kubectl("logs", "deployment/web") == "hello\n"
    assert len(kubectl("get", "endpoints", "kubernetes", "-o=jsonpath={.subsets[0].addresses[*].ip}").split()) == 3
    leader = kubectl("get", "lease", "kube-controller-manager", "-n", "kube-system", "-o=jsonpath={.spec.holderIdentity}").partition("_")[0]
    lost = next(machine for machine in machines if machine.name == leader)
    run(inside(lost, "sh", "-c", "kill -KILL -1"), check=False)
    lost.services.clear()
    t.eventually("the others take a write", lambda: kubectl("scale", "deployment/web", "--replicas=3"), 60)
    t.eventually("three pods run", lambda: has_ready(3), 60)
