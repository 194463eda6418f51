#include "firmware/node/components/flag_table.h"

namespace tripod::node {
namespace {

using enum FlagUse;

constexpr unsigned bit_of(Component component) {
  return 1U << std::to_underlying(component);
}
constexpr unsigned of_etcd = bit_of(Component::etcd);
constexpr unsigned of_apiserver = bit_of(Component::apiserver);
constexpr unsigned of_manager = bit_of(Component::controller_manager);
constexpr unsigned of_elected = of_manager | bit_of(Component::scheduler);
constexpr unsigned of_kubernetes = of_apiserver | of_elected;
constexpr bool is_switch = true;
constexpr std::string_view only_health_checks = "the secure port serves only health checks";

constexpr FlagRow flag_table[] = {
    {of_etcd, "experimental-watch-progress-notify-interval", alias,
     "etcd.watch-progress-notify-interval"},
    {of_etcd, "experimental-snapshot-catchup-entries", alias, "etcd.snapshot-catchup-entries"},
    {of_etcd, "experimental-max-learners", alias, "etcd.max-learners"},
    {of_etcd, "log-level", process},
    {of_etcd, "feature-gates", process},
    {of_etcd, "peer-client-cert-auth", inherent, "true", is_switch},
    {of_etcd, "pre-vote", inherent, "true", is_switch},
    {of_etcd, "enable-grpc-gateway", inherent, "true", is_switch},
    {of_etcd, "enable-v2", inherent, "false", is_switch},
    {of_etcd, "enable-pprof", inherent, "false", is_switch},
    {of_etcd, "auto-tls", inherent, "false", is_switch},
    {of_etcd, "peer-auto-tls", inherent, "false", is_switch},
    {of_etcd, "unsafe-no-fsync", inherent, "false", is_switch},
    {of_etcd, "log-outputs", inherent, "stderr|default"},
    {of_etcd, "metrics", inherent, "basic"},
    {of_etcd, "tls-min-version", inherent, "TLS1.2"},
    {of_etcd, "max-request-bytes", inherent, "1572864"},
    {of_etcd, "max-txn-ops", inherent, "128"},
    {of_etcd, "snapshot-count", tuning},
    {of_etcd, "max-snapshots", tuning},
    {of_etcd, "max-wals", tuning},
    {of_etcd, "backend-batch-interval", tuning},
    {of_etcd, "backend-batch-limit", tuning},
    {of_etcd, "backend-bbolt-freelist-type", tuning},
    {of_etcd, "compaction-batch-limit", tuning},
    {of_etcd, "compaction-sleep-interval", tuning},
    {of_etcd, "grpc-keepalive-interval", tuning},
    {of_etcd, "grpc-keepalive-min-time", tuning},
    {of_etcd, "grpc-keepalive-timeout", tuning},
    {of_etcd, "initial-election-tick-advance", tuning, "", is_switch},
    {of_etcd, "logger", tuning},
    {of_etcd, "log-format", tuning},
    {of_etcd, "max-concurrent-streams", tuning},
    {of_etcd, "raft-read-timeout", tuning},
    {of_etcd, "raft-write-timeout", tuning},
    {of_etcd, "warning-apply-duration", tuning},
    {of_etcd, "warning-unary-request-duration", tuning},
    {of_etcd, "config-file", refused, "expected flags, or the settings of `tripod run`"},
    {of_etcd, "wal-dir", refused, "tripod keeps its log in the data directory"},
    {of_etcd, "discovery", refused, "expected --initial-cluster"},
    {of_etcd, "discovery-srv", refused, "expected --initial-cluster"},
    // Listed so that their variables in the environment are refused, too.
    {of_etcd, "cipher-suites", refused, "it would check less than you ask for"},
    {of_etcd, "client-cert-allowed-hostname", refused, "it would check less than you ask for"},
    {of_etcd, "client-crl-file", refused, "it would check less than you ask for"},
    {of_etcd, "host-whitelist", refused, "it would check less than you ask for"},
    {of_etcd, "peer-cert-allowed-cn", refused, "it would check less than you ask for"},
    {of_etcd, "peer-cert-allowed-hostname", refused, "it would check less than you ask for"},
    {of_etcd, "peer-crl-file", refused, "it would check less than you ask for"},
    {of_etcd, "tls-max-version", refused, "it would check less than you ask for"},

    {of_apiserver, "advertise-address", process},
    {of_apiserver, "allow-privileged", inherent, "true", is_switch},
    {of_apiserver, "anonymous-auth", inherent, "true", is_switch},
    {of_apiserver, "enable-aggregator-routing", inherent, "true", is_switch},
    {of_apiserver, "enable-bootstrap-token-auth", inherent, "true", is_switch},
    {of_apiserver, "enable-garbage-collector", inherent, "true", is_switch},
    {of_apiserver, "endpoint-reconciler-type", inherent, "lease"},
    {of_apiserver, "event-ttl", inherent, "1h|1h0m0s"},
    {of_apiserver, "kubelet-preferred-address-types", inherent, "InternalIP,ExternalIP,Hostname"},
    {of_apiserver, "service-account-lookup", inherent, "true", is_switch},
    {of_apiserver, "service-node-port-range", inherent, "30000-32767"},
    {of_apiserver, "storage-backend", inherent, "etcd3"},
    {of_apiserver, "storage-media-type", inherent, "application/json"},
    {of_apiserver, "apiserver-count", tuning},
    {of_apiserver, "default-watch-cache-size", tuning},
    {of_apiserver, "delete-collection-workers", tuning},
    {of_apiserver, "enable-priority-and-fairness", tuning, "", is_switch},
    {of_apiserver, "etcd-count-metric-poll-period", tuning},
    {of_apiserver, "etcd-db-metric-poll-interval", tuning},
    {of_apiserver, "etcd-healthcheck-timeout", tuning},
    {of_apiserver, "etcd-readycheck-timeout", tuning},
    {of_apiserver, "goaway-chance", tuning},
    {of_apiserver, "lease-reuse-duration-seconds", tuning},
    {of_apiserver, "min-request-timeout", tuning},
    {of_apiserver, "watch-cache", tuning, "", is_switch},
    {of_apiserver, "watch-cache-sizes", tuning},

    {of_manager, "service-cluster-ip-range", alias, "apiserver.service-cluster-ip-range"},
    {of_manager, "node-cidr-mask-size", alias, "controller-manager.node-cidr-mask-size-ipv4"},
    {of_manager, "allocate-node-cidrs", process, "", is_switch},
    {of_manager, "cluster-signing-cert-file", process},
    {of_manager, "cluster-signing-key-file", process},
    {of_manager, "controllers", process},
    {of_manager, "root-ca-file", process},
    {of_manager, "cluster-signing-duration", inherent, "8760h|8760h0m0s"},
    {of_manager, "configure-cloud-routes", inherent, "false", is_switch},
    {of_manager, "enable-garbage-collector", inherent, "true", is_switch},
    {of_manager, "service-account-private-key-file", tuning, "the API server issues all tokens"},
    {of_manager, "use-service-account-credentials", tuning,
     "all controllers act as the user of --kubeconfig", is_switch},
    {of_manager, "cluster-name", tuning, "only cloud providers use it"},
    {of_manager, "flex-volume-plugin-dir", tuning, "tripod has no FlexVolume drivers"},
    {of_manager, "min-resync-period", tuning},
    {of_manager, "concurrent-daemonset-syncs", tuning},
    {of_manager, "concurrent-deployment-syncs", tuning},
    {of_manager, "concurrent-endpoint-syncs", tuning},
    {of_manager, "concurrent-gc-syncs", tuning},
    {of_manager, "concurrent-job-syncs", tuning},
    {of_manager, "concurrent-namespace-syncs", tuning},
    {of_manager, "concurrent-replicaset-syncs", tuning},
    {of_manager, "concurrent-resource-quota-syncs", tuning},
    {of_manager, "concurrent-service-syncs", tuning},
    {of_manager, "concurrent-service-endpoint-syncs", tuning},
    {of_manager, "concurrent-serviceaccount-token-syncs", tuning},
    {of_manager, "concurrent-statefulset-syncs", tuning},

    {of_elected, "kubeconfig", alias, "kubelet.kubeconfig"},
    {of_elected, "master", process},
    {of_elected, "secure-port", process},
    {of_elected, "tls-cert-file", process},
    {of_elected, "tls-private-key-file", process},
    {of_elected, "authentication-kubeconfig", tuning, only_health_checks},
    {of_elected, "authorization-kubeconfig", tuning, only_health_checks},
    {of_elected, "client-ca-file", tuning, only_health_checks},
    {of_elected, "requestheader-client-ca-file", tuning, only_health_checks},
    {of_elected, "kube-api-burst", tuning},
    {of_elected, "kube-api-content-type", tuning},
    {of_elected, "kube-api-qps", tuning},

    {of_kubernetes, "bind-address", process},
    {of_kubernetes, "v", process},
    {of_kubernetes, "cloud-provider", inherent, ""},
    {of_kubernetes, "feature-gates", inherent, ""},
    {of_kubernetes, "profiling", inherent, "false", is_switch},
    {of_kubernetes, "contention-profiling", inherent, "false", is_switch},
    {of_kubernetes, "tls-min-version", inherent, "VersionTLS12"},
    {of_kubernetes, "logging-format", inherent, "text"},
    {of_kubernetes, "logtostderr", inherent, "true", is_switch},
    {of_kubernetes, "http2-max-streams-per-connection", tuning},
    {of_kubernetes, "log-flush-frequency", tuning},
    {of_kubernetes, "vmodule", tuning},
};

}  // namespace

std::span<const FlagRow> flag_rows() {
  return flag_table;
}

}  // namespace tripod::node
