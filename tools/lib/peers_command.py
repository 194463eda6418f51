"""tools/peers: unmodified clients and servers that know nothing of tripod, each brought alone when it is asked for."""

import contextlib
import functools
import hashlib
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
import debian_archive  # noqa: E402
from project import HOST_ARCH  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
HERE = debian_archive.CACHE / "peers"
BIN = HERE / "bin"
STAMP = ".tripod-stamp"
SERVED_MINOR = int(re.findall(r"minor_version = (\d+)", (ROOT / "firmware/kube/version.h").read_text())[0])
MINORS_IN_SKEW = (SERVED_MINOR - 1, SERVED_MINOR, SERVED_MINOR + 1)
KUBERNETES_LIBRARIES = tuple(f"0.{minor}." for minor in MINORS_IN_SKEW)
KUBERNETES_PROGRAMS = tuple(f"1.{minor}." for minor in MINORS_IN_SKEW)
UNSTABLE_SUITES = ("forky", "sid")


class PeerError(Exception):
    pass


class Unavailable(PeerError):
    """Debian sid has moved on, or conda-forge is out of reach. The tests that need the peer are skipped."""


OPEN_ARCHIVES = contextlib.ExitStack()  # bring() closes them


def absence_in(suite: str) -> type[PeerError]:
    """Only a stable suite promises to keep its packages."""
    return Unavailable if suite in UNSTABLE_SUITES else PeerError


@functools.cache
def open_suite(suite: str) -> tuple[debian_archive.Apt, set[str]]:
    """Its apt and the names of its packages. Reading the lists takes seconds, so it is done once."""
    try:
        apt = OPEN_ARCHIVES.enter_context(debian_archive.apt_of(HOST_ARCH, suite))
    except debian_archive.ArchiveError as error:
        raise absence_in(suite)(str(error)) from None
    return apt, set(apt.run("apt-cache", "pkgnames").split())


def apt_with(suite: str, *packages: str) -> debian_archive.Apt:
    apt, offered = open_suite(suite)
    if missing := [name for name in packages if name not in offered]:
        raise absence_in(suite)(f"{suite} has no {', '.join(missing)}")
    shutil.rmtree(apt.folder / "unpacked", ignore_errors=True)  # of a peer that failed
    return apt


def say(text):
    print(text, file=sys.stderr, flush=True)


def install(*packages):
    """Packages of this machine itself."""
    if subprocess.run([ROOT / "tools/install-deps", *packages], stdout=sys.stderr).returncode != 0:
        raise PeerError(f"not installed: {' '.join(packages)}")


@dataclass(frozen=True)
class Program:
    """A program, or a folder of files, out of one of Debian's packages, of whichever suite has the version."""
    name: str
    suite: str
    package: str
    version_prefix: str | tuple[str, ...]
    file: str

    @property
    def stamp(self):
        return f"{self.suite} {self.package} {self.version_prefix} {self.file}"

    @property
    def path(self):
        return BIN / self.name

    def is_here(self):
        stamp = HERE / self.name / STAMP
        return stamp.exists() and stamp.read_text().strip() == self.stamp and self.path.exists()

    def bring(self):
        folder = HERE / self.name
        apt = apt_with(self.suite, self.package)
        version = apt.record(self.package)["Version"]
        if not version.startswith(self.version_prefix):
            raise absence_in(self.suite)(f"{self.suite} has {self.package} {version}, and no {self.version_prefix}*")
        say(f"  {self.name}: {self.package} {version}")
        apt.unpack(self.package, version, apt.folder / "unpacked")
        shutil.rmtree(folder, ignore_errors=True)
        (apt.folder / "unpacked").rename(folder)
        self.write_launcher(folder / self.file)
        (folder / STAMP).write_text(f"{self.stamp}\n")

    def write_launcher(self, program):
        """A program linked against a newer glibc than the host's runs on the sysroot's loader and libraries."""
        BIN.mkdir(exist_ok=True)
        self.path.unlink(missing_ok=True)
        if starts(program):
            self.path.symlink_to(program)
            return
        subprocess.run([ROOT / "tools/sysroot", HOST_ARCH], check=True)
        loader = next((debian_archive.CACHE / "sysroot" / HOST_ARCH).glob("usr/lib/*-linux-gnu/ld-linux-*"))
        self.path.write_text(f'#!/bin/sh\nexec {loader} --library-path {loader.parent} {program} "$@"\n')
        self.path.chmod(0o755)
        if not starts(self.path):
            raise absence_in(self.suite)(f"{self.name} does not start: {self.path}")


@dataclass(frozen=True)
class Packages:
    """Several of Debian's packages, unpacked over each other. Installing them would start a service on this machine."""
    name: str
    suite: str
    packages: tuple[str, ...]

    @property
    def path(self) -> Path:
        return HERE / self.name

    @property
    def stamp(self) -> str:
        return " ".join((self.suite, *self.packages))

    def is_here(self) -> bool:
        return (self.path / STAMP).exists() and (self.path / STAMP).read_text().strip() == self.stamp

    def bring(self) -> None:
        apt = apt_with(self.suite, *self.packages)
        say(f"  {self.name}: {self.stamp}")
        apt.unpack_all(self.packages, apt.folder / "unpacked")
        shutil.rmtree(self.path, ignore_errors=True)
        (apt.folder / "unpacked").rename(self.path)
        (self.path / STAMP).write_text(f"{self.stamp}\n")


class Kubectl:
    """Within one minor version of the server, from the most stable suite that has one; else Debian 13's, with a warning."""
    name, path = "kubectl", BIN / "kubectl"

    def __init__(self) -> None:
        self.candidates = [Program(self.name, suite, "kubectl", KUBERNETES_PROGRAMS, "usr/bin/kubectl") for suite in ("trixie", "forky", "sid")]
        self.fallback = Program(self.name, "trixie", "kubectl", "1.", "usr/bin/kubectl")

    def is_here(self) -> bool:
        return any(each.is_here() for each in [*self.candidates, self.fallback])

    def bring(self) -> None:
        for candidate in self.candidates:
            with contextlib.suppress(PeerError, debian_archive.ArchiveError):
                return candidate.bring()
        say(f"warning: found no kubectl within the server's version skew in Debian; remove {HERE / self.name} to search again")
        self.fallback.bring()


def starts(program):
    try:
        return program.is_dir() or subprocess.run([program, "--help"], capture_output=True).returncode == 0
    except OSError as error:
        raise PeerError(f"{program}: {error.strerror}") from None


@dataclass(frozen=True)
class NodeModules:
    """What the programs of a folder import, at the versions and digests of its lock file."""
    name: str
    wanted: str

    @property
    def folder(self):
        return HERE / self.name

    @property
    def path(self):
        return self.folder / "node_modules"

    def files(self):
        return sorted((ROOT / self.wanted).glob("package*.json"))

    def stamp(self):
        return hashlib.sha256(b"".join(file.read_bytes() for file in self.files())).hexdigest()

    def is_here(self):
        stamp = self.folder / STAMP
        return stamp.exists() and stamp.read_text().split()[0] == self.stamp()

    def bring(self):
        if not shutil.which("npm"):
            install("nodejs", "npm")
        say(f"  {self.name}: by npm")
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        for file in self.files():
            shutil.copy(file, self.folder)
        done = subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=self.folder, capture_output=True,
                              text=True)
        if done.returncode != 0:
            raise PeerError("\n".join([*f"{done.stdout}{done.stderr}".splitlines()[-20:], "npm ci failed"]))
        (self.folder / STAMP).write_text(f"{self.stamp()}\n")


@dataclass(frozen=True)
class HostPackage:
    """What comes as a package of this machine: it needs too many others to live in the cache."""
    name: str
    package: str
    file: str

    @property
    def path(self):
        return Path(self.file)

    def is_here(self):
        return self.path.exists()

    def bring(self):
        install(self.package)


@dataclass(frozen=True)
class CondaProgram:
    """A program that Debian does not have, out of conda-forge's package of it."""
    name: str
    package: str
    version: str
    program: str = ""  # where it is not the name

    @property
    def folder(self):
        return HERE / f"{self.package}-{self.version}"

    @property
    def path(self):
        return self.folder / "bin" / (self.program or self.name)

    def is_here(self):
        return (self.folder / STAMP).exists()

    def bring(self):
        if not shutil.which("micromamba"):
            raise Unavailable("it comes from conda-forge by micromamba, which is not on PATH")
        say(f"  {self.name}: {self.package} {self.version} by micromamba")
        shutil.rmtree(self.folder, ignore_errors=True)
        done = subprocess.run(["micromamba", "create", "-y", "-q", "-p", self.folder, "--override-channels", "-c", "conda-forge",
                               f"{self.package}={self.version}"], capture_output=True, text=True)
        if done.returncode != 0:
            raise Unavailable(f"{done.stdout}{done.stderr}micromamba failed")
        (self.folder / STAMP).touch()


class GoLibraries:
    """Debian's Go with the libraries that Kubernetes and its clients are made of, as sources. Only what go_programs import is named
    here: the packages that Debian's own dependencies add are ten times as much."""
    name, path = "go", HERE / "go"
    packages = [f"golang-{name}-dev" for name in """
        cel-cel-go cel-expr github-antlr4-go-antlr github-beorn7-perks github-blang-semver github-cenkalti-backoff-v5
        github-cespare-xxhash-v2 github-davecgh-go-spew github-emicklei-go-restful github-evanphx-json-patch
        github-felixge-httpsnoop github-fxamacker-cbor github-go-logr-logr github-go-logr-stdr github-go-openapi-jsonpointer
        github-go-openapi-jsonreference github-go-openapi-swag github-golang-protobuf-1-5 github-google-gnostic-models
        github-google-uuid github-grpc-ecosystem-grpc-gateway github-json-iterator-go github-modern-go-concurrent
        github-modern-go-reflect2 github-munnerz-goautoneg github-pkg-errors github-pmezard-go-difflib
        github-prometheus-client-golang github-prometheus-client-model github-prometheus-common github-prometheus-procfs
        github-robfig-cron github-spf13-cobra github-spf13-pflag github-x448-float16 golang-x-exp golang-x-net golang-x-oauth2
        golang-x-sync golang-x-sys golang-x-term golang-x-text golang-x-time google-genproto google-grpc google-protobuf
        gopkg-inf.v0 gopkg-yaml.v2 gopkg-yaml.v3 k8s-api k8s-apiextensions-apiserver k8s-apimachinery k8s-apiserver
        k8s-client-go k8s-component-base k8s-klog k8s-kube-openapi k8s-sigs-apiserver-network-proxy k8s-sigs-json
        k8s-sigs-randfill k8s-sigs-structured-merge-diff-v6 k8s-sigs-yaml k8s-streaming k8s-utils opentelemetry-contrib
        opentelemetry-otel opentelemetry-proto""".split()]

    def stamp(self):
        return " ".join(self.packages)

    def is_here(self):
        stamp = self.path / STAMP
        return stamp.exists() and stamp.read_text().strip() == self.stamp()

    def bring(self):
        apt = apt_with("sid", "golang-go", *self.packages)
        compiler = re.search(r"golang-[0-9.]+(?=-go)", apt.record("golang-go")["Depends"])[0]
        version = apt.record("golang-k8s-client-go-dev")["Version"]
        if not version.startswith(KUBERNETES_LIBRARIES):
            raise Unavailable(f"sid has client-go {version}, which is more than one minor version from 0.{SERVED_MINOR}")
        say(f"  {self.name}: {compiler} and {len(self.packages)} libraries, client-go {version}")
        apt.unpack_all([f"{compiler}-go", f"{compiler}-src", *self.packages], apt.folder / "unpacked")
        shutil.rmtree(self.path, ignore_errors=True)
        (apt.folder / "unpacked").rename(self.path)
        (self.path / STAMP).write_text(f"{self.stamp()}\n")

    def build(self, sources, program):
        root, = (self.path / "usr/lib").glob("go-*")
        environment = {**os.environ, "GOROOT": str(root), "GOPATH": str(self.path / "usr/share/gocode"), "GO111MODULE": "off",
                       "CGO_ENABLED": "0", "GOCACHE": str(HERE / "go-build"), "GOFLAGS": "", "GOTOOLCHAIN": "local"}
        done = subprocess.run([root / "bin/go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s", "-o", program, "."],
                              cwd=sources, env=environment, capture_output=True, text=True)
        if done.returncode != 0:
            raise PeerError(f"{done.stdout}{done.stderr}{program.name} does not compile")


@dataclass(frozen=True)
class GoProgram:
    """A program of ours around those libraries."""
    name: str
    sources: str

    @property
    def path(self):
        return BIN / self.name

    def stamp(self):
        files = sorted((ROOT / self.sources).glob("*.go"))
        parts = [GO.stamp().encode(), *(part for file in files for part in (file.name.encode(), file.read_bytes()))]
        return hashlib.sha256(b"\0".join(parts)).hexdigest()

    def is_here(self):
        stamp = HERE / f"{self.name}{STAMP}"
        return stamp.exists() and stamp.read_text().strip() == self.stamp() and self.path.exists() and GO.is_here()

    def bring(self):
        if not GO.is_here():
            GO.bring()
        say(f"  {self.name}: built with Go, which takes minutes the first time")
        BIN.mkdir(exist_ok=True)
        stamp = self.stamp()
        GO.build(ROOT / self.sources, self.path)
        (HERE / f"{self.name}{STAMP}").write_text(f"{stamp}\n")


GO = GoLibraries()


PEERS = {peer.name: peer for peer in [
    Kubectl(),
    Program("kubectl-1.32", "trixie", "kubectl", "1.32.", "usr/bin/kubectl"),
    Program("kubectl-sid", "sid", "kubectl", KUBERNETES_PROGRAMS, "usr/bin/kubectl"),
    Program("etcdctl", "trixie", "etcd-client", "3.5.", "usr/bin/etcdctl"),
    Program("etcdctl-3.4", "bookworm", "etcd-client", "3.4.", "usr/bin/etcdctl"),
    Program("etcd", "sid", "etcd-server", "3.5.", "usr/bin/etcd"),  # what tests compare with: later patch releases check more rights
    Program("etcd-stable", "trixie", "etcd-server", "3.5.", "usr/bin/etcd"),  # for tools/cluster
    Program("promtool", "bookworm", "prometheus", "2.", "usr/bin/promtool"),
    Program("registry", "trixie", "docker-registry", "2.8.", "usr/bin/docker-registry"),
    Program("umoci", "trixie", "umoci", "0.4.", "usr/bin/umoci"),
    Program("ntfy", "trixie", "ntfy", "2.", "usr/bin/ntfy"),
    Program("restic", "trixie", "restic", "0.18.", "usr/bin/restic"),
    Program("busybox", "trixie", "busybox-static", "1:1.3", "usr/bin/busybox"),
    Program("prometheus", "bookworm", "prometheus", "2.", "usr/bin/prometheus"),
    # The Go types of Kubernetes' API, with upstream's vectors of every kind.
    *[Program(f"kubernetes-{name}", "sid", f"golang-k8s-{name}-dev", KUBERNETES_LIBRARIES, f"usr/share/gocode/src/k8s.io/{name}")
      for name in ("api", "apiextensions-apiserver")],
    NodeModules("node-etcd3", "tests/functional/etcd_clients"),
    NodeModules("node-kubernetes", "tests/functional/kubernetes_clients"),
    NodeModules("javascript-linters", "tests/lint/javascript"),
    HostPackage("chromedriver", "chromium-driver", "/usr/bin/chromedriver"),
    NodeModules("axe", "tests/fixtures/axe"),
    HostPackage("firefox", "firefox-esr", "/usr/lib/firefox-esr/firefox-esr"),
    HostPackage("certutil", "libnss3-tools", "/usr/bin/certutil"),
    CondaProgram("geckodriver", "geckodriver", "0.36.0"),
    HostPackage("python-etcd3", "python3-etcd3", "/usr/lib/python3/dist-packages/etcd3"),
    HostPackage("python-grpc", "python3-grpcio", "/usr/lib/python3/dist-packages/grpc"),
    HostPackage("python-kubernetes", "python3-kubernetes", "/usr/lib/python3/dist-packages/kubernetes"),
    CondaProgram("helm-3", "kubernetes-helm", "3", "helm"),
    CondaProgram("helm-4", "kubernetes-helm", "4", "helm"),
    CondaProgram("kubeadm", "kubernetes-node", "1.34.3"),
    HostPackage("crun", "crun", "/usr/bin/crun"),
    HostPackage("nft", "nftables", "/usr/sbin/nft"),
    HostPackage("cni-ptp", "containernetworking-plugins", "/usr/lib/cni/ptp"),
    HostPackage("haproxy", "haproxy", "/usr/sbin/haproxy"),
    HostPackage("smbd", "samba", "/usr/sbin/smbd"),
    GO,
    GoProgram("go-kubernetes", "tests/functional/kubernetes_clients/go"),
    GoProgram("go-tls", "tests/functional/tls_peer"),
    GoProgram("device-plugin", "tests/qemu/device_plugin"),
    GoProgram("oracle", "tests/oracle/answers"),
    GoProgram("election-load", "tools/election-load"),
    GoProgram("operator-load", "tools/operator-load"),
    *[CondaProgram(f"kube-{name}", "kubernetes-server", "1.34.3") for name in ("apiserver", "controller-manager", "scheduler")],
    HostPackage("dig", "bind9-dnsutils", "/usr/bin/dig"),
    HostPackage("dnsmasq", "dnsmasq-base", "/usr/sbin/dnsmasq"),
    Packages("avahi", "bookworm", ("avahi-daemon", "libavahi-common3", "libavahi-core7", "libdaemon0", "libdbus-1-3", "libnss-mdns")),
    HostPackage("dnsperf", "dnsperf", "/usr/bin/dnsperf"),
    CondaProgram("coredns", "coredns", "1.8.4"),
    CondaProgram("rclone", "rclone", "1.73.3"),
    CondaProgram("weed", "seaweedfs", "4.18"),
    CondaProgram("traefik", "traefik", "3.7.1"),
    CondaProgram("kube-proxy", "kubernetes-node", "1.34.3"),
    HostPackage("iperf3", "iperf3", "/usr/bin/iperf3"),
    CondaProgram("kubelet", "kubernetes-node", "1.34.3"),
    Program("containerd", "trixie", "containerd", "1.7.", "usr/bin/containerd"),
    Program("containerd-2", "sid", "containerd", "2.", "usr/bin/containerd"),  # has the defaults of k3s
    Program("runc", "bookworm", "runc", "1.1.", "usr/sbin/runc"),
    Program("chronyd", "bookworm", "chrony", "4.", "usr/sbin/chronyd"),
    Program("chronyc", "bookworm", "chrony", "4.", "usr/bin/chronyc"),
    Program("cni-plugins", "bookworm", "containernetworking-plugins", "1.1.", "usr/lib/cni"),
    # Debian 12's qemu-user lacks openat2(2). Debian 13's is linked statically, so it loads no plugin.
    Packages("qemu-user", "trixie", ("qemu-user",)),
    CondaProgram("qemu-with-plugins", "qemu-execve-aarch64", "10.2.2", "qemu-execve-aarch64"),
]}
ONLY_BY_NAME = {"chronyc", "chronyd", "qemu-user", "qemu-with-plugins",
                "cni-plugins", "containerd", "coredns", "dnsperf", "haproxy", "iperf3", "kube-apiserver", "kube-proxy", "kubelet", "runc",
                "containerd-2", "device-plugin", "oracle", "traefik", "kube-controller-manager", "kube-scheduler", "operator-load",
                "rclone", "weed", "election-load", "javascript-linters", "smbd", "firefox", "certutil", "geckodriver"}


def for_tests():
    return [name for name in PEERS if name not in ONLY_BY_NAME]


def bring(names) -> bool:
    """False if one of them is unavailable; the others are brought all the same."""
    if all(PEERS[name].is_here() for name in names):
        return True
    install("debian-archive-keyring", "ca-certificates")
    complete = True
    with debian_archive.locked("peers"), OPEN_ARCHIVES:
        say(f"bringing clients and peers into {HERE}")
        HERE.mkdir(exist_ok=True)
        for name in names:
            try:
                if not PEERS[name].is_here():
                    PEERS[name].bring()
            except Unavailable as error:
                say(f"  {name} is unavailable: {error}")
                complete = False
    return complete


def main(words):
    if words == ["list"]:
        print(*PEERS, sep="\n")
        return
    asked_for_path = len(words) == 2 and words[0] == "path"
    names = words[1:] if asked_for_path else words or for_tests()
    if unknown := [name for name in names if name not in PEERS]:
        sys.exit(f"tools/peers: no peer {', '.join(unknown)}; known: {' '.join(PEERS)}")
    try:
        complete = bring(names)
    except (PeerError, debian_archive.ArchiveError, OSError) as error:
        sys.exit(f"tools/peers: {error}")
    except subprocess.CalledProcessError as error:
        sys.exit(f"tools/peers: {os.path.basename(error.cmd[0])} failed")
    if words and not complete:
        sys.exit(os.EX_UNAVAILABLE)
    if asked_for_path:
        print(PEERS[names[0]].path)


if __name__ == "__main__":
    main(sys.argv[1:])
