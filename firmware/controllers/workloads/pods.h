#pragma once
// Pods as workloads make and remove them: from a template, controlled by their owner, with the
// events that upstream's controllers record about it. Pure but for PodNames, which watches a cache.

#include <deque>
#include <functional>
#include <string>
#include <unordered_set>

#include "firmware/controllers/shell/decision.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

/// Most pods that one look at an owner makes or removes.
inline constexpr std::int64_t burst_max = 500;

/// Whether the owner's namespace has an object of that name already, or had it a moment ago.
using NameTaken = std::function<bool(const std::string& name)>;

/// A pod of `pod_template` (a PodTemplateSpec) under that name. `generated`: the name is one of
/// free_name().
json::Value pod_from_template(const kube::Resource& resource, const json::Value& owner,
                              const json::Value* pod_template, const std::string& name,
                              bool generated = true);

/// The first name from `slot` on that is free; moves `slot` behind it. Names follow from `seed`, so
/// that another leader with the same pod in mind calls it the same.
std::string free_name(std::string_view base, std::string_view seed, std::uint64_t& slot,
                      const NameTaken& taken);

/// These go out together with their neighbours.
Write create_pod(const kube::Resource& resource, const json::Value& owner, json::Value pod);
Write delete_pod(const kube::Resource& resource, const json::Value& owner, const json::Value& pod);

/// What controllers keep of a pod in memory. Pods are patched, never updated as a whole, so nothing
/// gets lost.
void prune_pod(json::Value& pod);
/// The bulk of what that drops.
const json::Value& unread_of_pods();

/// The names of pods that were there and are gone: the latest `count_max` of them.
class GoneNames {
 public:
  static constexpr std::size_t count_max = 4096;

  void add(std::string_view pod_key);
  bool contains(std::string_view pod_key) const;

 private:
  // Hashes: two names that share one cost a slot, and nothing else.
  std::unordered_set<std::uint64_t> set_;
  std::deque<std::uint64_t> oldest_first_;
};

/// Which names a new pod cannot have: those of pods that are there, and of those that this leader
/// saw vanish. One for all controllers that name their pods by slots; outlives them.
class PodNames {
 public:
  explicit PodNames(kube::Store& pods);

  NameTaken in_namespace(std::string_view ns) const;

 private:
  kube::Store& pods_;
  GoneNames gone_;
};

}  // namespace tripod::controllers
