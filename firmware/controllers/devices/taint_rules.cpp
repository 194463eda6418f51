#include "firmware/controllers/devices/taint_rules.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view eviction_condition = "EvictionInProgress";

std::string count_of(std::size_t count, std::string_view noun) {
  return std::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace

Decision report_rule_impact(const json::Value& rule, const RuleImpact& impact, WallTime now) {
  const std::string_view effect = json::get_string(rule, "spec", "taint", "effect");
  const std::string pods = count_of(impact.pending_pods, "pod");
  const std::string namespaces = count_of(impact.pending_namespaces, "namespace");
  const bool is_evicting = effect == "NoExecute" && impact.pending_pods > 0;
  std::string_view reason = impact.evicted_pods > 0 ? "Completed" : "NotStarted";
  std::vector<std::string> sentences;
  if (is_evicting) {
    reason = "PodsPendingEviction";
    sentences.push_back(std::format("{} to be evicted in {}.", pods, namespaces));
  } else if (effect == "None") {
    reason = "NoEffect";
    sentences.push_back(std::format(
        "{} selected. {} selected. {} would be evicted in {} if the effect was NoExecute.",
        count_of(impact.published_devices, "published device"),
        count_of(impact.allocated_devices, "allocated device"), pods, namespaces));
  } else if (effect != "NoExecute") {
    reason = "OtherEffect";
    sentences.emplace_back("Only the effect NoExecute evicts pods.");
  }
  if (impact.evicted_pods > 0)
    sentences.push_back(count_of(impact.evicted_pods, "pod") +
                        " evicted since starting the controller.");
  json::Value updated = rule;
  const std::string message = join(sentences, " ");
  kube::set_condition(updated,
                      {eviction_condition, is_evicting ? "True" : "False", reason, message}, now);
  for (json::Value& condition : json::ensure_array(updated, {"status", "conditions"})) {
    if (json::get_string(condition, "type") != eviction_condition) continue;
    json::set(condition, {"observedGeneration"}, kube::generation_of(rule));
    json::set(condition, {"message"}, json::Value(message));  // also an empty one
  }
  Decision decision;
  if (!json::equal_semantic(json::find(rule, "status"), json::find(updated, "status")))
    decision.writes.push_back(update_status(device_taint_rules, std::move(updated)));
  return decision;
}

}  // namespace tripod::controllers
