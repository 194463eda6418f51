"""Builds a release: for each architecture a static binary, its symbol file, notices, an SBOM and a Debian package; for each board a
generic image; a list for Raspberry Pi Imager; and SHA256SUMS. It first asks Debian for the newest packages."""

import argparse
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from urllib.parse import urlsplit

import board_rows
import build_number
import debian_archive
import debian_package
import disk_image
import image_command
import imager_list
import least_versions
import optimize_command
import project
import release_index
import release_sources
import third_party
from release_index import VALID_DAYS, VALID_DAYS_MAX

ERRORS = (image_command.CommandError, board_rows.RowError, debian_archive.ArchiveError, disk_image.ImageError,
          release_index.SigningError, subprocess.CalledProcessError, OSError, *optimize_command.ERRORS)


def profile_in(folder: Path, arch: str) -> Path:
    return folder / f"tripod-{project.version()}-{arch}.profdata"


def add_programs(arch: str, epoch: int, folder: Path, release_key: bytes = b"", preset: str | None = None) -> None:
    preset, name = preset or project.preset_for(arch), f"tripod-{project.version()}-{arch}"
    subprocess.run([project.ROOT / "tools/build", preset, "tripod"], check=True)
    binary = project.ROOT / "build" / preset / "firmware/tripod"
    shutil.copy(binary, folder / name)
    shutil.copyfile(f"{binary}.debug", folder / f"{name}.debug")
    debian_package.build(preset, arch, epoch, folder, release_key)
    for suffix, content in third_party.documents("tripod", "application", third_party.linked(arch)).items():
        (folder / f"{name}.{suffix}").write_bytes(content)


def add_image(board: str, folder: Path, release_key: bytes = b"", binary: Path | None = None, newest_firmware: bool = False) -> None:
    image = folder / f"tripod-{project.version()}-{board}.img"
    parts = image_command.write_generic(board, image, binary=binary, release_key=release_key, newest_firmware=newest_firmware)
    image.with_suffix(f".{third_party.SBOM}").write_bytes(parts.slot[third_party.SBOM])
    image.unlink()  # the compressed one stays


def add_checksums(folder: Path) -> None:
    lines = [f"{release_index.digest_of(path)}  {path.name}\n" for path in sorted(folder.iterdir())]
    (folder / "SHA256SUMS").write_text("".join(lines))


def arch_of(board: str) -> str:
    return str(board_rows.board(board).text("board", "arch"))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/release", description=__doc__, allow_abbrev=False)
    parser.add_argument("-o", "--output", type=Path, default=project.ROOT / "build/dist", metavar="FOLDER",
                        help="new or empty; build/dist by default")
    parser.add_argument("--arch", action="append", choices=project.CROSS_PRESETS, help="only this architecture; may be repeated")
    images = parser.add_mutually_exclusive_group()
    images.add_argument("--board", action="append", choices=board_rows.names(), help="only this board and its architecture; may be repeated")
    images.add_argument("--no-images", action="store_true")
    parser.add_argument("--url", help="where the files will be published, for Raspberry Pi Imager and the index; by default the folder itself")
    keys = parser.add_mutually_exclusive_group()
    keys.add_argument("--sign", action="append", type=Path, default=[], metavar="KEY",
                      help="sign an index for `tripod update URL` with this private key; if repeated, the release itself trusts the first")
    keys.add_argument("--public-key", type=Path, metavar="FILE", help="the release trusts this key, and tools/sign-release signs it later")
    parser.add_argument("--sources", action="store_true", help="add the sources that the GPL asks for")
    parser.add_argument("--newest-firmware", action="store_true", help=image_command.NEWEST_FIRMWARE_HELP)
    parser.add_argument("--valid-days", type=int, metavar="N", help=f"the index expires after this time; {VALID_DAYS} by default")
    parser.add_argument("--optimize", action="store_true", help="use profile-guided optimization and ThinLTO, which takes longer")
    parser.add_argument("--profiles", type=Path, metavar="FOLDER", help="with --optimize: reproduce the release in this folder from its profiles")
    options = parser.parse_args()
    check_arguments(parser, options)
    return options


def check_arguments(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    """Also fills in the architectures and boards."""
    if options.profiles and not options.optimize:
        parser.error("--profiles: expected together with --optimize")
    if options.profiles and not options.profiles.is_dir():
        parser.error(f"--profiles: expected the folder of an optimized release, but {options.profiles} is not a folder")
    if options.valid_days is not None and not (options.sign and 1 <= options.valid_days <= VALID_DAYS_MAX):
        parser.error(f"--valid-days: expected 1 to {VALID_DAYS_MAX}, together with --sign")
    if len(options.sign) > release_index.KEYS_MAX:
        parser.error(f"--sign: expected at most {release_index.KEYS_MAX} keys")
    options.output = options.output.resolve()
    if options.output.exists() and (not options.output.is_dir() or any(options.output.iterdir())):
        parser.error(f"{options.output}: expected a new or empty folder")
    options.arch = sorted({*(options.arch or ()), *map(arch_of, options.board or ())} or project.CROSS_PRESETS)
    if not options.board:
        options.board = [] if options.no_images else [board for board in board_rows.names() if arch_of(board) in options.arch]
    if options.url is not None:
        url = urlsplit(options.url)
        if not ((url.scheme in ("http", "https") and url.netloc) or (url.scheme == "file" and url.path)) or url.query or url.fragment:
            parser.error(f"--url {options.url}: expected the URL of a folder, for example https://example.org/tripod")
        if not any(map(imager_list.device_tag, options.board)) and not (options.sign or options.public_key):
            parser.error("--url is for the images of Raspberry Pis, and none is built")
    if options.newest_firmware and not any("firmware" in board_rows.board(board).sections for board in options.board):
        parser.error("--newest-firmware is for the images of the Pi 3 and 4, and none is built")
    if options.sources and debian_archive.run(["git", "-C", project.ROOT, "status", "--porcelain"]):
        parser.error("--sources: the checkout has uncommitted changes, which the sources would lack")


def renew_packages(options: argparse.Namespace) -> list[debian_archive.Package]:
    rows = [board_rows.board(board, options.newest_firmware) for board in options.board]
    return [*(each for arch in options.arch for each in image_command.linked_packages(arch, renew=True)),
            *(each for row in rows for each in image_command.image_packages(row, pods=True, renew=True))]


def check_least_versions(packages: list[debian_archive.Package]) -> None:
    if found := sorted({text for each in packages for text in least_versions.shortfalls({each.name: each.version})}):
        raise debian_archive.ArchiveError(f"a signed release must not have a library below its least version. {' '.join(found)}")


def add_index(folder: Path, epoch: int, options: argparse.Namespace) -> None:
    now = int(time.time())
    place = [f"url {release_index.check_url(options.url)}"] if (options.url or "").startswith("http") else []
    expires = now + 86400 * (options.valid_days or VALID_DAYS)
    release_index.write(folder, release_index.Fields(now, expires, project.version(), epoch), options.sign, place)


def main() -> None:
    options = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("tools/release: ended"))  # so that the boards of a training load are stopped
    try:
        image_command.epoch_of_build()  # fails early
        profiles = {arch: profile_in(options.profiles, arch) for arch in options.arch if options.profiles}
        for arch, profile in profiles.items():
            optimize_command.check_profile(profile, arch)
        release_key, *_ = [*map(release_index.public_key, options.sign), b""]
        if options.public_key:
            release_key = release_index.public_key(options.public_key, is_public=True)
        if release_key and (options.url or "").startswith("http"):
            release_index.check_url(options.url)
        if image_command.tree_is_changed():
            print("warning: uncommitted changes go into this release, under the version of the last commit", file=sys.stderr)
        if options.board:
            subprocess.run([project.ROOT / "tools/install-deps", "image"], check=True)
        packages = renew_packages(options)
        if release_key:
            check_least_versions(packages)
        build_number.export(packages, release_key, options.optimize)
        epoch = image_command.epoch_of_build()
        options.output.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=options.output.parent) as temporary:
            folder = Path(temporary, "release")
            folder.mkdir()
            for arch in options.arch:
                print(f"binary and package for {arch}", file=sys.stderr)
                if options.optimize:
                    optimize_command.optimize(arch, profiles.get(arch))
                    shutil.copyfile(optimize_command.profile_of(arch), profile_in(folder, arch))
                add_programs(arch, epoch, folder, release_key, optimize_command.preset_for(arch) if options.optimize else None)
            for board in options.board:
                print(f"image for {board}", file=sys.stderr)
                add_image(board, folder, release_key, folder / f"tripod-{project.version()}-{arch_of(board)}", options.newest_firmware)
            imager_list.write(folder, options.board, options.url or options.output.as_uri(), epoch)
            if options.sources:
                release_sources.write(folder, epoch)
            if release_key:
                (folder / release_index.PUBLIC_KEY).write_bytes(release_key)
            add_checksums(folder)
            if release_key:
                add_index(folder, epoch, options)
            options.output.mkdir(exist_ok=True)
            for path in sorted(folder.iterdir()):
                print(f"{path.stat().st_size:>10}  {shutil.move(path, options.output)}")
    except ERRORS as error:
        sys.exit(f"tools/release: {error}")
    except KeyboardInterrupt:
        sys.exit("tools/release: interrupted")


if __name__ == "__main__":
    main()
