"""Which label of `tools/test` runs a file of tests/functional. A file that is not named here runs in CI."""

# The default `tools/test`. A file belongs here if it proves much for the time that run.py prints for it, and needs only SMOKE_PEERS.
SMOKE = {
    "compatibility", "compatibility_interface", "compatibility_management",
    "crash_recovery", "fencing", "ha_failover", "virtual_address", "workloads_failover",
    "etcd_peers", "operator_mistakes", "saved_files",
    "kubectl_basics", "server_side_apply", "specs_api", "specs_jobs", "specs_workloads",
    "container_shim", "pods", "pods_from_afar",
    "bad_input", "manage_commands", "manual", "mistakes", "tools_first_run",
}
SMOKE_PEERS = ["kubectl", "kubectl-1.32", "etcdctl", "busybox", "crun", "nft"]  # all from Debian's stable suites

# Files that overload a cluster or measure it, slow ones about rare events, and the one whose client takes minutes to compile.
STRESS = {"outside", "fairness", "etcdctl_load", "attack_api", "api_bench", "balancer_bench", "etcd_bench", "kubernetes_client_go",
          "image_forms_original", "image_outage", "oidc_forms_original", "console_backups", "console_care", "console_changes", "console_name",
          "tls_table_go", "time_lapse", "alerts_faults", "manage_missed_rotation", "name_service", "console_jobs", "console_rescue",
          "apps_commands", "apps_verdicts", "console_apps", "local_authority", "local_names_lan", "ingress_kinds", "kubelet_certificates",
          "tools_drill", "backup_routes", "backup_starts", "manage_mistakes",
          "storage_classes", "migrate_data", "migrate_export", "migrate_import", "migrate_stalls", "tls_ciphers",
          "kubelet_forms", "kubelet_forms_original", "pod_certificate_renewal", "apps_problems", "console_remedies"}
STRESS_PEERS = ["go", "go-kubernetes", "go-tls", "ntfy", "avahi"]  # no other tier needs them

TIERS = ("smoke", "ci", "stress")


def tier_of(name: str, is_repetition: bool) -> str:
    """`is_repetition`: the file runs again, with a second version of its client."""
    return "stress" if is_repetition or name in STRESS else "smoke" if name in SMOKE else "ci"
