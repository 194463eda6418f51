"""Signing, renewing and publishing, with small files in place of a build, and a folder in place of GitHub. The tests build on each other."""

import fnmatch
import json
import os
import re
import shutil

from harness import ROOT, run
from release_channel import new_key

import release_command
import release_index
from release_index import INDEX, Index

CLUSTER = False
GH = """#!/usr/bin/env python3
import json, os, shutil, sys
from pathlib import Path
host, (verb, *words) = Path(os.environ["MOCK_HOST"]), sys.argv[2:]
assert "RELEASE_KEY" not in os.environ
state = json.loads((host / "state").read_text())
if verb == "list":
    print(json.dumps([{"tagName": tag, "isDraft": kind == "draft", "isLatest": kind == "latest"} for tag, kind in state.items()]))
    sys.exit()
tag, files = words[0], [word for word in words if word.startswith("/") and Path(word).is_file()]
if verb == "create":
    (host / tag).mkdir()
    (host / f"{tag}.notes").write_text(words[words.index("--notes") + 1])
    state[tag] = "draft"
if verb in ("create", "upload"):
    for file in files[int(os.environ.get("MOCK_LOST", 0)):]:
        shutil.copy(file, host / tag)
if verb == "delete":
    shutil.rmtree(host / tag)
    del state[tag]
if verb == "view":
    sizes = {file.name: file.stat().st_size for file in (host / tag).iterdir()}
    assets = [{"name": name, "size": size, "state": "uploaded" if size else "starter"} for name, size in sizes.items()]
    print(json.dumps({"assets": assets, "body": (host / f"{tag}.notes").read_text()}))
if verb == "edit":
    state = dict.fromkeys(state, "published") | {tag: "latest"}
if verb == "download":
    shutil.copytree(host / tag, words[words.index("--dir") + 1], ignore=lambda _, names: set(names) - set(words))
(host / "state").write_text(json.dumps(state))
"""


class Repository:
    def __init__(self, t):
        self.root, self.host = t.folder / "checkout", t.folder / "host"
        self.old, self.new, self.files = t.folder / "old.key", t.folder / "new.key", self.root / "build/publish/files"
        if self.root.exists():
            return
        shutil.copytree(ROOT / "tools", self.root / "tools")
        (self.root / "firmware/kube").mkdir(parents=True)
        shutil.copy(ROOT / "firmware/kube/version.h", self.root / "firmware/kube")
        self.host.mkdir()
        (self.host / "state").write_text("{}")
        (self.host / "gh").write_text(GH)
        (self.host / "gh").chmod(0o755)
        new_key(self.old), new_key(self.new)
        self.git("init")
        self.git("remote", "add", "origin", self.root)
        for message in ("first", "second"):
            self.git("commit", "--allow-empty", "-m", message)

    def git(self, *words):
        run(["git", "-C", self.root, "-c", "user.name=Owner", "-c", "user.email=owner@example.org", *words],
            env={"PATH": os.environ["PATH"], "GIT_CONFIG_GLOBAL": os.devnull})

    def step(self, name, version, *keys, tagged="HEAD", **more):
        self.git("tag", "--force", "-m", "A release.", f"v{version}", tagged)
        (self.root / "CMakeLists.txt").write_text(f"project(tripod VERSION {version} LANGUAGES CXX)")
        return run([self.root / "tools/publish", name], check=False, env={
            "PATH": f"{self.host}:{os.environ['PATH']}", "MOCK_HOST": str(self.host), "GITHUB_SERVER_URL": "https://example.org",
            "GITHUB_REPOSITORY": "home/tripod", "GITHUB_REF_NAME": f"v{version}", "RELEASE_KEY": "".join(key.read_text() for key in keys), **more})

    def build(self, version, key):
        shutil.rmtree(self.files, ignore_errors=True)
        self.files.mkdir(parents=True)
        (self.files / f"tripod-{version}-pi.img.xz").write_text(f"image {version}")
        (self.files / "tripod.deb").write_text("package")
        (self.files / "release.pub").write_bytes(release_index.public_key(key))
        release_command.add_checksums(self.files)
        release_index.write(self.files, release_index.Fields(1, 2, version, 3), [], [f"url https://example.org/v{version}"])

    def publish(self, version, *keys, **more):
        self.build(version, keys[0])
        return self.step("release", version, *keys, **more)

    def state(self):
        return json.loads((self.host / "state").read_text())

    def set_state(self, state):
        (self.host / "state").write_text(json.dumps(state))

    def make_by_hand(self, tag, kind):
        (self.host / tag).mkdir(exist_ok=True)
        (self.host / f"{tag}.notes").write_text("The owner's text.")
        self.set_state({name: "published" if old == kind == "latest" else old for name, old in self.state().items()} | {tag: kind})

    def index(self, version, key):
        return Index.read_signed(self.host / f"v{version}" / INDEX, [release_index.public_key(key)])


def test_nothing_is_published_without_a_licence_a_key_and_the_right_tag(t):
    repository = Repository(t)
    done = repository.step("check", "0.5.0")
    assert done.code == 1 and "no file LICENSE" in done.err and "RELEASE_KEY is not set" in done.err, done
    (repository.root / "LICENSE").touch()
    assert "or it is empty" in repository.step("check", "0.5.0", repository.old).err
    (repository.root / "LICENSE").write_text("A licence.\n")
    assert "expected the tag v0.5.0" in repository.step("check", "0.5.0", repository.old, GITHUB_REF_NAME="v0.5").err
    assert "RELEASE_KEY has no key" in repository.step("check", "0.5.0", RELEASE_KEY="release.key").err
    assert "no release yet" in repository.step("renew", "0.5.0").out
    assert repository.step("check", "0.5.0", repository.old).code == 0 and not repository.state()
    assert (repository.files.parent / "release.pub").read_bytes() == release_index.public_key(repository.old)


def test_each_key_is_checked_before_the_build(t):
    repository = Repository(t)
    key, public = repository.old.read_text(), release_index.public_key(repository.old).decode()
    ecparam, p384 = (run(["openssl", "ecparam", "-genkey", "-name", curve]).out for curve in ("prime256v1", "secp384r1"))
    for good in (key.replace("\n", "\r\n"), ecparam + key):
        assert (done := repository.step("check", "0.5.0", RELEASE_KEY=good)).code == 0, done
    for bad, reason in ((key[30:] + key, "incomplete key"), (key + key[:-30], "incomplete key"), (9 * key, "at most 8"),
                        (public, "key 1 of RELEASE_KEY is not a private key"), (key + p384, "key 2 of RELEASE_KEY")):
        assert reason in (done := repository.step("check", "0.5.0", RELEASE_KEY=bad)).err, done
    assert "treat it as stolen" in repository.step("check", "0.5.0", repository.old, FORMER_PUBLIC_KEY=key).err


def test_a_release_stays_a_draft_until_it_has_all_files(t):
    repository = Repository(t)
    assert "lacks SHA256SUMS" in repository.publish("0.5.0", repository.old, MOCK_LOST="1").err and repository.state() == {"v0.5.0": "draft"}
    done = repository.publish("0.5.0", repository.old)
    assert done.code == 0 and repository.state() == {"v0.5.0": "latest"} and repository.index("0.5.0", repository.old).with_names("image"), done
    assert "published already" in repository.publish("0.5.0", repository.old).err


def test_only_unchanged_files_are_signed_and_only_by_their_key(t):
    repository = Repository(t)
    for name, key, reason in (("tripod.deb", repository.old, "does not match SHA256SUMS"), ("SHA256SUMS", repository.old, "not signed yet"),
                              ("tripod-0.5.1-pi.img.xz", repository.old, "not signed yet"), ("other", repository.new, "would refuse the index")):
        repository.build("0.5.1", repository.old)
        (repository.files / name).write_text("changed")
        done = run([ROOT / "tools/sign-release", repository.files, "--key", key], check=False)
        assert done.code == 1 and reason in done.err and not Index.read(repository.files / INDEX).signatures, done


def test_sign_release_names_each_mistake_and_changes_nothing(t):
    repository = Repository(t)
    files, key = repository.files, repository.old

    def refuses(reason, *words):
        before, done = (files / INDEX).read_text(), run([ROOT / "tools/sign-release", *words], check=False)
        assert done.code == 1 and reason in done.err and (files / INDEX).read_text() == before, done

    repository.build("0.5.1", key)
    refuses("expected the folder of a release", key, "--key", files)
    refuses("this is a folder", files, "--key", files)
    refuses("this is a folder", files, "--key", key, "--previous", repository.host / "v0.5.0")
    refuses("it is not signed", files, "--key", key, "--previous", files / INDEX)
    refuses("expected the URL", files, "--key", key, "--url", "")
    refuses("does not list old.key", files, "--key", shutil.copy(key, files))
    (files / key.name).unlink()
    run([ROOT / "tools/sign-release", files, "--key", key])
    (files / "tripod-0.5.1-pi.img.xz").write_text("of another build")
    refuses("boards would refuse them", files, "--key", key)


def test_the_index_lists_the_last_release_of_each_earlier_minor_version(t):
    repository = Repository(t)
    for version in ("0.7.0", "0.4.9"):
        assert "boards cannot go from" in repository.step("check", version, repository.old).err
    for version, keys in (("0.5.1", [repository.old]), ("0.6.0", [repository.new, repository.old]), ("0.6.1", [repository.new]),
                          ("0.7.0", [repository.new])):
        assert (done := repository.publish(version, *keys)).code == 0, done
    repository.index("0.6.0", repository.old)
    expected = [line for version, key in (("0.5.1", repository.old), ("0.6.1", repository.new)) for line in (
        f"earlier {version} 3 https://example.org/v{version}", f"earlier-image {version} {repository.index(version, key).field('image')}")]
    assert repository.index("0.7.0", repository.new).with_names("earlier", "earlier-image") == expected


def test_a_renewal_changes_only_the_dates_and_signs_no_forgery(t):
    repository = Repository(t)
    before, file = repository.index("0.7.0", repository.new), repository.host / "v0.7.0" / INDEX
    assert "lists 0.5.1, 0.6.1" in repository.step("renew", "0.8.0", repository.new).out
    after, good = repository.index("0.7.0", repository.new), file.read_text()
    assert int(after.field("sequence")) > int(before.field("sequence")) and after.lines[3:] == before.lines[3:]
    for forged in (good.replace("example.org", "example.net"), re.sub("signature .*\n", "", good)):
        file.write_text(forged)
        assert repository.step("renew", "0.8.0", repository.new).code == 1 and file.read_text() == forged
    for fail_upload in (file.unlink, lambda: file.write_text("")):
        fail_upload()
        assert repository.step("renew", "0.8.0", repository.new).code == 0 and repository.index("0.7.0", repository.new).lines[3:] == before.lines[3:]


def test_a_lost_key_must_be_named(t):
    repository, third = Repository(t), new_key(t.folder / "third.key")
    assert "former key" in repository.publish("0.8.0", third).err
    assert repository.publish("0.8.0", third, FORMER_PUBLIC_KEY=release_index.public_key(repository.new).decode()).code == 0
    assert len(repository.index("0.8.0", third).with_names("earlier")) == 3


def test_a_release_that_was_made_by_hand_is_kept_and_blocks_only_its_own_tag(t):
    repository, key = Repository(t), t.folder / "third.key"
    for kind in ("draft", "latest"):
        repository.make_by_hand("v0.8.1", kind)
        assert "gh release delete v0.8.1" in repository.publish("0.8.1", key).err and repository.state()["v0.8.1"] == kind
        assert (repository.host / "v0.8.1.notes").read_text() == "The owner's text."
    assert "made by hand" in repository.step("renew", "0.8.1", key).err
    assert "lists 0.5.1, 0.6.1, 0.7.0" in repository.publish("0.8.2", key).out


def test_the_previous_release_is_the_highest_version_whatever_its_label(t):
    repository, key = Repository(t), t.folder / "third.key"
    pre_releases = dict.fromkeys(repository.state(), "published")
    repository.set_state(pre_releases | {"v0.7.0": "latest"})
    assert "the previous release, 0.8.2" in repository.step("check", "0.7.1", key).err
    repository.set_state(pre_releases)
    assert "gh release edit v0.8.2" in repository.step("renew", "0.9.0", key).err
    assert "lists 0.5.1, 0.6.1, 0.7.0, 0.8.2" in repository.publish("0.9.0", key).out
    (public := repository.host / "v0.9.0/release.pub").rename(t.folder / "moved")
    assert "v0.9.0 has lost its file release.pub" in repository.step("renew", "0.9.0", key).err
    (t.folder / "moved").rename(public)


def test_a_run_publishes_nothing_after_its_tag_has_moved(t):
    repository = Repository(t)
    assert "has been moved" in repository.publish("0.9.1", t.folder / "third.key", tagged="HEAD^").err and "v0.9.1" not in repository.state()


def test_a_misspelt_tag_starts_the_workflow(t):
    patterns = json.loads(re.findall(r"tags: (.*)", (ROOT / ".github/workflows/release.yml").read_text())[0])
    assert all(any(fnmatch.fnmatchcase(tag, pattern) for pattern in patterns) for tag in ("v0.5.0", "0.5.0", "V0.5.0", "v0.5.0-rc1"))
