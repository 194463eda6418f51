"""Passphrase files that restic reads differently, and the login for SMB. tests/qemu/boards_smb.py mounts a share."""

import claim_folders
from harness import peer, run
from managed_lab import Place

PLACE, CLUSTER = Place(1, ("restic",)), False
WIDE = "two words\n".encode("utf-16-le")


def adopted(t):
    lab = t.cluster
    if not lab.home.exists():
        claim_folders.install_restic(lab)
        lab.insert_blank(1)
        lab.wait_discovered(1)
        lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes")
    return lab


def test_a_new_passphrase_is_checked_when_it_is_set(t):
    lab, file = adopted(t), t.folder / "passphrase"
    change = ("config", "set", "--dry-run", f"backup.passphrase-file=@{file}")
    file.write_bytes(WIDE)
    lab.refused("zero byte", *change, "backup.target=restic:/srv")
    assert "zero byte" in lab.tripod(*change, "backup.target=restic:/srv", "--force").err
    assert "zero byte" not in lab.tripod(*change, "backup.target=/srv").err  # a backup file uses all of it
    file.write_text("two words\nfor the NAS\n")
    assert "several lines" in lab.tripod(*change, "backup.target=restic:/srv").err


def test_a_passphrase_with_a_zero_byte_opens_its_old_repository_but_makes_no_new_one(t):
    machine = adopted(t).boards[0]
    (machine.root / "wide").write_bytes(WIDE)
    for name in ("srv", "tmp"):
        (machine.root / name).mkdir(exist_ok=True)
    job = machine.backup_job("target = restic:/srv\npassphrase-file = /wide")
    job[1:1] = ["--mount", "--mount-proc"]
    refused = run(job, env={"PATH": "/bin"}, check=False)
    assert refused.code == 1 and "zero byte" in refused.err and not list((machine.root / "srv").iterdir()), refused
    run([peer("restic"), "--no-cache", "-r", machine.root / "srv", "init"], env={"RESTIC_PASSWORD": "t"})
    assert "zero byte" in run(job, env={"PATH": "/bin"}).err
    assert list((machine.root / "srv/snapshots").iterdir())


def test_mistakes_about_smb_are_refused_before_a_server_is_asked(t):
    lab, wrong, right = adopted(t), t.write("wrong", "me:secret\n"), t.write("right", "username=me\npassword=secret\n")
    url = f"smb://{lab.subnet}.1/backups"
    lab.tripod("config", "set", "--dry-run", f"backup.target={url}", f"backup.smb-credentials-file=@{right}")
    lab.refused("line 1: expected username=", "config", "set", f"backup.target={url}", f"backup.smb-credentials-file=@{wrong}")
    lab.refused("line 1: expected username=", "backup", "list", url, "--smb-credentials-file", wrong)
    lab.refused("only for a target that begins with smb://", "backup", "list", t.folder, "--smb-credentials-file", right)
    for words in (("backup", "list", url), ("config", "set", f"backup.target={url}")):
        assert "hidden" not in lab.refused("without a user or password", *(each.replace("//", "//me:hidden@") for each in words)).err
    without_root = run(["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin", lab.binary, "backup", "list", url], check=False)
    assert "needs root" in without_root.err and "name /FOLDER" in without_root.err, without_root
