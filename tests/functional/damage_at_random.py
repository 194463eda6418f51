"""Random damage to any file of one board's data folder, after a power cut or a clean stop: each is harmless or healed.
TRIPOD_DAMAGES is their number, and TRIPOD_SEED chooses them."""

import collections
import os
import random

from disk_damage import Victim, flip, overwrite, wal_end
from live_files import files_below
from managed_lab import Place

import drills

DAMAGES = int(os.environ.get("TRIPOD_DAMAGES", 300))
PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = Place(), False, True, 300 + 20 * DAMAGES
KINDS = ("flipped", "flipped", "flipped", "zeroed", "noise", "shortened")


def choose_file(victim, draw):
    """Half of the damage hits the databases."""
    files = [victim.etcd / name for name in ("raft.db", "raft.db-wal", "state.db")]
    if draw.random() < 0.5:
        files = [each for each in files_below(victim.machine.data) if "damaged" not in str(each)]
    return draw.choice([each for each in files if each.stat().st_size > 0])


def damage(path, kind, draw):
    content = path.read_bytes()
    size = min(len(content), wal_end(content)) if path.name == "raft.db-wal" else len(content)
    offsets = [draw.randrange(size) for _ in range(10)]
    at = next((each for each in offsets if content[each]), offsets[0])
    sector = at // 512 * 512
    length = min(512, len(content) - sector)
    if kind == "flipped":
        flip(path, at, 1 << draw.randrange(8))
    elif kind == "shortened":
        os.truncate(path, at)
    else:
        overwrite(path, sector, bytes(length) if kind == "zeroed" else draw.randbytes(length))
    return at


def keys_of(victim):
    return {path: path.read_bytes() for path in (victim.machine.data / "pki").rglob("*") if path.is_file()}


def test_each_damage_is_harmless_or_healed(t):
    lab, draw, outcomes = t.cluster, random.Random(int(os.environ.get("TRIPOD_SEED", 1))), collections.Counter()
    victim = Victim(lab)
    drills.adopt(lab, "--no-pods")
    found, keys = victim.wait_whole(t)["found"], keys_of(victim)
    for _ in range(DAMAGES):
        victim.write(t, 3)
        draw.choice((victim.machine.kill, victim.machine.stop))()
        path, kind = choose_file(victim, draw), draw.choice(KINDS)
        name = path.relative_to(victim.machine.data)
        print(f"    {name}: {kind} at {damage(path, kind, draw)}", end="", flush=True)
        lab.power_on(3)
        victim.write(t, 1)
        before, found = found, victim.wait_whole(t)["found"]
        assert keys_of(victim) == keys
        outcome = "healed" if found > before else "harmless"  # a damaged record of damage counts from 0 again
        print(f": {outcome}")
        outcomes[name.parts[0], outcome] += 1
    print("    " + ", ".join(f"{folder} {outcome} {count}" for (folder, outcome), count in sorted(outcomes.items())))
    assert outcomes["etcd", "healed"] > 0
    lab.check_data()
