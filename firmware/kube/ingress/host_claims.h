#pragma once
// The inputs of assign_local_hosts() (local_hosts.h). Pure.

#include <map>
#include <tuple>

#include "firmware/kube/ingress/local_hosts.h"

namespace tripod::kube {

/// With a board's name behind it, an annotation of the table's ConfigMap. The board lists there,
/// with commas, the reserved hosts that only it knows.
inline constexpr std::string_view reserved_hosts_prefix = "reserved-hosts.tripod.dev/";

/// Keeps one claim for each namespace and host, however many Ingresses repeat it.
class HostClaims {
 public:
  void add(const LocalHost& claim) {
    const auto [entry, is_new] =
        claims_.try_emplace({claim.name_space, claim.host}, claim, claim.created);
    if (is_new) return;
    auto& [best, oldest] = entry->second;
    const auto rank = [](const LocalHost& each) {
      return std::pair(each.addresses.empty(), std::tie(each.created, each.ingress));
    };
    if (claim.created < oldest) oldest = claim.created;
    if (rank(claim) < rank(best)) best = claim;
  }

  std::vector<LocalHost> take() && {
    std::vector<LocalHost> claims;
    for (auto& [key, entry] : claims_) {
      claims.push_back(std::move(entry.first));
      claims.back().created = std::move(entry.second);
    }
    return claims;
  }

 private:
  /// By namespace and host: the claim that counts, and the time of the oldest one.
  std::map<std::pair<std::string, std::string>, std::pair<LocalHost, std::string>> claims_;
};

}  // namespace tripod::kube
