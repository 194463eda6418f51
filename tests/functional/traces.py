"""What is left behind: no secret in etcd's files and snapshots, and who did what in the audit log."""

import base64
import json
import time

from harness import ROOT, run
from live_files import files_containing

LONG = True
CLUSTER = False  # it needs its keys before it starts
VARIANTS = ["kubectl-sid"]
SESAME = "open-sesame-4711"

KEYS = """apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
"""


def provider(name, key):
    secret = base64.b64encode(key.encode() * 32).decode()
    return f"  - {name}: {{keys: [{{name: {name}-{key}, secret: {secret}}}]}}\n"


def use_keys(t, *providers):
    """On every board, one after the other, as an operator does."""
    (t.cluster.folder / "encryption.yaml").write_text(KEYS + "".join(providers) + "  - identity: {}\n")
    for board in t.cluster.boards:
        if board.pid():
            assert board.stop(), board.log_tail()
            board.start()
            t.cluster.wait_ready(60, [board])


def begin(t):
    """The first test that comes starts the cluster."""
    if t.cluster.boards[0].pid():
        return
    use_keys(t, provider("aesgcm", "a"))
    for board in t.cluster.boards:
        t.cluster.configure(board, {
            ("apiserver", "encryption-provider-config"): t.cluster.folder / "encryption.yaml",
            ("apiserver", "audit-policy-file"): ROOT / "config/audit-policy.yaml",
            ("apiserver", "audit-log-path"): board.data / "audit/audit.log"})
    t.cluster.start()
    t.cluster.wait_ready(30)
    t.cluster.wait_balancer()


def files_with(folders, text):
    """Also in pages that were freed, and in both logs of SQLite."""
    return [path for folder in folders for path in files_containing(folder, text)]


def stored(t, namespace, name):
    found = t.etcdctl("get", f"/registry/secrets/{namespace}/{name}", "-w", "json").json()["kvs"][0]["value"]
    return base64.b64decode(found)


def test_no_secret_is_legible(t):
    begin(t)
    namespace = t.namespace()
    t.kubectl("create", "secret", "generic", "cave", f"--from-literal=word={SESAME}", "-n", namespace)
    t.kubectl("create", "configmap", "sign", "--from-literal=word=this-is-no-secret", "-n", namespace)
    t.eventually("the account has a token", lambda: t.kubectl(
        "create", "token", "default", "-n", namespace, check=False).code == 0)
    snapshot = t.folder / "all.db"
    t.etcdctl("snapshot", "save", snapshot, boards=[1])
    folders = [*(board.data / "etcd" for board in t.cluster.boards), snapshot]
    # What is not encrypted can be found, so that the others would be, too.
    t.eventually("the files have what was written", lambda: files_with(folders[1:2], "this-is-no-secret"), 60)
    assert snapshot in files_with(folders, "this-is-no-secret")
    for text in (SESAME, base64.b64encode(SESAME.encode()).decode(), "PRIVATE KEY"):
        assert not files_with(folders, text), (text, files_with(folders, text))
    shown = t.kubectl("get", "secret", "cave", "-n", namespace, "-o", "jsonpath={.data.word}", board=2).out
    assert base64.b64decode(shown).decode() == SESAME, shown


def test_keys_change_while_all_goes_on(t):
    begin(t)
    namespace = t.namespace()
    for name in ("one", "two"):
        t.kubectl("create", "secret", "generic", name, f"--from-literal=word={SESAME}", "-n", namespace)
    old, new = provider("aesgcm", "a"), provider("aescbc", "b")
    use_keys(t, old, new)
    use_keys(t, new, old)
    assert stored(t, namespace, "one").startswith(b"k8s:enc:aesgcm:v1:aesgcm-a:")
    shown = t.kubectl("get", "secret", "one", "-n", namespace, "-o", "json").out
    t.kubectl("replace", "-f", "-", stdin=shown)
    assert stored(t, namespace, "one").startswith(b"k8s:enc:aescbc:v1:aescbc-b:")
    assert stored(t, namespace, "two").startswith(b"k8s:enc:aesgcm:v1:aesgcm-a:")
    done = run([t.cluster.binary, "secrets", "rewrite", "--kubeconfig", t.cluster.admin_conf]).out
    assert "encrypted anew" in done and not done.startswith("0 "), done
    assert "Old copies can remain" in done, done
    assert stored(t, namespace, "two").startswith(b"k8s:enc:aescbc:v1:aescbc-b:")
    again = run([t.cluster.binary, "secrets", "rewrite", "--kubeconfig", t.cluster.admin_conf]).out
    assert again.startswith("0 objects") and "All Secrets are encrypted" in again, again
    use_keys(t, new)
    for board in (1, 2, 3):
        shown = t.kubectl("get", "secret", "two", "-n", namespace, "-o", "jsonpath={.data.word}", board=board).out
        assert base64.b64decode(shown).decode() == SESAME, shown


def test_a_board_without_the_keys_does_not_serve(t):
    begin(t)
    board = t.cluster.board(3)
    path = t.write("other.yaml", KEYS + provider("aesgcm", "z"))
    before = board.changes["apiserver", "encryption-provider-config"]
    t.cluster.configure(board, {("apiserver", "encryption-provider-config"): path})
    t.cleanups.callback(t.cluster.wait_ready, 30, [board])
    t.cleanups.callback(board.start)
    t.cleanups.callback(board.stop)
    t.cleanups.callback(t.cluster.configure, board, {("apiserver", "encryption-provider-config"): before})
    board.stop()
    board.start()
    t.eventually("it says why", lambda: "encryption-provider-config has to be that of the other" in board.log_tail(100))
    assert not board.ready()
    status, answer = t.api(3).request("POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": "plain"}})
    assert status == 503 and "encryption-provider-config" in answer["message"], answer


def events(t):
    """Of all boards, by time."""
    found = []
    for board in t.cluster.boards:
        for path in sorted((board.data / "audit").glob("audit*.log")):
            found += [json.loads(line) for line in path.read_text().splitlines()]
    return sorted(found, key=lambda event: event["stageTimestamp"])


def deed(event):
    """("ann", "create", "configmaps", "a", 201)"""
    user = event.get("impersonatedUser", event["user"])["username"]
    target = event.get("objectRef", {})
    resource = "/".join(filter(None, (target.get("resource"), target.get("subresource"))))
    return user, event["verb"], resource, target.get("name", ""), event["responseStatus"]["code"]


def test_the_log_tells_who_did_what(t):
    begin(t)
    namespace = t.namespace()
    t.kubectl("create", "rolebinding", "ann", "--clusterrole=edit", "--user=ann", "-n", namespace)
    for board in (1, 2, 3):
        t.eventually("ann may", lambda board=board: t.kubectl(
            "auth", "can-i", "create", "secrets", "-n", namespace, "--as=ann", board=board).out == "yes\n")
    done = []
    for i in range(10):
        board = 1 + i % 3
        for user, code in (("ann", 201), ("eve", 403)):
            t.kubectl("create", "secret", "generic", f"s{i}", f"--from-literal=word={SESAME}", "-n", namespace, f"--as={user}",
                      board=board, check=code == 201)
            done.append((user, "create", "secrets", f"s{i}" if code == 201 else "", code))
        t.kubectl("create", "configmap", f"c{i}", "--from-literal=a=b", "-n", namespace, "--as=ann", board=board)
        t.kubectl("delete", "configmap", f"c{i}", "-n", namespace, "--as=ann", "--wait=false", board=board)
        done += [("ann", "create", "configmaps", f"c{i}", 201), ("ann", "delete", "configmaps", f"c{i}", 200)]

    def told():
        ours = [e for e in events(t) if e.get("objectRef", {}).get("namespace") == namespace and "impersonatedUser" in e]
        return [deed(event) for event in ours if event["verb"] in ("create", "delete")]
    t.eventually("all of it is told", lambda: told() == done)
    # Whoever repeats what was done finds what is there.
    there = set()
    for _, verb, resource, name, code in told():
        if code < 300:
            (there.add if verb == "create" else there.discard)(f"{resource.removesuffix('s')}/{name}")
    found = t.kubectl("get", "secrets,configmaps", "-n", namespace, "-o", "name").out.split()
    assert there == {name for name in found if name != "configmap/kube-root-ca.crt"}, (there, found)
    own = [e for e in events(t) if e.get("objectRef", {}).get("name") == "ann" and e["verb"] == "create"][-1]
    assert own["requestObject"]["roleRef"]["name"] == "edit", own
    assert own["annotations"]["authorization.k8s.io/decision"] == "allow", own
    for board in t.cluster.boards:
        assert not files_with([board.data / "audit"], base64.b64encode(SESAME.encode()).decode())


def test_a_flood_does_not_wear_the_card_and_hides_no_deed(t):
    """The log may write a megabyte a day here, of which half is there at once. Who reads is left out before who changes something."""
    begin(t)
    board, namespace = t.cluster.board(1), t.namespace()
    t.kubectl("create", "secret", "generic", "cave", "-n", namespace)

    def restart(megabytes):
        t.cluster.configure(board, {("apiserver", "audit-log-maxday"): str(megabytes)})
        board.stop()
        board.start()
        t.cluster.wait_ready(60, [board])

    def size():
        return sum(path.stat().st_size for path in (board.data / "audit").glob("*"))
    t.cleanups.callback(restart, 64)
    restart(1)
    before, api = size(), t.api(1)
    for i in range(2500):  # a megabyte and more of events
        status, answer = api.get(f"/api/v1/namespaces/{namespace}/secrets/cave?flood={i}")
        assert status == 200, answer
    t.kubectl("delete", "secret", "cave", "-n", namespace, board=1)

    def ours(verb):
        return sum(e["verb"] == verb and e.get("objectRef", {}).get("namespace") == namespace for e in events(t))
    t.eventually("the deletion is told of", lambda: ours("delete") == 1)
    written = size() - before
    print(f"    {ours('get')} of 2500 reads told of, {written} bytes")
    assert 0 < ours("get") < 2000 and written < 530_000, (ours("get"), written)


def test_an_idle_cluster_writes_next_to_nothing(t):
    begin(t)
    t.eventually("the other tests' namespaces are gone", lambda: "story-" not in t.kubectl("get", "namespaces").out, 90)

    def size():
        return sum(path.stat().st_size for board in t.cluster.boards for path in (board.data / "audit").glob("*"))

    def idle():
        before = size()
        time.sleep(10)
        assert size() - before < 20_000, size() - before
        return True
    t.eventually("ten seconds with next to nothing", idle, 60)


def test_a_rewrite_says_when_it_decrypts(t):
    def rewrite():
        return run([t.cluster.binary, "secrets", "rewrite", "--kubeconfig", t.cluster.admin_conf]).out
    begin(t)
    namespace = t.namespace()
    t.kubectl("create", "secret", "generic", "one", "--from-literal=word=public", "-n", namespace)
    use_keys(t, "  - identity: {}\n", provider("aesgcm", "a"), provider("aescbc", "b"))
    done = rewrite()
    assert not stored(t, namespace, "one").startswith(b"k8s:enc:")
    assert " decrypted," in done and "encryption is off" in done and "encrypted anew" not in done, done
    again = rewrite()
    assert again.startswith("0 objects") and "encryption is off" in again, again
