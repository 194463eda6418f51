"""How often a backup starts restic, which derives its key each time, and when it needs further starts. The tests build on each other."""

import json
import os
import subprocess
import time
from collections import Counter
from unittest import mock

import claim_folders
import drills
import rest_mock
from claim_folders import PASSPHRASE, add_claim, take_starts
from harness import peer, run, wait_for
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(3, ("restic",)), False, True
STORE = rest_mock.Store()
STATE = "/tripod-cluster.backup"
# With two claims. `backup` runs for each and for the state, and `dump` reads the last state and the new one.
USUAL = Counter(dump=2, backup=3, snapshots=1, list=1, check=1)
RETENTION = Counter(forget=1, prune=1, list=1, check=1)


def serve(t):
    lab = t.cluster
    STORE.modes = set()
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", STORE))
    if not lab.home.exists():
        claim_folders.install_restic(lab)
        claim_folders.record_starts(lab)
        drills.adopt(lab, "--no-pods")
        lab.claims = [add_claim(lab, "photos", lab.boards[0]), add_claim(lab, "wiki", lab.boards[1])]
        for name, text in (("passphrase", PASSPHRASE), ("login", rest_mock.LOGIN)):
            (lab.boards[0].root / name).write_text(text)
    return lab


def restic(lab, *words):
    return [peer("restic"), "--no-cache", "-r", f"rest:http://{rest_mock.LOGIN.replace(' ', '%20')}@{lab.subnet}.1:{rest_mock.PORT}/lab",
            "-p", lab.boards[0].root / "passphrase", *words]


def back_up(lab, check=True, **settings):
    """Returns what the job has printed, and its starts on all boards. No schedule runs beside it."""
    for folder in lab.claims:
        (folder / "file").write_bytes(os.urandom(600_000))
    settings = {"target": f"restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab", "passphrase_file": "/passphrase",
                "rest_credentials_file": "/login", "retention": 100} | settings
    job = lab.boards[0].backup_job("\n".join(f"{key.replace('_', '-')} = {value}" for key, value in settings.items() if value))
    job[1:1] = ["--mount", "--mount-proc"]
    STORE.read.clear()
    done = run([*job, "--force"], env={"PATH": "/bin"}, check=check, timeout=lab.timeout)
    assert check or done.code != 0, done
    return done.out + done.err, take_starts(lab)


def files(kind):
    return {path for path in STORE.files if path.startswith(f"/lab/{kind}/")}


def test_an_empty_repository_is_listed_first(t):
    lab = serve(t)
    STORE.add_quick_repository("/lab")
    STORE.files |= {f"/lab/data/{name}": data for name, data in claim_folders.unused_packs().items()}
    assert back_up(lab)[1] == USUAL + Counter(snapshots=1)


def test_new_packs_are_read_back_without_a_start(t):
    lab, before = serve(t), files("data")
    assert back_up(lab)[1] == USUAL
    # Those of the new state are read by `dump` now, and whole by the next backup.
    assert len(files("data") - before - STORE.read) == 2 and len(before & STORE.read) == 2, STORE.read


def test_restic_reads_the_packs_that_tripod_does_not_get(t):
    lab = serve(t)
    STORE.modes = {"only-restic"}
    assert back_up(lab)[1] == USUAL + Counter(cat=6)


def test_a_damaged_pack_fails_the_backup_before_anything_is_forgotten(t):
    lab, saved = serve(t), dict(STORE.files)
    for modes in ({"flips"}, {"flips", "only-restic"}):
        STORE.modes = modes
        said, starts = back_up(lab, check=False, retention=1)
        STORE.files = dict(saved)
        assert "the check of the repository has failed" in said and not starts["forget"], (said, starts)


def test_a_wrong_passphrase_reaches_no_claim(t):
    said, starts = back_up(serve(t), check=False, passphrase_file="/login")
    assert "passphrase is not" in said and starts == Counter(dump=1, snapshots=1), (said, starts)


def test_a_state_that_is_dated_ahead_does_not_pass_for_the_last_one(t):
    lab = serve(t)
    first = run(restic(lab, "snapshots", "--json", f"--path={STATE}")).json()[0]
    before = files("snapshots")
    run(restic(lab, "rewrite", "--new-time=2099-01-01 00:00:00", first["id"]))
    ahead, = files("snapshots") - before
    starts = back_up(lab)[1]
    del STORE.files[ahead]
    assert starts == USUAL + Counter(dump=1) and len(STORE.read) == 6, (starts, STORE.read)


def test_an_append_only_server_is_not_pruned(t):
    lab = serve(t)
    STORE.modes = {"append-only"}
    said, starts = back_up(lab, retention=1)
    assert "old ones were not removed" in said and starts == USUAL + Counter(forget=1, snapshots=1), (said, starts)


def test_a_server_that_hides_its_files_does_not_pass_for_one_that_deletes(t):
    lab = serve(t)
    STORE.modes = {"append-only", "hides"}
    said, starts = back_up(lab, retention=1)
    assert "old ones were not removed" in said and not starts["prune"], (said, starts)


def give_lease(lab, holder):
    spec = {"holderIdentity": holder, "renewTime": time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())}
    lab.kubectl("-n", "kube-system", "patch", "lease", "tripod-backup", "-p", json.dumps({"spec": spec}))


def lose_lease(t, at_method, at_folder, **settings):
    """Another board takes the Lease during the first such request of a backup. Afterwards, the repository is as before."""
    lab, pending = serve(t), ["board-2"]

    def take(method, path):
        if method == at_method and path.startswith(at_folder) and pending:
            give_lease(lab, pending.pop())
    t.cleanups.callback(give_lease, lab, "")
    with mock.patch.multiple(STORE, on_request=take, files=dict(STORE.files)):
        said, starts = back_up(lab, retention=1, **settings)
    assert "board-2 is making a backup" in said, (said, starts)
    return starts


def test_nothing_is_forgotten_without_the_lease(t):
    assert lose_lease(t, "POST", "/lab/snapshots/") == USUAL


def test_nothing_is_pruned_without_the_lease(t):
    assert lose_lease(t, "DELETE", "/lab/snapshots/") == USUAL + Counter(forget=1)


def test_a_partial_pack_is_not_pruned_without_the_lease(t):
    with mock.patch.dict(STORE.files, {f"/lab/data/{'0' * 64}": b"a part"}):
        assert not lose_lease(t, "POST", "/lab/snapshots/", check=False)["prune"]


def test_retention_removes_a_stale_lock_and_checks_again(t):
    lab = serve(t)
    # A lock is stale at once if its process is gone and its host name is that of the board's jobs.
    named = 'hostname "$(hostname | cut -c1-50)-$(cut -c1-8 /proc/sys/kernel/random/boot_id)" && exec "$@"'
    with subprocess.Popen(["unshare", "--uts", "sh", "-c", named, "sh", *restic(lab, "backup", "--quiet", "--stdin")], stdin=subprocess.PIPE) as dead:
        wait_for("its lock", lambda: [path for path in list(STORE.files) if "/locks/" in path], lab.timeout, 0.05)
        dead.kill()
    assert back_up(lab, retention=1, restic_keep_daily="0", restic_keep_weekly="0", restic_keep_monthly="0")[1] == (
        USUAL + RETENTION + Counter(unlock=1, forget=1))
    assert len(files("snapshots")) == 3 and not files("locks")
    run(restic(lab, "check", "--read-data"))


def test_a_repository_that_is_gone_is_made_again(t):
    lab = serve(t)
    STORE.files = {}
    said, starts = back_up(lab, volumes="false")
    assert "the repository was gone" in said and starts == USUAL - Counter(backup=2) + Counter(snapshots=1, init=1), (said, starts)


def test_packs_in_a_folder_need_no_start_either(t):
    lab, store = serve(t), rest_mock.Store()
    store.add_quick_repository("srv")
    store.files |= {f"srv/data/{name[:2]}/{name}": data for name, data in claim_folders.unused_packs().items()}
    store.write_to(lab.boards[0].root)
    for _ in range(2):
        said, starts = back_up(lab, target="restic:/srv", rest_credentials_file=None, volumes="false")
    assert "reading back pack 2 of 2" in said and starts == USUAL - Counter(backup=2), (said, starts)
    said, starts = back_up(lab, target="restic:/srv", rest_credentials_file=None, volumes="false", retention=1)
    assert starts == USUAL - Counter(backup=2) + RETENTION, (said, starts)
