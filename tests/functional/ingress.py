"""config/ingress/ as it stands, with conda-forge's Traefik packed into the image that it names: a web application is reached by Ingress
while each board loses its power in turn. Prints the longest gaps. With `TRIPOD_GATEWAY_API=standard-install.yaml` (a file or a folder
with the definitions of Gateway API 1.5) an HTTPRoute is visited, too."""

import os
import re
import time
from pathlib import Path

import image_files
from harness import ROOT, peer, run
from pod_lab import Boards, apply, fresh_namespace
from project import llvm
from web_lab import Visitor, address_of, lose_board, page, pool_of, service, start_shop, wait_everywhere

ON_REQUEST = True
PLACE = Boards(3, peers=["traefik"])
OVERRIDES = pool_of
SECONDS_MAX = 900
MANIFESTS = ROOT / "config/ingress"
DEFINITIONS = os.environ.get("TRIPOD_GATEWAY_API")


def traefik_image(folder):
    run([llvm("llvm-strip"), "-o", folder / "traefik", peer("traefik")])
    loader = Path("/lib64/ld-linux-x86-64.so.2")  # all that the program needs besides itself
    return image_files.Image([image_files.tar([
        *map(image_files.folder, ("bin", "lib64")),
        image_files.entry("bin/traefik", (folder / "traefik").read_bytes(), mode=0o755),
        image_files.entry(f"lib64/{loader.name}", loader.read_bytes(), mode=0o755)])], {"Env": ["PATH=/bin"]})


def image_name():
    return re.search(r"image: (\S+)", (MANIFESTS / "traefik.yaml").read_text())[1]


def install(t):
    t.cluster.import_image(traefik_image(t.folder), image_name())
    t.kubectl("apply", "-f", MANIFESTS / "traefik.yaml")
    if DEFINITIONS:
        t.kubectl("apply", "--server-side", "-f", DEFINITIONS)
        t.eventually("the kinds are served", lambda: t.kubectl("apply", "-f", MANIFESTS / "gateway.yaml"))
        t.kubectl("rollout", "restart", "-n", "ingress", "daemonset/traefik")
    wait_traefik(t)


def wait_traefik(t):
    t.kubectl("rollout", "status", "-n", "ingress", "daemonset/traefik", "--timeout=240s", timeout=250)


def publish(t, name_space):
    """Returns the host names."""
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    apply(t, name_space, service("web", "web"), {
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "shop"},
        "spec": {"rules": [{"host": "ingress.home.arpa", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}]}})
    if not DEFINITIONS:
        print("         not here: an HTTPRoute, for TRIPOD_GATEWAY_API is not set")
        return ["ingress.home.arpa"]
    apply(t, name_space, {
        "apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": {"name": "shop"},
        "spec": {"parentRefs": [{"name": "home", "namespace": "ingress"}], "hostnames": ["route.home.arpa"],
                 "rules": [{"backendRefs": [{"name": "web", "port": 80}]}]}})
    return ["ingress.home.arpa", "route.home.arpa"]


def test_a_shop_is_reached_while_each_board_dies(t):
    install(t)
    name_space = fresh_namespace(t)
    start_shop(t, name_space)
    hosts, address = publish(t, name_space), address_of(t, "ingress", "traefik")
    t.eventually("the Ingress shows its class and address", lambda: t.kubectl(
        "get", "ingress", "shop", "-n", name_space, "-o",
        "jsonpath={.spec.ingressClassName} {.status.loadBalancer.ingress[0].ip}").out == f"traefik {address}", 60)
    t.eventually("it is served by TLS, too", lambda: run(
        ["curl", "-sk", "--noproxy", "*", "-m", 2, "--resolve", f"{hosts[0]}:443:{address}",
         f"https://{hosts[0]}/cgi-bin/page"]).out == "stock\n", 60)
    assert not page(address, "other.home.arpa")
    print("         " + t.eventually("its memory is known", lambda: t.kubectl("top", "pods", "-n", "ingress", "--no-headers"), 90)
          .out.strip().replace("\n", "\n         "))
    visitors = [t.cleanups.enter_context(Visitor(address, host)) for host in hosts]
    for board in t.cluster.boards:
        wait_everywhere(t, name_space, "web", "db")
        wait_traefik(t)
        now = time.monotonic()
        t.eventually("the shop is served", lambda: all(visitor.count_since(now) >= 30 for visitor in visitors), 90)
        held = t.kubectl("get", "lease", "-n", "kube-system", f"load-balancer-{address}", "-o", "jsonpath={.spec.holderIdentity}").out
        gaps = lose_board(t, board, visitors)
        print(f"         {board.name}{', which held the address' if held == board.name else ''}: longest gap",
              ", ".join(f"{gap:.1f} s at {host}" for gap, host in zip(gaps, hosts)))
