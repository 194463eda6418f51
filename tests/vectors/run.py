#!/usr/bin/env python3
"""Runs the program of this folder over upstream's vectors: run.py [EMULATOR...] PROGRAM"""

import subprocess
import sys
from pathlib import Path

PEERS = Path(__file__).resolve().parents[2] / "tools/peers"
FOLDERS = {"kubernetes-api": "testdata/HEAD", "kubernetes-apiextensions-apiserver": "pkg/apis/testdata/HEAD"}


def path_of(peer):
    done = subprocess.run([PEERS, "path", peer], stdout=subprocess.PIPE, text=True)
    return done.stdout.strip() if done.returncode == 0 else sys.exit(done.returncode)


sys.exit(subprocess.run([*sys.argv[1:], *(f"{path_of(peer)}/{folder}" for peer, folder in FOLDERS.items())]).returncode)
