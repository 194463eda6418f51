"""A claim of Longhorn's class moves into a replicated volume, survives its board, and is exported again while that board is off. The tests
build on each other."""

import tarfile

import transfer_image
import volume_lab
from volume_lab import CLAIMS, SETS, cut_power

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
OPTIONS = volume_lab.options()
CLASSES, VOLUMES = "/apis/storage.k8s.io/v1/storageclasses", "/api/v1/persistentvolumes"
FLAGS = ("--image=lab.test/transfer:1", "--yes")
# It is more than the claim asks for, which a folder allows.
FILL = "cd /data; mkdir a; head -c 20000000 /dev/urandom > a/big; ln a/big hard; ln -s a/big link; chown 7:8 . a/big; chmod 2750 .; sync"
LISTING = "cd /data; md5sum a/big; stat -c '%n %a %u:%g %F' .; stat -c '%n %a %u:%g %F %h %Y' a/big hard link"


def test_a_claim_of_longhorn_becomes_replicated(t):
    lab = volume_lab.lab_of(t, transfer=transfer_image.image)
    place = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["board-2"]}]}
    lab.request("POST", CLASSES, {"metadata": {"name": "longhorn"}, "provisioner": "driver.longhorn.io", "parameters": {"numberOfReplicas": "3"}})
    lab.request("POST", VOLUMES, {"metadata": {"name": "old", "annotations": {"pv.kubernetes.io/provisioned-by": "driver.longhorn.io"}}, "spec": {
        "storageClassName": "longhorn", "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "16Mi"},
        "hostPath": {"path": "/srv/old", "type": "DirectoryOrCreate"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [place]}}}})
    lab.claim("data", "16Mi", "longhorn")
    lab.start_set("app", lab.pod_spec("exec sleep 1d", ["data"]))
    lab.listing = lab.shell("app-0", f"{FILL}; {LISTING}")
    lab.tripod("export", t.cluster.folder / "first", *FLAGS)
    for path in (f"{SETS}/app", f"{CLAIMS}/data", f"{VOLUMES}/old", f"{CLASSES}/longhorn"):
        lab.request("DELETE", path)
        lab.until(f"{path} is gone", lambda path=path: not lab.request("GET", path))
    print(lab.tripod("import", t.cluster.folder / "first", *FLAGS))
    assert lab.shell("app-0", LISTING) == lab.listing
    assert len(set(lab.wait_state("data"))) == 2
    assert lab.request("GET", f"{CLAIMS}/data")["spec"]["storageClassName"] == "longhorn"


def test_it_survives_its_board_and_is_exported_without_it(t):
    lab = volume_lab.lab_of(t)
    first = lab.wait_running("app-0")
    cut_power(t, [first])
    lab.wait_running("app-0", not_on=first)
    assert lab.shell("app-0", LISTING) == lab.listing
    lab.tripod("export", t.cluster.folder / "second", *FLAGS)
    contents = []
    for folder in ("first", "second"):
        with tarfile.open(t.cluster.folder / folder / "volumes/default/data.tar") as archive:
            contents.append({each.name: (each.mode, each.uid, each.isfile() and archive.extractfile(each).read()) for each in archive})
    assert contents[0] == contents[1]
    assert lab.shell("app-0", LISTING) == lab.listing
