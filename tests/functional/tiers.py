"""Which end-to-end files the default `tools/test` runs. `.ci/run` runs the rest.

A file belongs here if it proves much for the time that run.py prints for it, and needs only peers from Debian's stable suites."""

SMOKE = {
    "compatibility", "compatibility_management",
    "crash_recovery", "fencing", "ha_failover", "virtual_address", "workloads_failover",
    "etcd_peers", "operator_mistakes", "saved_files",
    "kubectl_basics", "server_side_apply", "specs_api", "specs_jobs", "specs_workloads",
    "container_shim", "pods", "pods_from_afar",
    "bad_input", "manage_commands", "manual", "mistakes", "tools_first_run",
}
# All that these files need of tools/peers.
SMOKE_PEERS = ["kubectl", "kubectl-1.32", "etcdctl", "busybox", "crun", "nft"]


def tier_of(name, variant):
    """`variant`: "[kubectl-1.36]", or None for a file that has none."""
    return "smoke" if name in SMOKE and variant in (None, "[kubectl-1.32]") else "rest"
