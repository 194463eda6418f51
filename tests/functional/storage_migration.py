"""StorageVersionMigrations: afterwards etcd holds every object in the new version or under the new key, also
when the board with the controllers is killed halfway."""

import base64
import json

from ha_failover import OVERRIDES as SHORT_LEASES
from leadership import lease_holder
from harness import run

OVERRIDES = SHORT_LEASES
GROUP = "storagemigration.k8s.io"
MIGRATIONS, BETA_MIGRATIONS = (f"/apis/{GROUP}/{version}/storageversionmigrations" for version in ("v1", "v1beta1"))
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = 250  # three pages
SECRETS = 3
ENCRYPTION = """apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - aesgcm: {keys: [{name: new, secret: AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=}]}
  - identity: {}
"""


def stored(t, prefix, boards=None):
    """{key: (value, number of writes)} as etcd holds them."""
    found = t.etcdctl("get", "--prefix", prefix, "-w", "json", boards=boards).json().get("kvs", [])
    return {base64.b64decode(kv["key"]).decode(): (base64.b64decode(kv["value"]), kv["version"]) for kv in found}


def migration(name, **resource):
    return {"apiVersion": f"{GROUP}/v1", "kind": "StorageVersionMigration", "metadata": {"name": name},
            "spec": {"resource": resource}}


def migrate(t, name, until="Succeeded", **resource):
    t.kubectl("create", "-f", "-", stdin=json.dumps(migration(name, **resource)))
    t.kubectl("wait", f"storageversionmigration/{name}", f"--for=condition={until}", "--timeout=90s", timeout=100)


def conditions(of):
    return {each["type"]: each for each in of.get("status", {}).get("conditions", [])}


def versions(*names, storage):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return [{"name": name, "served": True, "storage": name == storage, "schema": schema} for name in names]


def test_the_beta_version_is_off_until_the_setting_turns_it_on(t):
    assert [each for each in t.kubectl("api-versions").out.split() if GROUP in each] == [f"{GROUP}/v1"]
    assert t.api().get(BETA_MIGRATIONS)[0] == 404
    done = run([t.cluster.binary, "check-config", t.cluster.board(1).config, "--apiserver.runtime-config=api/all=true"], check=False)
    assert done.code == 1 and "runtime-config" in done.err and f"{GROUP}/v1beta1=true" in done.err, done
    for number in range(SECRETS):  # for the next test, while there is no key
        t.kubectl("create", "secret", "generic", f"old-{number}", "--from-literal=password=legible")
    keys = t.write("encryption.yaml", ENCRYPTION)
    for board in t.cluster.boards:
        board.kill()
        t.cluster.configure(board, {("apiserver", "runtime-config"): f"{GROUP}/v1beta1=true",
                                    ("apiserver", "encryption-provider-config"): keys})
    t.cluster.start()
    t.cluster.wait_ready(60)
    t.cluster.wait_balancer()
    assert f"storageversionmigrations.{GROUP}" in t.kubectl("api-resources", "-o", "name").out.split()
    assert "plural name of the resource" in t.kubectl("explain", "storageversionmigration.spec").out


def test_secrets_get_the_current_key_once(t):
    prefix = "/registry/secrets/default/old-"
    assert [value[:1] for value, _ in stored(t, prefix).values()] == [b"{"] * SECRETS
    migrate(t, "secrets", group="", resource="secrets")
    after = stored(t, prefix)
    assert [value[:22] for value, _ in after.values()] == [b"k8s:enc:aesgcm:v1:new:"] * SECRETS, after
    assert base64.b64decode(t.kubectl("get", "secret", "old-0", "-o", "json").json()["data"]["password"]) == b"legible"
    migrate(t, "secrets-again", group="", resource="secrets")
    assert stored(t, prefix) == after
    assert t.kubectl("get", "storageversionmigration", "secrets-again").out.split() == [
        "NAME", "RESOURCE", "STATUS", "secrets-again", "secrets", "Succeeded"]


def test_both_versions_are_one_object(t):
    api = t.api()
    api.must("POST", BETA_MIGRATIONS, migration("beta", group="", resource="configmaps") | {"apiVersion": f"{GROUP}/v1beta1"})
    t.eventually("it succeeds", lambda: "Succeeded" in conditions(api.must("GET", f"{MIGRATIONS}/beta")), 90)
    for name in ("beta", "secrets"):
        new, old = (api.must("GET", f"{path}/{name}") for path in (MIGRATIONS, BETA_MIGRATIONS))
        assert (new["apiVersion"], old["apiVersion"]) == (f"{GROUP}/v1", f"{GROUP}/v1beta1")
        assert new["status"]["resourceVersion"] and all(new[key] == old[key] for key in ("spec", "status")), (new, old)
    versions_in_etcd = {json.loads(value)["apiVersion"] for value, _ in stored(t, "/registry/storageversionmigrations/").values()}
    assert versions_in_etcd == {f"{GROUP}/v1beta1"}, "release 0.4.0 must be able to read them"


def test_what_cannot_be_migrated_is_refused_or_fails(t):
    api = t.api()
    api.refused(422, "spec.resource.resource: Required value", "POST", MIGRATIONS, migration("empty", group="apps", resource=""))
    api.refused(422, "field is immutable", "PATCH", f"{MIGRATIONS}/secrets", {"spec": {"resource": {"resource": "pods"}}})
    api.refused(422, "field is immutable", "PATCH", f"{MIGRATIONS}/secrets/status", {"status": {"resourceVersion": "1"}})
    api.refused(422, "must stay True", "PATCH", f"{MIGRATIONS}/secrets/status", {"status": {"conditions": None}})
    for name, group, resource, why in (("unknown", "example.com", "no/such", "is not served"),
                                       ("reviews", "authentication.k8s.io", "tokenreviews", "cannot be listed and patched")):
        migrate(t, name, "Failed", group=group, resource=resource)
        assert why in conditions(api.must("GET", f"{MIGRATIONS}/{name}"))["Failed"]["message"]


def test_custom_objects_get_the_new_version_though_the_active_board_dies(t):
    holder = t.cluster.board(t.eventually("a board has the controllers", lambda: lease_holder(t)[0]))
    other = holder.number % 3 + 1
    api, definition, prefix = t.api(other, 30), f"{DEFINITIONS}/widgets.example.com", "/registry/example.com/widgets/"
    api.must("POST", DEFINITIONS, {"metadata": {"name": "widgets.example.com"}, "spec": {
        "group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
        "versions": versions("v1", "v2", storage="v1")}})
    widgets = "/apis/example.com/v1/namespaces/default/widgets"
    t.eventually("widgets are served", lambda: api.get(widgets)[0] == 200)
    for number in range(WIDGETS):
        last = api.must("POST", widgets, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": f"w-{number}"},
                                          "spec": {"size": number}})
    api.must("PATCH", definition, {"spec": {"versions": versions("v1", "v2", storage="v2")}})
    only_v2 = {"spec": {"versions": versions("v2", storage="v2")}}
    api.refused(422, "status.storedVersions", "PATCH", definition, only_v2)
    before = {key: json.loads(value) for key, (value, _) in stored(t, prefix).items()}
    assert [each["apiVersion"] for each in before.values()] == ["example.com/v1"] * WIDGETS

    api.must("POST", MIGRATIONS, migration("widgets", group="example.com", resource="widgets"))
    next(t.api(other, 90).watch(f"{widgets}?watch=1&resourceVersion={last['metadata']['resourceVersion']}"))
    holder.kill()
    t.eventually("it succeeds on another board", lambda: "Succeeded" in conditions(api.must("GET", f"{MIGRATIONS}/widgets")), 120)
    after = {key: (json.loads(value), writes) for key, (value, writes) in stored(t, prefix, [other]).items()}
    assert after == {key: (each | {"apiVersion": "example.com/v2"}, 2) for key, each in before.items()}
    found = api.must("GET", definition)
    assert found["status"]["storedVersions"] == ["v2"], found["status"]
    assert conditions(found)["StorageMigrating"]["reason"] == "MigrationSucceeded", found["status"]
    api.must("PATCH", definition, only_v2)
    holder.start()
    t.cluster.wait_ready(60)
