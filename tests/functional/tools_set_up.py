"""The README's commands set a machine up for an ordinary user, and do not depend on Debian sid or conda-forge."""

import os
import shutil
import socket
import sys
from pathlib import Path

from harness import ROOT, Skip, peer, run
from netlab import Lab, why_not

CLUSTER = False


def mocks(t, name, **scripts):
    """An environment in which these programs are shell scripts."""
    folder = t.folder / name
    folder.mkdir()
    for program, script in scripts.items():
        (folder / program.replace("_", "-")).write_text(f"#!/bin/sh\n{script}\n")
        (folder / program.replace("_", "-")).chmod(0o755)
    return {"PATH": f"{folder}:{os.environ['PATH']}", "XDG_CACHE_HOME": str(folder / "cache")}


def test_a_user_is_told_what_sudo_installs(t):
    calls = t.folder / "calls"
    environment = mocks(t, "user", id="echo 1000", dpkg_query="printf 'installed:present '", sudo=f'echo sudo >&2; echo "$@" >>{calls}')
    done = run([ROOT / "tools/install-deps", "present", "absent"], env=environment | {"http_proxy": "http://proxy.test"})
    assert done.err == "installing with sudo apt-get: absent\nsudo\n", done
    install = calls.read_text().splitlines()[-1]
    assert "http_proxy=http://proxy.test" in install and "apt-get install" in install and install.endswith("recommends absent"), install


def test_a_user_without_rights_is_told_what_root_must_run(t):
    environment = mocks(t, "refused", id="echo 1000", dpkg_query="true", sudo="exit 1")
    done = run([ROOT / "tools/install-deps", "absent"], env=environment, check=False)
    assert done.code == 1 and "run as root: apt-get update && apt-get install absent" in done.err, done


def test_a_later_debian_gets_its_own_clang(t):
    programs = t.folder / "programs"
    programs.mkdir()
    for name in ("dirname", "basename", "sed", "sort", "awk", "mktemp", "rm", "env"):
        (programs / name).symlink_to(shutil.which(name))
    mocks(t, "later", id="echo 0", dpkg_query="true", apt_get="true",
          apt_cache="printf '%s\\n' clang-22 clang-18 clang-21 clang-tidy-20 clang-20-doc")
    done = run([ROOT / "tools/install-deps", "build"], env={"PATH": f"{t.folder / 'later'}:{programs}"})
    assert done.err.startswith("installing clang-21 lld-21 llvm-21 "), done


def without_archive(t, name):
    """Debian's archive and conda-forge have nothing."""
    return mocks(t, name, apt_get='[ "$1" != update ]', micromamba="exit 1")


def test_only_peers_of_stable_suites_must_exist(t):
    environment = without_archive(t, "peers")
    for name, code in (("kubectl-sid", os.EX_UNAVAILABLE), ("kubernetes-api", os.EX_UNAVAILABLE), ("go-kubernetes", os.EX_UNAVAILABLE),
                       ("helm-4", os.EX_UNAVAILABLE), ("kubectl-1.32", 1)):
        done = run([ROOT / "tools/peers", "path", name], env=environment, check=False)
        assert (done.code, done.out) == (code, "") and "Traceback" not in done.err, done


def test_a_test_whose_peer_is_unavailable_is_skipped_with_the_reason(t):
    done = run([sys.executable, ROOT / "tests/functional/run.py", "kubernetes_client_go", "--only", "test_go"], env=without_archive(t, "runner"))
    assert "\nskipped: kubernetes_client_go.test_go: go-kubernetes is unavailable: " in done.out and "\n0 passed, 0 failed, " in done.out, done


def test_another_kubectl_replaces_one_that_is_unavailable(t):
    environment = without_archive(t, "substitute")
    present, peers = Path(peer("kubectl-1.32")).parents[1], Path(environment["XDG_CACHE_HOME"], "tripod/peers")
    (peers / "bin").mkdir(parents=True)
    for name in ("kubectl-1.32", "bin/kubectl-1.32"):
        (peers / name).symlink_to(present / name)
    done = run([sys.executable, ROOT / "tests/functional/run.py", "server_side_apply", "--only", "replicas[kubectl-sid]"], env=environment)
    assert "kubectl-sid is unavailable, so the tests use" in done.out and done.out.endswith("\n1 passed, 0 failed, 0 skipped\n"), done


def test_the_default_tests_need_only_stable_suites(_):
    import peers_command
    import tiers
    for name in tiers.SMOKE_PEERS:
        peer = getattr(peers_command.PEERS[name], "fallback", peers_command.PEERS[name])
        assert isinstance(peer, peers_command.HostPackage) or peer.suite in ("bookworm", "trixie"), name


def test_a_lab_is_apart_from_the_host(_):
    if reason := why_not():
        raise Skip(reason)
    host = os.readlink("/proc/thread-self/ns/net")
    with Lab(1) as lab:
        assert os.readlink("/proc/thread-self/ns/net") != host
        assert {name for _, name in socket.if_nameindex()} >= {"lo", lab.tag}
        assert [line.split()[0] for line in run(["ip", "route"]).out.splitlines()] == [f"{lab.subnet}.0/24"]
    assert os.readlink("/proc/thread-self/ns/net") == host and lab.tag not in {name for _, name in socket.if_nameindex()}
