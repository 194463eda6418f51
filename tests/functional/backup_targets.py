"""Scheduled backups on S3 servers with odd ways: whenever `status` shows one, it restores. The tests build on each other."""

import json
import re
import time
from unittest import mock

import drills
import s3_mock
from harness import run
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480


def serve(t, *modes):
    lab = t.cluster
    if not lab.home.exists():
        drills.adopt(lab, "--no-pods")
        (lab.boards[0].root / "etc/hosts").write_text(f"{lab.subnet}.1 bucket.example other.example\n")
    return s3_mock.serve(t, f"{lab.subnet}.1", s3_mock.Store(*modes))


def back_up(lab, store, host=None, retention=2):
    time.sleep(1)  # the name of a backup has whole seconds
    token = f"aws_session_token = {s3_mock.SESSION_TOKEN}\n" if "temporary-key" in store.modes else ""
    (lab.boards[0].root / "key").write_text(s3_mock.CREDENTIALS + token)
    return run(lab.boards[0].backup_job(f"target = s3://bucket/lab\ns3-endpoint = http://{host or f'{lab.subnet}.1'}:9000\n"
                                        f"s3-credentials-file = /key\nretention = {retention}"), check=False)


def target_of(t):
    return "s3://bucket/lab", f"--s3-endpoint=http://{t.cluster.subnet}.1:9000", "--s3-credentials-file", t.write("key", s3_mock.CREDENTIALS)


def check_newest(t, store):
    store.modes &= {"pages", "region", "skewed"}
    done = t.cluster.tripod("restore", *target_of(t), "--dir", t.folder / "check", "--keys-only", env={"TMPDIR": str(t.folder)})
    assert "The backup is whole" in done.out and max(store.objects).removeprefix("lab/") in done.err, done
    assert not list(t.folder.glob("*.download"))


def test_what_cannot_be_read_back_does_not_count(t):
    lab, store = t.cluster, serve(t)
    for modes, reason in (({"web-page"}, "does not answer as S3 does"), ({"forgets"}, "cannot be read back"), ({"login-proxy"}, "302"),
                          ({"flips"}, "differs from what was sent"), ({"truncates"}, "differs from what was sent"),
                          ({"truncates", "no-read"}, "cannot be read back"), ({"no-read", "no-list"}, "cannot be read back")):
        store.modes = modes
        done = back_up(lab, store)
        assert done.code == 1 and reason in done.err, (modes, done)
        assert not lab.status()["lastBackup"] and not store.objects, modes


def test_odd_servers_take_backups_and_lose_old_ones(t):
    lab, store = t.cluster, serve(t)
    others = {"lab/notes.txt", "lab/tripod-00000000-20200101T000000Z.backup.txt", "lab/sub/tripod-00000000-20200101T000000Z.backup"}
    for mode in ("plain", "pages", "region", "skewed", "temporary-key", "redirects", "by-host", "versioned"):
        store.modes = {mode}
        old = {re.sub(r"\d{8}T", f"2020010{day}T", key): b"old" for key in store.objects for day in range(1, 6)}
        store.objects |= old | dict.fromkeys(others, b"mine")
        done = back_up(lab, store, "bucket.example" if mode in ("by-host", "plain") else None, retention=1)
        assert done.code == 0 and "warning" not in done.err, (mode, done)
        assert all(store.objects.pop(key) for key in others) and len(store.objects) == 1 and not store.hidden, (mode, store.objects.keys())
        check_newest(t, store)


def test_a_key_with_few_rights_gets_a_warning(t):
    lab, store = t.cluster, serve(t)
    assert back_up(lab, store).code == 0
    for modes, warning in (({"no-delete"}, "old ones were not removed"), ({"no-list"}, "old ones were not removed"),
                           ({"versioned", "locked"}, "old ones were not removed"), ({"no-read"}, "only its size")):
        store.modes, before = modes, lab.status()["lastBackup"]
        assert back_up(lab, store, retention=1).code == 0
        status = lab.status()
        problem, = (each for each in status["problems"] if "backup" in each["message"])
        assert status["lastBackup"] > before and problem["severity"] == "warning" and warning in problem["message"], status
        check_newest(t, store)
    assert len(store.objects) == 1 and not store.hidden


def test_the_holder_of_the_lease_makes_the_backup(t):
    lab, store = t.cluster, serve(t)

    def hold(seconds_ago):
        renewed = time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime(time.time() - seconds_ago))
        patch = {"spec": {"holderIdentity": "board-2", "renewTime": renewed}}
        lab.kubectl("-n", "kube-system", "patch", "lease", "tripod-backup", "-p", json.dumps(patch))
    hold(0)
    assert "board-2 is making a backup" in back_up(lab, store).out and not store.objects
    hold(600)
    assert back_up(lab, store).code == 0 and len(store.objects) == 1

    def lose_lease(key, content):
        hold(0)
        return s3_mock.Store.keep(store, key, content)
    with mock.patch.object(store, "keep", lose_lease):
        done = back_up(lab, store, retention=1)
    hold(600)
    assert "old ones were not removed: board-2 is making a backup" in done.err and len(store.objects) == 2, done
    _, endpoint, _, key = target_of(t)
    lab.tripod("config", "set", "backup.target=s3://bucket/new", f"backup.{endpoint[2:]}", f"backup.s3-credentials-file=@{key}")
    listed = lab.until("a scheduled backup", lambda: lab.tripod("backup", "list", "-o", "json").json()["backups"])
    lab.until("all boards know of it", lambda: all(board["lastBackup"]["target"] == "s3://bucket/new" for board in lab.status()["boards"]))
    stored, = ((key, len(content)) for key, content in store.objects.items() if key.startswith("new/"))
    assert [(f"new/{each['name']}", each["bytes"]) for each in listed] == [stored]
    lab.until("Prometheus has its time", lambda: "\ntripod_backup_last_timestamp_seconds" in lab.kubectl("get", "--raw=/metrics").out)
    lab.tripod("config", "set", "backup.target-", "backup.s3-endpoint-", "backup.s3-credentials-file-")


def test_three_boards_come_back_as_one_and_grow_again(t):
    lab, store = t.cluster, serve(t)
    assert back_up(lab, store).code == 0
    (key, content), = store.objects.items()
    store.objects["lab/tripod-00000000-20991231T000000Z.backup"] = content[:100]
    lab.cut_power(1, 2, 3)
    lab.insert_blank(2)
    lab.wait_discovered(1)
    lab.home = t.folder / "new-home"
    restore = ("restore", *target_of(t), "--dir", lab.home, "--yes")
    assert key[4:] in lab.tripod("backup", "list", *target_of(t)).out
    assert key[4:] in lab.refused("several clusters", *restore).err
    restore += ("--backup", key[4:])
    lab.refused("--with", *restore)
    advice = lab.tripod(*restore, "--with", lab.address(2)).out
    lab.check_data([2])
    for number in (1, 3):
        lab.insert_blank(number)
        lab.wait_discovered(1)
        lab.tripod(*re.search(rf"tripod (board replace board-{number} .*)", advice)[1].split(), "--yes")
    lab.check_data()
    assert [board["state"] for board in lab.status()["boards"]] == ["ready"] * 3
