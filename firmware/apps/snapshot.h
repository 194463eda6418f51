#pragma once
// All that is known of a cluster when its applications are assessed. Objects are kept as packed
// text. Not thread-safe, not even for reading.

#include <functional>
#include <map>
#include <span>

#include "firmware/health/facts.h"
#include "firmware/kube/client/resource.h"
#include "firmware/kube/client/store.h"
#include "firmware/kube/ingress/local_hosts.h"
#include "firmware/kube/pods/pod_files.h"
#include "firmware/scheduler/config.h"

namespace tripod::apps {

inline constexpr kube::Resource mutating_webhooks{"admissionregistration.k8s.io", "v1",
                                                  "mutatingwebhookconfigurations",
                                                  "MutatingWebhookConfiguration", false};
inline constexpr kube::Resource validating_webhooks{"admissionregistration.k8s.io", "v1",
                                                    "validatingwebhookconfigurations",
                                                    "ValidatingWebhookConfiguration", false};

/// What has to be listed, in all namespaces. Pods come before their owners.
std::span<const kube::Resource> listed_resources();
/// Whether a list of their metadata is enough. The environment_sources() should be added in full.
bool needs_only_names(const kube::Resource& resource);

/// A ConfigMap or Secret from which a pod gets variables.
struct EnvironmentSource {
  kube::Resource resource;
  std::string name;
  std::string key;  // empty: all
};
std::vector<EnvironmentSource> environment_sources(const json::Value& pod);

/// Of a pod's environment and arguments, and of the data of a ConfigMap or Secret, it keeps only
/// the words that may be hosts.
class Snapshot {
 public:
  Snapshot();

  /// `resource` is one of listed_resources(). It replaces an object of the same name.
  void add(const kube::Resource& resource, json::Value object);
  const kube::Store& operator[](const kube::Resource& resource) const;
  /// Null if there is none.
  kube::ObjectPtr find(const kube::Resource& resource, std::string_view name_space,
                       std::string_view name) const;
  /// The PersistentVolume of a claim; null if it is not bound.
  kube::ObjectPtr volume_of(std::string_view name_space, std::string_view claim) const;

  health::ClusterFacts facts;
  WallTime now{};
  scheduler::Config scheduler;
  int default_toleration_seconds = 300;
  kube::LocalHostTable local_hosts;
  /// The boards that alone run the controller manager or the scheduler.
  std::set<std::string> indispensable_boards;
  /// By board: what further copies of replicated volumes may take.
  std::map<std::string, std::int64_t> spare_bytes;
  kube::PodFilesReport pod_files;
  /// When the backup of that name was made, in RFC 3339; empty if the name does not say.
  std::function<std::string(std::string_view name)> time_of_backup;

 private:
  std::map<std::string_view, kube::Store> stores_;  // by plural
};

}  // namespace tripod::apps
