"""A restored copy beside its original, on one link. Both have the same CAs and board names. The tests build on each other."""

import shutil

import drills
import s3_mock
from managed_lab import Place, files_of, operator_of_copy, restore_copy

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(6), False, True, 480


def test_a_copy_takes_nothing_from_its_original(t):
    lab = t.cluster
    drills.adopt(lab, "--no-pods")
    server, credentials = s3_mock.serve(t, f"{lab.subnet}.1", s3_mock.Store()), t.write("s3", s3_mock.CREDENTIALS)
    lab.tripod("config", "set", "--board=board-1", "backup.target=s3://bucket/lab", f"backup.s3-endpoint=http://{lab.subnet}.1:9000",
               f"backup.s3-credentials-file=@{credentials}", "backup.retention=1")
    lab.until("a scheduled backup", lambda: lab.status()["lastBackup"])
    (name, content), = server.objects.items()
    backup = t.folder / "lab.backup"
    backup.write_bytes(content)
    before = files_of(lab.home, lab.boards[:3])
    assert "may be a restored copy" in restore_copy(lab, backup, check=False).err, "the spare boards are not up yet"
    lab.insert_blank(4, 5, 6)
    lab.wait_discovered(3)
    spares, shared = ",".join(map(lab.address, (4, 5, 6))), ("--virtual-ip", f"{lab.subnet}.11")
    assert "a copy needs another virtual IP" in restore_copy(lab, backup, check=False).err
    assert "a copy needs a new one" in restore_copy(lab, backup, *shared, "--boards", spares, folder="home", check=False).err
    assert "unknown key" in restore_copy(lab, backup, *shared, "node.log-levl=debug", check=False).err
    assert "another machine has the address" in restore_copy(lab, backup, "--virtual-ip", lab.address(2), check=False).err
    assert "A copy needs other ones" in restore_copy(lab, backup, *shared, "--address", f"{lab.address(1)}/24", check=False).err
    assert not (lab.folder / "copy").exists() and len(lab.wait_discovered(3)) == 3
    assert "The original cluster runs" in restore_copy(lab, backup, *shared).err
    copy = operator_of_copy(lab)
    servers = copy.kubectl("get", "endpoints", "kubernetes", "-o", "jsonpath={.subsets[*].addresses[*].ip}").out.split()
    assert servers and set(servers) <= set(spares.split(",")), servers
    for number in range(12):
        copy.kubectl("--tls-server-name=localhost", "create", "configmap", f"rehearsal-{number}")
    assert "rehearsal" not in lab.kubectl("get", "configmaps").out
    t.eventually("the copy makes a backup", lambda: len(server.objects) == 2, 90)
    assert name in server.objects and not server.deleted
    assert files_of(lab.home, lab.boards[:3]) == before


def test_each_folder_finds_its_own_cluster(t):
    lab, copy = t.cluster, operator_of_copy(t.cluster)
    before = files_of(lab.home, lab.boards[:3]), files_of(copy.home, copy.boards)
    assert lab.status()["clusterID"] != copy.status()["clusterID"]
    assert [each["address"] for each in lab.wait_discovered(3, "this cluster")] == [lab.address(n) for n in (1, 2, 3)]
    lab.refused("running cluster", "restore", t.folder / "lab.backup", "--dir", lab.home)  # it gets as far as its question
    lab.refused("belong to two clusters", "certs", "rotate", "--dir", copy.home, "--yes")
    lab.refused("are another cluster", "config", "set", "node.log-level=debug", "--boards", copy.address(1))
    lab.refused("are another cluster", "board", "reset", "board-1", "--force", "--yes", "--boards", copy.address(1))
    assert (files_of(lab.home, lab.boards[:3]), files_of(copy.home, copy.boards)) == before


def test_a_folder_without_an_id_is_known_by_its_addresses(t):
    lab, copy = t.cluster, operator_of_copy(t.cluster)
    old = shutil.copytree(lab.home, t.folder / "of-0.2.0", ignore=shutil.ignore_patterns("cluster-id"))
    before = files_of(old, lab.boards)
    copy.refused("nothing was changed", "certs", "rotate", "--dir", old, "--yes")
    copy.refused("addresses of other boards", "certs", "rotate", "--dir", old, "--yes", "--boards", copy.address(1))
    assert files_of(old, lab.boards) == before


def test_a_kubeconfig_that_leads_to_the_original_changes_nothing_there(t):
    lab, copy = t.cluster, operator_of_copy(t.cluster)
    folder = shutil.copytree(copy.home, t.folder / "misled")
    shutil.copy(lab.home / "admin.conf", folder)
    copy.refused("are another cluster", "board", "remove", "board-2", "--kubeconfig", folder / "admin.conf")
    assert [board["state"] for board in lab.status()["boards"]] == ["ready"] * 3


def test_the_original_is_not_taken_for_a_copy_that_is_off(t):
    lab, copy = t.cluster, operator_of_copy(t.cluster)
    before = files_of(lab.home, lab.boards[:3])
    lab.cut_power(4, 5, 6)
    reset = ("board", "reset", "board-1", "--force", "--yes")
    copy.refused("belongs to another cluster", *reset)
    loose = shutil.copy(copy.home / "admin.conf", t.folder / "loose.conf")
    copy.refused("may be a restored copy", *reset, "--kubeconfig", loose)
    assert "may be a restored copy" in copy.tripod("status", "--kubeconfig", loose, check=False).err
    assert files_of(lab.home, lab.boards[:3]) == before


def test_a_folder_that_has_missed_a_restore_is_mended_as_advised(t):
    lab = t.cluster
    second = shutil.copytree(lab.home, t.folder / "second-laptop")
    old_id = lab.status()["clusterID"]
    lab.tripod("restore", t.folder / "lab.backup", "--dir", second, "backup.target=", "--yes")
    for words in (("config", "set", "node.log-level=debug"), ("token", "new-key")):
        lab.refused(f"delete {lab.home}/cluster-id", *words)
    assert "warning" in lab.tripod("status").err and (lab.home / "cluster-id").read_text() == f"{old_id}\n"
    (lab.home / "cluster-id").unlink()
    lab.tripod("token", "new-key")
    assert lab.status()["clusterID"] + "\n" == (lab.home / "cluster-id").read_text() == (second / "cluster-id").read_text()
