"""The outcomes of test files, and which of them have passed on which state of the sources."""

import dataclasses
import hashlib
import json
import os
import subprocess
from pathlib import Path
from urllib.parse import quote

from debian_archive import CACHE
from project import ROOT

UNVERSIONED = "sources-without-git"
REPORT = "tests/RESULTS.md"  # is no source, so it may be written during a run
CAUSE_LENGTH_MAX = 500


@dataclasses.dataclass
class Outcome:
    passed: int = 0
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)  # each is "TEST: REASON"
    lacks_peer: bool = False  # a test was skipped for a download that may work next time
    causes: dict[str, str] = dataclasses.field(default_factory=dict)  # by the name of a failed test

    @property
    def is_pass(self) -> bool:
        """A file whose tests were all skipped has not passed."""
        return self.passed > 0 and not self.failed and not self.lacks_peer

    def fail(self, name: str, cause: str) -> None:
        self.failed.append(name)
        self.causes[name] = " ".join(cause.split())[:CAUSE_LENGTH_MAX]

    def add(self, other: "Outcome") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.lacks_peer |= other.lacks_peer
        self.causes |= other.causes

    def write(self, file: Path) -> None:
        file.write_text(json.dumps(dataclasses.asdict(self)))

    @staticmethod
    def read(file: Path) -> "Outcome | None":
        """None if its writer has not come to an end."""
        try:
            return Outcome(**json.loads(file.read_text()))
        except (OSError, TypeError, ValueError):
            return None

    def report(self) -> str:
        """It repeats the causes, because a CI service may keep only the end of the output."""
        failures = [f"failed: {name}" + (f"\n  {cause}" if (cause := self.causes.get(name)) else "") for name in self.failed]
        return "\n".join([*(f"skipped: {each}" for each in self.skipped), *failures,
                          f"{self.passed} passed, {len(self.failed)} failed, {len(self.skipped)} skipped"])


def source_state(root: Path = ROOT) -> str:
    """The commit. Uncommitted changes, and variables that change what tests do, add a hash to it."""
    if not (root / ".git").exists():
        return UNVERSIONED

    def git(*arguments: str) -> bytes:
        return subprocess.check_output(["git", "-C", root, *arguments])
    changes = [git("diff", "--binary", "--no-ext-diff", "HEAD", "--", f":!{REPORT}")]
    for name in git("ls-files", "-z", "--others", "--exclude-standard", "--", f":!{REPORT}").split(b"\0"):
        # A log of this very run, as from `tools/test all | tee log`, lies at the top. No source that is new does.
        if b"/" in name and (file := root / os.fsdecode(name)).is_file():
            changes += [name, file.read_bytes()]
    changes += [name + b"=" + value for name, value in sorted(os.environb.items()) if name.startswith((b"TRIPOD_", b"GTEST_"))]
    commit = git("rev-parse", "HEAD").decode()[:12]
    return commit + "+" + hashlib.sha256(b"\0".join(changes)).hexdigest()[:12] if any(changes) else commit


class Results:
    """The outcomes of one state of the sources. They are in the user's cache, so all clones share them. Root has its own, because
    it skips fewer tests."""

    def __init__(self, state: str, root: Path = ROOT, cache: Path = CACHE) -> None:
        self.state, self.root, self.folder = state, root, cache / "test-results" / f"{state}-uid-{os.geteuid()}"

    def file_of(self, name: str) -> Path:
        return self.folder / f"{quote(name, safe='')}.json"

    def pass_of(self, name: str) -> Outcome | None:
        outcome = Outcome.read(self.file_of(name))
        return outcome if outcome and outcome.is_pass else None

    def forget(self, name: str) -> None:
        """Forgets a pass. A failure stays until a run has ended, so that the report does not show an older commit's pass."""
        if self.pass_of(name):
            self.file_of(name).unlink(missing_ok=True)

    def record(self, name: str, outcome: Outcome) -> None:
        self.forget(name)
        if (reason := self.save(name, outcome)) and outcome.is_pass:
            print(f"the pass of {name} is not remembered: {reason}", flush=True)

    def save(self, name: str, outcome: Outcome) -> str:
        """Returns why it could not, or nothing."""
        if self.state == UNVERSIONED:
            return "the sources are no git checkout"
        if source_state(self.root) != self.state:
            return "the sources have changed during this run; see `git status`"
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
            outcome.write(self.file_of(name))
        except OSError as error:
            return str(error)
        return ""
