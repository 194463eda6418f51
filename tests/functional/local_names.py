"""Which namespace may have a host in .local or home.arpa. local_names_lan.py resolves such names."""

import json

from harness import tripod_cluster
from local_hosts import TABLE, ingress, owners
from traefik_kinds import definition, traefik_object

BOARDS = 1
OVERRIDES = {("ingress", "local-names"): "true"}
ROUTER = "traefik.ingress.kubernetes.io/router."


def apply(t, name_space: str, manifest: dict, *flags: str, check: bool = True):
    return t.kubectl("apply", "--server-side", "--validate=false", "-n", name_space, "-f-", *flags, stdin=json.dumps(manifest), check=check)


def refusal(t, name_space: str, manifest: dict, *flags: str) -> str:
    done = apply(t, name_space, manifest, *flags, check=False)
    assert done.code == 1 and "Forbidden" in done.err, done
    return done.err


def wait_event(t, name_space: str, text: str) -> None:
    t.eventually(f"an event says {text}", lambda: any(each["reason"] == "LocalNameConflict" and text in each["message"]
                                                      for each in t.get(f"/api/v1/namespaces/{name_space}/events")["items"]))


def turn(t, value: str) -> None:
    board = t.cluster.boards[0]
    board.stop()
    board.config.write_text(tripod_cluster.render_ini(board.config.read_text(), {("ingress", "local-names"): value}))
    board.start()
    t.cluster.wait_ready(60)
    t.eventually("the table follows the setting", lambda: t.api().request("GET", TABLE)[0] == (200 if value == "true" else 404), 40)


def test_a_host_belongs_to_the_first_namespace(t):
    first, second = t.namespace(), t.namespace()
    apply(t, second, ingress("older", "shop.example.org"))
    assert not apply(t, first, ingress("notes", "notes.local", "a.lab.home.arpa", "*.apps.home.arpa", "shop.example.org")).err
    assert not apply(t, first, ingress("api", "notes.local", "api.apps.home.arpa")).err
    for manifest in (ingress("older", "notes.local"), ingress("new", "other.local", tls=("notes.local",)), ingress("new", "*.lab.home.arpa"),
                     ingress("new", "b.apps.home.arpa")):
        for flags in ((), ("--dry-run=server",)):
            assert f"belongs to the namespace {first}" in refusal(t, second, manifest, *flags)
    t.kubectl("delete", "ingress", "notes", "api", "-n", first)
    apply(t, second, ingress("older", "notes.local"))
    t.eventually("the host has its new owner", lambda: owners(t.get(TABLE)) == {"notes.local": second})


def test_the_names_of_the_cluster_are_reserved(t):
    name_space, board = t.namespace(), t.cluster.boards[0].name
    for host in (f"{board}.local", f"{board}.home.arpa", "board-17.local", "tripod.local", "cluster.local", "*.local", "*.home.arpa"):
        assert "reserved" in refusal(t, name_space, ingress("new", host))
    assert "NAME.local" in apply(t, name_space, ingress("deep", "a.b.local")).err
    assert "names of the internet" in refusal(t, name_space, ingress("new", "*.com.home.arpa"))
    assert "63 characters" in refusal(t, name_space, ingress("new", "n" * 64 + ".local"))
    assert "may have 256" in refusal(t, name_space, ingress("many", *(f"n{n}.local" for n in range(257))))
    apply(t, name_space, ingress("attic", "attic.local"))
    t.eventually("it has the name", lambda: "attic.local" in owners(t.get(TABLE)))
    assert "exceeds the limit" in refusal(t, name_space, ingress("many", *(f"n{n}.local" for n in range(256))))
    t.request("POST", "/api/v1/nodes", {"metadata": {"name": "attic"}})
    wait_event(t, name_space, "attic.local is reserved")
    t.eventually("the later node has the name", lambda: "attic.local" not in owners(t.get(TABLE)))


def test_a_rule_without_a_host_cannot_outrank_all_others(t):
    name_space = t.namespace()
    assert not apply(t, name_space, ingress("all", "", annotations={ROUTER + "priority": "1"})).err
    for key, value in (("priority", "1000"), ("Priority", "+1000"), ("pathmatcher", "PathRegexp")):
        assert "give the rule a host" in refusal(t, name_space, ingress("all", "", annotations={ROUTER + key: value}))
    assert not apply(t, name_space, ingress("own", "own.local", annotations={ROUTER + "priority": "1000"})).err


def test_a_gateway_route_cannot_name_the_host_of_others(t):
    group, first, second = "gateway.networking.k8s.io", t.namespace(), t.namespace()
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    t.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": f"httproutes.{group}", "annotations": {"api-approved.kubernetes.io": "unapproved"}},
        "spec": {"group": group, "scope": "Namespaced", "names": {"plural": "httproutes", "kind": "HTTPRoute"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
    route = {"apiVersion": f"{group}/v1", "kind": "HTTPRoute", "metadata": {"name": "wiki"}, "spec": {"hostnames": ["wiki.local"]}}
    assert "only if an Ingress has it" in t.eventually("the kind is served", lambda: apply(t, first, route)).err
    apply(t, first, ingress("wiki", "wiki.local", "x.y.wiki.home.arpa"))
    for host in ("wiki.local", "*.wiki.home.arpa"):
        assert f"belongs to the namespace {first}" in refusal(t, second, route | {"spec": {"hostnames": [host]}})
    refusal(t, second, route | {"spec": {"hostnames": ["*.arpa"]}})


def test_a_route_of_traefik_cannot_take_the_host_of_others(t):
    def route(match: str, kind: str = "IngressRoute", **more: int) -> dict:
        return traefik_object(kind, "git", routes=[{"match": match, **more}])
    first, second = t.namespace(), t.namespace()
    apply(t, first, ingress("git", "git.local"))
    for kind, match in (("IngressRoute", "Host(`git.local`)"), ("IngressRouteTCP", "HostSNI(`git.local`)")):
        apply(t, first, definition(kind))
        assert not t.eventually("the kind is served", lambda: apply(t, first, route(match, kind))).err
        assert f"belongs to the namespace {first}" in refusal(t, second, route(match, kind))
    for match in ('Path(`/`) && (Host(`a.test`) ||\n host ("GIT.local."))', "Host(`a.test`, `git.local`)"):
        assert f"belongs to the namespace {first}" in refusal(t, second, route(match))
    for match in ("HostRegexp(`.+`)", "Host(`a.test`) || PathPrefix(`/`)", "!Host(`a.test`)", 'Host("git.loca\\x6c")', "Host(`*`)"):
        assert "priority from 1 to 14" in apply(t, second, route(match)).err
    assert "priority from 1 to 14" in apply(t, second, route("PathPrefix(`/`)", priority=100)).err
    for allowed in (route("HostRegexp(`.+`)", priority=1), route("PathPrefix(`/a`)"),
                    route("Host(`a.test`) && (Path(`/a`) || !Host(`git.local`))", priority=100)):
        assert not apply(t, second, allowed).err
    assert "only if an Ingress has it" in apply(t, second, route("Host(`free.local`)")).err


def test_what_was_stored_with_the_setting_off_stays_editable(t):
    turn(t, "false")
    first, second = sorted((t.namespace(), t.namespace()))
    for name_space in (first, second):
        assert "ingress.local-names is off" in apply(t, name_space, ingress("photos", "photos.local", "tripod.local")).err
    turn(t, "true")
    assert owners(t.get(TABLE))["photos.local"] == first
    wait_event(t, second, f"belongs to the namespace {first}")
    warnings = apply(t, second, ingress("photos", "photos.local", "tripod.local", "album.local")).err
    assert warnings.count("Warning") == 2 and "belongs to" in warnings and "reserved" in warnings, warnings
