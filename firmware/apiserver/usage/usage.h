#pragma once
// Answers for metrics.k8s.io: asks the kubelets concerned when somebody asks here, keeps what they
// said for a moment, and shows what their nodes and pods use.
//
// Loop thread only. The scope must be idle before this dies.

#include <map>
#include <memory>
#include <set>
#include <string>

#include "firmware/apiserver/discovery/neighbours.h"
#include "firmware/apiserver/doors/carry.h"
#include "firmware/apiserver/resources/lists.h"
#include "firmware/apiserver/usage/meter.h"

namespace tripod::apiserver::usage {

class Usage {
 public:
  /// Kubelets are asked in `scope`: they may take longer than whoever wanted to know.
  Usage(Scope& scope, const Backend& backend, Outside outside);

  static bool leads(const kube::GroupVersion& asked) { return asked.group == "metrics.k8s.io"; }
  /// Another server has taken over a version of that group, and with it the whole group.
  static bool is_elsewhere(const Neighbours& neighbours);
  /// Needs leads(). get and list.
  Task<kube::Outcome<Reply>> answer(const Call* call);

 private:
  struct Kubelet {
    Meter meter;
    bool busy = false;         // it is being asked
    bool silent = false;       // it did not answer the last time
    MonotonicTime until = {};  // so long it is worth to wait, while it is busy
    MonotonicTime due = {};    // nobody asks it again before
  };
  using KubeletRef = std::shared_ptr<Kubelet>;

  /// Returns when the meters of these nodes are current, but for kubelets that say nothing. False
  /// when the request was given up.
  Task<bool> measure(std::set<std::string, std::less<>> nodes);
  Task<void> follow(std::string node, KubeletRef kubelet);
  Task<Result<Reading>> ask(std::string node);
  /// Null: nobody knows what that object uses.
  json::Value describe(const Call& call, const StoredObject& object, std::string_view node) const;

  Scope& scope_;
  const Backend& backend_;
  Outside outside_;
  Logger log_;
  std::map<std::string, KubeletRef, std::less<>> kubelets_;  // by node
  int asked_now_ = 0;
  async::Signal free_;     // another kubelet may be asked
  async::Signal changed_;  // one is no longer busy
  std::unique_ptr<os::Operation> forgetting_;
};

}  // namespace tripod::apiserver::usage
