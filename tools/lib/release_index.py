"""Writes, signs and reads the index of a release, in the format of docs/project/release.md. OpenSSL signs and verifies."""

import base64
import hashlib
import re
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

INDEX, PUBLIC_KEY = "release-index.txt", "release.pub"
INSTALLED_KEY = f"usr/share/tripod/{PUBLIC_KEY}"  # in images and packages
KEYS_MAX, INDEX_BYTES_MAX = 8, 64 << 10
VALID_DAYS, VALID_DAYS_MAX = 180, 3650
FIRST_LINE, SIGNATURE = "tripod-release 1", "signature "
# How the DER of each public key on P-256 begins (RFC 5480).
P256_PREFIX = bytes.fromhex("3059301306072a8648ce3d020106082a8648ce3d030107")


class SigningError(Exception):
    pass


@dataclass(frozen=True)
class Fields:
    sequence: int
    expires: int
    version: str
    build: int


def public_key(key: Path, is_public: bool = False) -> bytes:
    """PEM. OpenSSL asks on the terminal if the key has a passphrase."""
    kind = "a public key" if is_public else "a private key"
    if key.is_dir():
        raise SigningError(f"{key}: expected {kind}, but this is a folder")
    if not key.is_file():
        raise SigningError(f"{key}: no such file; docs/project/publishing.md says how to make a key")
    done = subprocess.run(["openssl", "pkey", "-pubout", "-in", key, *["-pubin"] * is_public], capture_output=True)
    if done.returncode != 0 or (is_public and b"PRIVATE KEY" in key.read_bytes()):
        raise SigningError(f"{key}: expected {kind}{'' if is_public else ', and its passphrase if it has one'}")
    pem = done.stdout
    if not base64.b64decode(b"".join(pem.splitlines()[1:-1])).startswith(P256_PREFIX):
        raise SigningError(f"{key}: expected {kind} on the curve P-256")
    return pem


def digest_of(file: Path) -> str:
    with file.open("rb") as opened:
        return hashlib.file_digest(opened, "sha256").hexdigest()


def file_lines(folder: Path, version: str) -> list[str]:
    """They cover the images in `folder`, and through SHA256SUMS all other files."""
    lines = []
    for file in sorted(folder.iterdir()):
        if image := re.fullmatch(rf"tripod-{re.escape(version)}-(.+)\.img\.xz", file.name):
            lines.append(f"image {image[1]} {file.stat().st_size} {digest_of(file)}")
        elif file.name == "SHA256SUMS":
            lines.append(f"checksums {digest_of(file)}")
    return lines


def write_lines(folder: Path, lines: list[str], keys: Sequence[Path]) -> None:
    text = "".join(f"{line}\n" for line in lines).encode()
    signatures = [subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=text) for key in keys]
    text += b"".join(SIGNATURE.encode() + base64.b64encode(each) + b"\n" for each in signatures)
    if len(text) > INDEX_BYTES_MAX:
        raise SigningError(f"the index would have {len(text)} bytes, but boards read at most {INDEX_BYTES_MAX}")
    fresh = folder / f".{INDEX}"
    fresh.write_bytes(text)
    fresh.replace(folder / INDEX)


def write(folder: Path, fields: Fields, keys: Sequence[Path], more: Sequence[str] = ()) -> None:
    """Without keys, the index waits for sign()."""
    write_lines(folder, [FIRST_LINE, *(f"{name} {value}" for name, value in vars(fields).items()), *file_lines(folder, fields.version), *more], keys)


def is_signature(signature: str, text: bytes, key: bytes) -> bool:
    with tempfile.TemporaryDirectory() as scratch:
        Path(scratch, "key").write_bytes(key)
        try:
            Path(scratch, "signature").write_bytes(base64.b64decode(signature, validate=True))
        except ValueError:
            return False
        return subprocess.run(["openssl", "dgst", "-sha256", "-verify", "key", "-signature", "signature"], cwd=scratch, input=text,
                              capture_output=True).returncode == 0


@dataclass(frozen=True)
class Index:
    lines: list[str]  # those before the first signature
    signatures: list[str]

    @staticmethod
    def read(file: Path) -> "Index":
        if file.is_dir():
            raise SigningError(f"{file}: expected the file {INDEX}, but this is a folder")
        if not file.is_file():
            raise SigningError(f"{file}: no such file; tools/release writes it with --sign or --public-key")
        text, _, signatures = file.read_bytes().decode("ascii", "replace").partition(f"\n{SIGNATURE}")
        index = Index(text.removesuffix("\n").split("\n"), signatures.replace(SIGNATURE, "").split())
        if index.lines[0] != FIRST_LINE or not re.fullmatch(r"\d+\.\d+\.\d+", index.field("version")) or not index.field("sequence").isdigit():
            raise SigningError(f"{file}: expected the index of a release")
        return index

    @staticmethod
    def read_signed(file: Path, trusted: Sequence[bytes]) -> "Index":
        index = Index.read(file)
        if not index.signatures:
            raise SigningError(f"{file}: it is not signed; expected the index of a published release")
        text = "".join(f"{line}\n" for line in index.lines).encode()
        if not any(is_signature(each, text, key) for each in index.signatures for key in trusted):
            raise SigningError(f"{file}: it has been altered, or none of the keys has signed it; "
                               "if a former key has, name its public key (docs/project/publishing.md#change-the-key)")
        return index

    def with_names(self, *names: str) -> list[str]:
        return [line for line in self.lines if line.partition(" ")[0] in names]

    def field(self, name: str) -> str:
        return "".join(line.partition(" ")[2] for line in self.with_names(name))


def numbers_of(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def earlier_lines(previous: Index, version: str) -> list[str]:
    """What the index of `version` says of earlier minor versions, if `previous` is that of the release before it."""
    before, lines = previous.field("version"), previous.with_names("earlier", "earlier-image")
    (major, minor, _), now = numbers_of(before), numbers_of(version)
    if now < numbers_of(before) or now[:2] not in ([major, minor], [major, minor + 1]):
        raise SigningError(f"boards cannot go from the previous release, {before}, to {version}; expected {major}.{minor + 1}.0 or a later "
                           f"{major}.{minor}")
    if now[1] == minor:
        return lines
    if not previous.field("url"):
        raise SigningError(f"the index of {before} does not say where that release is; sign it again with --url")
    return [*lines, f"earlier {before} {previous.field('build')} {previous.field('url')}",
            *(f"earlier-image {before} {line.partition(' ')[2]}" for line in previous.with_names("image"))]


def check_url(url: str) -> str:
    """As boards take it."""
    if not re.fullmatch(r"https?://[A-Za-z0-9.:\[\]-]+(/[A-Za-z0-9._~%+/-]*)?", url):
        raise SigningError(f"{url}: expected the URL of a folder, for example https://example.org/tripod/0.5.0")
    return url.rstrip("/")


def check_files(folder: Path, index: Index) -> None:
    """Nothing vouches for an unsigned index but the files that it describes."""
    if not index.with_names("checksums") or index.with_names("checksums", "image") != file_lines(folder, index.field("version")):
        raise SigningError(f"{folder}: the index is not signed yet, and does not match the images and SHA256SUMS there")
    listed = [line.partition("  ") for line in (folder / "SHA256SUMS").read_text().splitlines()]
    for digest, _, name in listed:
        if not (folder / name).is_file() or digest_of(folder / name) != digest:
            raise SigningError(f"{folder / name}: it is missing, or does not match SHA256SUMS")
    known = {"SHA256SUMS", INDEX, f".{INDEX}", *(name for _, _, name in listed)}
    if others := sorted(file.name for file in folder.iterdir() if file.name not in known):
        raise SigningError(f"{folder}: SHA256SUMS does not list {', '.join(others)}; move that away, or it would be published with the release")


def sign(folder: Path, keys: Sequence[Path], valid_days: int = VALID_DAYS, previous: Path | None = None, former_keys: Sequence[bytes] = (),
         url: str | None = None) -> Index:
    """Signs the index in `folder` for the first time, or renews it."""
    if not folder.is_dir():
        raise SigningError(f"{folder}: expected the folder of a release")
    own, index = [public_key(key) for key in keys], Index.read(folder / INDEX)
    if len(keys) > KEYS_MAX:
        raise SigningError(f"expected at most {KEYS_MAX} keys")
    if (shipped := public_key(folder / PUBLIC_KEY, is_public=True)) not in own:
        raise SigningError(f"none of the keys belongs to {folder / PUBLIC_KEY}, so the boards of this release would refuse the index")
    if index.signatures:
        Index.read_signed(folder / INDEX, [*own, *former_keys])
        if not set(file_lines(folder, index.field("version"))) <= set(index.lines):
            raise SigningError(f"{folder}: the signed index does not match the images and SHA256SUMS there, so boards would refuse them")
    else:
        check_files(folder, index)
    now = int(time.time())
    fresh = [f"sequence {max(now, int(index.field('sequence')) + 1)}", f"expires {now + 86400 * valid_days}"]
    replaced = {"sequence", "expires", *(["url"] if url else []), *(["earlier", "earlier-image"] if previous else [])}
    lines = [FIRST_LINE, *fresh, *(line for line in index.lines[1:] if line.partition(" ")[0] not in replaced)]
    if url is not None:
        lines.append(f"url {check_url(url)}")
    if previous:
        lines += earlier_lines(Index.read_signed(previous, [*own, *former_keys]), index.field("version"))
    first = keys[own.index(shipped)]  # the manual's commands verify the first signature
    write_lines(folder, lines, [first, *(key for key in keys if key != first)])
    return Index.read_signed(folder / INDEX, own)
