"""What earlier releases stored opens whole, and their commands, flags, keys, routes and rules for Prometheus still exist (tests/compat)."""

import contextlib
import json
import re
import shutil

import released_board
import released_class_changes
import released_defaults
import released_exit_codes
import released_interface
from harness import ROOT, run
from released_board import check_kept, contains, released

BOARDS = 1


def recordings(t, purpose):
    """(folder, tripod.ini, what it must hold) of each, freshly unpacked."""
    archives = sorted(released_board.RECORDINGS.glob("*.tar.xz"))
    assert len(archives) >= 7
    for archive in archives:
        folder = t.folder / purpose / archive.name.partition(".")[0]
        folder.mkdir(parents=True)
        run(["tar", "-xf", archive, "-C", folder])
        yield folder, (folder / "tripod.ini").read_text(), json.loads((folder / "expected.json").read_text())


def check_opens(t, folder, ini, dumps, objects):
    """Twice: the second start reads what the first has migrated and written."""
    for start in (0, 1):
        with released_board.running(t.cluster.binary, folder, ini) as (cluster, api):
            for dump in dumps:
                assert released_board.dump(cluster, dump["revision"]) == dump, (folder, dump["revision"])
            for path, stored in objects.items():
                wanted = {"metadata": {"uid": stored["metadata"]["uid"]}, **{key: stored[key] for key in ("spec", "data") if key in stored}}
                live = api.must("GET", path)
                assert contains(live, wanted) and ("opened" in live["metadata"].get("labels", {})) == bool(start), (folder, live, wanted)
                api.must("PATCH", path, {"metadata": {"labels": {"opened": "yes"}}})
            lease = json.loads(cluster.etcdctl("get", "before/leased", "-w", "json"))["kvs"][0]["lease"]
            assert "before/leased" in cluster.etcdctl("lease", "timetolive", f"{lease:x}", "--keys"), folder


def test_data_directories_open_whole(t):
    for folder, ini, expected in recordings(t, "data"):
        check_opens(t, folder, ini, [expected["snapshot"], expected["data"]], expected["objects"])


def test_snapshots_are_restored_whole(t):
    for folder, ini, expected in recordings(t, "snapshots"):
        shutil.rmtree(folder / "board-1/etcd")
        run([t.cluster.binary, "snapshot", "restore", folder / "snapshot.db", "--data-dir", folder / "board-1/etcd", "--name", "board-1",
             "--initial-cluster", f"board-1=https://{released_board.ADDRESS}:2380", "--initial-cluster-token", "tripod"])
        check_opens(t, folder, ini, [expected["snapshot"]], expected["objects"])


def test_a_watermark_reveals_the_loss_of_a_log(t):
    """Without its WAL, the log is an older version of itself, and has valid checksums."""
    def starts(folder, ini):
        with contextlib.suppress(RuntimeError), released_board.running(t.cluster.binary, folder, ini):
            return True
        return False
    marked = [(folder, ini) for folder, ini, _ in recordings(t, "watermark") if (folder / "board-1/etcd/raft.db-watermark").exists()]
    assert marked
    for folder, ini in marked:
        (folder / "board-1/etcd/raft.db-wal").unlink()
        unmarked = shutil.copytree(folder, folder.with_suffix(".unmarked"), ignore=shutil.ignore_patterns("raft.db-watermark"))
        assert starts(unmarked, ini) and not starts(folder, ini), folder


def test_an_interrupted_change_of_class_frees_its_claim(t):
    """The other steps need cards: tests/qemu/boards_released_class_change.py."""
    for change in released_class_changes.recorded_changes():
        released_class_changes.load(t, change, "copied")
        t.eventually("it has failed", lambda: "tripod.dev/move-failure" in t.get(released_class_changes.CLAIM)["metadata"]["annotations"], 150)
        claim = t.get(released_class_changes.CLAIM)
        assert claim["spec"]["volumeName"] == change["old"], claim
        assert not {"tripod.dev/moving-to", "tripod.dev/held-until"} & claim["metadata"]["annotations"].keys(), claim


def test_configuration_files_are_accepted(t):
    for folder, _, _ in recordings(t, "configuration"):
        for file in folder.glob("*.ini"):
            assert run([t.cluster.binary, "check-config", file, "--no-files"]).out.endswith(": ok\n")


def test_commands_and_flags_remain(t):
    missing = released("command", "flag") - set(released_board.commands(t.cluster.binary))
    assert not missing, sorted(missing)


def test_flags_keep_their_defaults(t):
    check_kept("flag-default", released_defaults.flag_defaults(t.cluster.binary))


def test_rules_keep_their_names_and_labels(_):
    check_kept("rule", set(released_defaults.rules()))


def test_the_server_keeps_its_exit_codes(t):
    check_kept("server-exit", released_exit_codes.of_the_server(t.cluster.binary, t.folder / "server"))


def test_keys_remain(t):
    def is_known(section, key):
        done = run([t.cluster.binary, "check-config", t.write("key.ini", f"[{section}]\n{key} = 1\n"), "--no-files"], check=False)
        return not re.search("unknown (key|section)", done.err)
    assert not is_known("node", "none") and not is_known("none", "name")
    missing = [line for line in released("key") if not is_known(*line.split()[1:])]
    assert not missing, missing


def test_routes_remain(t):
    missing = released("route", "path") - set(released_board.api_routes(t.api(1)))
    assert t.etcd_http("POST", "/v3/kv/none", "{").status == 404
    missing |= {line for line in released("etcd") if t.etcd_http("POST", line.split()[1], "{").status == 404}
    assert not missing, sorted(missing)


def test_names_remain_in_the_sources(_):
    literals = re.findall(r'"([\w./*-]+)"', released_interface.sources(None))
    missing = released("name") - {f"name {name}" for literal in literals for name in (literal, literal.rpartition("/")[2])}
    assert not missing, sorted(missing)


def test_only_disagreements_of_releases_are_decided(_):
    assert sorted(map(released_board.subject_of, released_board.decisions())) == sorted(released_board.disputed_subjects())


def test_the_list_only_grows(_):
    history = run(["git", "-C", ROOT, "log", "-p", "--no-color", "--format=", "--", released_board.INTERFACE]).out
    removed = set(re.findall(r"(?m)^\+([a-z].*)", history)) - set(released_board.INTERFACE.read_text().splitlines())
    assert not removed, sorted(removed)
