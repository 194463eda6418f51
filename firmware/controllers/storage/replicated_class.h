#pragma once
// Keeps the StorageClass `replicated` in a cluster whose boards run pods, and tells its claims when
// too few boards can hold a copy. The volumes themselves are made by the boards (firmware/storage).

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

class ReplicatedClassController final : public Controller {
 public:
  explicit ReplicatedClassController(Hub& hub);

 private:
  /// Keys are claims, and the name of the class.
  Decision reconcile(const std::string& key, WallTime now) override;
  Decision make_class() const;
  void enqueue_all();

  kube::Store& claims_;
  kube::Store& classes_;
  kube::Store& drivers_;
  std::map<std::string, std::string> problems_;  // by board; empty: it holds copies
};

}  // namespace tripod::controllers
