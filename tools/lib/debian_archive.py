"""Packages of Debian's archive, for any suite and architecture: fetched with an apt of their own from the mirror that this
machine's apt uses, and unpacked into the user's cache, never installed. Sysroots, the peers of tests, and the kernels and
firmware of boards come this way."""

import contextlib
import email.utils
import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tripod"
BOARDS = CACHE / "boards"
INDEX = ".tripod-index.json"  # beside packages that are unpacked over each other: the version and the static libraries of each
# For a machine whose own distribution is another one.
DEFAULT_SOURCE = "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {} SUITE COMPONENT\n"
DEFAULT_MIRRORS = {"Debian": "http://deb.debian.org/debian", "Debian-Security": "http://deb.debian.org/debian-security"}  # by label
UPDATE_SUITES = {"trixie": ("trixie-updates", "trixie-security")}  # read beside it; the newest version of a package wins
RENEW_SECONDS, RETRY_SECONDS = 7 * 86400, 86400  # until Debian is asked again, after an answer and after a failure
# A mirror's indexes under the codename may contradict its signed Release file; then the suite is asked for by its
# other name, if that is still the same release.
OTHER_NAMES = {"trixie": "stable", "trixie-backports": "stable-backports", "trixie-updates": "stable-updates",
               "trixie-security": "stable-security"}
NOT_TAKEN_OVER = ("IndexTargets", "Languages", "CompressionTypes", "Changelogs", "GzipIndexes")


class ArchiveError(Exception):
    pass


@dataclass(frozen=True)
class Package:
    """An unpacked package: where its files are, and which version they are of."""
    name: str
    version: str
    arch: str
    folder: Path
    source: str = ""  # "NAME VERSION" of the source package, under which Debian files its advisories


def warn(text: str) -> None:
    print(f"warning: {text}", file=sys.stderr, flush=True)


def fields_of(control: str) -> dict[str, str]:
    return dict(re.findall(r"(?m)^([A-Za-z-]+): (.*)$", control))


def source_of(fields: dict[str, str]) -> str:
    """Package.source, from the fields of a binary package. A signed kernel's own source holds only the signatures."""
    name, *version = re.findall(r"[^ ()]+", fields.get("Source", fields["Package"]))
    if "-signed" in name and (unsigned := re.match(r"(\S+) \(= (\S+)\)", fields.get("Built-Using", ""))):
        return f"{unsigned[1]} {unsigned[2]}"
    return f"{name} {version[0] if version else fields['Version']}"


def run(arguments, **keywords):
    done = subprocess.run([str(a) for a in arguments], capture_output=True, text=True, **keywords)
    if done.returncode != 0:
        raise ArchiveError(f"{' '.join(map(str, arguments))}\n{done.stdout}{done.stderr}".strip())
    return done.stdout


@contextlib.contextmanager
def locked(name):
    """One at a time on this machine."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def debian_entries(*options):
    """Label -> FILE:NUMBER of the machine's first source of Debian's archive of that label."""
    targets = run(["apt-get", *options, "indextargets", "--format", "$(ORIGIN)|$(LABEL)|$(SOURCESENTRY)", "Created-By: Packages"])
    return dict(line.split("|")[1:3] for line in reversed(targets.splitlines()) if line.startswith("Debian|"))


def machine_entries(place):
    if entries := debian_entries():
        return entries
    lists = Path(place) / "machine-lists"  # the machine never read its lists, and only they say which source is Debian
    (lists / "partial").mkdir(parents=True)
    option = f"Dir::State::Lists={lists}"
    subprocess.run(["apt-get", "-o", option, "-o", "APT::Sandbox::User=", "update", "-qq"], capture_output=True)
    return debian_entries("-o", option)


def machine_source(entries, label):
    """The machine's own source of an archive, its mirror and keyring, with SUITE and COMPONENT where those stand: (suffix, text)"""
    if not (entry := entries.get(label)):
        return ".list", DEFAULT_SOURCE.format(DEFAULT_MIRRORS[label])
    file, _, number = entry.rpartition(":")
    return source_template(Path(file).read_text(), int(number), file.endswith(".sources"))


def source_template(text, number, in_stanzas):
    """Source `number` of an apt file, for another suite and component and for every architecture."""
    if not in_stanzas:
        found = re.match(r"\s*deb\s+(?:\[([^]]*)\]\s*)?(\S+)", text.splitlines()[number - 1])
        options = [o for o in (found[1] or "").split() if not o.startswith("arch")]
        return ".list", f"deb {'[' + ' '.join(options) + '] ' if options else ''}{found[2]} SUITE COMPONENT\n"
    lines = [line for line in text.splitlines() if not line.startswith("#")]
    stanza = [s for s in re.split(r"\n\s*\n", "\n".join(lines)) if s.strip()][number - 1].strip("\n") + "\n"
    kept = re.sub(r"(?mi)^(Types|Suites|Components|Architectures|Enabled):.*\n(?:[ \t].*\n)*", "", stanza)
    return ".sources", f"Types: deb\nSuites: SUITE\nComponents: COMPONENT\n{kept}"


def machine_settings():
    """How the machine's apt reaches its mirror: proxies, certificates, retries, what it thinks of dates."""
    lines = run(["apt-config", "dump"]).splitlines()
    return "\n".join(line for line in lines if re.match(rf"Acquire::(?!{'|'.join(NOT_TAKEN_OVER)})", line))


class Apt:
    """An apt with one suite of Debian and its updates for one architecture; sources, lists, cache and an empty dpkg status are in one
    folder. `gaps` says why it may not know the newest updates."""

    def __init__(self, folder, arch, suite, component="main", sources=False):
        self.folder, self.arch, self.suite, self.component, self.sources = Path(folder), arch, suite, component, sources
        for name in ("lists/partial", "archives/partial", "sources"):
            (self.folder / name).mkdir(parents=True)
        (self.folder / "status").touch()
        self.entries, self.gaps = machine_entries(self.folder), []
        (self.folder / "apt.conf").write_text(f"""\
{machine_settings()}
Dir::Etc::Main "/dev/null";
Dir::Etc::Parts "/dev/null";
Dir::Etc::Preferences "/dev/null";
Dir::Etc::PreferencesParts "/dev/null";
Dir::Etc::SourceList "/dev/null";
Dir::Etc::SourceParts "{folder}/sources";
Dir::State "{folder}";
Dir::State::Lists "{folder}/lists";
Dir::State::Status "{folder}/status";
Dir::Cache "{folder}";
APT::Architecture "{arch}";
APT::Architectures {{ "{arch}"; }};
APT::Install-Recommends "false";
APT::Sandbox::User "";
Acquire::Retries "3";
Acquire::Languages "none";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
Acquire::IndexTargets::deb::Contents-deb::DefaultEnabled "false";
""")
        self.environment = {**os.environ, "APT_CONFIG": str(self.folder / "apt.conf"), "LC_ALL": "C"}
        self.update()

    def run(self, *arguments, cwd=None):
        return run(arguments, env=self.environment, cwd=cwd)

    def update(self):
        self.add_suite(self.suite)
        for suite in UPDATE_SUITES.get(self.suite, ()):
            try:
                until = self.add_suite(suite).get("Valid-Until")
                if until and email.utils.parsedate_to_datetime(until).timestamp() < time.time():  # the machine's apt allows that
                    warn(f"the mirror's index of {suite} expired on {until}; later updates are missing")
            except ArchiveError as error:
                for file in self.folder.glob(f"sources/{suite}.*"):
                    file.unlink()
                self.gaps.append(f"{suite} cannot be read, so its updates are missing: {str(error).splitlines()[-1]}")
                warn(self.gaps[-1])

    def add_suite(self, suite):
        """Returns the fields of its Release file."""
        try:
            return self.read_lists(suite, suite)
        except ArchiveError as error:
            other = OTHER_NAMES.get(suite)
            if not other:
                raise
            print(f"  {suite}: {str(error).splitlines()[-1]}; trying as {other}", file=sys.stderr)
            release = self.read_lists(suite, other)
            if release.get("Codename") != suite:
                raise ArchiveError(f"{other} is {release.get('Codename')} by now, and {suite} cannot be read: {error}") from None
            return release

    def read_lists(self, suite, name):
        suffix, source = machine_source(self.entries, "Debian-Security" if suite.endswith("-security") else "Debian")
        file = self.folder / f"sources/{suite}{suffix}"
        if self.sources:
            source = re.sub(r"^(Types: )?deb\b", r"\1deb-src", source)
        file.write_text(source.replace("SUITE", name).replace("COMPONENT", self.component))
        self.run("apt-get", "update", "-qq", "--error-on=any", "--no-list-cleanup", "-o", f"Dir::Etc::SourceList={file}",
                 "-o", "Dir::Etc::SourceParts=/dev/null")
        return fields_of("".join(each.read_text() for each in self.folder.glob(f"lists/*_dists_{name}_*Release")))

    def record(self, name, version=None):
        """The fields of a package's newest version, or of the given one."""
        text = self.run("apt-cache", "show", "--no-all-versions", f"{name}={version}" if version else name)
        return fields_of(text)

    def family(self, name):
        """A package and those it depends on in exactly its own version: a kernel's parts behind its meta package. Name -> fields."""
        found, waiting = {}, [(name, None)]
        while waiting:
            one, version = waiting.pop()
            if one in found:
                continue
            fields = self.record(one, version)
            found[one] = fields
            own = re.escape(fields["Version"])
            waiting += [(n, fields["Version"]) for n in re.findall(rf"([a-z0-9.+-]+) \(= {own}\)",
                                                                   fields.get("Depends", ""))]
        return found

    def unpack(self, name, version, target):
        """One package alone."""
        with tempfile.TemporaryDirectory(dir=self.folder) as place:
            self.run("apt-get", "download", "-qq", f"{name}={version}", cwd=place)
            deb, = Path(place).glob("*.deb")
            run(["dpkg-deb", "-x", deb, target])

    def unpack_all(self, names, target):
        """These packages, without those that they depend on, over each other."""
        self.run("apt-get", "download", "-qq", *names, cwd=self.folder / "archives")
        self.unpack_archives(target)

    def unpack_with_dependencies(self, names, target):
        self.run("apt-get", "install", "-qq", "--yes", "--download-only", *names)
        self.unpack_archives(target)

    def unpack_archives(self, target):
        index = {}
        for deb in sorted((self.folder / "archives").glob("*.deb")):
            archives = re.findall(r"(?m)/(lib[^/\n]*\.a)$", run(["dpkg-deb", "--vextract", deb, target]))
            fields = fields_of(run(["dpkg-deb", "--field", deb]))
            index[fields["Package"]] = {"version": fields["Version"], "arch": fields["Architecture"], "archives": archives,
                                        "source": source_of(fields)}
        (target / INDEX).write_text(json.dumps(index, indent=1))


@contextlib.contextmanager
def apt_of(arch, suite, component="main", strict=False, sources=False):
    """An Apt for as long as it is needed; its folder is also a place for files that are not finished. `strict`: fails unless
    the suite's updates can be read. `sources`: it knows the source packages instead."""
    CACHE.mkdir(parents=True, exist_ok=True)
    place = Path(tempfile.mkdtemp(prefix="apt-", dir=CACHE))
    try:
        apt = Apt(place, arch, suite, component, sources)
        if strict and apt.gaps:
            raise ArchiveError(apt.gaps[0])
        yield apt
    finally:
        shutil.rmtree(place, ignore_errors=True)


def keep_current(stamp: Path, usable: bool, renew: bool, refresh: Callable[[bool], bool]) -> None:
    """Calls `refresh` if what the cache has is not `usable`, is a week old, or is to be renewed now. `refresh` writes `stamp`, and returns
    whether it found all updates; it must fail instead if its argument is true. A weekly refresh that fails is only a warning."""
    if usable and not renew and abs(time.time() - stamp.stat().st_mtime) < RENEW_SECONDS:
        return
    try:
        if refresh(usable or renew):
            return
    except ArchiveError as error:
        if renew or not usable:
            raise
        warn(f"going on with packages that may lack security updates: {str(error).splitlines()[-1]}")
    os.utime(stamp, (time.time() - RENEW_SECONDS + RETRY_SECONDS,) * 2)


def fetch(arch, suite, component, name, renew=False):
    """The unpacked package and its family, from the cache when they are there. What a name stands for is kept for a week, so
    that the next image is of the same parts; `renew` asks again now."""
    return fetch_all(arch, suite, component, [name], renew)


def fetch_all(arch, suite, component, names, renew=False):
    """The same for several that have to fit together, as a program and its libraries."""
    label = names[0] if len(names) == 1 else f"{names[0]}-{hashlib.sha256(' '.join(names).encode()).hexdigest()[:8]}"
    stamp = BOARDS / f"{suite}-{arch}-{label}.packages"

    def known():
        return [Package(name, version, arch, folder_of(arch, name, version), source) for name, version, source in json.loads(stamp.read_text())]

    def refresh(strict):
        with apt_of(arch, suite, component, strict) as apt:
            (apt.folder / "stamp").write_text(json.dumps(bring(apt, names)) + "\n")
            (apt.folder / "stamp").replace(stamp)
            return not apt.gaps

    with locked(f"{suite}-{arch}-{label}"):
        keep_current(stamp, stamp.exists() and all(package.folder.is_dir() for package in known()), renew, refresh)
        return known()


def folder_of(arch, name, version):
    return BOARDS / f"{name}_{version.replace(':', '%3a')}_{arch}"


def bring(apt, names):
    """[(name, version, source)]"""
    BOARDS.mkdir(parents=True, exist_ok=True)
    family = {one: fields for name in names for one, fields in apt.family(name).items()}
    for one, fields in family.items():
        target = folder_of(apt.arch, one, fields["Version"])
        if target.is_dir():
            continue
        print(f"  {one} {fields['Version']} for {apt.arch}", file=sys.stderr, flush=True)
        apt.unpack(one, fields["Version"], apt.folder / "unpacked")
        (apt.folder / "unpacked").rename(target)
    return sorted((one, fields["Version"], source_of(fields)) for one, fields in family.items())
