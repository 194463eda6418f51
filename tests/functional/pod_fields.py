"""Fields of a pod whose effect needs a real kernel or driver, and which no other test shows. firmware/kube/schema/support cites them."""

import base64
import json
import os
import stat

from pod_features import DRIVER, PATIENCE as TIMEOUT, calls, delete, events, start_driver
from pod_lab import apply, fresh_namespace, wait_phase
from pod_volumes import claim, modes, private_folder, run_pod, with_volume
from small_machine import SmallBoards

PLACE = SmallBoards(1, peers=("python-grpc",))


def test_a_host_path_must_be_of_its_type(t):
    name_space, folder = fresh_namespace(t), t.folder / "types"
    (folder / "d").mkdir(parents=True)
    for name, kind in (("f", stat.S_IFREG), ("S", stat.S_IFSOCK), ("c", stat.S_IFCHR), ("b", stat.S_IFBLK)):
        os.mknod(folder / name, kind | 0o600)
    for kind, flag, right, wrong in (("Directory", "d", "d", "f"), ("DirectoryOrCreate", "d", "new-folder", "f"), ("File", "f", "f", "missing"),
                                     ("FileOrCreate", "f", "new-file", "d"), ("Socket", "S", "S", "f"), ("CharDevice", "c", "c", "b"),
                                     ("BlockDevice", "b", "b", "c")):
        good, bad = (with_volume(f"{kind.lower()}-{which}", f"test -{flag} /v", {"hostPath": {"path": str(folder / name), "type": kind}})
                     for which, name in (("right", right), ("wrong", wrong)))
        apply(t, name_space, bad)
        run_pod(t, name_space, good)
        t.eventually(f"{wrong} is no {kind}", lambda one=bad: "hostPath type check failed" in events(t, name_space, one["metadata"]["name"]), TIMEOUT)


def test_fs_group_skips_a_volume_whose_top_matches_only_on_request(t):
    name_space = fresh_namespace(t)
    for policy, wanted in (("OnRootMismatch", "600 7:7"), ("Always", "660 7:33")):
        name = policy.lower()
        folder = private_folder(t.folder / name)
        os.chown(folder, 7, 33)
        folder.chmod(0o2770)
        source = claim(t, name_space, name, {"local": {"path": str(folder)}})
        run_pod(t, name_space, with_volume(name, "true", source, securityContext={"fsGroup": 33, "fsGroupChangePolicy": policy}))
        assert modes(folder / "file") == [wanted]


def test_a_sub_path_is_made_of_variables(t):
    folder = t.folder / "parts"
    run_pod(t, fresh_namespace(t), with_volume("p", "touch /v/file", {"hostPath": {"path": str(folder)}}, {"subPathExpr": "of-$(OWNER)"},
                                               container={"env": [{"name": "OWNER", "value": "me"}]}))
    assert (folder / "of-me/file").exists()


def test_a_token_has_its_account_audience_and_lifetime(t):
    name_space = fresh_namespace(t)
    t.kubectl("create", "serviceaccount", "robot", "-n", name_space)
    source = {"projected": {"sources": [{"serviceAccountToken": {"path": "vault", "audience": "vault", "expirationSeconds": 1200}}]}}
    for name, field in (("new", "serviceAccountName"), ("old", "serviceAccount")):
        token = run_pod(t, name_space, with_volume(name, "cat /v/vault", source, **{field: "robot"}))
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        assert (claims["sub"], claims["aud"], claims["exp"] - claims["iat"]) == (f"system:serviceaccount:{name_space}:robot", ["vault"], 1200), claims


def test_an_inline_csi_volume_waits_for_its_secret_and_has_its_options(t):
    name_space, driver = fresh_namespace(t), start_driver(t)
    t.api().must("POST", "/apis/storage.k8s.io/v1/csidrivers", {"metadata": {"name": DRIVER}, "spec": {"volumeLifecycleModes": ["Ephemeral"]}})
    apply(t, name_space, with_volume("p", "! touch /v/file", {"csi": {
        "driver": DRIVER, "readOnly": True, "fsType": "xfs", "volumeAttributes": {"colour": "blue"}, "nodePublishSecretRef": {"name": "key"}}}))
    t.eventually("it waits for its secret", lambda: '"key" not found' in events(t, name_space, "p"), TIMEOUT)
    assert not calls(driver)
    t.kubectl("create", "secret", "generic", "key", "-n", name_space, "--from-literal=word=sesame")
    wait_phase(t, name_space, "p", "Succeeded")
    published = calls(driver)[0]
    assert (published["read_only"], published["fs_type"], published["context"]) == (True, "xfs", {"colour": "blue"}), published
    assert published["secrets"] == {"word": "sesame"}
    delete(t, name_space, "p")


def test_the_volume_limit_of_a_csi_driver_is_read_again_on_request(t):
    api, drivers = t.api(), "/apis/storage.k8s.io/v1/csidrivers"
    api.request("DELETE", f"{drivers}/{DRIVER}")
    api.must("POST", drivers, {"metadata": {"name": DRIVER}, "spec": {"nodeAllocatableUpdatePeriodSeconds": 10}})
    start_driver(t)

    def limit():
        return api.must("GET", f"/apis/storage.k8s.io/v1/csinodes/{t.cluster.board(1).name}")["spec"]["drivers"][0]["allocatable"]["count"]
    assert limit() == 5
    (t.cluster.folder / "volumes/limit").write_text("3")
    t.eventually("the node has the new limit", lambda: limit() == 3, TIMEOUT)
