#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/match/selector.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::kinds {

void update_deployment_status(json::Value& deployment, const json::Value& old,
                              const WriteContext&) {
  const json::Value* labels = kube::labels_of(old);
  if (labels) {
    json::set(deployment, {"metadata", "labels"}, *labels);
  } else {
    json::erase(deployment, {"metadata", "labels"});
  }
}

static void fill_max_unavailable(json::Value& set, const json::Value* old) {
  if (json::find(set, "spec", "updateStrategy", "rollingUpdate"))
    fill_newer_default(set, old, {"spec", "updateStrategy", "rollingUpdate", "maxUnavailable"}, 1);
}

void create_stateful_set(json::Value& set, const WriteContext&) {
  fill_max_unavailable(set, nullptr);
}

void update_stateful_set(json::Value& set, const json::Value& old, const WriteContext&) {
  fill_max_unavailable(set, &old);
}

void create_job(json::Value& job, const WriteContext&) {
  kube::generate_job_selector(job);
}

namespace {

constexpr ScalePaths usual_paths;

const ScalePaths& paths_of(const Resource& row) {
  return row.scale ? *row.scale : usual_paths;
}

std::int64_t number_at(const json::Value& workload, std::string_view path) {
  const json::Value* value = value_at(workload, path);
  return value ? json::as_int(*value).value_or(0) : 0;
}

/// A text, the labels themselves, or a selector.
std::string selector_text(const json::Value* selector) {
  if (selector && selector->is_string()) return std::string(json::as_string(*selector));
  const json::Object* terms = selector ? selector->if_object() : nullptr;
  if (terms && !terms->contains("matchLabels") && !terms->contains("matchExpressions"))
    return kube::LabelSelector::from_map(selector).to_string();
  const auto parsed = kube::LabelSelector::from_object(selector);
  return parsed ? parsed->to_string() : std::string();
}

void set_at(json::Value& object, std::string_view dotted_path, json::Value value) {
  json::Value* at = &object;
  for (std::size_t end = dotted_path.find('.'); end != dotted_path.npos;
       end = dotted_path.find('.')) {
    json::ensure_object(*at, dotted_path.substr(0, end));
    at = json::find(*at, dotted_path.substr(0, end));
    dotted_path.remove_prefix(end + 1);
  }
  json::set(*at, {dotted_path}, std::move(value));
}

}  // namespace

json::Value scale_of(const Resource& row, const json::Value& workload) {
  const ScalePaths& paths = paths_of(row);
  json::Object metadata;
  for (std::string_view key :
       {"name", "namespace", "uid", "resourceVersion", "creationTimestamp"}) {
    if (const json::Value* value = json::find(workload, "metadata", key)) metadata[key] = *value;
  }
  json::Object scale;
  scale["kind"] = "Scale";
  scale["apiVersion"] = "autoscaling/v1";
  scale["metadata"] = std::move(metadata);
  const std::int64_t wanted = number_at(workload, paths.wanted);
  scale["spec"] = wanted == 0 ? json::Object() : json::Object{{"replicas", wanted}};
  json::Object status{{"replicas", number_at(workload, paths.counted)}};
  if (!paths.selector.empty())
    status["selector"] = selector_text(value_at(workload, paths.selector));
  scale["status"] = std::move(status);
  return scale;
}

kube::Outcome<> apply_scale(const Resource& row, json::Value& workload, const json::Value& scale) {
  const std::int64_t replicas = json::get_int(scale, "spec", "replicas").value_or(0);
  if (replicas < 0) {
    return std::unexpected(
        kube::errors::invalid({"autoscaling", "Scale"}, kube::name_of(workload),
                              {kube::invalid("spec.replicas", json::Value(replicas),
                                             "must be greater than or equal to 0")}));
  }
  const std::string_view version = kube::resource_version_of(scale);
  if (!version.empty())
    json::set(workload, {"metadata", "resourceVersion"}, json::Value(json::String(version)));
  set_at(workload, paths_of(row).wanted, json::Value(replicas));
  return {};
}

}  // namespace tripod::apiserver::kinds
