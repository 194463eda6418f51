#pragma once
// Three members with fencing, 1 GiB each and the image "app:1", and the objects that a test adds to
// the namespace "shop". All texts are YAML mappings without their braces.

#include "firmware/apps/assess.h"

namespace tripod::apps {

/// For a pod's spec.
std::string memory(int mib);

class Scene {
 public:
  Scene();

  /// Creates the object, or merges `fields` into it.
  void set(std::string_view kind, const std::string& name, const std::string& fields);
  /// A workload with a ready pod NAME-0, NAME-1, ... on each of those boards. 0 means pending.
  void run(std::string_view kind, const std::string& name, const std::vector<int>& boards,
           const std::string& spec = "");
  void web(const std::string& spec = "") { run("ReplicaSet", "web", {1}, spec); }
  /// A bare pod that takes memory.
  void fill(int board, int mib);
  /// These make the claim "data", and return the spec of a pod that mounts it.
  std::string claim(const std::string& volume_spec);
  std::string local_claim();
  std::string replicated_claim(bool is_healthy = true);  // on boards 1 and 2
  /// A LoadBalancer Service for the pods of that workload.
  void expose(const std::string& name);
  void add_ingress(const std::vector<int>& controller_boards);
  void add_webhook(const std::vector<int>& boards, const std::string& fields = "");
  void switch_off(std::size_t board) { snapshot.facts.boards[board - 1].status = {}; }

  App app() const;  // "web"
  /// Its verdict and cause if board-1 dies.
  std::string outcome() const;

  Snapshot snapshot;
};

}  // namespace tripod::apps
