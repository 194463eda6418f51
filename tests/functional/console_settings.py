"""The list, the preview and the test of settings in the console. The tests build on each other. backup_servers.py tests real servers."""

import re
from typing import Any

import claim_folders
import rest_mock
import s3_mock
from alert_receiver import Receiver
from console_client import Console
from console_operations import set_up, unpack_kit
from harness import ROOT
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(3, ("restic",)), False, True
BOARDS = ["board-1", "board-2", "board-3"]
REST_FILES = {"backup.passphrase-file": claim_folders.PASSPHRASE, "backup.rest-credentials-file": rest_mock.LOGIN}
Json = dict[str, Any]


def check_words(text: str) -> None:
    assert text and not re.search(r"\.ini|--[a-z]|`|\[[a-z-]+\]|/var/|docs/|kubectl|tripod (config|backup|volume|status)", text), text


def values_of(console: Console, name: str) -> dict[str, str]:
    return next(each["values"] for each in console.get("settings")["settings"] if each["name"] == name)


def begin_change(console: Console, settings: list[str], files: dict[str, str], *switches: str) -> None:
    console.begin("config set", *settings, *(f"{name}=@{name}" for name in files), flags=dict.fromkeys(switches, "true"),
                  files={name: text.encode() for name, text in files.items()})


def check_failure(console: Console, field: str | None, words: str) -> Json:
    failure = console.finish("failed")["failure"]
    assert failure.get("field") == field and words in failure["message"], failure
    check_words(failure["message"])
    return failure


def test_each_setting_has_the_meaning_of_the_manual(t: Any) -> None:
    lab = t.cluster
    claim_folders.install_restic(lab)
    console, blank = set_up(lab, 1, 2, 3)
    listed = console.get("settings")
    meanings = {each["name"]: each["meaning"] for each in listed["settings"]}
    assert list(meanings) == listed["keys"] and listed["boards"] == []
    for section, table in re.findall(r"## \[(.+)\]\n((?:[^#].*\n|\n)+?)(?=\n## |\Z)", (ROOT / "docs/reference/settings.md").read_text()):
        for key, text in re.findall(r"^\| `(.+?)` .*\| (.+) \|$", table, re.MULTILINE):
            check_words(meaning := meanings.pop(f"{section}.{key}"))
            assert meaning == re.sub(r" \(\[.*?\)\)| `tripod .*|`", "", text), (meaning, text)
    assert meanings == {"etcd.experimental-corrupt-check-time": "The former name of corrupt-check-time."}
    console.run("adopt", f"outgoing.proxy=http://ada:hunter2@{lab.subnet}.1:3128", "outgoing.no-proxy=*", "node.self-heal=Yes",
                flags={"with": blank, "no-pods": "true"})
    unpack_kit(lab)
    assert values_of(console, "outgoing.proxy") == dict.fromkeys(BOARDS, f"http://ada:***@{lab.subnet}.1:3128")
    assert values_of(console, "node.self-heal")["board-2"] == "true" and values_of(console, "etcd.key-file")["board-2"] == ""
    assert "hunter2" not in str(console.get("settings"))


def test_a_mistake_stands_at_its_field(t: Any) -> None:
    lab, console = t.cluster, t.cluster.console
    for part, name, value, words in [
            ("set", "backup.interval", "soon", "6h or 1d"), ("set", "backup.interval", "400d", "to 8784h"), ("set", "backup.target", "", "remove"),
            ("set", "backup.target", "smb://ada:pw@nas/share", "entered separately"), ("set", "backup.target", "@home", "begin with @"),
            ("set", "backup.tarjet", "/srv", "no such setting"), ("set", "board.nameservers", "router", "IP address"),
            ("set", "balancer.virtual-ip", f"{lab.address(2)}/24", "A board has"), ("set", "node.name", "other", "cannot be changed"),
            ("set", "outgoing.proxy", "http://ada:***@proxy.test", "the password in place of"), ("set", "alerts.webhook", "ntfy", "such as"),
            ("set", "etcd.quota-backend-bytes", "8", ""), ("set", "apiserver.token-auth-file", "/none", "upload"),
            ("set", "apiserver.enable-admission-plugins", "None", "None"), ("set", "board.ntp-servers", "https://time.test", "a name or"),
            ("files", "outgoing.ca-file", "text", "BEGIN CERTIFICATE"), ("files", "backup.rest-credentials-file", "ada:", "password"),
            ("files", "apiserver.encryption-provider-config", "a: b", ""), ("files", "scheduler.config", "a: b", ""),
            ("files", "etcd.key-file", "text", "own key")]:
        errors = console.post("settings/preview", **{part: {name: value}})["errors"]
        assert [each["field"] for each in errors] == [name] and words in errors[0]["message"], (name, errors)
        check_words(errors[0]["message"])
    errors = console.post("settings/preview", set={"backup.target": "restic:s3:https://nas.test/bucket"})["errors"]
    assert [each["field"] for each in errors] == ["backup.passphrase-file", "backup.s3-credentials-file"], errors
    assert console.post("settings/preview", set={"node.log-level": "debug"}, boards=["board-9"])["errors"][0]["field"] == "boards"
    console.refused(400, "expected texts", "settings/preview", set={"backup.retention": 3})
    console.begin("config set", "backup.retention=0")
    check_failure(console, "backup.retention", "expected a whole number from 1 to 900.")
    lab.refused('[backup] retention = "0": expected a whole number', "config", "set", "backup.retention=0")


def test_the_preview_shows_the_change_and_makes_none(t: Any) -> None:
    lab, console = t.cluster, t.cluster.console
    before = lab.boards[1].settings.read_text()
    preview = console.post("settings/preview", set={"backup.interval": "1d12h", "alerts.webhook": "http://alerts.test/hunter2"},
                           remove=["outgoing.proxy", "backup.s3-region"], boards=["board-2"])
    assert [(each["name"], each["from"], each["to"]) for each in preview.pop("changes")] == [
        ("outgoing.proxy", f"http://ada:***@{lab.subnet}.1:3128", None), ("alerts.webhook", None, ""), ("backup.interval", None, "36h")]
    assert preview == {"errors": [], "warnings": [], "restarts": ["board-2"], "reboots": [], "absent": []}, preview
    warning, = console.post("settings/preview", set={"services.load-balancer-pool": "192.0.2.200-192.0.2.220"})["warnings"]
    assert "no network of the boards" in warning
    assert "would change" in console.run("config set", "backup.interval=2d", flags={"dry-run": "true"})["message"]
    assert lab.boards[1].settings.read_text() == before


def test_alerts_are_tried_before_they_are_saved(t: Any) -> None:
    lab, console = t.cluster, t.cluster.console
    receiver = Receiver(f"{lab.subnet}.1", t.folder)
    t.cleanups.callback(receiver.shutdown)
    settings, authority = [f"alerts.webhook={receiver.url}"], {"alerts.webhook-ca-file": receiver.authority.read_text()}
    begin_change(console, settings, {"alerts.webhook-ca-file": console.get("info")["authority"]}, "test")
    check_failure(console, "alerts.webhook-ca-file", "no trusted connection")
    begin_change(console, [f"alerts.heartbeat-url=http://{lab.subnet}.1:9/"], {}, "test")
    check_failure(console, "alerts.heartbeat-url", "refuses the connection")
    receiver.status = 400
    begin_change(console, settings, authority, "test")
    assert "hunter2" not in check_failure(console, "alerts.webhook", "answered with 400")["message"]
    receiver.status = 200
    tested = lab.tripod("config", "set", *settings, f"alerts.heartbeat-url={receiver.url}", f"alerts.webhook-ca-file=@{receiver.authority}",
                        "--test", "--dry-run", "-o", "json").json()["tested"]
    assert tested == ["alert", "heartbeat"] and receiver.heartbeats == [lab.address(1)] and len(receiver.alerts) == 1
    assert values_of(console, "alerts.webhook") == {}
    lab.refused("--test: there is nothing to test", "config", "set", "node.log-level=debug", "--test")
    console.begin("alerts test")
    check_failure(console, None, "has no webhook")


def test_a_target_that_fails_is_not_saved(t: Any) -> None:
    lab, console, server = t.cluster, t.cluster.console, f"{t.cluster.subnet}.1"
    store = t.cleanups.enter_context(rest_mock.serving(server, rest_mock.Store()))
    store.add_quick_repository("/lab")
    bucket, repository = s3_mock.serve(t, server, s3_mock.Store("flips")), dict(store.files)
    files = REST_FILES | {"backup.s3-credentials-file": s3_mock.CREDENTIALS}
    for target, other_files, field, words in [
            (f"restic:rest:http://{server}:8000/lab", {"backup.passphrase-file": "other"}, "passphrase-file", "not that of this repository"),
            (f"restic:rest:http://{server}:8000/new", {"backup.rest-credentials-file": "lab:no"}, "rest-credentials-file", "refuses this login"),
            ("restic:rest:http://nas.test/lab", {}, "target", "nas.test"), (f"nfs://{server}/lab", {}, "target", "refuses the connection"),
            ("s3://bucket/lab", {"backup.s3-credentials-file": s3_mock.CREDENTIALS.replace("= key", "= no")}, "s3-credentials-file", "this key"),
            ("s3://bucket/lab", {}, "s3-endpoint", "other data"), ("/none", {}, "target", "no such folder")]:
        begin_change(console, [f"backup.target={target}", f"backup.s3-endpoint=http://{server}:9000"], files | other_files, "test")
        check_failure(console, f"backup.{field}", words)
    assert values_of(console, "backup.target") == {} and store.files == repository and not bucket.objects
    bucket.modes = {"no-listing"}
    begin_change(console, [f"backup.target=restic:s3:http://{server}:9000/bucket"], files, "test")
    check_failure(console, "backup.s3-credentials-file", "may not list")
    (folder := lab.boards[0].root / "backups").mkdir()
    begin_change(console, ["backup.target=/backups"], {}, "test")
    check_failure(console, "backup.target", "it works on board-1, but")
    for board in lab.boards[1:]:
        (board.root / "backups").mkdir()
    begin_change(console, ["backup.target=restic:/backups"], REST_FILES, "test", "dry-run")
    assert console.finish()["result"]["tested"] == ["backup"] and not list(folder.iterdir())
