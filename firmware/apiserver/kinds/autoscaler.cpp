// HorizontalPodAutoscaler in autoscaling/v1: one number for the use of processors; what else v2
// knows travels in annotations, as in Kubernetes.

#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::kinds {

namespace {

constexpr std::string_view metrics_annotation = "autoscaling.alpha.kubernetes.io/metrics";

/// What v1 carries as JSON in an annotation.
struct Carried {
  std::string_view annotation;
  std::string_view path;  // in v2
};
constexpr Carried carried[] = {
    {"autoscaling.alpha.kubernetes.io/behavior", "spec.behavior"},
    {"autoscaling.alpha.kubernetes.io/conditions", "status.conditions"},
};

/// Where a value of a metric stands in autoscaling/v2, and where in autoscaling/v1.
struct Place {
  std::string_view v2;
  std::string_view v1;
};
constexpr Place places[] = {
    {"resource.name", "resource.name"},
    {"resource.target.averageUtilization", "resource.targetAverageUtilization"},
    {"resource.target.averageValue", "resource.targetAverageValue"},
    {"containerResource.name", "containerResource.name"},
    {"containerResource.container", "containerResource.container"},
    {"containerResource.target.averageUtilization", "containerResource.targetAverageUtilization"},
    {"containerResource.target.averageValue", "containerResource.targetAverageValue"},
    {"pods.metric.name", "pods.metricName"},
    {"pods.metric.selector", "pods.selector"},
    {"pods.target.averageValue", "pods.targetAverageValue"},
    {"object.describedObject", "object.target"},
    {"object.metric.name", "object.metricName"},
    {"object.metric.selector", "object.selector"},
    {"object.target.value", "object.targetValue"},
    {"object.target.averageValue", "object.averageValue"},
    {"external.metric.name", "external.metricName"},
    {"external.metric.selector", "external.metricSelector"},
    {"external.target.value", "external.targetValue"},
    {"external.target.averageValue", "external.targetAverageValue"},
};

void set_at(json::Value& object, std::string_view dotted_path, json::Value value) {
  json::Value* at = &object;
  for (std::size_t dot = dotted_path.find('.'); dot != std::string_view::npos;
       dot = dotted_path.find('.')) {
    json::ensure_object(*at, dotted_path.substr(0, dot));
    at = json::find(*at, dotted_path.substr(0, dot));
    dotted_path.remove_prefix(dot + 1);
  }
  json::set(*at, {dotted_path}, std::move(value));
}

void erase_at(json::Value& object, std::string_view path) {  // of two keys
  const std::size_t dot = path.find('.');
  json::erase(object, {path.substr(0, dot), path.substr(dot + 1)});
}

json::Value metric_to_v1(const json::Value& metric) {
  json::Value old = {{"type", json::String(json::get_string(metric, "type"))}};
  for (const Place& place : places) {
    if (const json::Value* value = value_at(metric, place.v2)) set_at(old, place.v1, *value);
  }
  return old;
}

/// The type of a target follows from the value that it has.
json::Value metric_from_v1(const json::Value& old) {
  json::Value metric = {{"type", json::String(json::get_string(old, "type"))}};
  for (const Place& place : places) {
    const json::Value* value = value_at(old, place.v1);
    if (!value) continue;
    set_at(metric, place.v2, *value);
    const std::size_t target = place.v2.find(".target.");
    if (target == std::string_view::npos) continue;
    const std::string_view key = place.v2.substr(target + 8);
    set_at(metric, std::string(place.v2.substr(0, target)) + ".target.type",
           key == "value"          ? "Value"
           : key == "averageValue" ? "AverageValue"
                                   : "Utilization");
  }
  return metric;
}

bool is_processor_use(const json::Value& metric) {
  return json::get_string(metric, "type") == "Resource" &&
         json::get_string(metric, "resource", "name") == "cpu" &&
         value_at(metric, "resource.target.averageUtilization") != nullptr;
}

}  // namespace

int minor_needed_by_autoscaler(const json::Value& autoscaler) {
  return json::get_int(autoscaler, "spec", "minReplicas") == 0 ? 37 : 0;
}

void autoscaler_to_v1(const Resource&, json::Value& autoscaler) {
  json::set(autoscaler, {"apiVersion"}, "autoscaling/v1");
  json::Array others;
  if (const json::Array* metrics = json::get_array(autoscaler, "spec", "metrics")) {
    const json::Array copy = *metrics;
    for (const json::Value& metric : copy) {
      if (is_processor_use(metric) &&
          !json::find(autoscaler, "spec", "targetCPUUtilizationPercentage")) {
        json::set(autoscaler, {"spec", "targetCPUUtilizationPercentage"},
                  *value_at(metric, "resource.target.averageUtilization"));
      } else {
        others.push_back(metric_to_v1(metric));
      }
    }
  }
  json::erase(autoscaler, {"spec", "metrics"});
  if (!others.empty())
    kube::set_annotation(autoscaler, metrics_annotation, json::serialize(others));
  for (const Carried& row : carried) {
    const json::Value* value = value_at(autoscaler, row.path);
    if (!value) continue;
    kube::set_annotation(autoscaler, row.annotation, json::serialize(*value));
    erase_at(autoscaler, row.path);
  }
  if (!json::find(autoscaler, "status", "currentReplicas"))
    json::set(autoscaler, {"status", "currentReplicas"}, 0);
  if (const json::Array* current = json::get_array(autoscaler, "status", "currentMetrics")) {
    const json::Array copy = *current;
    for (const json::Value& metric : copy) {
      const json::Value* use = value_at(metric, "resource.current.averageUtilization");
      if (use && json::get_string(metric, "resource", "name") == "cpu")
        json::set(autoscaler, {"status", "currentCPUUtilizationPercentage"}, *use);
    }
    json::erase(autoscaler, {"status", "currentMetrics"});
  }
}

void autoscaler_from_v1(const Resource&, json::Value& autoscaler) {
  json::set(autoscaler, {"apiVersion"}, "autoscaling/v2");
  json::Array metrics;
  if (auto others = json::parse(kube::annotation(autoscaler, metrics_annotation));
      others && others->is_array()) {
    for (const json::Value& old : others->get_array()) metrics.push_back(metric_from_v1(old));
  }
  if (const json::Value* use = json::find(autoscaler, "spec", "targetCPUUtilizationPercentage")) {
    json::Value metric = {{"type", "Resource"}, {"resource", json::Object{{"name", "cpu"}}}};
    set_at(metric, "resource.target.type", "Utilization");
    set_at(metric, "resource.target.averageUtilization", *use);
    metrics.push_back(std::move(metric));
  }
  json::erase(autoscaler, {"spec", "targetCPUUtilizationPercentage"});
  if (!metrics.empty()) json::set(autoscaler, {"spec", "metrics"}, std::move(metrics));
  json::erase(autoscaler, {"metadata", "annotations", metrics_annotation});
  for (const Carried& row : carried) {
    auto value = json::parse(kube::annotation(autoscaler, row.annotation));
    if (value) set_at(autoscaler, row.path, std::move(*value));
    json::erase(autoscaler, {"metadata", "annotations", row.annotation});
  }
  if (const json::Value* use =
          json::find(autoscaler, "status", "currentCPUUtilizationPercentage")) {
    json::Value metric = {{"type", "Resource"}, {"resource", json::Object{{"name", "cpu"}}}};
    set_at(metric, "resource.current.averageUtilization", *use);
    json::set(autoscaler, {"status", "currentMetrics"}, json::Array{std::move(metric)});
    json::erase(autoscaler, {"status", "currentCPUUtilizationPercentage"});
  }
}

}  // namespace tripod::apiserver::kinds
