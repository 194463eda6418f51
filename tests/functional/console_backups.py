"""Backups through the console: a target is chosen and changed, and namespaces and claims come back. The tests build on each other."""

import json
import re
from typing import Any

import claim_folders
import rest_mock
import s3_mock
from console_operations import set_up, unpack_kit
from console_settings import BOARDS, REST_FILES, Json, begin_change, check_failure, check_words, values_of
from harness import peer, run
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(3, ("restic",)), False, True
STORE = rest_mock.Store()
STORE.add_quick_repository("/lab")


def delete_and_restore(lab: Any) -> Json:
    """Returns the entry of the backup that it has made."""
    console = lab.console
    check_words(console.run("backup", flags={"now": "true"})["message"])
    lab.kubectl("delete", "namespace", "shop")
    newest = console.run("backup list")["result"]["backups"][0]
    assert {"default", "shop"} <= set(newest["namespaces"]) and not newest["foreign"], newest
    console.begin("restore", flags={"namespace": "shop", "backup": newest["name"]})
    check_words(console.wait()["lines"][-1])
    check_words(console.finish()["message"])
    assert lab.kubectl("get", "-n", "shop", "configmap/site", "-o=jsonpath={.data.colour}").out == "red"
    return newest


def test_a_namespace_comes_back_from_an_encrypted_file(t: Any) -> None:
    lab = t.cluster
    claim_folders.install_restic(lab)
    console, blank = set_up(lab, 1, 2, 3)
    console.run("adopt", flags={"with": blank, "no-pods": "true"})
    unpack_kit(lab)
    bucket = s3_mock.serve(t, f"{lab.subnet}.1", s3_mock.Store())
    lab.kubectl("create", "namespace", "shop")
    lab.kubectl("create", "-n", "shop", "configmap", "site", "--from-literal=colour=red")
    lab.tripod("config", "set", "--test", "--board", "board-1", "backup.target=s3://bucket/lab", f"backup.s3-endpoint=http://{lab.subnet}.1:9000",
               f"backup.passphrase-file=@{t.write('passphrase', claim_folders.PASSPHRASE)}",
               f"backup.s3-credentials-file=@{t.write('key', s3_mock.CREDENTIALS)}")
    upload = {"saved": bucket.objects["lab/" + delete_and_restore(lab)["name"]]}
    console.begin("restore", "saved", flags={"namespace": "shop", "as": "copy"}, files=upload)
    check_failure(console, "passphrase-file", "encrypted")
    console.run("restore", "saved", flags={"namespace": "shop", "as": "copy", "passphrase-file": "words"},
                files=upload | {"words": claim_folders.PASSPHRASE.encode()})
    lab.kubectl("get", "-n", "copy", "configmap/site")
    assert console.request("POST", "/api/job", {"command": "restore", "arguments": ["s3://bucket/lab"]})[0] == 400


def test_another_kind_of_target_takes_one_job(t: Any) -> None:
    lab, console = t.cluster, t.cluster.console
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", STORE)).modes.add("append-only")
    (file := claim_folders.add_claim(lab, "notes", lab.boards[1]) / "note").write_text("first")
    begin_change(console, [f"backup.target=restic:rest:http://{lab.subnet}.1:8000/lab", "backup.s3-endpoint-", "backup.s3-credentials-file-",
                           "backup.smb-credentials-file-"], REST_FILES, "test")
    assert "does not let tripod delete" in console.finish()["warnings"][0]
    assert values_of(console, "backup.s3-endpoint") == {} and not re.search("two words|pass word", json.dumps(console.get("settings")))
    newest = delete_and_restore(lab)
    assert newest["claims"] == [{"claim": "default/notes", "state": "saved", "bytes": 5}]
    assert console.get("status")["claims"][0]["backup"]["lastGood"] == newest["name"]
    file.write_text("second")
    check_words(console.run("volume restore", "default/notes", flags={"backup": newest["name"]})["message"])
    assert file.read_text() == "first"
    for field, value in [("as", "My Shop"), ("skip", "Job/none"), ("backup", "none"), ("namespace", "none")]:
        console.begin("restore", flags={"namespace": "shop"} | {field: value})
        check_failure(console, field, "")


def test_a_backup_without_tags_and_without_a_claim_is_listed(t: Any) -> None:
    """Release 0.3.0 has made no tags for namespaces."""
    lab, console = t.cluster, t.cluster.console
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", STORE)).modes.clear()
    tagged = lab.tripod("backup", "list", "-o", "json").json()["backups"][0]["namespaces"]
    restic = [peer("restic"), "--no-cache", "-r", f"rest:http://{rest_mock.LOGIN.replace(' ', '%20')}@{lab.subnet}.1:8000/lab",
              "-p", t.write("passphrase", claim_folders.PASSPHRASE)]
    run([*restic, "tag", *(f"--remove=namespace={name}" for name in tagged)])
    run([*restic, "forget", "--path=/run/tripod-claims/default/notes", "--unsafe-allow-remove-all"])
    assert lab.tripod("backup", "list", "-o", "json").json()["backups"][0]["namespaces"] is None
    newest = console.run("backup list")["result"]["backups"][0]
    assert newest["namespaces"] == tagged and newest["claims"] == [{"claim": "default/notes", "state": "missing", "bytes": 0}], newest
    assert ",".join(tagged) in lab.tripod("backup", "list", "--contents").out


def test_a_repository_that_is_gone_fails_the_test(t: Any) -> None:
    t.cleanups.enter_context(rest_mock.serving(f"{t.cluster.subnet}.1", rest_mock.Store()))
    begin_change(t.cluster.console, ["backup.retention=7"], {}, "test", "dry-run")
    check_failure(t.cluster.console, "backup.target", "the repository is gone")


def test_settings_while_boards_are_off(t: Any) -> None:
    lab, console = t.cluster, t.cluster.console
    lab.cut_power(3)
    preview = console.post("settings/preview", set={"backup.retention": "9"})
    assert (preview["absent"], preview["restarts"], preview["errors"]) == (["board-3"], BOARDS[:2], []) and "board-3" in preview["warnings"][0]
    console.begin("config set", "backup.retention=9")
    assert check_failure(console, None, "board-3")["override"] == "force"
    assert sorted(console.run("config set", "backup.retention=9", flags={"force": "true"})["result"]["changed"]) == BOARDS[:2]
    lab.cut_power(2)
    assert console.get("settings")["absent"] == BOARDS[1:] and values_of(console, "backup.retention") == {"board-1": "9"}
