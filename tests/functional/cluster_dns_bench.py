"""The cluster's DNS beside conda-forge's CoreDNS, which watches the same API: both must give the same answers about 1,000 Services. Then
dnsperf asks each of them, and their processor time for a query and their memory are printed."""

import os
import re
from pathlib import Path

from cluster_dns import dig, gateway, short
from harness import Background, peer, run
from pod_lab import Boards

ON_REQUEST = True
PLACE = Boards(1, peers=["dig", "dnsperf", "coredns"])
OVERRIDES = {("network", "dns-queries-per-second"): 1_000_000}
SERVICES, SECONDS = 1000, 5
COREDNS = "127.0.0.54"
ZONE = "default.svc.cluster.local"
# Without the plugin `cache`, which would only help names that are asked for again within 5 s.
COREFILE = """.:53 {{
    bind {address}
    kubernetes cluster.local in-addr.arpa ip6.arpa {{
        kubeconfig {kubeconfig} {context}
        pods insecure
    }}
}}
"""


def make_services(api):
    ports = [{"name": "http", "port": 80}]
    for number in range(SERVICES):
        api.must("POST", "/api/v1/namespaces/default/services", {"metadata": {"name": f"s{number}"}, "spec": {"ports": ports}})
    api.must("POST", "/api/v1/namespaces/default/services", {"metadata": {"name": "db"}, "spec": {"clusterIP": "None", "ports": ports}})
    api.must("POST", "/api/v1/namespaces/default/endpoints", {"metadata": {"name": "db"}, "subsets": [{
        "ports": ports, "addresses": [{"ip": "10.244.9.1", "hostname": "db-0"}, {"ip": "10.244.9.2"}],
        "notReadyAddresses": [{"ip": "10.244.9.3", "hostname": "db-2"}]}]})


def usage(pid):
    """(processor seconds, resident MiB)"""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def measure(name, at, pid, questions):
    seconds, memory = usage(pid)
    text = run([peer("dnsperf"), "-s", at, "-d", questions, "-l", SECONDS, "-q", 50]).out
    answered = int(re.search(r"Queries completed:\s+(\d+)", text)[1])
    assert re.search(r"Response codes:\s+NOERROR \d+ \(100", text), text
    print(f"         {name}: {answered / SECONDS:,.0f} queries a second, {(usage(pid)[0] - seconds) / answered * 1e6:.1f} us of processor "
          f"time each; the whole process had {memory:.1f} MiB before and {usage(pid)[1]:.1f} after")


def test_beside_coredns(t):
    make_services(t.api(1))
    ours = gateway(t)
    corefile = t.write("Corefile", COREFILE.format(address=COREDNS, kubeconfig=t.cluster.admin_conf,
                                                   context=t.kubectl("config", "current-context").out.strip()))
    coredns = t.cleanups.enter_context(Background([peer("coredns"), "-conf", corefile]))
    for at in (ours, COREDNS):
        t.eventually(f"{at} knows the last Service", lambda: "10.244.9.1" in short(at, f"db.{ZONE}"), 60)

    def answer(at, question):
        """Weights of SRV records are left out: the specification leaves them open."""
        return re.search(r"status: \w+", dig(at, *question))[0], sorted(re.sub(r"^0 \d+ ", "", line) for line in short(at, *question))
    # Not asked: SRV of an endpoint's name and A of a port's name. CoreDNS answers these, the specification does not have them.
    questions = [(f"{name}.{ZONE}", kind) for names, kinds in (
        (("s7", "S7", "gone", "db"), ("A", "AAAA", "SRV")), (("db-0.db", "db-2.db", "10-244-9-2.db"), ("A", "AAAA")),
        (("_http._tcp.s7", "_http._tcp.db", "_http._udp.db"), ("SRV",))) for name in names for kind in kinds]
    questions += [("-x", "10.96.0.1"), ("-x", "10.244.9.1"), ("-x", "10.244.9.2"), ("dns-version.cluster.local", "TXT"), (ZONE,),
                  ("10-1-2-3.default.pod.cluster.local",), ("10-1-2-3.gone.pod.cluster.local",)]
    for question in questions:
        assert answer(ours, question) == answer(COREDNS, question), dig(ours, *question) + dig(COREDNS, *question)
    file = t.write("questions", "".join(f"s{number}.{ZONE} {kind}\n" for number in range(SERVICES) for kind in ("A", "AAAA")))
    measure("tripod ", ours, t.cluster.boards[0].pid(), file)
    measure("CoreDNS", COREDNS, coredns.child.pid, file)
