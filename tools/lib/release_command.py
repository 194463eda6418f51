"""Builds a release: for each architecture a static binary, its symbol file, notices, an SBOM and a Debian package; for each board a
generic image; a list for Raspberry Pi Imager; and SHA256SUMS."""

import argparse
import hashlib
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.parse import urlsplit

import board_rows
import debian_archive
import debian_package
import disk_image
import image_command
import imager_list
import project
import third_party

ERRORS = (image_command.CommandError, board_rows.RowError, debian_archive.ArchiveError, disk_image.ImageError,
          subprocess.CalledProcessError, OSError)


def add_programs(arch: str, epoch: int, folder: Path) -> None:
    preset, name = project.preset_for(arch), f"tripod-{project.version()}-{arch}"
    subprocess.run([project.ROOT / "tools/build", preset, "tripod"], check=True)
    binary = project.ROOT / "build" / preset / "firmware/tripod"
    shutil.copy(binary, folder / name)
    shutil.copyfile(f"{binary}.debug", folder / f"{name}.debug")
    debian_package.build(preset, arch, epoch, folder)
    for suffix, content in third_party.documents("tripod", "application", third_party.linked(arch)).items():
        (folder / f"{name}.{suffix}").write_bytes(content)


def add_image(board: str, folder: Path) -> None:
    image = folder / f"tripod-{project.version()}-{board}.img"
    parts = image_command.write_generic(board, image)
    image.with_suffix(f".{third_party.SBOM}").write_bytes(parts.slot[third_party.SBOM])
    image.unlink()  # the compressed one stays


def add_checksums(folder: Path) -> None:
    lines = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(folder.iterdir())]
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
    parser.add_argument("--url", help="where the files will be published, for Raspberry Pi Imager; by default the folder itself")
    options = parser.parse_args()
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
        if not any(map(imager_list.device_tag, options.board)):
            parser.error("--url is for the images of Raspberry Pis, and none is built")
    return options


def main() -> None:
    options = parse_arguments()
    try:
        epoch = image_command.epoch_of_build()
        if image_command.tree_is_changed():
            print("warning: uncommitted changes go into this release, under the version of the last commit", file=sys.stderr)
        if options.board:
            subprocess.run([project.ROOT / "tools/install-deps", "image"], check=True)
        options.output.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=options.output.parent) as temporary:
            folder = Path(temporary, "release")
            folder.mkdir()
            for arch in options.arch:
                print(f"binary and package for {arch}", file=sys.stderr)
                add_programs(arch, epoch, folder)
            for board in options.board:
                print(f"image for {board}", file=sys.stderr)
                add_image(board, folder)
            imager_list.write(folder, options.board, options.url or options.output.as_uri(), epoch)
            add_checksums(folder)
            options.output.mkdir(exist_ok=True)
            for path in sorted(folder.iterdir()):
                print(f"{path.stat().st_size:>10}  {shutil.move(path, options.output)}")
    except ERRORS as error:
        sys.exit(f"tools/release: {error}")


if __name__ == "__main__":
    main()
