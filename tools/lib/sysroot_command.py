"""tools/sysroot: the headers and static libraries of Debian 13 that tripod is built from."""

import argparse
import sys

sys.dont_write_bytecode = True
import debian_archive  # noqa: E402

SUITE = "trixie"
PACKAGES = """
libc6-dev libstdc++-14-dev libgcc-14-dev linux-libc-dev
libuv1-dev libmbedtls-dev libsqlite3-dev libinih-dev libnghttp2-dev libllhttp-dev
libboost-json1.83-dev zlib1g-dev libzstd-dev liblzma-dev libyaml-dev libnftnl-dev libmnl-dev nettle-dev libgmp-dev
libsnappy-dev libre2-dev libgtest-dev libgmock-dev libbenchmark-dev tzdata
""".split()
STAMP = ".tripod-packages"


def up_to_date(sysroot):
    """More than is wanted does no harm: clones of different ages share it."""
    stamp = sysroot / STAMP
    return stamp.exists() and (sysroot / debian_archive.INDEX).exists() and {SUITE, *PACKAGES} <= set(stamp.read_text().split())


def extract(arch, sysroot):
    """Built aside and swapped in, so that a build that runs meanwhile keeps its files."""
    print(f"extracting the {SUITE} sysroot for {arch} into {sysroot}", file=sys.stderr, flush=True)
    sysroot.parent.mkdir(parents=True, exist_ok=True)
    with debian_archive.apt_of(arch, SUITE) as apt:
        fresh = apt.folder / "unpacked"
        apt.unpack_with_dependencies(PACKAGES, fresh)
        link_merged_usr(fresh)
        (fresh / STAMP).write_text("\n".join([SUITE, *PACKAGES]) + "\n")
        if sysroot.exists():
            sysroot.rename(apt.folder / "old")
        fresh.rename(sysroot)


def link_merged_usr(sysroot):
    """The extracted tree has no links of a merged /usr, which absolute names in linker scripts expect; and the compiler, finding
    gcc's files through lib, says /include in its dependency files."""
    for name in ("lib", "lib64", "include"):
        if not (sysroot / name).exists() and (sysroot / "usr" / name).is_dir():
            (sysroot / name).symlink_to(f"usr/{name}")


def main():
    parser = argparse.ArgumentParser(prog="tools/sysroot", description=__doc__)
    parser.add_argument("arch", choices=("amd64", "arm64", "armhf"))
    arch = parser.parse_args().arch
    sysroot = debian_archive.CACHE / "sysroot" / arch
    if up_to_date(sysroot):
        return
    try:
        with debian_archive.locked(f"sysroot-{arch}"):
            if not up_to_date(sysroot):
                extract(arch, sysroot)
    except (debian_archive.ArchiveError, OSError) as error:
        sys.exit(f"tools/sysroot: {error}")


if __name__ == "__main__":
    main()
