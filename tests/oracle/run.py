#!/usr/bin/env python3
"""Puts random questions to Kubernetes' own libraries and to ours: run.py PROGRAM

TRIPOD_ORACLE_QUESTIONS=N asks so many, TRIPOD_ORACLE_SEED=N begins with that one: the seed of a difference, with one question,
shows it again."""

import os
import subprocess
import sys
from pathlib import Path

PEERS = Path(__file__).resolve().parents[2] / "tools/peers"

brought = subprocess.run([PEERS, "path", "oracle"], stdout=subprocess.PIPE, text=True)
oracle = brought.stdout.strip() if brought.returncode == 0 else sys.exit(brought.returncode)
which = [os.environ.get("TRIPOD_ORACLE_SEED", "1"), os.environ.get("TRIPOD_ORACLE_QUESTIONS", "20000")]
asking = subprocess.Popen([sys.argv[1], "ask", *which], stdout=subprocess.PIPE)
answering = subprocess.Popen([oracle], stdin=asking.stdout, stdout=subprocess.PIPE)
asking.stdout.close()
judged = subprocess.run([sys.argv[1], "judge", *which], stdin=answering.stdout).returncode
answering.stdout.close()
sys.exit(judged or answering.wait() or asking.wait())
