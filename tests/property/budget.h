#pragma once
// The property: for objects of a given size, no stage may take more than a bound that is linear in
// that size. A turn is one callback of the event loop; while it runs, a board does nothing else.

#include <map>
#include <string>

#include "platform/json/json.h"
#include "tests/property/meter.h"

namespace tripod::property {

struct Size {
  std::int64_t bytes = 0;
  std::int64_t values = 0;  // objects, lists, strings and numbers
};

struct Limits {
  Cost turn;                     // its peak_bytes are those of the whole cluster
  std::int64_t stage_steps = 0;  // of all turns of a stage
};

/// `bounds`: that member of objects.json.
Limits limits_for(const json::Value& bounds, Size size);

class Budget {
 public:
  struct Usage {
    Cost turn;  // the highest of each count
    std::int64_t stage_steps = 0;
    bool exceeded = false;
  };
  using Usages = std::map<std::string, Usage>;  // by stage: "create/apiserver"
  using Failure = std::function<void(const std::string& message)>;

  /// `on_failure` is called at most once per stage, from inside the code that exceeds the bound.
  Budget(Limits limits, Failure on_failure);

  /// Turns count from the first phase on, and until a phase without a name.
  void begin_phase(std::string name);
  void run_turn(std::string_view component, const std::function<void()>& work);
  /// For memory that a board has on its disk.
  void exclude_bytes(std::int64_t bytes) { excluded_bytes_ += bytes; }
  void fail(std::string_view message) const;

  const Usages& usages() const { return usages_; }

 private:
  Limits limits_;
  Failure on_failure_;
  std::string phase_;
  std::int64_t excluded_bytes_ = 0;
  bool has_baseline_ = false;
  bool memory_exceeded_ = false;  // reported once: memory that stays would fail every later stage
  Usages usages_;
};

}  // namespace tripod::property
