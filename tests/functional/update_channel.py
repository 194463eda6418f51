"""What a machine and the command make of an update channel. tests/qemu/boards_channel.py installs from one. The tests build on each other."""

import ssl
import time

from harness import run, wait_for
from managed_lab import Place
from release_channel import Channel

import project
import release_index

PLACE, CLUSTER = Place(1), False
CHECKS = ("BuildOld", "UpdateAvailable", "ChannelUnusable")


def serve(t):
    lab = t.cluster
    if not lab.home.exists():
        lab.channel, lab.shipped = Channel(t.folder, f"{lab.subnet}.1"), lab.boards[0].root / "usr/share/tripod"
        lab.channel.publish()
        lab.shipped.mkdir(parents=True)
        (lab.shipped / "build.ini").write_text(f"[build]\nepoch = {int(time.time()) - 190 * 86400}\n")
        lab.insert_blank(1)
        lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes", "--with", lab.wait_discovered(1)[0]["address"])
    return lab, t.cleanups.enter_context(lab.channel.serving())


def problems(lab):
    return {each["id"]: each for each in lab.status()["problems"] if each["id"] in CHECKS}


def wait_unusable(lab, reason):
    wait_for(reason, lambda: reason in problems(lab).get("ChannelUnusable", {}).get("message", ""), 60, 0.3)


def restart(lab):
    lab.cut_power(1)
    lab.power_on(1)
    lab.wait_healthy()


def test_an_old_build_is_a_warning_and_no_server_is_asked(t):
    lab, channel = serve(t)
    assert {name: each["severity"] for name, each in problems(lab).items()} == {"BuildOld": "warning"} and not channel.asked


def test_what_cannot_work_is_refused(t):
    lab, channel = serve(t)
    for url in ("ftp://nas/a", "http://a:b@nas", f"{channel.url}?a=b", f"{channel.url}/tripod-0.5.0-qemu-q35.img.xz"):
        lab.refused("the URL of a release's folder", "config", "set", f"update.channel={url}")
        lab.refused("the URL of a release's folder", "update", url)
    lab.refused("expected a public key", "config", "set", f"update.key-file=@{channel.key}")
    lab.refused("expected a public key", "update", channel.url, "--key", channel.key)
    for hosts in ("192.168.1.*", "a.home;b.home", "a.home b.home"):
        lab.refused("a list with commas", "config", "set", f"outgoing.no-proxy={hosts}")
    lab.refused("--key: no board has named a release key", "update", channel.url)
    lab.refused("only for an update from a URL", "update", channel.folder, "--key", channel.key)


def test_a_newer_release_is_a_notice(t):
    lab, channel = serve(t)
    lab.tripod("config", "set", f"update.channel={channel.url}/", "update.check-interval=1s")
    wait_unusable(lab, "no release key")
    (lab.shipped / "release.pub").write_bytes(channel.public_key)
    notice = lab.until("the notice", lambda: problems(lab).get("UpdateAvailable"))
    assert notice["severity"] == "notice" and channel.url in notice["fix"] and "ChannelUnusable" not in problems(lab)
    assert "valid signature" in lab.refused("another operating system", "update", f"{channel.url}/{release_index.INDEX}").err


def test_forgeries_and_replays_are_refused(t):
    lab, channel = serve(t)
    for reason in channel.spoiled():
        if "older" in reason:
            restart(lab)
        lab.refused(reason, "update", channel.url)
        wait_unusable(lab, reason)
        remedies = str(problems(lab)["ChannelUnusable"])
        assert ("update.key-file" in remedies) == (reason in ("has been altered", "not signed by the release key")), remedies
        assert ("renew the index" in remedies) == ("older" in reason or "expired" in reason), remedies


def test_a_cluster_that_is_far_behind_is_told_which_release_comes_first(t):
    lab, channel = serve(t)
    major, minor, _ = release_index.numbers_of(project.version())
    first, second, last = (f"{major}.{minor + step}" for step in (1, 2, 3))

    def notice(text):
        return lab.until(text, lambda: (found := problems(lab).get("UpdateAvailable")) and text in found["message"] and found)
    channel.publish(version=f"{last}.0")
    assert first in notice(f"{first} comes first, which the channel does not have")["fix"]
    channel.publish(version=f"{last}.0", lines=[f"earlier {each}.4 5 http://{channel.address}/{each}" for each in (first, second)])
    assert f"package of http://{channel.address}/{first} " in notice(f"{first}.4 comes first")["fix"]
    channel.publish(version=f"{first}.4")
    assert "comes first" not in notice(f"tripod {first}.4 (build")["message"]


def test_the_problems_end_with_the_update_which_may_bring_a_new_key(t):
    lab, channel = serve(t)
    channel.publish(channel.other_key, channel.key)
    lab.until("the old key accepts it", lambda: "ChannelUnusable" not in problems(lab))
    (lab.shipped / "build.ini").write_text(f"[build]\nepoch = {channel.fields.build}\n")
    (lab.shipped / "release.pub").write_bytes(release_index.public_key(channel.other_key))
    restart(lab)
    lab.until("it has asked", lambda: lab.status()["boards"][0]["release"]["checked"])
    assert not problems(lab)
    channel.publish()
    wait_unusable(lab, "not signed by the release key")


def test_the_command_trusts_the_private_ca_of_the_boards(t):
    lab, channel = serve(t)
    certificate, url, tls = t.folder / "home.crt", f"https://{channel.address}:8443", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    run(["openssl", "req", "-x509", "-key", channel.key, "-subj", "/CN=home", "-addext", f"subjectAltName=IP:{channel.address}", "-out", certificate])
    tls.load_cert_chain(certificate, channel.key)
    t.cleanups.enter_context(channel.serving(8443, tls))
    channel.publish(channel.other_key)
    lab.refused("unknown authority", "update", url)
    lab.tripod("config", "set", f"update.channel={url}", f"outgoing.ca-file=@{certificate}")
    lab.until("the board accepts it", lambda: (seen := lab.status()["boards"][0]["release"]["offered"])["channel"] == url and seen["sequence"])
    assert "valid signature" in lab.refused("another operating system", "update", url).err
