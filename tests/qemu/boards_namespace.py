"""Cards back up to Samba. A namespace with a claim of each class is deleted and comes back, while PostgreSQL in another one keeps committing on a
local-path claim. The tests build on each other."""

import dataclasses
import itertools
import os
import time
from pathlib import Path

import postgres
import samba
import volume_lab
from emulated_boards import SEGMENT
from harness import peer, run

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
OPTIONS = dataclasses.replace(volume_lab.options(), memory_mib=1024)
CLASSES = {"photos": "local-path", "notes": "replicated"}
FILL = "mkdir a; for n in 1 2 3; do head -c 200000 /dev/urandom > a/$n; done; ln -s a/1 link; chown 7:8 . a/2; chmod 2750 ."
# The pod lists its files once, as it starts. So its log shows whether the data were there before it.
LISTING = "echo $PASSWORD; for d in /photos /notes; do cd $d; md5sum a/* && stat -c '%n %a %u:%g %F %Y' . a a/* link || true; done; echo listed"


def tripod(lab, *words, **how):
    return lab.tripod(*words, env={"PATH": f"{Path(peer('restic')).parent}:{os.environ['PATH']}"}, **how)


def kubectl(lab, namespace, *words, **how):
    return run([lab.kubectl, "--kubeconfig", lab.cluster.boards[0].kubeconfig, "--cache-dir", lab.cluster.folder / "cache", "-n", namespace, *words],
               timeout=volume_lab.TIMEOUT, **how).out


def first_listing(lab, namespace):
    return lab.until("the pod has listed its files",
                     lambda: (log := kubectl(lab, namespace, "logs", "app-0", check=False)).endswith("listed\n") and log)


def start_shop(lab):
    lab.request("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
    lab.request("POST", "/api/v1/namespaces/shop/secrets", {"metadata": {"name": "login"}, "stringData": {"PASSWORD": "two words"}})
    spec = lab.pod_spec(f"{LISTING}; exec sleep 1d", CLASSES, container={"envFrom": [{"secretRef": {"name": "login"}}]}, volumes=[])
    lab.request("POST", "/apis/apps/v1/namespaces/shop/statefulsets", {"metadata": {"name": "app"}, "spec": {
        "selector": {"matchLabels": {"app": "app"}}, "template": {"metadata": {"labels": {"app": "app"}}, "spec": spec},
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
        "volumeClaimTemplates": [{"metadata": {"name": name}, "spec": {
            "storageClassName": kind, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}}}}
            for name, kind in CLASSES.items()]}})


def start_database(lab):
    lab.claim("data", "192Mi", "local-path")
    ports = {"ports": [{"containerPort": volume_lab.POSTGRES_PORT, "hostPort": volume_lab.POSTGRES_PORT}]}
    lab.database = lab.start_set("pg", lab.pod_spec(postgres.START, ["data"], "postgres", container=ports, securityContext={"runAsUser": 65534}))
    with lab.until("PostgreSQL listens", lambda: postgres.Connection(lab.database)) as connection:
        connection.query(postgres.SCHEMA)
    lab.client = lab.cluster.cleanups.enter_context(postgres.Client(lab))
    lab.client.wait_commits()


def commit_times(lab, began, what):
    times = [began, *(sent for *_, sent in lab.client.commits if sent > began), time.monotonic()]
    print(f"         {len(times) - 2} commits in the {times[-1] - began:.0f} s of the {what}; the longest pause is "
          f"{max(b - a for a, b in itertools.pairwise(times)):.1f} s")
    return times


def claims_with_volumes(lab):
    return {each["spec"]["claimRef"]["name"] for each in lab.request("GET", "/api/v1/persistentvolumes")["items"]} | set(lab.volumes())


def test_cards_back_up_to_samba(t):
    samba.install()
    peer("restic")
    lab = volume_lab.lab_of(t, postgres=postgres.image)
    lab.nas = t.cluster.cleanups.enter_context(samba.serving(f"{SEGMENT}1"))
    start_shop(lab)
    start_database(lab)
    first_listing(lab, "shop")
    lab.listing = kubectl(lab, "shop", "exec", "app-0", "--", "sh", "-ec", f"for d in /photos /notes; do cd $d; {FILL}; done; sync; {LISTING}")
    assert lab.listing.startswith("two words\n") and lab.listing.count("a/2 644 7:8") == 2, lab.listing
    began = time.monotonic()
    tripod(lab, "config", "set", f"backup.target=restic:{lab.nas.url}", f"backup.smb-credentials-file=@{lab.nas.credentials}",
           f"backup.passphrase-file=@{t.write('passphrase', 'three more words')}")
    lab.until("the schedule makes a backup", lambda: tripod(lab, "status", "-o=json", check=False).json()["lastBackup"], 600)
    commit_times(lab, began, "backup")
    lab.file = t.cluster.folder / "lab.backup"
    tripod(lab, "backup", lab.file)
    backup, = tripod(lab, "backup", "list", f"restic:{lab.nas.folder}", "-o=json").json()["backups"]
    assert backup["complete"], backup


def test_a_deleted_namespace_comes_back_while_another_commits(t):
    lab = volume_lab.lab_of(t)
    before = lab.request("GET", f"{volume_lab.PODS}/pg-0")["status"]["containerStatuses"]
    lab.request("DELETE", "/api/v1/namespaces/shop")
    lab.until("its volumes are gone", lambda: claims_with_volumes(lab) == {"data"})
    began = time.monotonic()
    done = tripod(lab, "restore", f"restic:{lab.nas.folder}", "--namespace=shop", "--yes", "-o=json")
    times = commit_times(lab, began, "restore")
    assert [each["outcome"] for each in done.json()["volumes"]] == ["restored"] * 2, done
    assert first_listing(lab, "shop") == lab.listing
    lab.wait_state("notes-app-0")
    assert len({int(5 * (each - began) / (times[-1] - began)) for each in times[1:-1]}) == 5, times
    assert lab.request("GET", f"{volume_lab.PODS}/pg-0")["status"]["containerStatuses"] == before
    lab.client.stopped.set()
    acknowledged = {f"{number} {token}" for number, token, *_ in list(lab.client.commits)}
    with postgres.Connection(lab.database) as connection:
        assert acknowledged <= set(connection.query("select n || ' ' || token from commits"))


def test_the_restored_claims_go_with_their_stateful_set(t):
    lab = volume_lab.lab_of(t)
    assert lab.request("DELETE", "/apis/apps/v1/namespaces/shop/statefulsets/app")
    lab.until("its volumes are gone", lambda: claims_with_volumes(lab) == {"data"})


def test_a_backup_file_gives_a_copy_its_replicated_claim(t):
    lab = volume_lab.lab_of(t)
    done = tripod(lab, "restore", lab.file, "--namespace=shop", "--as=copy", "--yes", "-o=json")
    assert {each["claim"]: each["outcome"] for each in done.json()["volumes"]} == {"copy/notes-app-0": "restored", "copy/photos-app-0": "empty"}
    sums = [line for line in lab.listing.splitlines() if "  a/" in line]
    assert [line for line in first_listing(lab, "copy").splitlines() if "  a/" in line] == sums[3:]


def test_retained_volumes_keep_their_newer_data(t):
    lab = volume_lab.lab_of(t)
    for claim in lab.request("GET", "/api/v1/namespaces/copy/persistentvolumeclaims")["items"]:
        lab.request("PATCH", f"/api/v1/persistentvolumes/{claim['spec']['volumeName']}", {"spec": {"persistentVolumeReclaimPolicy": "Retain"}})
    tripod(lab, "backup", t.folder / "copy.backup")
    newer = kubectl(lab, "copy", "exec", "app-0", "--", "sh", "-ec", f"cd /photos; {FILL}; date > /notes/a/4; {LISTING}")
    lab.request("DELETE", "/api/v1/namespaces/copy")
    done = tripod(lab, "restore", t.folder / "copy.backup", "--namespace=copy", "--yes", "-o=json")
    assert [each["outcome"] for each in done.json()["volumes"]] == ["rebound"] * 2, done
    assert first_listing(lab, "copy") == newer
