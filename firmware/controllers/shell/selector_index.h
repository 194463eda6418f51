#pragma once
// The label selectors of objects, by their keys. A handler finds out who selects a pod without
// parsing the objects that the selectors are from.

#include <map>
#include <string>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/client/work_queue.h"
#include "firmware/kube/match/selector.h"

namespace tripod::controllers {

class SelectorIndex {
 public:
  void set(const std::string& key, kube::LabelSelector selector) {
    selectors_.insert_or_assign(key, std::move(selector));
  }
  void erase(const std::string& key) { selectors_.erase(key); }

  /// Adds the keys in the namespace of `object` whose selectors match its labels.
  void enqueue_matching(const json::Value& object, kube::WorkQueue& queue) const {
    const std::string prefix = std::string(kube::namespace_of(object)) + "/";
    for (auto each = selectors_.lower_bound(prefix);
         each != selectors_.end() && each->first.starts_with(prefix); ++each) {
      if (each->second.matches(kube::labels_of(object))) queue.add(each->first);
    }
  }

 private:
  std::map<std::string, kube::LabelSelector, std::less<>> selectors_;
};

}  // namespace tripod::controllers
