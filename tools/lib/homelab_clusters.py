"""The two sides of `tools/bench homelab`. Both use the certificates that `tripod init` has put into `home`."""

import json
import re
from pathlib import Path

from bench_pods_command import containerd_config
from harness import run
from homelab_machine import Machine
from tripod_cluster import API_PORT, CLIENT_PORT, PEER_PORT, SERVICE_CIDR, peer, program, render_ini

CLUSTER_CIDR = "10.244.0.0/16"
ORIGINAL_PEERS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "containerd-2", "runc")


def install_tripod(machine: Machine, binary: Path, home: Path) -> None:
    """As the Debian package runs it."""
    machine.install(binary)
    run([binary, "install", home / machine.name, "--root", machine.disk])
    config = machine.disk / "etc/tripod/tripod.ini"
    config.write_text(render_ini(config.read_text(), machine.changes | {("network", "cni-conf-dir"): str(machine.disk / "etc/net.d")}))
    machine.add_service("tripod", "supervise", "--config", config)


def install_original(machine: Machine, machines: list[Machine], home: Path) -> None:
    """Each component talks to the API server of its own node, and that to its own etcd, as with kubeadm."""
    for name in ORIGINAL_PEERS:
        machine.install(Path(peer(name)).resolve())
    machine.install(Path(peer("containerd-2")).resolve().with_name("containerd-shim-runc-v2"))
    add_control_plane(machine, machines, home)
    add_node(machine, machines, home)


def flags(**values: object) -> list[str]:
    return [f"--{name.replace('_', '-')}={value}" for name, value in values.items()]


def kubeconfig(machine: Machine, home: Path, user: str, *more: str) -> Path:
    text = run([program("tripod"), "kubeconfig", user, *more, "--kubeconfig", home / "admin.conf"]).out
    return machine.write(f"{user.split(':')[1]}.conf", re.sub(r"https://[\d.:]+", f"https://{machine.address}:{API_PORT}", text))


def add_control_plane(machine: Machine, machines: list[Machine], home: Path) -> None:
    ca, etcd_ca, own, token_key = home / "pki/ca.crt", home / "pki/etcd-ca.crt", home / "pki" / machine.name, home / "pki/tokens.key"
    if not token_key.exists():
        run(["openssl", "genrsa", "-out", token_key, "2048"])
    client_url, peer_url = (f"https://{machine.address}:{port}" for port in (CLIENT_PORT, PEER_PORT))
    machine.add_service("etcd", *flags(
        name=machine.name, data_dir="/var/lib/etcd", snapshot_count=10000, listen_client_urls=client_url, advertise_client_urls=client_url,
        listen_peer_urls=peer_url, initial_advertise_peer_urls=peer_url,
        initial_cluster=",".join(f"{each.name}=https://{each.address}:{PEER_PORT}" for each in machines),
        client_cert_auth=True, trusted_ca_file=etcd_ca, cert_file=own / "etcd-server.crt", key_file=own / "etcd-server.key",
        peer_client_cert_auth=True, peer_trusted_ca_file=etcd_ca, peer_cert_file=own / "etcd-peer.crt", peer_key_file=own / "etcd-peer.key"))
    machine.add_service("kube-apiserver", *flags(
        etcd_servers=client_url, etcd_cafile=etcd_ca, etcd_certfile=own / "apiserver-etcd-client.crt", etcd_keyfile=own / "apiserver-etcd-client.key",
        advertise_address=machine.address, secure_port=API_PORT, tls_cert_file=own / "apiserver.crt", tls_private_key_file=own / "apiserver.key",
        client_ca_file=ca, service_account_issuer="https://kubernetes.default.svc.cluster.local", service_account_key_file=token_key,
        service_account_signing_key_file=token_key, service_cluster_ip_range=SERVICE_CIDR, authorization_mode="Node,RBAC",
        enable_admission_plugins="NodeRestriction", allow_privileged=True, kubelet_preferred_address_types="InternalIP",
        kubelet_client_certificate=home / "pki/admin.crt", kubelet_client_key=home / "pki/admin.key"))
    machine.add_service("kube-controller-manager", *flags(
        kubeconfig=kubeconfig(machine, home, "system:kube-controller-manager"), use_service_account_credentials=True, root_ca_file=ca,
        service_account_private_key_file=token_key, flex_volume_plugin_dir="/var/lib/volume-plugins"))
    machine.add_service("kube-scheduler", *flags(kubeconfig=kubeconfig(machine, home, "system:kube-scheduler")))


def add_node(machine: Machine, machines: list[Machine], home: Path) -> None:
    """The pod network is a CNI bridge with static routes, so that it needs no daemon."""
    for number, each in enumerate(machines):
        if each is machine:
            config = containerd_config(machine.disk, f"10.244.{number}.0/24")
        else:
            run(["nsenter", f"--net={machine.network_namespace}", "ip", "route", "add", f"10.244.{number}.0/24", "via", each.address])
    machine.add_service("containerd", "--config", config)
    machine.add_service("kubelet", *flags(
        kubeconfig=kubeconfig(machine, home, f"system:node:{machine.name}", "--group", "system:nodes"), node_ip=machine.address,
        config=machine.write("kubelet.json", json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupRoot": f"/{machine.group}",
            "containerRuntimeEndpoint": f"unix://{machine.disk}/containerd.sock", "cgroupDriver": "cgroupfs", "failSwapOn": False, "oomScoreAdj": 0,
            "makeIPTablesUtilChains": False, "volumePluginDir": "/var/lib/volume-plugins", "clusterDNS": ["10.96.0.10"],
            "clusterDomain": "cluster.local", "authentication": {"x509": {"clientCAFile": str(home / "pki/ca.crt")}}}))))
    machine.add_service("kube-proxy", *flags(
        kubeconfig=kubeconfig(machine, home, "system:kube-proxy"), proxy_mode="nftables", cluster_cidr=CLUSTER_CIDR, oom_score_adj=0,
        conntrack_max_per_core=0, conntrack_tcp_timeout_established="0s", conntrack_tcp_timeout_close_wait="0s"))
