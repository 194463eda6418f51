"""The number by which boards and apt tell builds apart. It is also the only time that gets into an image or a package."""

import hashlib
import itertools
import json
import os
import time
from collections.abc import Iterable

import debian_archive
import project
from debian_archive import Package

CLOCK_ERROR_SECONDS = 60  # a number further ahead is of a wrong clock, and cards would take it for the least possible time


def first_built(source: str, packages: Iterable[Package]) -> int:
    """When this user first built that source, or first took another version of one of its packages; in seconds since 1970.
    A further package changes nothing, so that the images of a mixed cluster share their number."""
    file, digest, now = debian_archive.CACHE / "build-numbers.json", hashlib.sha256(source.encode()).hexdigest(), int(time.time())
    wanted = {(f"{each.name}:{each.arch}{' of backports' * ('~bpo' in each.version)}", each.version) for each in packages}
    with debian_archive.locked("build-numbers"):
        try:
            known = json.loads(file.read_text())
        except (OSError, ValueError):
            known = {}
        record = known.setdefault(digest, {"number": 0, "packages": []})
        seen = {(name, version) for name, version in record["packages"]}
        if not 0 < record["number"] <= now + CLOCK_ERROR_SECONDS or dict(wanted - seen).keys() & dict(seen).keys():
            taken = {each["number"] for each in known.values()}
            record["number"] = next(number for number in itertools.count(now) if number not in taken)
        record["packages"] = sorted(seen | wanted)
        file.write_text(json.dumps(known))
        return int(record["number"])


def export(packages: Iterable[Package], release_key: bytes = b"", optimized: bool = False) -> None:
    """Sets SOURCE_DATE_EPOCH for this commit with these packages, unless the user has. An optimized build has a number of its own."""
    if "SOURCE_DATE_EPOCH" not in os.environ:
        commit = debian_archive.run(["git", "-C", project.ROOT, "rev-parse", "HEAD"])
        os.environ["SOURCE_DATE_EPOCH"] = str(first_built(commit + release_key.decode() + "optimized" * optimized, packages))
