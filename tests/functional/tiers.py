"""Which end-to-end files the default `tools/test` runs. `.ci/run` runs the rest.

A file belongs here if it proves much for the time that run.py prints for it, and needs only peers from Debian's stable suites."""

SMOKE = {"compatibility", "compatibility_management"}
# All that these files need of tools/peers.
SMOKE_PEERS = ["kubectl", "kubectl-1.32", "etcdctl", "busybox", "crun", "nft"]


def tier_of(name, variant):
    """`variant`: "[kubectl-1.36]", or None for a file that has none."""
    return "smoke" if name in SMOKE and variant in (None, "[kubectl-1.32]") else "rest"
