"""What kubeadm brings to a cluster whose boards it did not set up: kube-proxy on each node, and names for services."""

import json

from harness import run

NODES = 1
VERSION = "v1.34.3"


def configuration(address):
    """Without it kubeadm asks the internet for the newest version, and this machine for its way there."""
    kinds = {"InitConfiguration": {"localAPIEndpoint": {"advertiseAddress": "192.0.2.1"}},
             "ClusterConfiguration": {"kubernetesVersion": VERSION, "controlPlaneEndpoint": address,
                                      "networking": {"podSubnet": "10.244.0.0/16"}}}
    return "\n---\n".join(json.dumps({"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": kind, **rest}) for kind, rest in kinds.items())


def have_own_dns_service(t):
    """A board that runs pods was there for a while, so the cluster has made kube-dns itself."""
    t.api().must("POST", "/api/v1/nodes", {"metadata": {"name": "board"}, "status": {"nodeInfo": {"containerRuntimeVersion": "crun://1"}}})
    t.eventually("kube-dns is made", lambda: t.kubectl("get", "service", "kube-dns", "-n", "kube-system"))
    t.kubectl("delete", "node", "board")


def test_proxy_and_names(t):
    address = f"{t.cluster.api_address}:6443"
    config = t.write("kubeadm.yaml", configuration(address))
    have_own_dns_service(t)
    for addon in ("kube-proxy", "coredns") * 2:  # the second time it finds what it has made
        run([t.client("kubeadm"), "init", "phase", "addon", addon, "--kubeconfig", t.cluster.admin_conf, "--config", config])
    for workload in ("daemonset/kube-proxy", "deployment/coredns"):
        t.kubectl("rollout", "status", workload, "-n", "kube-system", "--timeout=60s", timeout=70)
    assert t.kubectl("get", "service", "kube-dns", "-n", "kube-system", "-o", "jsonpath={.spec.clusterIP}").out == "10.96.0.10"
    t.eventually("CoreDNS has taken the Service over", lambda: "9153" in t.kubectl("get", "endpoints", "kube-dns", "-n", "kube-system").out)
    assert address in t.kubectl("get", "configmap", "kube-proxy", "-n", "kube-system", "-o", "yaml").out
