"""The list of a release's images for Raspberry Pi Imager, in its format `os_list`."""

import datetime
import hashlib
import json
import lzma
import shutil
from pathlib import Path
from urllib.parse import quote

import board_rows
import project

ICON = project.ROOT / "docs/pictures/icon.svg"
CHUNK_BYTES = 1 << 20
FIXED_NAME = "tripod.rpi-imager-manifest"  # the same in every release


def image_name(board: str) -> str:
    return f"tripod-{project.version()}-{board}.img.xz"


def device_tag(board: str) -> str:
    """Empty for a board that Imager does not know."""
    return str(board_rows.board(board).text("board", "imager-tag", ""))


def measure(image: Path) -> tuple[int, str]:
    """The size and SHA-256 of what Imager will unpack."""
    size, digest = 0, hashlib.sha256()
    with lzma.open(image) as file:
        while chunk := file.read(CHUNK_BYTES):
            size += len(chunk)
            digest.update(chunk)
    return size, digest.hexdigest()


def write(folder: Path, boards: list[str], base_url: str, epoch: int) -> None:
    """`folder` has the images, and will be at `base_url`. Nothing is written if no board is a Raspberry Pi."""
    def url(name: str) -> str:
        return f"{base_url.rstrip('/')}/{quote(name)}"

    devices, systems = [], []
    for board in filter(device_tag, boards):
        image, model = folder / image_name(board), board_rows.board(board).text("board", "description")
        size, digest = measure(image)
        devices.append({"name": model, "description": "64-bit", "icon": url(ICON.name), "tags": [device_tag(board)], "matching_type": "exclusive"})
        systems.append({
            "name": f"tripod {project.version()} for {model}", "description": "Highly available Kubernetes. Write one card for each board.",
            "icon": url(ICON.name), "url": url(image.name), "extract_size": size, "extract_sha256": digest,
            "image_download_size": image.stat().st_size, "release_date": datetime.datetime.fromtimestamp(epoch, datetime.UTC).date().isoformat(),
            "devices": [device_tag(board)], "init_format": "none"})
    if systems:
        shutil.copyfile(ICON, folder / ICON.name)
        text = json.dumps({"imager": {"devices": devices}, "os_list": systems}, indent=2)
        for name in (f"tripod-{project.version()}.rpi-imager-manifest", FIXED_NAME):
            (folder / name).write_text(text + "\n")
