"""The real Traefik of config/ingress/traefik.yaml with what clusters of k3s bring: other forms of Services, annotations, and its own kinds.
`TRIPOD_TRAEFIK_DEFINITIONS` may name the file with Traefik's real definitions."""

import os

import ingress
from harness import run
from pod_lab import Boards, apply, fresh_namespace
from traefik_kinds import KINDS_OF_TRAEFIK_2, definition, traefik_object
from web_lab import address_of, page, pool_of, server, service

PLACE = Boards(3, peers=["traefik"])
OVERRIDES = pool_of
SECONDS_MAX = 400
REAL_DEFINITIONS = os.environ.get("TRIPOD_TRAEFIK_DEFINITIONS")
PREFIX = "traefik.ingress.kubernetes.io/"


def start_web(t) -> str:
    """A pod on the first board behind four Services. Returns their namespace."""
    name_space = fresh_namespace(t)
    apply(t, name_space, server("web", "echo hello", nodeName=t.cluster.boards[0].name), service("plain", "web"),
          service("headless", "web", clusterIP="None"),
          service("sticky", "web") | {"metadata": {"name": "sticky", "annotations": {PREFIX + "service.sticky.cookie": "true"}}},
          service("external", "web", type="ExternalName", externalName=f"plain.{name_space}.svc.cluster.local"))
    return name_space


def headers(address: str, host: str) -> str:
    return run(["curl", "-fski", "--noproxy", "*", "-m", 2, "--resolve", f"{host}:443:{address}", f"https://{host}/cgi-bin/page"]).out.lower()


def has_provider(t) -> bool:
    return "KUBERNETESCRD" in t.kubectl("set", "env", "-n=ingress", "daemonset/traefik", "--list").out


def test_an_ingress_reaches_every_form_of_service(t):
    ingress.install(t)
    name_space, address = start_web(t), address_of(t, "ingress", "traefik")
    apply(t, name_space, service("unrouted", "web", clusterIP="None"))
    names = ("plain", "headless", "sticky", "external")
    t.kubectl("create", "ingress", "all", "-n", name_space, *(f"--rule={name}.test/*={name}:80" for name in names))
    for name in names:
        t.eventually(f"{name} is served", lambda: page(address, f"{name}.test") == "hello", 40)
    t.eventually("the cookie is set", lambda: "set-cookie" in headers(address, "sticky.test"))
    assert {each["metadata"]["name"] for each in t.get(f"/api/v1/namespaces/{name_space}/services")["items"]
            if PREFIX + "service.nativelb" in each["metadata"]["annotations"]} == {"headless", "sticky"}
    assert not has_provider(t)


def test_an_older_set_of_definitions_comes_while_a_board_is_off(t):
    name_space, address = start_web(t), address_of(t, "ingress", "traefik")
    t.cluster.power_off(t.cluster.boards[2])
    if REAL_DEFINITIONS:
        t.eventually("the kinds are defined", lambda: t.kubectl("apply", "--server-side", "-f", REAL_DEFINITIONS), 30)
    else:
        t.eventually("the kinds are defined", lambda: apply(t, name_space, *map(definition, KINDS_OF_TRAEFIK_2)) is None, 30)
    names = ("plain", "headless", "external")
    routes = [{"kind": "Rule", "match": f"Host(`{name}.route.test`)", "middlewares": [{"name": "mark"}], "services": [{"name": name, "port": 80}]}
              for name in names]
    t.eventually("the objects are taken", lambda: apply(
        t, name_space, traefik_object("Middleware", "mark", headers={"customResponseHeaders": {"X-Mark": "yes"}}),
        traefik_object("IngressRoute", "all", entryPoints=["web", "websecure"], routes=routes)) is None)
    t.kubectl("create", "ingress", "marked", "-n", name_space, "--rule=marked.route.test/*=plain:80",
              f"--annotation={PREFIX}router.entrypoints=websecure", f"--annotation={PREFIX}router.middlewares={name_space}-mark@kubernetescrd")
    for name in (*names, "marked"):
        t.eventually(f"{name} passes the middleware", lambda: "x-mark: yes" in headers(address, f"{name}.route.test"), 100, 0.5)
    t.eventually("the route has both entry points", lambda: page(address, "plain.route.test") == "hello")
    assert not page(address, "marked.route.test")
    t.kubectl("set", "env", "-n=ingress", "daemonset/traefik", "TRAEFIK_PROVIDERS_KUBERNETESINGRESS_ALLOWEXTERNALNAMESERVICES=false")
    t.eventually("ExternalName is off", lambda: [page(address, f"{name}.route.test") for name in names] == ["hello", "hello", ""], 100, 0.5)


def test_the_provider_goes_with_the_definitions(t):
    for is_on in (False, True):
        t.kubectl("annotate", "--overwrite", "-n=ingress", "daemonset/traefik", f"tripod.dev/traefik-kinds={str(is_on).lower()}")
        t.eventually("the provider follows the annotation", lambda: has_provider(t) == is_on)
    names = [f"crd/{kind.lower()}s.traefik.io" for kind in KINDS_OF_TRAEFIK_2]
    t.kubectl("delete", *(["-f", REAL_DEFINITIONS] if REAL_DEFINITIONS else names))
    t.eventually("the provider is off", lambda: not has_provider(t), 30, 0.5)
    assert t.kubectl("get", "crd", "-o=jsonpath={.items[*].spec.names.kind}").out == ("" if REAL_DEFINITIONS else "ServersTransportTCP")


def test_the_headless_service_of_a_gateway_route_is_annotated(t):
    name_space, group = fresh_namespace(t), "gateway.networking.k8s.io"
    routes = definition("HTTPRoute", group, "v1")
    routes["metadata"]["annotations"] = {"api-approved.kubernetes.io": "unapproved"}
    apply(t, name_space, routes)
    route = {"apiVersion": f"{group}/v1", "kind": "HTTPRoute", "metadata": {"name": "git"}, "spec": {"rules": [{"backendRefs": [{"name": "git"}]}]}}
    t.eventually("the route is taken", lambda: apply(t, name_space, route) is None)
    apply(t, name_space, service("git", "web", clusterIP="None"))
    t.eventually("it is annotated", lambda: t.get(
        f"/api/v1/namespaces/{name_space}/services/git")["metadata"]["annotations"].get("traefik.io/service.nativelb") == "false")
