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
INDEX_FILES = (INDEX, INDEX_COPY, PUBLIC_KEY)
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


def output_of(*command: str | Path) -> str:
    environment = {name: value for name, value in os.environ.items() if name != "RELEASE_KEY"}
    return subprocess.check_output(command, text=True, env=environment)


def gh_release(*arguments: str | Path) -> str:
    return output_of("gh", "release", *arguments, "--repo", variable("GITHUB_REPOSITORY"))


def releases() -> list[dict[str, str | bool]]:
    return list(json.loads(gh_release("list", "--limit", "1000", "--json", "tagName,isDraft,isLatest")))


def published_tags() -> list[str]:
    return [str(each["tagName"]) for each in releases() if not each["isDraft"]]


def latest_tag() -> str | None:
    return next((str(each["tagName"]) for each in releases() if each["isLatest"]), None)


def asset_sizes(tag: str) -> dict[str, int]:
    """An upload that fails may leave an asset in another state, which has no content."""
    assets = json.loads(gh_release("view", tag, "--json", "assets"))["assets"]
    return {each["name"]: each["size"] for each in assets if each["state"] == "uploaded"}


def is_made_by_hand(tag: str) -> bool:
    return asset_sizes(tag).keys().isdisjoint(INDEX_FILES)


def previous_tag() -> str | None:
    """The highest version. GitHub's label "latest" does not tell, because the owner can move it or mark a release as a pre-release."""
    tags = [tag for tag in published_tags() if re.fullmatch(r"v\d+\.\d+\.\d+", tag)]
    tags.sort(key=lambda tag: release_index.numbers_of(tag[1:]), reverse=True)
    return next((tag for tag in tags if not is_made_by_hand(tag)), None)


def advice_to_delete(tag: str) -> str:
    return f"save its text and files, run `gh release delete {tag}`, which keeps the tag, and re-run the failed job"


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
    folder, names = scratch / tag, asset_sizes(tag).keys() & INDEX_FILES
    if PUBLIC_KEY not in names or names == {PUBLIC_KEY}:
        raise PublishError(f"the release {tag} has lost its file {INDEX if PUBLIC_KEY in names else PUBLIC_KEY}; upload it again")
    gh_release("download", tag, *(word for name in sorted(names) for word in ("--pattern", name)), "--dir", folder)
    if INDEX not in names:
        shutil.copyfile(folder / INDEX_COPY, folder / INDEX)
    return folder / INDEX


def checked_tag() -> str:
    tag, wanted = variable("GITHUB_REF_NAME"), f"v{project.version()}"
    if tag != wanted:
        raise PublishError(f"the tag is {tag}, but CMakeLists.txt has the version {project.version()}; expected the tag {wanted}")
    if project.licence_file() is None:
        raise PublishError(f"there is no file LICENSE, or it is empty; without a licence, nobody may distribute the binaries; see {GUIDE}")
    return tag


def check_commit(tag: str) -> None:
    """A run keeps its commit, also if the owner moves the tag during the build or before a re-run."""
    commit = output_of("git", "-C", project.ROOT, "rev-parse", "HEAD").strip()
    if commit not in output_of("git", "-C", project.ROOT, "ls-remote", "origin", f"refs/tags/{tag}", f"refs/tags/{tag}^{{}}").split():
        raise PublishError(f"the tag {tag} has been moved or deleted, so this run's commit {commit[:8]} is not published")


def check(scratch: Path) -> Path | None:
    """Reports all that is missing at once. Returns the index of the previous release."""
    missing = []
    for step in (checked_tag, lambda: signing_keys(scratch), lambda: former_keys(scratch)):
        try:
            step()
        except PublishError as error:
            missing.append(str(error))
    if missing:
        raise PublishError("\n  ".join(["nothing is published:", *missing]))
    tag, keys = checked_tag(), [release_index.public_key(key) for key in signing_keys(scratch)]
    check_commit(tag)
    if tag in published_tags():
        if is_made_by_hand(tag):
            raise PublishError(f"the release {tag} was made by hand, but the workflow must make it; {advice_to_delete(tag)}")
        raise PublishError(f"{tag} is published already; raise the version in CMakeLists.txt, and push a new tag")
    previous = download_index(before, scratch) if (before := previous_tag()) else None
    if previous:
        release_index.earlier_lines(Index.read_signed(previous, [*keys, *former_keys(scratch)]), project.version())
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / PUBLIC_KEY).write_bytes(keys[0])
    return previous


def build(flags: list[str]) -> None:
    subprocess.run([project.ROOT / "tools/release", "--sources", "--public-key", FOLDER / PUBLIC_KEY, "--output", FILES,
                    "--url", f"{repository_url()}/releases/download/{checked_tag()}", *flags], check=True)


def delete_failed_draft(tag: str, notes: str) -> None:
    """The step `check` cannot do this, because only a token that may write sees drafts."""
    for _ in (each for each in releases() if each["tagName"] == tag and each["isDraft"]):
        if json.loads(gh_release("view", tag, "--json", "body"))["body"].split() != notes.split():
            raise PublishError(f"{tag} has a draft that was written by hand; {advice_to_delete(tag)}")
        gh_release("delete", tag, "--yes")


def release(scratch: Path) -> None:
    """The files go into a draft, so that the channel changes in one step."""
    previous, tag = check(scratch), checked_tag()
    index = release_index.sign(FILES, signing_keys(scratch), previous=previous, former_keys=former_keys(scratch))
    if index.field("version") != project.version():
        raise PublishError(f"{FILES} has the release {index.field('version')}; expected {project.version()}")
    notes = NOTES.format(version=project.version(), channel=f"{repository_url()}/releases/latest/download", imager=imager_list.FIXED_NAME,
                         manual=f"{repository_url()}/blob/{tag}/docs")
    delete_failed_draft(tag, notes)
    gh_release("create", tag, "--draft", "--verify-tag", "--title", f"tripod {project.version()}", "--notes", notes, *sorted(FILES.iterdir()))
    uploaded = asset_sizes(tag)
    if lost := [file.name for file in sorted(FILES.iterdir()) if uploaded.get(file.name) != file.stat().st_size]:
        raise PublishError(f"{tag} stays a draft, because it lacks {', '.join(lost)}")
    gh_release("edit", tag, "--draft=false", "--latest")
    print(f"published {repository_url()}/releases/tag/{tag}: {sign_release_command.describe(index)}")


def renew(scratch: Path) -> None:
    if (tag := latest_tag()) is None:
        if before := previous_tag():
            raise PublishError(f"no release is the latest, so boards find none; run `gh release edit {before} --prerelease=false --latest`")
        print("there is no release yet, so nothing is renewed")
        return
    if is_made_by_hand(tag):
        raise PublishError(f"the latest release, {tag}, was made by hand, so boards find no index; {advice_to_delete(tag)}")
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
