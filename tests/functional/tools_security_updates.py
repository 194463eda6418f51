"""How sysroots and images stay current, against an archive of this test's own that the real apt reads."""

import contextlib
import hashlib
import io
import json
import os
import shutil
import time
from unittest import mock

from harness import run

import build_number
import debian_archive
import least_versions
import project
import release_command
import sysroot_command
import third_party

CLUSTER = False
TABLE = "[linked]\nlibx-dev = MIT\n[least libx-dev]\nversion = 1.2\nbelow = 2\nreason = It has a fix.\n"


class Archive:
    def __init__(self, t, name, table="[linked]\nlibx-dev = MIT\n"):
        self.folder, self.errors = t.folder / name, io.StringIO()
        self.sysroot = self.folder / "cache/sysroot/amd64"
        source = t.write("debian.list", f"deb [trusted=yes] copy:{self.folder} trixie main\n")
        entries = dict.fromkeys(debian_archive.DEFAULT_MIRRORS, f"{source}:1")
        for patch in (mock.patch.multiple(debian_archive, CACHE=self.folder / "cache", BOARDS=self.folder / "cache/boards",
                                          machine_entries=lambda _: entries, machine_settings=lambda: 'Acquire::Retries::Delay "false";'),
                      mock.patch.multiple(least_versions, TABLE=t.write("table.ini", table), check_links=lambda *_: None),
                      mock.patch.object(sysroot_command, "PACKAGES", ["libx-dev"]), contextlib.redirect_stderr(self.errors)):
            t.cleanups.enter_context(patch)
        for suite in ("trixie", "trixie-updates", "trixie-security"):
            self.publish(suite, "1.0-1")

    def publish(self, suite, version, more=""):
        control = f"Package: libx-dev\nSource: x\nVersion: {version}\nArchitecture: amd64\nMaintainer: x\nDescription: x\n"
        tree, deb, lists = self.folder / "tree", self.folder / f"x_{version}.deb", self.folder / "dists" / suite
        for name, text in {"DEBIAN/control": control, "usr/include/x.h": version, "usr/share/doc/libx-dev/copyright": "free"}.items():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).write_text(text)
        run(["dpkg-deb", "--build", tree, deb], env={"SOURCE_DATE_EPOCH": "1000000000"})
        packages = f"{control}Filename: {deb.name}\nSize: {deb.stat().st_size}\nSHA256: {hashlib.sha256(deb.read_bytes()).hexdigest()}\n".encode()
        (lists / "main/binary-amd64").mkdir(parents=True, exist_ok=True)
        (lists / "main/binary-amd64/Packages").write_bytes(packages)
        (lists / "Release").write_text(f"Codename: {suite}\nDate: Wed, 01 Jan 2020 00:00:00 UTC\n{more}"
                                       f"SHA256:\n {hashlib.sha256(packages).hexdigest()} {len(packages)} main/binary-amd64/Packages\n")

    def let_a_week_pass(self):
        for stamp in self.folder.glob("cache/**/*packages"):
            os.utime(stamp, (time.time() - 8 * 86400,) * 2)

    def in_image(self, renew=False):
        return debian_archive.fetch("amd64", "trixie", "main", "libx-dev", renew)[0].version

    def in_sysroot(self, renew=False):
        with mock.patch("sys.argv", ["sysroot", "amd64", *["--renew"] * renew]):
            sysroot_command.main()
        return (self.sysroot / "usr/include/x.h").read_text()

    def document(self, name):
        return third_party.documents("tripod", "application", third_party.linked("amd64"))[name].decode()


def refusal(work):
    try:
        work()
    except (debian_archive.ArchiveError, SystemExit) as error:
        return str(error)
    raise AssertionError("it was accepted")


def test_the_newest_of_three_suites_is_taken_weekly_and_on_request(t):
    archive = Archive(t, "weekly")
    assert archive.in_image() == archive.in_sysroot() == "1.0-1"
    files = [archive.sysroot / "usr" / name for name in ("include/x.h", "share/doc/libx-dev/copyright")]
    before = [each.stat().st_mtime_ns for each in files]
    archive.publish("trixie-security", "1.0-1+deb13u1")
    assert archive.in_image() == archive.in_sysroot() == "1.0-1"
    archive.let_a_week_pass()
    assert archive.in_image() == archive.in_sysroot() == "1.0-1+deb13u1"
    assert files[0].stat().st_mtime_ns > before[0] and files[1].stat().st_mtime_ns == before[1], "Ninja rebuilds by these times"
    archive.publish("trixie-updates", "1.0-2")
    assert archive.in_image(True) == archive.in_sysroot(True) == "1.0-2"
    library, _, system = json.loads(archive.document(third_party.SBOM))["components"]
    assert [each["value"] for each in library["properties"]] == ["debian", "x", "1.0", "2"] and system["type"] == "operating-system"


def test_without_current_security_updates_a_build_warns_and_a_release_fails(t):
    archive = Archive(t, "stale")
    archive.publish("trixie-security", "1.1-1")
    assert archive.in_sysroot() == "1.1-1"
    archive.publish("trixie-security", "1.1-1", "Valid-Until: Thu, 02 Jan 2020 00:00:00 UTC\n")
    archive.let_a_week_pass()
    assert (archive.in_sysroot(), archive.in_image()) == ("1.1-1", "1.0-1") and "may lack security updates" in archive.errors.getvalue()
    assert all("trixie-security cannot be read" in refusal(lambda get=get: get(True)) for get in (archive.in_sysroot, archive.in_image))


def test_a_least_version_comes_from_a_later_suite_or_is_warned_of(t):
    archive = Archive(t, "least", TABLE)
    archive.publish("forky", "2.0~rc1-1")
    assert archive.in_sysroot() == "1.0-1" and "It has a fix" in archive.errors.getvalue()
    assert "WARNING: libx-dev is 1.0-1" in archive.document(third_party.NOTICES)
    old = [debian_archive.Package("libx-dev", version, "amd64", t.folder) for version in ("1.0-1", "1.3-1")]
    assert "It has a fix" in refusal(lambda: release_command.check_least_versions(old))
    release_command.check_least_versions(old[1:])
    archive.publish("sid", "1.3-1")
    assert archive.in_sysroot(True) == "1.3-1" and "WARNING" not in archive.document(third_party.NOTICES)
    shutil.rmtree(archive.folder / "dists/sid")
    archive.let_a_week_pass()
    assert archive.in_sysroot() == "1.3-1"
    for wrong in (TABLE.replace("below", "under"), TABLE.replace("1.2", "new"), TABLE.replace("least libx", "least liby"), TABLE * 2):
        least_versions.TABLE.write_text(wrong)
        assert "table.ini" in refusal(least_versions.wanted)


def test_a_library_that_needs_a_later_c_library_is_not_taken(t):
    sysroot = debian_archive.CACHE / "sysroot" / project.HOST_ARCH
    library, = sysroot.glob("usr/lib/*/libinih.a")
    least_versions.check_links([library], sysroot, t.folder / "program")
    later = t.folder / library.parent.name / library.name
    later.parent.mkdir()
    run([project.llvm("llvm-objcopy"), "--redefine-sym=fclose=fclose_of_2030", library, later])
    assert "fclose_of_2030" in refusal(lambda: least_versions.check_links([later], sysroot, t.folder / "program"))


def test_a_signed_kernel_has_the_source_that_advisories_name(_):
    fields = {"Package": "linux-image", "Version": "6.12.1-1", "Source": "linux-signed-arm64 (6.12.1+1)", "Built-Using": "linux (= 6.12.1-1)"}
    assert debian_archive.source_of(fields) == "linux 6.12.1-1"


def test_newer_packages_give_a_higher_build_number(t):
    def number(**versions):
        return build_number.first_built("commit", [debian_archive.Package(*each, "arm64", t.folder) for each in versions.items()])
    t.cleanups.enter_context(mock.patch.object(debian_archive, "CACHE", t.folder))
    with mock.patch("time.time", return_value=time.time() + 86400):
        wrong = number(linux="6")
    assert number(linux="6") == number(linux="7~bpo13", crun="1") == number(linux="6") < number(linux="6.1") == number(crun="1") < wrong
