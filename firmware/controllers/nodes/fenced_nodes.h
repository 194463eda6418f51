#pragma once
// Marks a fenced node as unreachable and deletes its pods without waiting for it, so that their
// controllers replace them. When the node has returned, tells it that no more will be deleted.

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

class FencedNodeController final : public Controller {
 public:
  FencedNodeController(Hub& hub, int default_toleration_seconds);

 private:
  /// Keys are nodes.
  Task<kube::ApiResult<>> sync(std::string key) override;
  Task<kube::ApiResult<>> mark_unreachable(std::string name);
  Task<kube::ApiResult<>> fail_over(kube::ObjectPtr cached, std::string node);
  /// Null: it has none of a known kind.
  Task<kube::ApiResult<json::Value>> read_controller(kube::ObjectPtr pod);
  Task<kube::ApiResult<>> execute(Write write);
  bool is_fenced(std::string_view node) const;

  int default_toleration_seconds_;
  kube::Store& nodes_;
  kube::Store& pods_;
  kube::Store& claims_;
  kube::Store& volumes_;
  struct Fenced {
    MonotonicTime since;
    std::set<std::string> later_pods = {};  // the uids of those that were made after the fence
    std::map<std::string, std::string> staying = {};  // resource versions, by the pod's uid
  };
  std::map<std::string, Fenced> fenced_;  // by node
};

}  // namespace tripod::controllers
