"""`--help` of a tool installs, downloads and builds nothing."""

import os

from harness import ROOT, run

CLUSTER = False
SUBCOMMANDS = [("bench", "api"), ("bench", "etcd"), ("build", "release"), ("cluster", "up"), ("qemu", "up"), ("sim", "raft"), ("test", "unit")]


def test_help_has_no_side_effects(t):
    mocks, calls, cache = t.folder / "mocks", t.folder / "calls", t.folder / "cache"
    mocks.mkdir()
    for name in ("apt-get", "dpkg-query", "cmake", "ninja", "npm", "micromamba"):
        (mocks / name).write_text(f"#!/bin/sh\necho {name} >>{calls}\nexit 1\n")
        (mocks / name).chmod(0o755)
    tools = [(path.name,) for path in sorted((ROOT / "tools").iterdir()) if path.is_file() and path.stat().st_mode & 0o100]
    assert ("release",) in tools
    for tool, *arguments in [*tools, *SUBCOMMANDS]:
        done = run([ROOT / "tools" / tool, *arguments, "--help"], env={"PATH": f"{mocks}:{os.environ['PATH']}", "XDG_CACHE_HOME": str(cache)})
        assert f"tools/{tool}" in done.out and not calls.exists() and not cache.exists(), done
