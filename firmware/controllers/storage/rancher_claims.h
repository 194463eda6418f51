#pragma once
// Decides who provisions a claim whose class names rancher.io/local-path: that provisioner while it
// is installed, and otherwise the built-in one. The binder writes the choice into the claim's
// storage-provisioner annotation. Each of the two acts only on its own name there, and a claim that
// the built-in one has begun is never taken from it.
//
// Loop thread only.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "firmware/controllers/shell/hub.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

/// Whether a container of this pod spec may be that provisioner, under that name. Pure.
bool runs_rancher_provisioner(const json::Value& pod_spec);
/// Whether the class is that provisioner's, and the claim names the built-in one. Pure.
bool is_taken_from_rancher(const json::Value& claim, const json::Value& storage_class);

class RancherClaims {
 public:
  struct Choice {
    std::optional<std::string_view> provisioner = {};  // as in ClaimView
    std::optional<Duration> again_after = {};
  };

  /// `changed` is called when a workload of that provisioner appears, changes or goes.
  RancherClaims(Hub& hub, const std::function<void()>& changed);

  /// For the claim with this key. Call it for a deleted one too, which is then forgotten.
  Task<kube::ApiResult<Choice>> choose(std::string key);
  /// Whether the claim names the built-in provisioner, but choose() gives it to Rancher's. The
  /// annotation alone proves nothing, because a claim's author can write it.
  Task<kube::ApiResult<bool>> is_misassigned(std::string key);

 private:
  Task<kube::ApiResult<bool>> is_installed();
  Task<kube::ApiResult<bool>> belongs_to_rancher(kube::ObjectPtr claim,
                                                 kube::ObjectPtr storage_class);

  Hub& hub_;
  kube::Store& claims_;
  kube::Store& classes_;
  kube::Store& volumes_;
  kube::Store& pods_;
  std::vector<kube::Store*> workloads_;
  std::map<std::string, MonotonicTime> takeovers_;  // when each waiting claim is due
};

}  // namespace tripod::controllers
