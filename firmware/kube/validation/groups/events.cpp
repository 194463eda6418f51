// Events. Those of the core group are taken nearly as they come; events.k8s.io is strict, and
// complains by the names that the fields have in the core group.

#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/validation/rules.h"

namespace tripod::kube::validation {

namespace {

/// A field of events.k8s.io, and its name in the core group.
struct Name {
  std::string_view now;
  std::string_view core;
};
constexpr Name deprecated[] = {{"deprecatedFirstTimestamp", "firstTimestamp"},
                               {"deprecatedLastTimestamp", "lastTimestamp"},
                               {"deprecatedCount", "count"},
                               {"deprecatedSource", "source"}};
/// Kubernetes has `note` among them by now; older clients, and the conformance suite of 1.20,
/// change it.
constexpr Name lasting[] = {{"regarding", "involvedObject"},
                            {"reason", "reason"},
                            {"type", "type"},
                            {"eventTime", "eventTime"},
                            {"action", "action"},
                            {"related", "related"},
                            {"reportingController", "reportingController"},
                            {"reportingInstance", "reportingInstance"}};

void check_length(const Scope& event, Name name, std::size_t bytes_max) {
  if (event.text(name.now).size() > bytes_max)
    event.add(invalid(name.core, "", std::format("can have at most {} characters", bytes_max)));
}

/// An event is in the namespace of its object, or in "default" for one that has none. With an
/// eventTime it may be elsewhere, and must say more.
void check_either(const Scope& event, std::string_view object, std::string_view controller,
                  std::string_view note) {
  const std::string_view own = namespace_of(event.value);
  const std::string_view about = json::get_string(event.value, object, "namespace");
  const bool timed = event.has("eventTime");
  const bool fits = about.empty()
                        ? own.empty() || own == "default" || (timed && own == "kube-system")
                        : timed || about == own;
  if (!fits)
    event.add(invalid("involvedObject.namespace", about, "does not match event.namespace"));
  if (!timed) return;
  event.require(controller);
  event.check(controller, check_qualified_name(event.text(controller)));
  for (std::string_view key : {"reportingInstance", "action", "reason"}) {
    event.require(key);
    check_length(event, {key, key}, 128);
  }
  check_length(event, {note, "message"}, 1024);
}

void check_core_event(const Scope& event) {
  check_either(event, "involvedObject", "reportingComponent", "message");
}

void check_event(const Scope& event) {
  check_either(event, "regarding", "reportingController", "note");
}

void check_series(const Scope& series) {
  if (json::get_int(series.value, "count").value_or(0) < 2)
    series.add(invalid("series.count", "", "should be at least 2"));
  series.require("lastObservedTime");
}

void check_event_create(const Scope& event) {
  event.with("series", check_series);
  event.require("eventTime");
  if (const std::string_view type = event.text("type"); type != "Normal" && type != "Warning")
    event.add(invalid("type", "", std::format("has invalid value: {}", type)));
  for (const Name& name : deprecated) {
    if (!json::equal_semantic(event.find(name.now), nullptr))
      event.add(invalid(name.core, "", "needs to be unset"));
  }
}

void check_event_update(const Scope& event, const json::Value& old) {
  if (!json::equal_semantic(event.find("series"), json::find(old, "series")))
    event.with("series", check_series);
  for (const std::span<const Name> names : {std::span<const Name>(lasting), {deprecated}}) {
    for (const Name& name : names) {
      const json::Value* now = event.find(name.now);
      if (!json::equal_semantic(now, json::find(old, name.now)))
        event.add(invalid(name.core, now ? *now : json::Value(""), immutable_wording));
    }
  }
}

constexpr KindRules rules[] = {
    {"", "Event", check_path_segment, check_core_event, nullptr},
    {"events.k8s.io", "Event", check_dns1123_subdomain, check_event, check_event_update,
     check_event_create},
};

}  // namespace

std::span<const KindRules> event_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
