#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/request/identity.h"
#include "firmware/kube/object.h"
#include "firmware/kube/validation/warnings.h"
#include "firmware/kube/volumes/class_change.h"

namespace tripod::apiserver::kinds {

namespace {

/// Where a volume's first content comes from stands in two places: in dataSource, which old clients
/// know and which names claims and snapshots alone, and in dataSourceRef. What stands in one stands
/// in the other. `before`: the claim had a source.
void settle_source(json::Value& claim, bool before) {
  const json::Value* source = json::find(claim, "spec", "dataSource");
  const json::Value* reference = json::find(claim, "spec", "dataSourceRef");
  if (source && !reference) {
    if (before || kube::data_source_warning(*json::find(claim, "spec")).empty()) {
      json::set(claim, {"spec", "dataSourceRef"}, json::Value(*source));
    } else {
      json::erase(claim, {"spec", "dataSource"});
    }
  } else if (reference && !source && json::get_string(*reference, "namespace").empty()) {
    json::Value same = *reference;
    json::erase(same, {"namespace"});
    json::set(claim, {"spec", "dataSource"}, std::move(same));
  }
}

}  // namespace

void create_claim(json::Value& claim, const WriteContext&) {
  json::set(claim, {"status"}, json::Value{{"phase", "Pending"}});
  settle_source(claim, false);
}

void update_claim(json::Value& claim, const json::Value& old, const WriteContext& context) {
  // Others could take any volume by this annotation, or revive a change that has ended. Without
  // it, validation refuses another volume.
  constexpr std::string_view target = kube::class_change::target_annotation;
  if ((kube::class_change::is_rebinding(claim, old) ||
       kube::annotation(claim, target) != kube::annotation(old, target)) &&
      !context.user.in_group(masters_group))
    json::erase(claim, {"metadata", "annotations", target});
  settle_source(claim, json::find(old, "spec", "dataSourceRef") != nullptr);
}

void create_slice(json::Value& slice, const WriteContext& context) {
  if (!json::get_array(slice, "spec", "devices")) return;
  for (json::Value& device : json::ensure_array(slice, {"spec", "devices"})) {
    if (!json::get_array(device, "taints")) continue;
    for (json::Value& taint : json::ensure_array(device, {"taints"})) {
      if (json::get_string(taint, "timeAdded").empty())
        json::set(taint, {"timeAdded"}, json::Value(json::String(to_rfc3339(context.now))));
    }
  }
}

void update_slice(json::Value& slice, const json::Value& /*old*/, const WriteContext& context) {
  create_slice(slice, context);
}

void create_taint_rule(json::Value& rule, const WriteContext& context) {
  if (!json::find(rule, "spec", "taint", "timeAdded"))
    json::set(rule, {"spec", "taint", "timeAdded"}, json::Value(to_rfc3339(context.now)));
}

void update_taint_rule(json::Value& rule, const json::Value& old, const WriteContext& context) {
  const auto field = [](const json::Value& of, std::string_view key) {
    return json::get_string(of, "spec", "taint", key);
  };
  // Tolerations count from the time at which the taint got its effect.
  if (field(rule, "effect") != field(old, "effect") &&
      field(rule, "timeAdded") == field(old, "timeAdded"))
    json::erase(rule, {"spec", "taint", "timeAdded"});
  create_taint_rule(rule, context);
}

int minor_needed_by_claim(const json::Value& claim) {
  return kube::condition(claim, "Unused") ? 37 : 0;
}

void create_csi_driver(json::Value& driver, const WriteContext&) {
  fill_newer_default(driver, nullptr, {"spec", "preventPodSchedulingIfMissing"}, false);
}

void update_csi_driver(json::Value& driver, const json::Value& old, const WriteContext&) {
  fill_newer_default(driver, &old, {"spec", "preventPodSchedulingIfMissing"}, false);
}

void create_volume(json::Value& volume, const WriteContext& context) {
  json::set(volume, {"status"},
            json::Value{{"phase", "Pending"},
                        {"lastPhaseTransitionTime", json::String(to_rfc3339(context.now))}});
}

void update_volume_status(json::Value& volume, const json::Value& old,
                          const WriteContext& context) {
  const json::Value* known = json::find(old, "status", "lastPhaseTransitionTime");
  if (json::get_string(volume, "status", "phase") != json::get_string(old, "status", "phase")) {
    json::set(volume, {"status", "lastPhaseTransitionTime"},
              json::Value(json::String(to_rfc3339(context.now))));
  } else if (known) {
    json::set(volume, {"status", "lastPhaseTransitionTime"}, *known);
  }
}

}  // namespace tripod::apiserver::kinds
