#pragma once
// Updates a NodeGraph from the caches of pods, volumes and the objects that name their node, and
// does so before any watch shows a new pod to its kubelet.

#include "firmware/apiserver/auth/node_graph.h"
#include "firmware/apiserver/auth/sources.h"
#include "firmware/apiserver/watch_cache/cache.h"

namespace tripod::apiserver {

class NodePods final : public CacheObserver {
 public:
  /// Becomes the observer of those caches. `sources` outlives it.
  explicit NodePods(const Sources& sources);

  const NodeGraph& graph() const { return graph_; }
  /// Waits until the graph has all that is committed now about objects of `resource`. False when
  /// that failed.
  Task<bool> catch_up(std::string resource) const;

 private:
  class Volumes final : public CacheObserver {
   public:
    explicit Volumes(NodeGraph& graph) : graph_(graph) {}

   private:
    void on_load(const Cache::Objects& objects) override;
    void on_change(const StoredObject* now, const StoredObject* before) override;

    NodeGraph& graph_;
  };

  /// Observes a resource with spec.nodeName.
  class Assigned final : public CacheObserver {
   public:
    Assigned(NodeGraph& graph, std::string_view resource) : graph_(graph), resource_(resource) {}

   private:
    void on_load(const Cache::Objects& objects) override;
    void on_change(const StoredObject* now, const StoredObject* before) override;

    NodeGraph& graph_;
    std::string_view resource_;
  };

  void on_load(const Cache::Objects& objects) override;
  void on_change(const StoredObject* now, const StoredObject* before) override;
  std::string_view node_of(const StoredObject* pod) const;

  const Sources& sources_;
  NodeGraph graph_;
  Volumes volumes_{graph_};
  Assigned attachments_;
  Assigned slices_;
  Assigned pod_requests_;
  std::size_t node_field_;  // spec.nodeName in StoredObject::fields
};

}  // namespace tripod::apiserver
