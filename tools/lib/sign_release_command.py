"""Signs the index of a release that `tools/release --public-key` has built. An index that is signed already gets a new date of expiry; the
folder then needs only release-index.txt and release.pub."""

import argparse
import subprocess
import sys
import time
from pathlib import Path

import release_index
from release_index import VALID_DAYS, VALID_DAYS_MAX, Index


def describe(index: Index) -> str:
    earlier = ", ".join(line.split()[1] for line in index.with_names("earlier"))
    until = time.strftime("%Y-%m-%d", time.gmtime(int(index.field("expires"))))
    return f"the index of tripod {index.field('version')} is valid until {until}, and lists {earlier or 'no earlier release'}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/sign-release", description=__doc__, allow_abbrev=False)
    parser.add_argument("folder", type=Path, metavar="FOLDER")
    parser.add_argument("--key", action="append", type=Path, required=True, help="a private key; may be repeated while the key changes")
    parser.add_argument("--url", help="where this release stays for good; the index of the next minor version links to it")
    parser.add_argument("--previous", type=Path, metavar="INDEX", help="release-index.txt of the release before, so that boards can catch up")
    parser.add_argument("--former-key", action="append", type=Path, default=[], metavar="FILE",
                        help="a public key that may have signed the previous index")
    parser.add_argument("--valid-days", type=int, default=VALID_DAYS, metavar="N", help=f"the index expires after this time; {VALID_DAYS} by default")
    options = parser.parse_args()
    if not 1 <= options.valid_days <= VALID_DAYS_MAX:
        parser.error(f"--valid-days: expected 1 to {VALID_DAYS_MAX}")
    try:
        former = [release_index.public_key(file, is_public=True) for file in options.former_key]
        print(describe(release_index.sign(options.folder, options.key, options.valid_days, options.previous, former, options.url)))
    except (release_index.SigningError, subprocess.CalledProcessError, OSError) as error:
        sys.exit(f"tools/sign-release: {error}")


if __name__ == "__main__":
    main()
