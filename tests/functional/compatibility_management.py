"""The backups and the management state of earlier releases open whole (tests/compat/management)."""

import base64
import contextlib
import json
import shutil
import ssl

import released_board
from harness import Api
from managed_lab import Place
from volumes_mock import Mock

PLACE, CLUSTER, LONG = Place(), False, True


def check_restores(t, name, *passphrase):
    lab = t.cluster
    for folder, expected in released_board.lab_recordings(t, "management"):
        shutil.rmtree(lab.home, ignore_errors=True)
        lab.insert_blank(1, 2, 3)
        lab.wait_discovered(3)
        # These machines have no DRBD, so the volume goes to a mock afterwards.
        lab.tripod("restore", folder / name, "--dir", lab.home, "--no-volumes", "--yes", *passphrase)
        lab.written = dict(expected["secrets"])
        assert lab.written
        lab.check_data()
        for file, content in expected.get("localCA", {}).items():
            assert (lab.pki / file).read_text() == (lab.boards[0].data / "pki" / file).read_text() == content, file
        for file in t.issue("admin", "/O=system:masters/CN=admin"):  # the mock's; a restored folder has only admin.conf
            shutil.copy(file, lab.pki)
        with t.cleanups:
            mock = Mock(t)
            mock.add("pvc-2", "shop/db", {})
            mock.tripod("volume", "restore", "shop/db", folder / name, "--yes", *passphrase)
            assert mock.images["pvc-2"] == released_board.VOLUME_BLOCKS


def test_a_backup_without_a_passphrase_is_restored(t):
    check_restores(t, "plain.backup")


def test_a_backup_with_a_passphrase_is_restored(t):
    check_restores(t, "encrypted.backup", "--passphrase-file", t.write("passphrase", released_board.PASSPHRASE))


def test_the_management_state_opens_and_its_open_change_is_rolled_back(t):
    lab, board = t.cluster, t.cluster.boards[0]
    for folder, expected in released_board.lab_recordings(t, "management"):
        for each in lab.boards:
            each.wipe()
        shutil.copytree(folder / "machine", board.root, dirs_exist_ok=True)
        assert board.settings.read_text() != expected["settings"]
        journal, saved_log = json.loads((board.data / "board/change.json").read_text()), (board.data / "log/tripod.log").read_text()
        board.start()
        # The board's recorded certificate expires, so the client verifies none.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        lab.pki = board.data / "pki"
        t.cleanups.callback(setattr, lab, "pki", lab.home / "pki")
        context.load_cert_chain(*t.issue("admin", "/O=system:masters/CN=admin"))
        with contextlib.closing(Api(context, lab.address(1), 6445)) as api:
            status = lab.until("the board answers", lambda: api.must("GET", "/v1/status"))
            last_backup = {"claims": json.loads((board.data / "board/last-backup.json").read_text()).get("claims", [])} | expected["lastBackup"]
            last_backup["claims"] = [{"apart": False} | each for each in last_backup["claims"]]
            assert (status["name"], status["claimed"], status["lastBackup"]) == ("board-1", True, last_backup), status
            assert status["lastChange"]["id"] == journal["id"] and "rolled back" in status["lastChange"]["failure"], status
            assert base64.b64decode(api.must("GET", "/v1/profile")["settings"]).decode() == expected["settings"]
            assert api.must("GET", "/v1/logs?source=changes")["text"].startswith(expected["changes"])
            lab.until("the last start's log is shown", lambda: saved_log in api.must("GET", "/v1/logs?source=previous")["text"])
