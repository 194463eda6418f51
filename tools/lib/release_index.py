"""Writes the signed index of a release, in the format of docs/project/release.md. OpenSSL signs."""

import base64
import hashlib
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

INDEX, PUBLIC_KEY = "release-index.txt", "release.pub"
INSTALLED_KEY = f"usr/share/tripod/{PUBLIC_KEY}"  # in images and packages
KEYS_MAX = 8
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


def public_key(key: Path) -> bytes:
    """PEM. OpenSSL asks on the terminal if the key has a passphrase."""
    if not key.is_file():
        raise SigningError(f"--sign {key}: no such file; docs/project/release.md says how to make a key")
    done = subprocess.run(["openssl", "pkey", "-pubout", "-in", key], capture_output=True)
    if done.returncode != 0:
        raise SigningError(f"--sign {key}: expected a private key, and its passphrase if it has one")
    pem = done.stdout
    if not base64.b64decode(b"".join(pem.splitlines()[1:-1])).startswith(P256_PREFIX):
        raise SigningError(f"--sign {key}: expected a private key on the curve P-256")
    return pem


def write(folder: Path, fields: Fields, keys: list[Path]) -> None:
    """It covers the images in `folder`, and through SHA256SUMS all other files."""
    lines = ["tripod-release 1", *(f"{name} {value}" for name, value in vars(fields).items())]
    for file in sorted(folder.iterdir()):
        if image := re.fullmatch(rf"tripod-{re.escape(fields.version)}-(.+)\.img\.xz", file.name):
            lines.append(f"image {image[1]} {file.stat().st_size} {hashlib.sha256(file.read_bytes()).hexdigest()}")
        elif file.name == "SHA256SUMS":
            lines.append(f"checksums {hashlib.sha256(file.read_bytes()).hexdigest()}")
    text = "".join(f"{line}\n" for line in lines).encode()
    signatures = [subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=text) for key in keys]
    (folder / INDEX).write_bytes(text + b"".join(b"signature " + base64.b64encode(each) + b"\n" for each in signatures))
