"""Three cards take a rebuild of their commit from a channel that `tools/release --sign` has made. The tests build on each other."""

import dataclasses
import json
import os
import shutil
from unittest import mock

import debian_archive
import generic_cards
import image_command
import least_versions
import project
import release_index
import volume_lab
from emulated_boards import SEGMENT
from harness import ROOT, run
from release_channel import PORT, Channel

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
SETTINGS = {("update", "channel"): f"http://{SEGMENT}1:{PORT}/latest", ("update", "check-interval"): "3s"}
OPTIONS = dataclasses.replace(volume_lab.options(), overrides=volume_lab.options().overrides | SETTINGS)


class OldCards(volume_lab.Lab):
    def prepare_cards(self):
        with mock.patch.dict(os.environ, SOURCE_DATE_EPOCH=str(image_command.epoch_of_build() - 200 * 86400)):
            generic_cards.insert(self.cluster, self.cluster.channel.public_key)

    def status(self):
        return self.tripod("status", "-o=json", check=False).json()

    def problems(self):
        return {each["id"]: each for each in self.status()["problems"]}

    def refuses(self, reason):
        done = self.tripod("update", self.cluster.channel.url, check=False)
        assert done.code == 1 and reason in done.err and "sending" not in done.out, done


def serve(t):
    return volume_lab.lab_of(t, OldCards), t.cleanups.enter_context(t.cluster.channel.serving())


def test_no_package_of_a_release_is_behind_the_security_suite(t):
    channel = t.cluster.channel = Channel(t.folder, f"{SEGMENT}1")
    run([ROOT / "tools/release", "--board", "qemu-q35", "--sign", channel.key, "-o", channel.folder], timeout=1500)
    ours = json.loads(next(channel.folder.glob("*-qemu-q35.sbom.cdx.json")).read_text())["components"]
    with debian_archive.apt_of("amd64", "trixie-security") as apt:
        records = [debian_archive.fields_of(each) for each in apt.run("apt-cache", "dumpavail").strip().split("\n\n")]
    fixed = {tuple(debian_archive.source_of(each).split()) for each in records}  # by source, because a kernel's name has its version
    compared = set()
    for component in (each for each in ours if each["type"] == "library"):
        source = {each["name"].rpartition(":Src")[2]: each["value"] for each in component["properties"]}
        version = f"{source.get('Epoch', 0)}:{source['Version']}-{source.get('Release', 0)}"
        for name, least in fixed:
            if name == source["Name"]:
                assert least_versions.is_at_least(version, least), (component, least)
                compared.add(name)
    assert "linux" in compared
    print(f"         {len(ours)} components; the security suite has {', '.join(sorted(compared))}")


def test_the_cards_tell_of_it_and_download_nothing(t):
    lab, channel = serve(t)
    assert lab.until("the notice", lambda: lab.problems().get("UpdateAvailable"))["fix"] == f"tripod update {channel.url}"
    assert "BuildOld" in lab.problems() and not any(path.endswith(".xz") for path in channel.asked)


def test_an_altered_an_older_and_an_expired_index_are_refused(t):
    lab, channel = serve(t)
    for reason in channel.spoiled():
        lab.refuses(reason)
        lab.until(reason, lambda reason=reason: reason in lab.problems().get("ChannelUnusable", {}).get("message", ""))


def test_an_altered_image_is_refused(t):
    lab, channel = serve(t)
    image, = channel.folder.glob("*.img.xz")
    good = image.read_bytes()
    t.cleanups.callback(image.write_bytes, good)
    for content, reason in ((good[:-1] + b"!", "not the file that was signed"), (good + bytes(4), "larger than")):
        image.write_bytes(content)
        lab.refuses(reason)
    assert lab.tripod("update", "status").out.count("in slot a") == 3


def test_the_remedy_updates_all_cards(t):
    lab, channel = serve(t)
    assert lab.tripod("update", channel.url).out.count("healthy, keeps it") == 3
    assert lab.tripod("update", "status").out.count("in slot b") == 3
    lab.until("the problems end", lambda: not {"BuildOld", "UpdateAvailable", "ChannelUnusable"} & set(lab.problems()))
    assert "nothing was sent" in lab.tripod("update", channel.url).out


def test_a_current_index_of_an_older_build_is_refused(t):
    lab, channel = serve(t)
    channel.publish(sequence=channel.fields.sequence + 86400, build=1)
    lab.refuses("that release is older")


def test_cards_that_are_far_behind_get_the_next_minor_version_from_its_own_folder(t):
    lab, channel = serve(t)
    major, minor, _ = release_index.numbers_of(project.version())
    first, last, image = f"{major}.{minor + 1}.2", f"{major}.{minor + 2}.0", next(channel.folder.glob("*.img.xz"))
    (channel.folder / "earlier").mkdir()
    shutil.copy(image, channel.folder / f"earlier/tripod-{first}-qemu-q35.img.xz")
    for digest, is_genuine in ((release_index.digest_of(image), True), ("0" * 64, False)):
        channel.publish(sequence=channel.fields.sequence + 86400, version=last, lines=[
            f"earlier {first} 5 http://{SEGMENT}1:{PORT}/earlier", f"earlier-image {first} qemu-q35 {image.stat().st_size} {digest}"])
        done = lab.tripod("update", channel.url, "--dry-run")
        assert f"tripod {first} (build 5) comes first" in done.out + done.err and f"/earlier/tripod-{first}-qemu-q35.img.xz" in channel.asked, done
        assert ("Mend this" not in done.out) == is_genuine, done
    lab.refuses("not the file that was signed")
