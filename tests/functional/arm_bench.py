"""`tools/bench arm`: the arm64 binary chooses its cipher by the processor's features, and the counts show it."""

from harness import Skip, peer, run
from netlab import why_not
from project import ROOT

CLUSTER, ON_REQUEST, SECONDS_MAX = False, True, 1800


def test_a_pi_4_serves_a_byte_with_chacha20_in_25_instructions(t):
    if reason := why_not():
        raise Skip(reason)
    peer("qemu-with-plugins")
    lines = run([ROOT / "tools/bench", "arm", "--idle-seconds=5"], timeout=SECONDS_MAX).out.splitlines()
    rows = {name: cells for name, *cells in (line.strip("| ").split(" | ") for line in lines)}
    assert set(rows["aarch64, Pi 4"]) == {"ChaCha20"}, rows
    pi_4, pi_5 = map(float, rows["a byte served to kubectl, without gzip"])
    assert 1 < pi_5 < pi_4 <= 25, rows
