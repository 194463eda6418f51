"""What tools/release makes for this machine, and `tripod install`. The package is all that three empty root folders get."""

import hashlib
import json
import lzma
import os
import re
import shlex
import shutil
import sys

from harness import ROOT, Skip, peer, run, tripod_cluster
from netlab import Lab, why_not
from release_channel import new_key

import imager_list
import project

LONG = True
CLUSTER = False
NAME = f"tripod-{project.version()}-{project.HOST_ARCH}"


def release(t):
    folder = t.folder / "release"
    if not folder.exists():
        # Other tests use the sysroot meanwhile. tests/qemu/boards_channel.py makes a release that renews it.
        code = "import release_command as tool; tool.renew_packages = lambda _: []; tool.main()"
        run([sys.executable, "-B", "-c", code, "--arch", project.HOST_ARCH, "--no-images", "--sign", new_key(t.folder / "release.key"), "-o", folder],
            env={"PYTHONPATH": str(ROOT / "tools/lib")}, timeout=220)
    return folder


def unpack(t, name):
    run(["dpkg-deb", "-x", *release(t).glob("*.deb"), t.folder / name])
    return t.folder / name


def init(t, name, address="192.0.2.11"):
    run([t.cluster.binary, "init", "--dir", t.folder / name, "--boards", "3", "--address", f"{address}/24", "--encrypt-secrets"])
    return t.folder / name


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_every_file_has_a_checksum(t):
    checked = run(["env", "-C", release(t), "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS"]).out
    assert {*re.findall(r"(?m)^(.*): OK$", checked), "SHA256SUMS", "release-index.txt"} == set(os.listdir(release(t)))
    assert "expected a new or empty folder" in run([ROOT / "tools/release", "-o", release(t)], check=False).err


def test_the_commands_of_the_manual_verify_a_signed_package(t):
    script, = re.findall(r"(?s)```sh\n(sed .*?)```", (ROOT / "docs/project/release.md").read_text())
    copy = shutil.copytree(release(t), t.folder / "copy", ignore=shutil.ignore_patterns("*.debug"))
    assert (unpack(t, "signed") / "usr/share/tripod/release.pub").read_bytes() == (copy / "release.pub").read_bytes()
    assert ".deb: OK" in run(["env", "-C", copy, "LC_ALL=C", "sh", "-c", script]).out
    assert run(["env", "-C", copy, "sh", "-c", f"echo >> {NAME}; sha256sum tripod* > SHA256SUMS; {script}"], check=False).code != 0
    assert "expected a private key" in run([ROOT / "tools/release", "--sign", copy / "release.pub", "-o", t.folder / "none"], check=False).err


def test_the_list_for_imager_describes_the_images_of_raspberry_pis(t):
    folder, image = t.folder / "images", os.urandom(1000) + bytes(3 << 20)
    folder.mkdir()
    imager_list.write(folder, ["uefi-amd64"], "https://example.org", 0)
    assert not list(folder.iterdir())
    packed = folder / imager_list.image_name("raspberry-pi-4")
    packed.write_bytes(lzma.compress(image))
    imager_list.write(folder, ["uefi-amd64", "raspberry-pi-4"], "https://example.org/tripod/", 86400)
    listed = json.loads((folder / f"tripod-{project.version()}.rpi-imager-manifest").read_text())
    assert listed == json.loads((folder / "tripod.rpi-imager-manifest").read_text())
    (entry,), (device,) = listed["os_list"], listed["imager"]["devices"]
    assert (entry["extract_size"], entry["extract_sha256"]) == (len(image), hashlib.sha256(image).hexdigest())
    assert (entry["url"], entry["image_download_size"]) == (f"https://example.org/tripod/{packed.name}", packed.stat().st_size)
    assert entry["devices"] == device["tags"] == ["pi4-64bit"] and entry["release_date"] == "1970-01-02"
    assert (folder / entry["icon"].rpartition("/")[2]).exists()
    for words, message in ((("--url", "example.org"), "expected the URL"), (("--no-images", "--url", "https://example.org"), "none is built")):
        assert message in run([ROOT / "tools/release", "-o", t.folder / "none", *words], check=False).err


def test_a_useless_profile_is_refused(t):
    def refusal(*flags):
        done = run([ROOT / "tools/release", "--arch", project.HOST_ARCH, "--no-images", "-o", t.folder / "none", "--profiles", t.folder, *flags],
                   check=False)
        assert done.code != 0 and not (t.folder / "none").exists(), done
        return done.err
    profile, text = t.folder / f"{NAME}.profdata", t.folder / "profile.txt"
    assert "together with --optimize" in refusal() and "no such file" in refusal("--optimize")
    for content in (b"", os.urandom(1000)):
        profile.write_bytes(content)
        assert "expected a profile" in refusal("--optimize")
    for function, count in (("main", 5), ("_ZN6tripod9apiserver1fEv", 0)):
        text.write_text(f":ir\n{function}\n1\n1\n{count}\n")
        run([project.llvm("llvm-profdata"), "merge", "-o", profile, text])
        assert "expected a profile" in refusal("--optimize")
    assert "is not a folder" in refusal("--optimize", "--profiles", profile)
    for given, wanted in ((t.folder, f"The folder has {profile.name}"), (profile, f"this profile is for {project.HOST_ARCH}")):
        done = run([ROOT / "tools/optimize", "armhf", "--profile", given], check=False)
        assert done.code != 0 and wanted in done.err, done


def test_the_binary_is_hardened(t):
    binary = release(t) / NAME
    headers = run([project.llvm("llvm-readelf"), "--program-headers", "--dynamic-table", "--notes", binary]).out
    for wanted in ("file type is DYN", "GNU_RELRO", "NOW PIE", r"GNU_STACK .* RW ", "Build ID"):
        assert re.search(wanted, headers), (wanted, headers)
    assert "INTERP" not in headers and "NEEDED" not in headers and binary.stat().st_size <= project.BINARY_BYTES_MAX
    # Of our own code: Debian's libraries bring the same symbols into the binary.
    called = run([project.llvm("llvm-nm"), "--undefined-only", *(ROOT / "build/release/platform").rglob("*.a")]).out
    for wanted in ("__stack_chk_fail", "__glibcxx_assert_fail", r"__\w+_chk\n"):
        assert re.search(wanted, called), wanted


def test_notices_cover_what_is_linked(t):
    documents = unpack(t, "documents") / "usr/share/doc/tripod"
    licences = {each["name"]: each["licenses"][0]["expression"] for each in json.loads((documents / "sbom.cdx.json").read_text())["components"]}
    assert licences["libnftnl-dev"] == "GPL-2.0-or-later", licences
    notices = (documents / "THIRD-PARTY.txt").read_text()
    assert all(text in notices for text in (*licences, "GNU LESSER GENERAL PUBLIC LICENSE", "Joyent"))
    unlisted = run(["python3", "-B", ROOT / "tools/lib/third_party.py", project.HOST_ARCH, t.folder, "libuv.a", "libgtest.a"], check=False)
    assert unlisted.code != 0 and "no package with libgtest.a" in unlisted.err, unlisted


def test_the_package_alone_runs_a_cluster(t):
    if reason := why_not():
        raise Skip(reason)
    peer("kubectl")  # the lab has no route to fetch it
    lab = t.cleanups.enter_context(Lab(3))
    roots = [unpack(t, f"machine-{number}") for number in (1, 2, 3)]
    run(["chroot", roots[0], "/usr/bin/tripod", "init", "--dir", "lab", "--boards", "3", "--address", f"{lab.addresses[0]}/24"])
    boards = []
    for index, root in enumerate(roots):
        name = f"board-{index + 1}"
        shutil.copytree(roots[0] / "lab" / name, root / name)
        run(["chroot", root, "/usr/bin/tripod", "install", name])
        shutil.rmtree(root / name)
        command = shlex.split(re.search(r"ExecStart=(.*)", (root / "usr/lib/systemd/system/tripod.service").read_text())[1])
        boards.append(tripod_cluster.Process(name, t.folder, [*lab.launcher(index), "chroot", root, *command], root))
        t.cleanups.callback(boards[-1].kill)
        boards[-1].start()
    kubectl = [peer("kubectl"), "--kubeconfig", roots[0] / "lab/admin.conf", "--cache-dir", t.folder / "cache"]
    for address in lab.addresses:
        t.eventually(f"{address} serves", lambda a=address: all(map(t.cluster.alive, boards)) and run(
            [*kubectl, "--server", f"https://{a}:6444", "get", "serviceaccount", "default"]), 60)
    t.eventually("the balancer serves", lambda: run([*kubectl, "create", "deployment", "web", "--image=web", "--replicas=2"]))
    boards[2].kill()
    t.eventually("it has its pods", lambda: len(run([*kubectl, "get", "pods", "-o", "name"]).out.split()) == 2, 90)


def test_a_purge_keeps_the_data_and_asks_for_a_reboot(t):
    root = t.folder / "purged"
    (root / "var/lib/dpkg").mkdir(parents=True)

    def install_and_purge():
        dpkg = ["dpkg", f"--root={root}", "--log=/dev/null", "--force-script-chrootless,not-root,bad-path"]
        run([*dpkg, "--install", *release(t).glob("*.deb")])
        return run([*dpkg, "--purge", "tripod"]).err
    assert "Reboot" not in install_and_purge(), "a machine that only has the command needs none"
    run([t.cluster.binary, "install", "--root", root, init(t, "purged-home") / "board-1"])
    before = contents(root / "etc") | contents(root / "var/lib/tripod")
    assert install_and_purge().count("Reboot before you delete") == 1
    assert contents(root / "etc") | contents(root / "var/lib/tripod") == before and not (root / "usr/bin/tripod").exists()


def test_install_keeps_what_the_machine_has(t):
    home, other, root = init(t, "home"), init(t, "other"), t.folder / "system"
    root.mkdir()
    install = [t.cluster.binary, "install", "--root", root]
    (other / "board-3/pki/board-3/apiserver.key").unlink()
    assert "expected the whole folder of board-3" in run([*install, other / "board-3"], check=False).err and not contents(root)
    run([*install, home / "board-1"])
    for secret in ("etc/tripod/tripod.ini", "var/lib/tripod/pki/ca.key", "var/lib/tripod/pki/encryption.yaml"):
        assert (root / secret).stat().st_mode & 0o777 == 0o600, secret
    renewed, edited = root / "var/lib/tripod/pki/board-1/board.crt", root / "etc/tripod/tripod.ini"
    renewed.write_text("renewed")
    edited.write_text(f"{edited.read_text()}# edited\n")
    before = contents(root)
    for folder, message in ((home / "board-2", "this machine is board-1, not board-2"), (other / "board-1", "is of another cluster"),
                            (home, "board-1, board-2, board-3 each have"), (home / "none", "expected the folder of one board")):
        done = run([*install, folder], check=False)
        assert done.code == 1 and message in done.err and contents(root) == before, done
    run([*install, home / "board-1"])
    assert renewed.read_text() == "renewed" and edited.with_suffix(".ini.old").read_bytes() == before[edited]
    assert edited.read_bytes() == (home / "board-1/tripod.ini").read_bytes()
    (root / "var/lib/tripod/board/dropped-in").unlink()  # as on a machine that was set up by hand
    assert "board-1/board.crt" in run([*install, home / "board-1"]).out
    assert renewed.with_suffix(".crt.old").read_text() == "renewed"
