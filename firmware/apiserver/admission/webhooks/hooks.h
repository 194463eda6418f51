#pragma once
// Asks the webhooks of the cluster about one write at a time: those that change it in the order of
// their configurations' names, those that judge it side by side. The configurations are those that
// this server's caches know.
//
// Whoever writes waits for them, nobody else does. Loop thread only.

#include <map>
#include <optional>
#include <set>

#include "firmware/apiserver/admission/known.h"
#include "firmware/apiserver/admission/webhooks/review.h"
#include "firmware/apiserver/webhooks/conversions.h"

namespace tripod::apiserver::admission {

/// What the webhooks that change a write remember from its first round for its second, which there
/// is when one of them has changed something.
struct Rounds {
  int round = 0;
  bool changed = false;
  Hooked hooks = {};
  json::Value left = {};             // the object after the first round
  std::set<const Hook*> asked = {};  // of those that want to be asked again
  std::set<const Hook*> due = {};    // for others have changed it since
};

class Hooks {
 public:
  /// All outlive it.
  Hooks(webhooks::Client& client, webhooks::Conversions& conversions, os::World world,
        metrics::Registry& metrics, CacheRef mutating, CacheRef validating);

  /// False: nobody wants to hear of anything.
  bool any() const;
  Task<kube::Outcome<>> change(Known* known, const Asked* asked, Rounds* rounds);
  Task<kube::Outcome<>> judge(Known* known, const Asked* asked);

 private:
  struct Source {
    Hook::Kind kind;
    CacheRef cache;
    etcd::Revision read_at = -1;
    Hooked hooks = {};
    std::set<std::string> skipped = {};  // the webhooks that have failed open at their last call
  };
  using AttributesRef = std::shared_ptr<const VersionedAttributes>;
  /// One question to one webhook.
  struct Invocation {
    const Hook* hook;
    std::string place;  // "round_0_index_2", for the audit log
    AttributesRef attributes;
    kube::Outcome<std::optional<Verdict>> verdict = {};  // none: it failed, and may
  };

  Task<kube::Outcome<Hooked>> current(Source* source, Known* known);
  /// The row in whose version the webhook wants to hear of the write; null: it does not want to.
  Task<kube::Outcome<const Resource*>> match(const Hook* hook, Known* known, const Asked* asked);
  /// Whether its conditions in CEL hold.
  Task<kube::Outcome<bool>> is_meant(const Hook* hook, Known* known, const Asked* asked);
  Task<kube::Outcome<AttributesRef>> prepare(const Asked* asked, const Resource* row);
  Task<Result<Verdict>> ask(const Asked* asked, const Invocation* invocation);
  /// Asks, tells what is to be told, and refuses when the webhook does, or has to answer and fails.
  Task<void> settle(const Asked* asked, Invocation* invocation);
  Task<void> settle_each(const Asked* asked, std::vector<Invocation>* invocations,
                         std::size_t* next);
  void count(const Asked& asked, const Hook& hook, int code);
  kube::Outcome<std::optional<Verdict>> without_answer(const Asked& asked,
                                                       const Invocation& invocation,
                                                       const Error& error);
  /// True when the webhook has changed the object.
  Task<kube::Outcome<bool>> consult(const Asked* asked, Invocation* invocation);
  Task<kube::Outcome<bool>> apply(const Asked* asked, const Invocation* invocation);

  /// An empty `why` means that it has answered.
  void report_skipped(const Hook& hook, const std::string& why);

  webhooks::Client& client_;
  webhooks::Conversions& conversions_;
  os::World world_;
  metrics::Registry& metrics_;
  Logger log_;
  Source mutating_;
  Source validating_;
  std::map<std::string, MonotonicTime> quiet_until_;  // what the log hears of a webhook that fails
};

}  // namespace tripod::apiserver::admission
