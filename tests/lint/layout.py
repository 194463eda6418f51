"""clang-format 19 over all C++, and a parse of every script."""

import ast
import os
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from source import ROOT, Finding, is_cpp

sys.path.append(str(ROOT / "tools/lib"))

import project  # noqa: E402

FORMATTER = project.llvm("clang-format")
FILES_PER_CALL = 100


def check_cpp(folder, paths):
    """Many files a call: the formatter takes longer to start than to read one."""
    done = subprocess.run([FORMATTER, "--dry-run", *paths], cwd=folder, capture_output=True, text=True, check=True)
    lines = {}
    for path, line in re.findall(r"(?m)^(\S+?):(\d+):\d+: warning: code should be clang-formatted", done.stderr):
        lines.setdefault(path, int(line))
    return [Finding(path, line, "not formatted; run tools/format") for path, line in lines.items()]


def check_all_cpp(texts):
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(os.cpu_count()) as pool:
        shutil.copy(ROOT / ".clang-format", folder)
        for path, text in texts.items():
            (Path(folder) / path).parent.mkdir(parents=True, exist_ok=True)
            (Path(folder) / path).write_text(text)
        paths = list(texts)
        batches = [paths[n:n + FILES_PER_CALL] for n in range(0, len(paths), FILES_PER_CALL)]
        for found in pool.map(lambda batch: check_cpp(folder, batch), batches):
            yield from found


def check_script(path, text):
    if path.endswith(".py") or text.startswith("#!/usr/bin/env python3"):
        try:
            ast.parse(text)
        except SyntaxError as error:
            yield Finding(path, error.lineno or 1, f"python: {error.msg}")
    elif path.endswith(".sh") or text.startswith(("#!/bin/bash", "#!/bin/sh")):
        done = subprocess.run(["bash", "-n"], input=text, capture_output=True, text=True)
        if done.returncode != 0:
            yield Finding(path, 1, f"shell: {done.stderr.strip()}")


def check(tree):
    # Other versions of the formatter break some lines differently, so they check only the samples.
    if project.llvm_version() == 19 or "CMakeLists.txt" not in tree:
        yield from check_all_cpp({path: text for path, text in tree.items() if is_cpp(path)})
    for path, text in tree.items():
        yield from check_script(path, text)


BAD = [
    ({"a.cpp": "int  f( ) {return 1;}\n"}, "not formatted"),
    ({"a.py": "def f(:\n"}, "python:"),
    ({"tools/a": "#!/bin/bash\nif true; then\n"}, "shell:"),
]
GOOD = [{"a.cpp": "int f();\n", "a.py": "x = 1\n", "b.sh": "true\n"}]
