"""What manifests from k3s expect of the network, for a pod on a worker: its own board has no API server that a policy would exempt."""

import json
import shlex

import pod_lab
import pod_machines
from harness import Background, peer

PLACE, CLUSTER = pod_machines.Place(2, peers=["dnsmasq"]), False
DNS_RULE = {"to": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}},
                    "podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}], "ports": [{"port": 53, "protocol": "UDP"}, {"port": 53}]}
PODS = ("board-1", "board-2")  # named after their nodes


def apply(lab, manifest: dict) -> None:
    lab.kubectl("apply", "--server-side", "--validate=false", "-f-", stdin=json.dumps(manifest))


def connects(lab, host: str, port: int) -> bool:
    return lab.kubectl("exec", PODS[1], "--", "sh", "-c", f"nc -w 1 {host} {port} -e true; echo $?").out == "0\n"


def allow(lab, port: int, cidr: str) -> None:
    rule = {"ports": [{"port": port}], "to": [{"ipBlock": {"cidr": cidr}}] if cidr else []}
    apply(lab, {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "egress"},
                "spec": {"podSelector": {}, "policyTypes": ["Egress"], "egress": [DNS_RULE, rule]}})


def test_policies_allow_the_api_and_dns_in_the_usual_ways(t):
    lab = t.cluster
    lab.shared = f"{lab.subnet}.10"
    lab.wait_discovered(2)
    lab.tripod("adopt", "--dir", lab.home, "--workers=1", "--virtual-ip", lab.shared, "--yes")
    lab.until("pods are admitted", lambda: lab.kubectl("get", "serviceaccount", "default"))
    for name, machine in zip(PODS, lab.boards):
        lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE, machine)
        apply(lab, pod_lab.pod(name, "sleep 600", nodeName=name))
    lab.until("the API is reached without a policy", lambda: connects(lab, "10.96.0.1", 443))
    for closed, opened in (((80, ""), (443, "")),
                           ((6443, f"{lab.subnet}.1/32"), (6443, f"{lab.subnet}.0/24")),
                           ((443, f"{lab.subnet}.0/24"), (443, "10.96.0.1/32")),
                           ((6442, f"{lab.shared}/32"), (6443, f"{lab.shared}/32"))):
        allow(lab, *closed)
        t.eventually(f"{closed} blocks the API", lambda: not connects(lab, "10.96.0.1", 443))
        allow(lab, *opened)
        t.eventually(f"{opened} allows the API", lambda: connects(lab, "kubernetes.default.svc.cluster.local.", 443))
    assert not connects(lab, lab.address(1), 6445)
    assert connects(lab, "10.96.0.10", 53)
    assert "10.96.0.1\n" in lab.kubectl("exec", PODS[1], "--", "nslookup", "kubernetes.default.svc.cluster.local", "10.96.0.10").out


def test_the_warning_about_coredns_custom_gives_settings_that_work(t):
    lab, router = t.cluster, f"{t.cluster.subnet}.1"
    many = [f"--host-record=many.corp.test,192.0.2.{n}" for n in range(100, 200)]  # too long for UDP
    server = t.cleanups.enter_context(Background([
        peer("dnsmasq"), "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces", f"--listen-address={router}",
        "--port=5300", "--local=/#/", "--host-record=printer.corp.test,192.0.2.7", *many]))
    server.wait_for_line("its start", lambda line: "started" in line)
    warnings = lab.kubectl(
        "create", "configmap", "coredns-custom", "-n=kube-system",
        f"--from-literal=corp.server=corp.test 192.0.2.0/24 {{\n forward . {router}:5300\n hosts {{\n 192.0.2.5 nas.corp.test\n fallthrough\n }}\n}}",
        "--from-literal=more.override=rewrite name api.test kubernetes.default.svc.cluster.local\nautopath @kubernetes").err.splitlines()
    assert warnings[1:] == ["Warning: not translated: more.override:2: the plugin autopath has no equivalent"], warnings
    assert not lab.kubectl("create", "configmap", "coredns-custom").err
    lab.refused('"lan=router": expected the address', "config", "set", "network.dns-forward-zones=lan=router")
    lab.tripod(*shlex.split(warnings[0].partition(": tripod ")[2]))
    lab.refused("is for the built-in DNS server", "config", "set", "network.dns=false")
    for pod in PODS:
        for name, answer in (("printer.corp.test", "192.0.2.7"), ("192.0.2.7", "printer.corp.test"), ("many.corp.test", "192.0.2.1"),
                             ("nas.corp.test", "192.0.2.5"), ("192.0.2.5", "nas.corp.test"), ("api.test", "10.96.0.1")):
            t.eventually(f"{pod} resolves {name}", lambda: answer in lab.kubectl("exec", pod, "--", "nslookup", name, check=False).out)
