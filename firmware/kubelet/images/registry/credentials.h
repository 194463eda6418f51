#pragma once
// What pods show to registries: Secrets of the types kubernetes.io/dockerconfigjson and
// kubernetes.io/dockercfg. Pure.

#include <string>
#include <string_view>
#include <vector>

#include "platform/base/result.h"

namespace tripod::kubelet {

struct Credentials {
  std::string user;
  std::string password;

  friend bool operator==(const Credentials&, const Credentials&) = default;
};

/// What nodes store and exchange in place of credentials; the same on each node. Slow: for a lane.
std::string hash_credentials(const Credentials& credentials, std::string_view repository);

class PullSecrets {
 public:
  /// `data`: of the Secret's key ".dockerconfigjson" or ".dockercfg", without base64. Fails with
  /// `invalid` when it is neither; what was added before stays.
  Result<> add(std::string_view data);
  /// Those for a repository ("registry.example/team/app"), of longer places first. Kubelets try
  /// one after the other.
  std::vector<Credentials> matching(std::string_view repository) const;

 private:
  struct Entry {
    std::string place;  // host, perhaps with port and path; "*" stands for parts of the host's name
    Credentials credentials;
  };
  std::vector<Entry> entries_;
};

}  // namespace tripod::kubelet
