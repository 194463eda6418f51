"""`tripod import` refuses a damaged or edited folder before it changes anything. The folder is the stored sample of format 1: the
namespace `shop`, with the ConfigMap `settings` and the claim `data`."""

import hashlib
import json
import shutil
import tarfile

import image_files
import pod_lab
import pod_machines
import transfer_image
from harness import ROOT, run

PLACE, CLUSTER = pod_machines.Place(transfer=transfer_image.image), False
ARCHIVE, SETTINGS = "volumes/shop/data.tar", "objects/3-configuration/shop/ConfigMap/settings.yaml"


def unpack_sample(t):
    if not t.cluster.home.exists():
        t.cluster.wait_discovered(1)
        t.cluster.tripod("adopt", "--dir", t.cluster.home, "--yes")
        t.cluster.import_image(t.cluster.images["transfer"], transfer_image.NAME)
        t.cluster.import_image(pod_lab.busybox_image(), pod_lab.IMAGE)
    shutil.rmtree(t.folder / "export", ignore_errors=True)
    run(["tar", "-C", t.folder, "-xf", ROOT / "tests/compat/export/format-1.tar.xz"])
    return t.folder / "export"


def renew_checksums(folder):
    index, archive = json.loads((folder / "export.json").read_text()), (folder / ARCHIVE).read_bytes()
    index["claims"][0] |= {"sha256": hashlib.sha256(archive).hexdigest(), "archiveBytes": len(archive)}
    (folder / "export.json").write_text(json.dumps(index))
    run(["sh", "-ec", f"cd {folder}; find . -type f ! -name SHA256SUMS -exec sha256sum {{}} + > SHA256SUMS"])


def assert_nothing_changed(t):
    assert not t.cluster.kubectl("get", "namespace", "shop", "--ignore-not-found").out
    assert not t.cluster.kubectl("get", "-A", "pods,pv", "-o=name").out


def test_a_missing_cut_or_flipped_file_is_named(t):
    for file in ("export.json", "source.jsonl", "SHA256SUMS", ARCHIVE, SETTINGS):
        folder = unpack_sample(t)
        whole = (folder / file).read_bytes()
        at = whole.find(b"milk") if file == ARCHIVE else 30
        for damaged in (b"", whole[:len(whole) // 2], whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:]):
            (folder / file).write_bytes(damaged)
            t.cluster.refused(file, "import", folder, "--yes")
        (folder / file).unlink()
        t.cluster.refused(file, "import", folder, "--yes")
    assert_nothing_changed(t)


def test_an_archive_that_leaves_its_claim_is_refused_despite_its_checksum(t):
    folder = unpack_sample(t)
    for members in ([image_files.entry("../escape")], [image_files.entry("/escape")], [image_files.entry("a/../../escape")],
                    [image_files.link("up", ".."), image_files.entry("up/escape")],
                    [image_files.entry("escape", kind=tarfile.LNKTYPE, link="../etc/hosts")],
                    [image_files.entry("escape", kind=tarfile.BLKTYPE)]):
        (folder / ARCHIVE).write_bytes(image_files.tar([image_files.folder("."), *members]))
        renew_checksums(folder)
        t.cluster.refused("escape", "import", folder, "--yes", "--accept-edits")
    assert_nothing_changed(t)


def test_an_edit_needs_consent_and_is_checked(t):
    lab, folder = t.cluster, unpack_sample(t)
    run(["sh", "-ec", f"cd {folder}; sha256sum -c SHA256SUMS"])
    edited = (folder / SETTINGS).read_text().replace("colour: red", "colour: blue")
    (folder / SETTINGS).write_text(edited.replace("data:", "dta:", 1))
    lab.refused("dta", "import", folder, "--yes", "--accept-edits")
    (folder / SETTINGS).write_text(edited)
    renew_checksums(folder)
    lab.refused("--accept-edits", "import", folder, "--yes")
    assert_nothing_changed(t)
    lab.tripod("import", folder, "--yes", "--accept-edits")
    assert lab.kubectl("exec", "-n=shop", "deployment/shop", "--", "sh", "-c", "echo $colour $(cat /data/list)").out == "blue milk\n"
