"""The steps of .github/workflows/release.yml. `check` stops unless the tag can be published, and writes build/publish/release.pub. `build` makes
the release in build/publish/files, and needs no private key. `release` signs and publishes it. `renew` gives the latest release's index a new
date of expiry. They read GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_REF_NAME, RELEASE_KEY and FORMER_PUBLIC_KEY from the environment."""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import imager_list
import project
import release_index
import sign_release_command
from release_index import INDEX, PUBLIC_KEY, Index

FOLDER = project.ROOT / "build/publish"
FILES = FOLDER / "files"
INDEX_COPY = "release-index.copy.txt"  # replacing a file deletes it first, and the upload may then fail
GUIDE = "docs/project/publishing.md"
NOTES = """\
| to | use |
|---|---|
| write cards with Raspberry Pi Imager | the repository `{channel}/{imager}` |
| write cards with another program | `tripod-{version}-BOARD.img.xz` |
| install on Debian | `tripod_{version}+*_ARCH.deb` |
| get the command for Linux | `tripod-{version}-ARCH` |
| learn of later releases | `tripod config set update.channel={channel}` |

Before you update, read the [upgrade notes]({manual}/reference/upgrade-notes.md).
You can [verify the files]({manual}/project/release.md#signed-releases) with `release.pub`.
The sources are `tripod-{version}-source.tar.gz` and `tripod-{version}-debian-sources.tar`.
"""


class PublishError(Exception):
    pass


def variable(name: str) -> str:
    if not (value := os.environ.get(name)):
        raise PublishError(f"{name} is not set; GitHub sets it for a workflow")
    return value


def repository_url() -> str:
    return f"{variable('GITHUB_SERVER_URL')}/{variable('GITHUB_REPOSITORY')}"


def gh_release(*arguments: str | Path) -> str:
    environment = {name: value for name, value in os.environ.items() if name != "RELEASE_KEY"}
    return subprocess.check_output(["gh", "release", *arguments, "--repo", variable("GITHUB_REPOSITORY")], text=True, env=environment)


def releases() -> list[dict[str, str | bool]]:
    return list(json.loads(gh_release("list", "--limit", "1000", "--json", "tagName,isDraft,isLatest")))


def latest_tag() -> str | None:
    return next((str(each["tagName"]) for each in releases() if each["isLatest"]), None)


def asset_sizes(tag: str) -> dict[str, int]:
    return {each["name"]: each["size"] for each in json.loads(gh_release("view", tag, "--json", "assets"))["assets"]}


def key_files(name: str, scratch: Path, is_public: bool = False) -> list[Path]:
    """One for each PEM block of that variable."""
    text = os.environ.get(name, "")
    blocks = re.findall(r"(?s)-----BEGIN [A-Z ]*KEY-----.*?-----END [A-Z ]*KEY-----", text)
    if text.strip() and not blocks:
        raise PublishError(f"{name} has no key; expected the whole file, from -----BEGIN to the end")
    if len(re.findall(r"-(BEGIN|END) (?!EC PARAMETERS)", text)) != 2 * len(blocks):
        raise PublishError(f"{name} has an incomplete key; expected each whole file, from -----BEGIN to the end")
    if len(blocks) > release_index.KEYS_MAX:
        raise PublishError(f"{name} has {len(blocks)} keys; expected at most {release_index.KEYS_MAX}")
    if any("ENCRYPTED" in block for block in blocks):
        raise PublishError(f"{name} has a key with a passphrase, for which a workflow cannot ask")
    files = [scratch / f"{name}.{number}" for number in range(1, len(blocks) + 1)]
    for number, (file, block) in enumerate(zip(files, blocks), 1):
        file.write_text(block + "\n")
        try:
            release_index.public_key(file, is_public)
        except release_index.SigningError:
            raise PublishError(f"key {number} of {name} is not a {'public' if is_public else 'private'} key on the curve P-256, "
                               f"or has lost its line breaks; see {GUIDE}") from None
    return files


def signing_keys(scratch: Path) -> list[Path]:
    if not (keys := key_files("RELEASE_KEY", scratch)):
        raise PublishError(f"the secret RELEASE_KEY is not set, so nothing can be signed; see {GUIDE}")
    return keys


def former_keys(scratch: Path) -> list[bytes]:
    if "PRIVATE KEY" in os.environ.get("FORMER_PUBLIC_KEY", ""):
        raise PublishError("FORMER_PUBLIC_KEY has a private key; expected release.pub. The workflow's log shows variables, so treat it as stolen")
    return [release_index.public_key(file, is_public=True) for file in key_files("FORMER_PUBLIC_KEY", scratch, is_public=True)]


def download_index(tag: str, scratch: Path) -> Path:
    folder = scratch / "latest"
    gh_release("download", tag, "--pattern", INDEX, "--pattern", INDEX_COPY, "--pattern", PUBLIC_KEY, "--dir", folder)
    if not (folder / INDEX).exists() and (folder / INDEX_COPY).exists():
        shutil.copyfile(folder / INDEX_COPY, folder / INDEX)
    return folder / INDEX


def checked_tag() -> str:
    tag, wanted = variable("GITHUB_REF_NAME"), f"v{project.version()}"
    if tag != wanted:
        raise PublishError(f"the tag is {tag}, but CMakeLists.txt has the version {project.version()}; expected the tag {wanted}")
    if project.licence_file() is None:
        raise PublishError(f"there is no file LICENSE, or it is empty; without a licence, nobody may distribute the binaries; see {GUIDE}")
    return tag


def check(scratch: Path) -> None:
    """Reports all that is missing at once."""
    missing = []
    for step in (checked_tag, lambda: signing_keys(scratch), lambda: former_keys(scratch)):
        try:
            step()
        except PublishError as error:
            missing.append(str(error))
    if missing:
        raise PublishError("\n  ".join(["nothing is published:", *missing]))
    tag, keys = checked_tag(), [release_index.public_key(key) for key in signing_keys(scratch)]
    if any(each["tagName"] == tag and not each["isDraft"] for each in releases()):
        raise PublishError(f"{tag} is published already; raise the version in CMakeLists.txt, and push a new tag")
    if latest := latest_tag():
        release_index.earlier_lines(Index.read_signed(download_index(latest, scratch), [*keys, *former_keys(scratch)]), project.version())
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / PUBLIC_KEY).write_bytes(keys[0])


def build(flags: list[str]) -> None:
    subprocess.run([project.ROOT / "tools/release", "--sources", "--public-key", FOLDER / PUBLIC_KEY, "--output", FILES,
                    "--url", f"{repository_url()}/releases/download/{checked_tag()}", *flags], check=True)


def release(scratch: Path) -> None:
    """The files go into a draft, so that the channel changes in one step."""
    check(scratch)
    tag, latest = checked_tag(), latest_tag()
    index = release_index.sign(FILES, signing_keys(scratch), previous=scratch / "latest" / INDEX if latest else None,
                               former_keys=former_keys(scratch))
    if index.field("version") != project.version():
        raise PublishError(f"{FILES} has the release {index.field('version')}; expected {project.version()}")
    if any(each["tagName"] == tag and each["isDraft"] for each in releases()):
        gh_release("delete", tag, "--yes")  # left by an attempt that failed
    notes = NOTES.format(version=project.version(), channel=f"{repository_url()}/releases/latest/download", imager=imager_list.FIXED_NAME,
                         manual=f"{repository_url()}/blob/{tag}/docs")
    gh_release("create", tag, "--draft", "--verify-tag", "--title", f"tripod {project.version()}", "--notes", notes, *sorted(FILES.iterdir()))
    uploaded = asset_sizes(tag)
    if lost := [file.name for file in sorted(FILES.iterdir()) if uploaded.get(file.name) != file.stat().st_size]:
        raise PublishError(f"{tag} stays a draft, because it lacks {', '.join(lost)}")
    gh_release("edit", tag, "--draft=false", "--latest")
    print(f"published {repository_url()}/releases/tag/{tag}: {sign_release_command.describe(index)}")


def renew(scratch: Path) -> None:
    if (tag := latest_tag()) is None:
        print("there is no release yet, so nothing is renewed")
        return
    file, has_index = download_index(tag, scratch), INDEX in asset_sizes(tag)
    if not Index.read(file).signatures:
        raise PublishError(f"the index of {tag} has lost its signatures")
    index = release_index.sign(file.parent, signing_keys(scratch), former_keys=former_keys(scratch))
    # One of the two is there at any time.
    copy = shutil.copyfile(file, file.with_name(INDEX_COPY))
    for each in (copy, file) if has_index else (file, copy):
        gh_release("upload", tag, each, "--clobber")
    print(sign_release_command.describe(index))


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/publish", description=__doc__, allow_abbrev=False)
    parser.add_argument("step", choices=("check", "build", "release", "renew"))
    parser.add_argument("flags", nargs=argparse.REMAINDER, metavar="FLAG", help="with `build`: more flags for tools/release")
    options = parser.parse_args()
    if options.flags and options.step != "build":
        parser.error(f"{options.step} takes no flags")
    try:
        with tempfile.TemporaryDirectory() as scratch:
            if options.step == "build":
                build(options.flags)
            else:
                {"check": check, "release": release, "renew": renew}[options.step](Path(scratch))
    except subprocess.CalledProcessError as error:
        sys.exit(f"tools/publish: {Path(error.cmd[0]).name} failed with the exit code {error.returncode}")
    except (PublishError, release_index.SigningError, OSError) as error:
        sys.exit(f"tools/publish: {error}")


if __name__ == "__main__":
    main()
