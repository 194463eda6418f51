#pragma once
// The addresses that LoadBalancer Services may get: [services] load-balancer-pool. Pure.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "firmware/kube/values/cidr.h"
#include "platform/base/result.h"

namespace tripod::controllers {

class AddressPool {
 public:
  /// Each entry is an address, "FIRST-LAST", or a CIDR. Of a CIDR, the addresses that usually mean
  /// a whole network are left out: x.x.x.0, x.x.x.255, and the first one of IPv6.
  static Result<AddressPool> parse(const std::vector<std::string>& entries);

  bool contains(const kube::Cidr& ip) const;
  bool overlaps(const kube::Cidr& range) const;
  bool has_family(int family) const;
  /// In the order of the entries.
  std::optional<kube::Cidr> first_free(
      int family, const std::function<bool(const kube::Cidr&)>& is_taken) const;

 private:
  struct Range {
    kube::Cidr first;
    kube::Cidr last;
    bool is_cidr = false;
    bool contains(const kube::Cidr& ip) const;
  };
  static std::optional<Range> parse_entry(std::string_view entry);

  std::vector<Range> ranges_;
};

}  // namespace tripod::controllers
