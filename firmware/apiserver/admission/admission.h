#pragma once
// Admission: what is filled in or refused between authorization and storage, by plugins under
// upstream's names and in its order. A plugin is a row of the table in admission.cpp.

#include <bitset>
#include <memory>

#include "firmware/apiserver/admission/known.h"
#include "firmware/apiserver/admission/plugins/events.h"
#include "firmware/apiserver/admission/write.h"

namespace tripod::apiserver::admission {

/// When a plugin is asked.
enum class Moment : std::uint8_t {
  touch,     // before anything is told of the stored object: updates and removals
  mutate,    // after defaults, before validation
  validate,  // of what would be stored
  order,     // a removal, a connection: nothing is stored, and only policies and webhooks are asked
};

/// A place that other writes wait for. Whoever waits for somebody outside leaves it meanwhile.
class Place {
 public:
  virtual ~Place() = default;
  virtual void leave() = 0;
  virtual Task<Result<>> come_back() = 0;
};

class Hooks;

/// What webhooks, and they alone, want to know of a write.
struct Question {
  Hooks* hooks = nullptr;           // null: none are asked
  json::Value options = {};         // CreateOptions and so on; null: there are none
  bool heavy = false;               // the write has much text
  Consultation* request = nullptr;  // null: it is the server's own
};

class Plugins {
 public:
  /// Fails on a name that is none, and on one in both lists.
  static Result<Plugins> choose(const Options& options);
  EventLimits& event_limits() const { return *event_limits_; }
  const Exemptions& exemptions() const { return exemptions_; }
  DefaultTolerations tolerations() const { return tolerations_; }
  bool has_local_names() const { return has_local_names_; }
  bool has(std::size_t row) const { return chosen_.test(row); }
  Expressions* expressions() const { return expressions_.get(); }

 private:
  std::unique_ptr<EventLimits> event_limits_;
  std::bitset<64> chosen_;
  Exemptions exemptions_;
  DefaultTolerations tolerations_;
  bool has_local_names_ = false;
  std::shared_ptr<Expressions> expressions_;
};

/// Asks all plugins, until one refuses. Borrows everything until it has ended.
Task<kube::Outcome<>> admit(const Plugins* plugins, Known* known, Write* write,
                            const Question* question, Moment moment);

}  // namespace tripod::apiserver::admission
