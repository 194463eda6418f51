"""Packages of Debian's archive, for any suite and architecture: fetched with an apt of their own from the mirror that this
machine's apt uses, and unpacked into the user's cache, never installed. Sysroots, the peers of tests, and the kernels and
firmware of boards come this way."""

import contextlib
import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tripod"
BOARDS = CACHE / "boards"
INDEX = ".tripod-index.json"  # beside packages that are unpacked over each other: the version and the static libraries of each
# For a machine whose own distribution is another one.
DEFAULT_SOURCE = "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian SUITE COMPONENT\n"
# A mirror's indexes under the codename may contradict its signed Release file; then the suite is asked for by its
# other name, if that is still the same release.
OTHER_NAMES = {"trixie": "stable", "trixie-backports": "stable-backports"}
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


def debian_entry(*options):
    """FILE:NUMBER of the machine's first source that is Debian itself, without its updates; None when there is none."""
    targets = run(["apt-get", *options, "indextargets", "--format", "$(ORIGIN)|$(LABEL)|$(SOURCESENTRY)", "Created-By: Packages"])
    return next((line.split("|")[2] for line in targets.splitlines() if line.startswith("Debian|Debian|")), None)


def machine_source(place):
    """The machine's own source of Debian, its mirror and keyring, with SUITE and COMPONENT where those stand: (suffix, text)"""
    entry = debian_entry()
    if not entry:  # the machine never read its lists, and only they say which source is Debian
        lists = Path(place) / "machine-lists"
        (lists / "partial").mkdir(parents=True)
        option = f"Dir::State::Lists={lists}"
        subprocess.run(["apt-get", "-o", option, "-o", "APT::Sandbox::User=", "update", "-qq"], capture_output=True)
        entry = debian_entry("-o", option)
    if not entry:
        return ".list", DEFAULT_SOURCE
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
    """An apt with one suite of Debian for one architecture; sources, lists, cache and an empty dpkg status are in one folder."""

    def __init__(self, folder, arch, suite, component="main"):
        self.folder, self.arch, self.suite, self.component = Path(folder), arch, suite, component
        for name in ("lists/partial", "archives/partial", "sources"):
            (self.folder / name).mkdir(parents=True)
        (self.folder / "status").touch()
        self.source_suffix, self.source = machine_source(self.folder)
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
Acquire::Check-Valid-Until "false";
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
        try:
            self.read_lists(self.suite)
        except ArchiveError as error:
            other = OTHER_NAMES.get(self.suite)
            if not other:
                raise
            print(f"  {self.suite}: {str(error).splitlines()[-1]}; trying as {other}", file=sys.stderr)
            self.read_lists(other)
            codename = self.run("apt-get", "indextargets", "--format", "$(CODENAME)", "Created-By: Packages").strip()
            if codename != self.suite:
                raise ArchiveError(f"{other} is {codename} by now, and {self.suite} cannot be read: {error}") from None

    def read_lists(self, suite):
        text = self.source.replace("SUITE", suite).replace("COMPONENT", self.component)
        (self.folder / f"sources/debian{self.source_suffix}").write_text(text)
        self.run("apt-get", "update", "-qq", "--error-on=any")

    def record(self, name, version=None):
        """The fields of a package's newest version, or of the given one."""
        text = self.run("apt-cache", "show", "--no-all-versions", f"{name}={version}" if version else name)
        return dict(re.findall(r"(?m)^([A-Za-z-]+): (.*)$", text))

    def family(self, name):
        """A package and those it depends on in exactly its own version: a kernel's parts behind its meta package."""
        found, waiting = {}, [(name, None)]
        while waiting:
            one, version = waiting.pop()
            if one in found:
                continue
            fields = self.record(one, version)
            found[one] = fields["Version"]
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
            name, version, arch = run(["dpkg-deb", "--show", "--showformat=${Package} ${Version} ${Architecture}", deb]).split()
            index[name] = {"version": version, "arch": arch, "archives": archives}
        (target / INDEX).write_text(json.dumps(index, indent=1))


@contextlib.contextmanager
def apt_of(arch, suite, component="main"):
    """An Apt for as long as it is needed; its folder is also a place for files that are not finished."""
    CACHE.mkdir(parents=True, exist_ok=True)
    place = Path(tempfile.mkdtemp(prefix="apt-", dir=CACHE))
    try:
        yield Apt(place, arch, suite, component)
    finally:
        shutil.rmtree(place, ignore_errors=True)


def fetch(arch, suite, component, name, renew=False):
    """The unpacked package and its family, from the cache when they are there. What a name stands for is asked once and kept, so
    that the next image is of the same parts; `renew` asks again."""
    return fetch_all(arch, suite, component, [name], renew)


def fetch_all(arch, suite, component, names, renew=False):
    """The same for several that have to fit together, as a program and its libraries."""
    label = names[0] if len(names) == 1 else f"{names[0]}-{hashlib.sha256(' '.join(names).encode()).hexdigest()[:8]}"
    stamp = BOARDS / f"{suite}-{arch}-{label}.json"
    with locked(f"{suite}-{arch}-{label}"):
        known = json.loads(stamp.read_text()) if stamp.exists() and not renew else None
        if not known or not all(folder_of(arch, n, v).is_dir() for n, v in known.items()):
            known = bring(arch, suite, component, names)
            stamp.write_text(json.dumps(known, indent=1) + "\n")
    return [Package(n, v, arch, folder_of(arch, n, v)) for n, v in sorted(known.items())]


def folder_of(arch, name, version):
    return BOARDS / f"{name}_{version.replace(':', '%3a')}_{arch}"


def bring(arch, suite, component, names):
    BOARDS.mkdir(parents=True, exist_ok=True)
    with apt_of(arch, suite, component) as apt:
        family = {one: version for name in names for one, version in apt.family(name).items()}
        for one, version in family.items():
            target = folder_of(arch, one, version)
            if target.is_dir():
                continue
            print(f"  {one} {version} for {arch}", file=sys.stderr, flush=True)
            apt.unpack(one, version, apt.folder / "unpacked")
            (apt.folder / "unpacked").rename(target)
        return family
