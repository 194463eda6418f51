"""Updates that involve an earlier release: its console has begun one, or its card is too old for this one. A mock answers for the card's
slots; tests/qemu/boards_skew.py has real ones."""

import http.server
import json
import ssl
import threading

import project
from console_client import Console
from harness import run
from managed_lab import Place
from netlab import ip
from released_board import RECORDINGS
from volumes_mock import Handler

PLACE, CLUSTER = Place(1), False
SUBNET, BUILD = "10.77.0", 1_800_000_000
CARD = f"{SUBNET}.11"  # as in tests/compat/cards


class Card(Handler):
    def answer(self, _body):
        self.server.methods.add(self.command)
        if self.command == "PUT":
            update = {"version": self.server.next_version, "build": BUILD}
            self.server.status |= update | {"update": update | {"phase": "kept"}}
            return 200, {}
        return {"/tripod/v1/board": (200, self.server.status), "/tripod/v1/update/check": (200, {})}.get(self.path, (404, {}))


def serve_card(t, next_version=project.version(), **status):
    lab = t.cluster
    if not lab.home.exists():
        lab.change_subnet(SUBNET)
        ip("address", "add", f"{CARD}/24", "dev", lab.network.tag)
        lab.insert_blank(1)
        lab.wait_discovered(1)
        lab.tripod("adopt", "--dir", lab.home, "--names", CARD, "--no-pods", "--yes")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*(lab.boards[0].data / f"pki/board-1/apiserver.{half}" for half in ("crt", "key")))
    card = t.cleanups.enter_context(http.server.ThreadingHTTPServer((CARD, 6444), Card))
    card.socket = tls.wrap_socket(card.socket, server_side=True, do_handshake_on_connect=False)
    card.methods, card.status = set(), {"name": "board-1", "board": "qemu-q35", "slot": "a", "ready": True, **status}
    card.next_version = next_version
    threading.Thread(target=card.serve_forever, args=(0.05,), daemon=True).start()
    t.cleanups.callback(card.shutdown)
    return card


def pack(t, file):
    run([t.cluster.binary, "update-file", "pack", "--board", "qemu-q35", "--build", BUILD, "--image", t.write("slot", "x" * 4096),
         "--key", t.cluster.pki / "update.key", "--output", file])
    return file


def test_a_card_of_0_2_0_is_told_to_go_through_0_3_0(t):
    card = serve_card(t, version="0.2.0", build=1798586573)
    t.cluster.refused("update all boards to 0.3.0 first", "update", pack(t, t.folder / "new.update"), "--boards", CARD)
    assert card.methods == {"GET"}


def resume(t, files, outcome):
    """Starts the board with those files of the console, and returns the job when it has ended."""
    lab, folder = t.cluster, t.cluster.boards[0].data / "board/console"
    password = lab.tripod("console", "enable", "-o=json").json()["password"]
    lab.cut_power(1)
    (folder / "job/files").mkdir(parents=True)
    for name, text in files.items():
        (folder / name).write_text(text)
    pack(t, folder / "job/files/next.update")
    lab.power_on(1)
    job = lab.until("the console answers", lambda: Console(lab, lab.address(1)).log_in(password)).finish(outcome)
    recorded = json.loads(files["job.json"])
    assert job["id"] == recorded["id"] and job["lines"][:len(recorded["lines"])] == recorded["lines"], job
    return job


def test_the_update_job_of_a_release_is_finished_without_sending_it_again(t):
    update = {"version": project.version(), "build": BUILD}
    card, recordings = serve_card(t, **update), sorted((RECORDINGS / "cards").glob("*.json"))
    assert recordings
    for recording in recordings:
        files = json.loads(recording.read_text())["console"]
        card.status["update"] = update | {"phase": "kept"}
        assert "board-1: healthy, keeps it" in (job := resume(t, files, "succeeded"))["lines"], job
        card.status["update"] = update | {"phase": "failed", "reason": "its server ended"}
        assert "board-1 went back" in (job := resume(t, files, "failed"))["message"], job
    assert "PUT" not in card.methods


def test_the_update_job_of_a_release_shows_its_remaining_steps(t):
    serve_card(t, version=project.version(), build=BUILD - 1)
    job = resume(t, json.loads(max((RECORDINGS / "cards").glob("*.json")).read_text())["console"], "succeeded")
    size = pack(t, t.folder / "same.update").stat().st_size
    sending, restarting = job["steps"][-2:]
    assert (sending["title"], restarting["title"]) == ("Sending the update to board-1 (1 of 1)", "Restarting board-1 (1 of 1)"), job
    # The lengths of two signatures may differ.
    assert sending["unit"] == "bytes" and sending["done"] == sending["total"] and abs(sending["total"] - size) < 16, job
    assert (job["command"], job["stepCount"], job["message"]) == ("update", len(job["steps"]), "The update is installed."), job
