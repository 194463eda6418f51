"""`tools/release --optimize` for this machine. It compiles much of the product twice."""

import filecmp
import re
import shutil
import sys

from harness import ROOT, run

import optimize_command
import project

ON_REQUEST = True
ALONE = True
CLUSTER = False
SECONDS_MAX = 3600
NAME = f"tripod-{project.version()}-{project.HOST_ARCH}"


def release(t, name, *flags):
    folder = t.folder / name
    if not folder.exists():
        code = "import release_command as tool; tool.renew_packages = lambda _: []; tool.main()"  # other tests use the sysroot
        run([sys.executable, "-B", "-c", code, "--arch", project.HOST_ARCH, "--no-images", "--optimize", "-o", folder, *flags],
            env={"PYTHONPATH": str(ROOT / "tools/lib")}, timeout=SECONDS_MAX)
    return folder


def test_the_package_has_the_optimized_and_hardened_binary(t):
    binary = release(t, "first") / NAME
    headers = run([project.llvm("llvm-readelf"), "--headers", "--dynamic-table", binary]).out
    for wanted in (r"\.text\.hot", "GNU_RELRO", "NOW PIE", r"GNU_STACK .* RW "):
        assert re.search(wanted, headers), (wanted, headers)
    assert "__llvm_prf" not in headers and binary.stat().st_size <= project.BINARY_BYTES_MAX
    symbols = run([project.llvm("llvm-objdump"), "--syms", f"{binary}.debug"]).out
    assert re.search(r"\.text\.hot.*N6tripod4kube", symbols), "the profile has reached our own code"
    run(["dpkg-deb", "-x", *binary.parent.glob("*.deb"), t.folder / "root"])
    assert filecmp.cmp(binary, t.folder / "root/usr/bin/tripod", shallow=False)


def test_its_profile_reproduces_a_release(t):
    first = release(t, "first")
    shutil.rmtree(optimize_command.profile_of(project.HOST_ARCH).parent)
    assert (release(t, "second", "--profiles", first) / "SHA256SUMS").read_text() == (first / "SHA256SUMS").read_text()
