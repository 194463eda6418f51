#pragma once
// What the controller manager is told at start. Fields are named as the flags of
// kube-controller-manager.

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "firmware/election/config.h"
#include "firmware/kube/client/shared_texts.h"
#include "platform/async/task.h"

namespace tripod::kube {
struct Quarantine;
}

namespace tripod::controllers {

class CertificateSigner;  // credentials/certificates.h

struct IngressConfig {
  std::string controller = "manual";  // or "traefik" or "none" (ingress/traefik.h)
  bool has_local_names = false;       // hosts in .local and home.arpa get names and certificates
  /// The hosts of etcd's members and of the API, which no Ingress may have. Outlives its user.
  const std::function<std::vector<std::string>()>* reserved_hosts = nullptr;
};

struct Config {
  election::Config leader_election;  // name and identity are filled in when empty
  std::chrono::milliseconds node_monitor_period{5'000};
  std::chrono::milliseconds node_monitor_grace_period{
      50'000};                      // upstream's default since 1.32; 40 s before
  double node_eviction_rate = 0.1;  // nodes per second
  double secondary_node_eviction_rate = 0.01;
  int large_cluster_size_threshold = 50;
  double unhealthy_zone_threshold = 0.55;
  int terminated_pod_gc_threshold = 1'000;  // upstream's 12,500 overfill a small board; 0: no limit
  bool is_pod_gc_threshold_set = false;     // by the owner; see garbage/pod_gc.h
  /// Of the API server in this process; outlives its user. Null: never.
  const std::function<Task<bool>()>* is_api_memory_short = nullptr;
  int max_endpoints_per_slice = 100;
  /// Each node gets a part of these for its pods; none: nodes get none.
  std::vector<std::string> cluster_cidr{"10.244.0.0/16"};
  int node_cidr_mask_size_ipv4 = 24;
  int node_cidr_mask_size_ipv6 = 64;
  /// For Services of type LoadBalancer (addresses/address_pool.h); none: they stay pending.
  std::vector<std::string> load_balancer_pool;
  IngressConfig ingress;
  /// Where nodes keep the volumes of the StorageClass local-path; empty: there is no such class.
  std::string local_volume_dir = "/var/lib/tripod/volumes";
  const kube::SharedTexts* texts = nullptr;  // of an API server in this process; outlives its user
  /// For the cached pods of one owner, and for all large pods together (shell/pod_memory.h).
  std::uint64_t pod_memory_bytes_max = UINT64_MAX;
  double requests_per_second = 100;
  int burst = 200;
  std::string
      root_ca_pem;  // published as ConfigMap kube-root-ca.crt in each namespace, unless empty
  std::vector<std::string> local_ca_folders;  // the first that has the local CA counts
  CertificateSigner* signer = nullptr;  // outlives the manager; null on a board without the key
  const kube::Quarantine* quarantine = nullptr;  // of the board; outlives its user
  int default_toleration_seconds = 300;  // of an unreachable node, as the API server gives it
};

}  // namespace tripod::controllers
