"""The commands for replicated volumes, against real boards and a mock of /tripod/v1/volumes."""

import random
import re

import s3_mock
from harness import ROOT, run
from managed_lab import Place
from volumes_mock import BLOCK, MIB, SIZE, Mock

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480


def image(seed, blocks):
    """offset -> a block that is not zeros"""
    source = random.Random(seed)
    return {offset: source.randbytes(BLOCK) for offset in (*range(BLOCK, blocks * BLOCK, BLOCK), SIZE - 3 * MIB)}


def test_status_and_promote(t):
    mock = Mock(t)
    assert t.cluster.tripod("volume", "list", "-o=json").json() == {"volumes": []}
    mock.add("pvc-1", "shop/db", {})
    assert re.search(r"shop/db +5.4 GB +Healthy +no +board-1 +board-2 +-\n", mock.tripod("volume", "list").out)
    mock.refused("is Healthy", "volume", "promote", "shop/db", "--yes")
    mock.refused("expected NAMESPACE/CLAIM", "volume", "promote", "db")
    mock.set("pvc-1", "Unavailable", "board-1", "board-3")
    status = mock.tripod("status", check=False)
    assert status.code == 1 and "board-3 (stale)" in status.out and "tripod volume promote shop/db" in status.out, status
    mock.refused("nothing was changed", "volume", "promote", "shop/db")
    mock.tripod("volume", "promote", "shop/db", stdin="yes\n")
    assert mock.tripod("status", "-o=json").json()["volumes"][0]["copies"][0]["board"] == "board-3"


def test_the_only_copy_is_not_taken_away(t):
    mock, board = Mock(t), t.cluster.boards[2]
    mock.add("pvc-1", "shop/db", {})
    mock.set("pvc-1", "Degraded", "board-3", "board-2")
    message = "board-3 has the only current copy of shop/db"
    for words in (["shutdown"], ["board", "reset"], ["board", "replace"]):
        mock.refused(message, *words, "board-3", "--yes", "--timeout=5s")
    mock.refused(message, "board", "remove", "board-3")
    mock.refused("nothing was changed", "board", "reset", "board-3", "--force")
    (board.data / "replicated").mkdir()
    for path in ("replicated", "log/../replicated"):
        mock.refused(path, "disk", "remove", "board-3", path, "--yes")
    (board.data / "replicated").rmdir()
    with mock.inside(t.cluster.background, "reboot", "board-3") as reboot:
        reboot.wait_for_line("it waits", lambda line: "waiting for a second current copy" in line, 60)
        assert board.pid()
        mock.set("pvc-1", "Healthy", "board-3", "board-2")
        board.wait_gone(120)
        board.start()
        reboot.wait_for_line("its end", lambda line: line == "rebooted board-3", 120)


def test_a_volume_goes_into_a_new_claim(t):
    mock, file, content = Mock(t), t.folder / "one.backup", image(1, 9)
    mock.add("pvc-1", "shop/db", content)
    mock.faults = [("snapshot$", (409, {})), ("/7/0", (503, {})), (f"/7/{MIB}", (0, b""))]
    assert mock.tripod("backup", file, "-o=json").json()["volumes"] == ["shop/db"] and not mock.open and not mock.faults
    assert mock.tripod("backup", t.folder / "none.backup", "--no-volumes", "-o=json").json()["volumes"] == []
    recipe = re.search(r"```sh\n(tar -xf .*?)```", (ROOT / "docs/how-to/backup.md").read_text(), re.DOTALL)[1]
    run(["sh", "-ec", f"cd {t.folder}\n" + recipe.replace("lab.backup", file.name).replace("NAME", "pvc-1").replace("SIZE", str(SIZE))])
    with open(t.folder / "volume.img", "rb") as unpacked:
        assert all(unpacked.seek(offset) and unpacked.read(BLOCK) == data for offset, data in content.items())
    (t.folder / "volume.img").unlink()

    mock.listed.clear()
    restore = ("volume", "restore", "shop/db", file)
    for change, message in (({"mounted": True}, "is mounted"), ({"sizeBytes": MIB}, "storage request"), ({}, "nothing was changed")):
        mock.add("pvc-2", "shop/db", {})
        mock.listed["pvc-2"] |= change
        mock.refused(message, *restore)
    mock.faults = [(f"PUT .*/{MIB}", (500, {"message": "I/O error"}))]
    mock.refused("board-1: I/O error", *restore, "--yes")
    assert not mock.images["pvc-2"] and not mock.open
    mock.faults = [("board-1 POST", (507, {})), (f"board-2 PUT .*/{MIB}", (507, {})), ("board-3 PUT", (0, b""))]
    assert mock.tripod(*restore, "--yes", "-o=json").json()["board"] == "board-3"
    assert mock.images["pvc-2"] == content and not mock.open

    whole, mock.faults = file.read_bytes(), [(f"/7/{MIB}", (200, MIB.to_bytes(8, "big")))]
    done = mock.tripod("backup", file, "--yes", check=False)
    assert done.code == 1 and "one.backup.incomplete" in done.out and "invalid data" in done.out and file.read_bytes() == whole, done
    assert "the last backup lacks shop/db" in mock.tripod("status", check=False).out
    mock.tripod("backup", file, "--yes")


def test_scheduled_backups(t):
    mock, root, content = Mock(t), t.cluster.boards[0].root, image(2, 50)
    mock.add("pvc-1", "shop/cache", image(3, 6))
    mock.add("pvc-2", "shop/db", content)
    s3 = mock.serve("127.0.0.1", 9000, s3_mock.Handler, store=s3_mock.Store("range-as-200")).store
    s3.faults = {("PUT", "partNumber", "uploadId"): 403}
    (root / "key").write_text("aws_access_key_id = key\naws_secret_access_key = secret\n")
    settings = "target = s3://bucket/lab\ns3-endpoint = http://127.0.0.1:9000\ns3-credentials-file = /key"
    done = mock.backup_job(settings)
    assert done.code == 1 and "403 Planted" in done.err and not s3.uploads and not s3.objects and not mock.open, done
    s3.faults = {("PUT", "partNumber", "uploadId"): 503, ("POST", "uploadId"): 200}
    assert (done := mock.backup_job(settings)).code == 0 and not s3.faults, done
    [complete] = s3.objects
    s3.uploads[complete] = {}  # as a job that was killed leaves it
    mock.faults = [(f"pvc-1/snapshot/7/{MIB}", (500, {"message": "I/O error"}))]
    assert (done := mock.backup_job(settings)).code == 1 and "lacks shop/cache (board-1: I/O error)" in done.err, done
    kept, incomplete, note = sorted(s3.objects)
    assert kept == complete and note == incomplete + ".missing" and not s3.uploads
    mock.images["pvc-2"] = {}
    target = ("s3://bucket/lab", "--s3-endpoint=http://127.0.0.1:9000", "--s3-credentials-file", root / "key", "--yes")
    mock.refused("its newest backup is incomplete", "volume", "restore", "shop/db", *target)
    target += ("--backup", incomplete.removeprefix("lab/"))
    mock.refused("could not be read when the backup was made", "volume", "restore", "shop/cache", *target)
    mock.tripod("volume", "restore", "shop/cache", *target, "--backup", complete.removeprefix("lab/"))
    assert "is incomplete" in mock.tripod("volume", "restore", "shop/db", *target).err
    assert mock.images["pvc-2"] == content
    (root / "backups").mkdir()
    for volumes in ("true", "false"):
        assert (done := mock.backup_job(f"target = /backups\nvolumes = {volumes}")).code == 0, done
        assert [each.stat().st_size > 10 * MIB for each in (root / "backups").iterdir()] == [volumes == "true"]


def test_a_restore_imports_the_lost_volumes(t):
    mock, lab, file = Mock(t), t.cluster, t.folder / "lab.backup"
    for number, claim in enumerate(("blog/db", "shop/db", "shop/files", "wiki/db")):
        mock.add(f"pvc-{number}", claim, image(number, 6))
    passphrase = ("--passphrase-file", t.write("words", "a b"))
    mock.tripod("backup", file, *passphrase)
    restore, whole = ("restore", file, "--dir", lab.home, *passphrase, "--yes"), file.read_bytes()
    file.write_bytes(whole[:-MIB])
    mock.refused("truncated; the rest can be restored", *restore)
    mock.tripod(*restore, "--no-volumes", "--keys-only")
    assert not list(lab.boards[0].data.glob("etcd-replaced-*/raft.db"))
    file.write_bytes(whole)

    copy = lab.boards[0].data / "replicated/pvc-0"
    copy.parent.mkdir()
    copy.write_text("newer")
    expected, mock.images = mock.images | {"pvc-0": "newer"}, {"pvc-0": "newer"}
    for name in ("pvc-1", "pvc-2", "pvc-3"):
        mock.set(name, "Lost")
    recovering = {"supported": True, "volumes": [each | {"state": "Recovering"} for each in mock.listed.values()]}
    mock.faults = [("GET $", (200, recovering))] * 9 + [("import$", (503, {}))]
    outcomes = [each["outcome"] for each in mock.tripod(*restore, "-o=json").json()["volumes"]]
    assert outcomes == ["kept", "restored", "restored", "restored"] and mock.images == expected and copy.exists(), outcomes
    assert [each["copies"][0]["board"] for each in mock.listed.values()] == ["board-1", "board-2", "board-2", "board-3"]
    lab.check_data()
