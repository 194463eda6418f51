"""A claim's files pass unchanged through `tripod export` and `tripod import`, also over connections that fail."""

import os
import stat
import struct
import tarfile
from pathlib import Path

import claim_folders
import image_files
import pod_lab
import transfer_lab
from exec_proxy import ExecProxy, cut, flip_bit
from harness import Harness, run
from pod_machines import PodMachines
from transfer_lab import ARCHIVE, NAMESPACE, check_failure, claim_folder, delete_claim, export, import_

PLACE, CLUSTER = transfer_lab.PLACE, False
PHOTO_BYTES = 24_000_000
ACL = struct.pack("<I" + 5 * "HHi", 2, 1, 7, -1, 2, 5, 33, 4, 5, -1, 16, 5, -1, 32, 0, -1)  # u::rwx,u:33:r-x,g::r-x,m::r-x,o::---
NET_BIND_SERVICE = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)


def describe(folder: Path) -> dict:
    def attributes(path: Path) -> dict[str, bytes]:
        return {name: os.getxattr(path, name) for name in os.listxattr(path, follow_symlinks=False)}
    return {name: (facts, attributes(folder / name)) for name, facts in claim_folders.describe(folder).items()}


def check_claim(lab: PodMachines) -> None:
    found = describe(claim_folder(lab))
    assert found == lab.files, {name: (found.get(name), lab.files.get(name)) for name in found | lab.files if found.get(name) != lab.files.get(name)}
    assert not lab.kubectl("-n", NAMESPACE, "get", "pods", "-o=name").out


def test_all_kinds_of_files_survive(t: Harness) -> None:
    lab = t.cluster
    transfer_lab.start(lab)
    transfer_lab.start_shell(lab)
    transfer_lab.stop_shell(lab)
    folder = claim_folder(lab)
    claim_folders.fill(folder, PHOTO_BYTES)
    for name in ("--help", "ü" * 120, "back\\slash *", "program", "a b/lost+found", "device 1", "0-first"):
        (folder / name).write_text(name)
    os.chown(folder / "program", 1_000_660_000, 1_000_660_000)
    (folder / "program").chmod(0o6755)
    os.utime(folder / "--help", (0, 4_200_000_000))
    with open(folder / "sparse", "wb") as file:
        os.pwrite(file.fileno(), b"middle", 20 << 20)
        file.truncate(40 << 20)
    for name, key, value in (("note", "user.a=b", b"\0\n\xff"), ("program", "security.capability", NET_BIND_SERVICE),
                             ("--help", "system.posix_acl_access", ACL), ("a b", "system.posix_acl_default", ACL)):
        os.setxattr(folder / name, key, value)
    (folder / "lost+found").mkdir()
    os.mknod(folder / "socket", stat.S_IFSOCK)
    os.mknod(folder / "dev* [1]", stat.S_IFCHR)
    lab.files = {name: facts for name, facts in describe(folder).items() if name not in ("lost+found", "socket", "dev* [1]")}
    assert "the device ./dev* [1] is left out" in export(lab, "whole").err
    delete_claim(lab)
    done = import_(lab, "whole")
    assert "tar:" not in done.err, done
    check_claim(lab)
    assert (claim_folder(lab) / "sparse").stat().st_blocks < 1000


def test_a_download_resumes(t: Harness) -> None:
    lab = t.cluster
    with ExecProxy(lab, cut, cut, only_v4=True) as proxy:
        done = export(lab, "resumed")
    assert done.err.count("resuming after") == 2 and PHOTO_BYTES < proxy.carried_bytes < 1.15 * PHOTO_BYTES, (done, proxy.carried_bytes)
    run(["cmp", lab.folder / "whole" / ARCHIVE, lab.folder / "resumed" / ARCHIVE])


def test_a_download_repairs_a_flipped_bit(t: Harness) -> None:
    lab = t.cluster
    with ExecProxy(lab, flip_bit):
        assert "retrying" in export(lab, "flipped").err
    run(["cmp", lab.folder / "whole" / ARCHIVE, lab.folder / "flipped" / ARCHIVE])


def test_an_archive_is_read_back(t: Harness) -> None:
    lab = t.cluster

    def damage_the_disk(piece: bytes) -> bytes:
        partial = lab.folder / "damaged" / f"{ARCHIVE}.partial"
        lab.until("the first bytes are written", lambda: partial.stat().st_size)
        with open(partial, "r+b") as file:
            file.write(b"?")
        return piece
    with ExecProxy(lab, damage_the_disk):
        check_failure(export(lab, "damaged", check=False), "does not read back")
    export(lab, "damaged")
    run(["cmp", lab.folder / "whole" / ARCHIVE, lab.folder / "damaged" / ARCHIVE])


def test_a_download_begins_again_if_its_first_files_have_changed(t: Harness) -> None:
    lab, file = t.cluster, claim_folder(t.cluster) / "0-first"

    def change_and_cut(piece: bytes) -> bytes:
        file.write_text("changed")
        return cut(piece)
    with ExecProxy(lab, change_and_cut):
        export(lab, "changed")
    with tarfile.open(lab.folder / "changed" / ARCHIVE) as archive:
        assert archive.extractfile("./0-first").read() == b"changed"


def test_a_file_that_changes_while_it_is_read_fails_the_export(t: Harness) -> None:
    lab, file = t.cluster, claim_folder(t.cluster) / "0-first"
    file.write_bytes(b"x" * 100_000_000)  # more than all buffers on the way hold
    with ExecProxy(lab, lambda piece: file.touch() or piece):
        check_failure(export(lab, "torn", check=False), "changed during the copy")
    assert not (lab.folder / "torn" / ARCHIVE).exists()


def test_an_upload_is_verified_and_repeated(t: Harness) -> None:
    lab = t.cluster
    delete_claim(lab)
    with ExecProxy(lab, flip_bit):
        check_failure(import_(lab, "whole", check=False), "the checksum in the pod differs")
    (claim_folder(lab) / ".stray").write_text("not in the archive")
    with ExecProxy(lab, cut, only_v4=True):
        assert "retrying" in import_(lab, "whole").err
    check_claim(lab)


def test_an_unfit_image_is_named(t: Harness) -> None:
    lab = t.cluster
    for tool, reason in (("tar", "its image lacks tar"), ("sh", "--image")):
        image = image_files.Image([*lab.images["transfer"].layers, image_files.tar([image_files.entry(f"usr/bin/.wh.{tool}")])])
        lab.import_image(image, f"127.0.0.1:1/without:{tool}")
        check_failure(export(lab, "unfit", f"--image=127.0.0.1:1/without:{tool}", check=False), reason)
    check_failure(export(lab, "unfit", "--image=127.0.0.1:1/none", timeout="5s", check=False), "cannot use its image")
    check_claim(lab)


def test_busybox_under_a_quota_copies_the_content(t: Harness) -> None:
    lab, image = t.cluster, f"--image={pod_lab.IMAGE}"
    lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE)
    lab.kubectl("-n", NAMESPACE, "create", "quota", "small", "--hard=requests.cpu=1,limits.memory=1Gi")
    lab.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=baseline")
    (claim_folder(lab) / "program").unlink()
    with ExecProxy(lab, cut):
        assert "no GNU tar" in export(lab, "busybox", image).err
    delete_claim(lab)
    check_failure(import_(lab, "whole", image, check=False), "GNU tar")
    delete_claim(lab)
    import_(lab, "busybox", image)

    def without_times(files: dict) -> dict:
        return {name: facts[:3] + facts[4:] for name, (facts, _) in files.items() if name not in ("program", "link")}
    found, expected = without_times(describe(claim_folder(lab))), without_times(lab.files)
    assert found == expected, found.items() ^ expected.items()
    assert os.readlink(claim_folder(lab) / "link") == "/etc/tripod"  # busybox does not set its owner.
