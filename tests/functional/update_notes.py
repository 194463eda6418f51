"""The upgrade notes that `tripod update` and the console name before a card changes. A mock answers for the card's slots.
The tests build on each other."""

import hashlib
import json
import lzma
import re
import struct

import image_command
import project
from compatibility_update import BUILD, CARD, serve_card
from console_client import Console, check_words
from managed_lab import Place
from release_channel import Channel
from released_board import RECORDINGS

PLACE, CLUSTER = Place(1), False
MAJOR, MINOR, _ = map(int, project.version().split("."))
NEXT = f"{MAJOR}.{MINOR + 1}.0"
NO_NOTE = "No upgrade note concerns this cluster."
NEXT_NOTES = f"""# tripod upgrade notes
- {{version: {NEXT}, id: a, title: Old maps, change: They end., remedy: Rename them.,
   check: {{lists: [/api/v1/configmaps], match: "object.metadata.name == 'old'"}}}}
- {{version: {NEXT}, id: b, title: Nobody, check: {{lists: [boards, /apis/absent.example/v1/things], match: "object.role == 'worker'"}}}}
- {{version: {NEXT}, id: c, title: New kinds of checks, remedy: See for yourself., check: {{lists: [boards], match: 'false', probe: tls}}}}
...
"""
NAMED = f"Upgrade note of {NEXT}: Old maps\n  They end.\n  Found: ConfigMap default/old.\n  -> Rename them.\n"


def slot_with(notes):
    return (bytes(1024) + notes.encode()).ljust(64 << 10, b"\0")


def pack(t, version, notes="", file=None):
    file = file or t.folder / "new.update"
    (t.folder / "slot").write_bytes(slot_with(notes))
    t.cluster.tripod("update-file", "pack", "--board=qemu-q35", f"--build={BUILD}", f"--version={version}", "--image", t.folder / "slot",
                     "--key", t.cluster.pki / "update.key", "--output", file)
    return file


def write_release(folder, notes):
    slot, name = slot_with(notes), f"tripod-{NEXT}-qemu-q35"
    card = (bytes(470) + struct.pack("<II", 1, len(slot) // 512)).ljust(510, b"\0") + b"\x55\xaa" + slot
    manifest = f"# tripod image for qemu-q35; SOURCE_DATE_EPOCH={BUILD}\n# image sha256 {hashlib.sha256(card).hexdigest()}\n"
    files = {f"{name}.img.xz": lzma.compress(card), f"{name}.manifest": manifest.encode()}
    files["SHA256SUMS"] = "".join(f"{hashlib.sha256(data).hexdigest()}  {file}\n" for file, data in files.items()).encode()
    for file, data in files.items():
        (folder / file).write_bytes(data)
    return folder / f"{name}.img.xz"


def dry_run(t, *words, with_machine=False):
    """Only the machine has a management API, which tells the boards' settings."""
    boards = f"{CARD},{t.cluster.address(1)}" if with_machine else CARD
    return t.cluster.tripod("update", *words, "--dry-run", "--boards", boards).out


def create(lab, api_version, kind, name, spec):
    lab.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}))


def test_the_built_in_notes_name_what_they_concern(t):
    lab, card = t.cluster, serve_card(t, version="0.3.0", build=1)
    create(lab, "networking.k8s.io/v1", "NetworkPolicy", "web", {"podSelector": {}, "egress": [{"ports": [{"port": 443}]}]})
    create(lab, "networking.k8s.io/v1", "NetworkPolicy", "mail", {"podSelector": {}, "egress": [{"ports": [{"port": 25}]}]})
    out = dry_run(t, pack(t, "0.4.0"), with_machine=True)
    assert "0.4.0: NetworkPolicies that must block the API" in out and "Found: NetworkPolicy default/web.\n" in out, out
    assert "(unchecked): Debian machines with a firewall" in out and "Found: Board board-1.\n" in out, out
    assert "(unchecked): Malformed images" in out and out.endswith("Nothing was changed.\n"), out
    assert not re.search("hostnameOverride|finished pods|PersistentVolume|check fails|does not list|of 0.3.0", out), out
    card.status["version"] = "0.4.0"
    assert dry_run(t, pack(t, "0.5.0", image_command.UPGRADE_NOTES.read_text())).startswith(NO_NOTE)
    assert card.methods == {"GET"}


def test_the_table_names_lists_that_exist_and_words_that_suit_the_page(t):
    rows = re.sub(r"(?m)^#.*", "", image_command.UPGRADE_NOTES.read_text())
    paths = set(re.findall(r"/apis?/[\w./]+", rows))
    assert "/api/v1/pods" in paths
    for path in paths:
        assert "items" in t.cluster.kubectl("get", "--raw", path).json(), path
    check_words(re.sub(r"(?m)^    match: .*(\n      .*)*", "", rows))


def test_a_later_release_brings_its_notes_in_each_form(t):
    lab, card = t.cluster, serve_card(t, NEXT, version=project.version(), build=1)
    lab.kubectl("create", "configmap", "old")
    channel = t.cleanups.enter_context(Channel(t.folder, CARD).serving())
    image = write_release(channel.folder, NEXT_NOTES)
    channel.publish(version=NEXT, build=BUILD)
    url = [channel.url, "--key", t.write("release.pub", channel.public_key.decode())]
    for source in ([pack(t, NEXT, NEXT_NOTES)], [image], [channel.folder], url):
        out = dry_run(t, *source, with_machine=True)
        assert NAMED in out and "(unchecked): New kinds of checks" in out and "Nobody" not in out, out
    assert card.methods == {"GET"}
    done = lab.tripod("update", *url, "--boards", CARD)
    assert NAMED in done.err and f"run tripod {NEXT}" in done.out and "PUT" in card.methods, done
    assert dry_run(t, image).startswith(NO_NOTE)
    card.status["version"] = project.version()
    image.write_bytes(image.read_bytes()[:-9])
    for source in (image, pack(t, NEXT)):
        assert "(unchecked): All clusters\n  The release's notes cannot be read" in dry_run(t, source)
    assert dry_run(t, image).startswith("Mend this before you update:\n")


def test_a_dry_run_gives_no_all_clear_for_an_update_that_would_be_refused(t):
    card, notes = serve_card(t, version=project.version(), build=1), image_command.UPGRADE_NOTES.read_text()

    def obstacles(*words):
        out = t.cluster.tripod("update", *words, "--dry-run").out
        assert out.startswith("Mend this before you update:\n") and NO_NOTE not in out, out
        return out.partition("\n\n")[0]
    too_new = pack(t, f"{MAJOR}.{MINOR + 2}.0", notes)
    assert f"update all boards to {NEXT} first" in obstacles(too_new, "--boards", CARD)
    assert f"board-1: the update file is tripod {MAJOR}.{MINOR + 2}.0" in obstacles(too_new)
    assert f"{CARD}:1 does not answer" in obstacles(pack(t, NEXT, notes), "--boards", f"{CARD},{CARD}:1")
    card.status["board"] = "raspberry-pi-4"
    assert "no image for a raspberry-pi-4" in obstacles(pack(t, NEXT, notes), "--boards", CARD)
    assert card.methods == {"GET"}


def interrupted_update(t, password, notes):
    """The console updates only the boards that the cluster publishes, unless an interrupted job has named the mock."""
    lab, folder = t.cluster, t.cluster.boards[0].data / "board/console"
    files = json.loads((RECORDINGS / "cards/487be1ee.json").read_text())["console"] | {"job/checkpoint.json": json.dumps({"servers": CARD})}
    lab.cut_power(1)
    (folder / "job/files").mkdir(parents=True)
    for name, text in files.items():
        (folder / name).write_text(text)
    pack(t, NEXT, notes, folder / "job/files/next.update")
    lab.power_on(1)
    console = lab.until("the console answers", lambda: Console(lab, lab.address(1)).log_in(password))
    resuming = console.wait()["question"]
    console.post("job/answer", question=resuming, yes=True)
    return console, console.wait(resuming)


def test_the_console_asks_before_a_card_changes(t):
    lab, card = t.cluster, serve_card(t, NEXT, version=project.version(), build=1)
    password = lab.tripod("console", "enable", "-o=json").json()["password"]
    for yes in (False, True):
        console, job = interrupted_update(t, password, NEXT_NOTES)
        assert job["question"] and NAMED in job["lines"][-1] and "PUT" not in card.methods, job
        job = console.finish("succeeded" if yes else "failed", yes)
        assert ("PUT" in card.methods) == yes, job
    assert [(each["id"], each["found"], len(each["unchecked"])) for each in job["result"]["upgradeNotes"]] == [
        ("a", ["ConfigMap default/old"], 0), ("c", [], 1)], job
    card.status["version"] = project.version()
    _, job = interrupted_update(t, password, image_command.UPGRADE_NOTES.read_text())
    assert job["outcome"] == "succeeded" and NO_NOTE in job["lines"] and job["result"]["upgradeNotes"] == [], job


def test_notes_are_unchecked_while_the_cluster_does_not_answer(t):
    serve_card(t, version=project.version(), build=1)
    t.cluster.cut_power(1)
    out = dry_run(t, pack(t, NEXT, NEXT_NOTES))
    assert "(unchecked): Old maps" in out and "The API does not list configmaps" in out and "(unchecked): Nobody" in out, out
