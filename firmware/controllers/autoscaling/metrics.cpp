#include "firmware/controllers/autoscaling/metrics.h"

#include "firmware/kube/match/selector.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/values/quantity.h"
#include "platform/json/items.h"

namespace tripod::controllers::autoscaling {
namespace {

struct Source {
  std::string_view type;
  std::string_view field;  // of the metric, and of its status
  std::string_view reason;
};
constexpr Source sources[] = {
    {"Resource", "resource", "FailedGetResourceMetric"},
    {"ContainerResource", "containerResource", "FailedGetContainerResourceMetric"},
    {"Pods", "pods", "FailedGetPodsMetric"},
    {"Object", "object", "FailedGetObjectMetric"},
    {"External", "external", "FailedGetExternalMetric"},
};

const Source& source_of(const json::Value& metric) {
  const auto found = std::ranges::find(sources, json::get_string(metric, "type"), &Source::type);
  return found == std::end(sources) ? sources[0] : *found;
}

std::int64_t milli_of(const json::Value* quantity) {
  return kube::Quantity::parse(quantity ? json::as_string(*quantity) : "")
      .value_or(kube::Quantity())
      .milli_value();
}

/// Never overflows, whatever a server of metrics says.
std::int64_t sum(std::int64_t total, const json::Value* quantity) {
  constexpr std::int64_t most = std::int64_t{1} << 61;
  return std::clamp(total + std::clamp(milli_of(quantity), -most, most), -most, most);
}

/// What the containers of a pod use; one of them, if it is named. Nothing if one does not say.
std::optional<std::int64_t> usage_of(const json::Value& item, std::string_view only,
                                     std::string_view resource) {
  std::optional<std::int64_t> total;
  for (const json::Value& each : json::items_of(item, "containers")) {
    if (!only.empty() && json::get_string(each, "name") != only) continue;
    const json::Value* amount = json::find(each, "usage", resource);
    if (!amount) return std::nullopt;
    total = sum(total.value_or(0), amount);
  }
  return total;
}

/// What the pod as a whole asks for, or else its containers and sidecars together.
Result<std::int64_t> request_of(const json::Value& pod, std::string_view only,
                                std::string_view resource) {
  const json::Object* own = json::get_object(pod, "spec", "resources", "requests");
  if (own && !own->empty() && only.empty()) {
    const kube::Amounts all = kube::pod_amounts_with_overhead(*json::find(pod, "spec"), "requests");
    if (const auto found = all.find(resource); found != all.end())
      return found->second.milli_value();
    return fail(ErrorCode::invalid, std::format("missing pod-level request for {} in Pod {}",
                                                resource, kube::name_of(pod)));
  }
  std::int64_t total = 0;
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (const json::Value& each : json::items_of(pod, "spec", list)) {
      const std::string_view name = json::get_string(each, "name");
      const bool runs = list == "containers" || json::get_string(each, "restartPolicy") == "Always";
      if (!runs || (!only.empty() && name != only)) continue;
      const json::Value* amount = json::find(each, "resources", "requests", resource);
      if (!amount) {
        return fail(ErrorCode::invalid,
                    std::format("missing request for {} in container {} of Pod {}", resource, name,
                                kube::name_of(pod)));
      }
      total = sum(total, amount);
    }
  }
  return total;
}

/// The time that a measurement is the mean of: "15.2s", "1m0s".
std::chrono::milliseconds window_of(const json::Value& item) {
  std::string_view text = json::get_string(item, "window");
  std::int64_t total = 0;
  for (const char unit : {'m', 's'}) {
    const std::size_t end = text.find(unit);
    if (end == text.npos) continue;
    const auto number = kube::Quantity::parse(text.substr(0, end)).value_or(kube::Quantity());
    total = total * 60 + std::clamp<std::int64_t>(number.milli_value(), 0, 1'000'000);
    text.remove_prefix(end + 1);
  }
  return std::chrono::milliseconds(total);
}

/// The CPU that a pod takes to start says nothing about how busy it will be.
bool is_starting(const json::Value& pod, const json::Value& item, WallTime now) {
  constexpr std::chrono::minutes initialization{5};
  constexpr std::chrono::seconds readiness_delay{30};
  const bool is_ready = kube::is_pod_ready(pod);
  const auto started = kube::time_at(pod, {"status", "startTime"});
  const json::Value* ready = kube::condition(pod, "Ready");
  const auto since = ready ? kube::time_at(*ready, {"lastTransitionTime"}) : std::nullopt;
  if (!started || !since) return !is_ready;
  // Later, only a pod that has never been ready is left out.
  if (*started + initialization <= now) return !is_ready && *started + readiness_delay > *since;
  return !is_ready || kube::time_at(item, {"timestamp"}).value_or(now) < *since + window_of(item);
}

std::map<std::string_view, const json::Value*> items_by_name(const json::Value& answer,
                                                             std::string_view field) {
  std::map<std::string_view, const json::Value*> items;
  for (const json::Value& item : json::items_of(answer, "items"))
    items.emplace(json::get_string(item, field, "name"), &item);
  return items;
}

Result<std::vector<Sample>> samples_of(const json::Value& metric, const json::Value& answer,
                                       std::span<const json::Value> pods, bool is_percent,
                                       WallTime now) {
  const Source& source = source_of(metric);
  const bool is_resource = source.field != "pods";
  const std::string_view resource = json::get_string(metric, source.field, "name");
  const std::string_view container = json::get_string(metric, source.field, "container");
  const auto items = items_by_name(answer, is_resource ? "metadata" : "describedObject");
  std::vector<Sample> samples;
  for (const json::Value& pod : pods) {
    if (kube::is_deleting(pod) || kube::is_pod_finished(pod)) continue;
    Sample sample;
    if (is_percent) sample.request = TRY(request_of(pod, container, resource));
    const auto found = items.find(kube::name_of(pod));
    const json::Value* item = found == items.end() ? nullptr : found->second;
    if (item) {
      sample.usage =
          is_resource ? usage_of(*item, container, resource) : milli_of(json::find(*item, "value"));
    }
    sample.unready = json::get_string(pod, "status", "phase") == "Pending" ||
                     (sample.usage && resource == "cpu" && is_starting(pod, *item, now));
    samples.push_back(sample);
  }
  return samples;
}

json::Value status_of(const json::Value& metric, const Proposal& proposal,
                      std::string_view target) {
  const Source& source = source_of(metric);
  json::Value status = json::Object{{"type", source.type}};
  for (std::string_view field : {"name", "container", "metric", "describedObject"}) {
    if (const json::Value* value = json::find(metric, source.field, field))
      json::set(status, {source.field, field}, *value);
  }
  const std::string average = kube::Quantity::from_milli(proposal.average).to_string();
  json::set(status, {source.field, "current", target == "Value" ? "value" : "averageValue"},
            json::Value(average));
  if (target == "Utilization")
    json::set(status, {source.field, "current", "averageUtilization"},
              json::Value(proposal.percent));
  return status;
}

std::string name_of(const json::Value& metric, bool is_percent) {
  const Source& source = source_of(metric);
  if (source.field == "resource" || source.field == "containerResource") {
    return std::format("{} {}resource{}", json::get_string(metric, source.field, "name"),
                       source.field == "resource" ? "" : "container ",
                       is_percent ? " utilization (percentage of request)" : "");
  }
  return std::format("{} metric {}", source.field,
                     json::get_string(metric, source.field, "metric", "name"));
}

}  // namespace

std::string_view failure_reason(const json::Value& metric) {
  return source_of(metric).reason;
}

Question question_of(const json::Value& metric, std::string_view ns, std::string_view pod_selector,
                     std::string_view described) {
  const Source& source = source_of(metric);
  const std::string_view name = json::get_string(metric, source.field, "metric", "name");
  const json::Value* labels = json::find(metric, source.field, "metric", "selector");
  const std::string selector =
      labels && !labels->is_null()
          ? kube::LabelSelector::from_object(labels).value_or(kube::LabelSelector()).to_string()
          : "";
  const auto path = [&](std::string_view api, const std::string& what, std::string_view selects) {
    return std::format("/apis/{}metrics.k8s.io/v1beta1/namespaces/{}/{}?labelSelector={}", api, ns,
                       what, http::percent_encode(selects));
  };
  if (source.field == "external") {
    return {path("external.", http::percent_encode(name), selector),
            std::format("unable to get external metric {}: unable to fetch metrics from external "
                        "metrics API: ",
                        name)};
  }
  if (source.field == "pods" || source.field == "object") {
    const bool of_pods = source.field == "pods";
    const std::string_view object = json::get_string(metric, "object", "describedObject", "name");
    const std::string owner = of_pods ? "pods/*"
                              : described == "namespaces"
                                  ? "metrics"
                                  : std::format("{}/{}", described, http::percent_encode(object));
    return {
        path("custom.", owner + "/" + http::percent_encode(name), of_pods ? pod_selector : "") +
            "&metricLabelSelector=" + http::percent_encode(selector),
        std::format("unable to get metric {}: unable to fetch metrics from custom metrics API: ",
                    name)};
  }
  const std::string_view resource = json::get_string(metric, source.field, "name");
  return {path("", "pods", pod_selector),
          std::format("failed to get {} utilization: unable to get metrics for resource {}: unable "
                      "to fetch metrics from resource metrics API: ",
                      resource, resource)};
}

Tolerance tolerance_of(const json::Value& autoscaler) {
  const auto read = [&](std::string_view rules, double& into) {
    if (const json::Value* given = json::find(autoscaler, "spec", "behavior", rules, "tolerance"))
      into = static_cast<double>(milli_of(given)) / 1000;
  };
  Tolerance tolerance;
  read("scaleDown", tolerance.down);
  read("scaleUp", tolerance.up);
  return tolerance;
}

Result<Reading> read_metric(const json::Value& metric, const json::Value& answer,
                            std::span<const json::Value> pods, std::int64_t current,
                            Tolerance tolerance, WallTime now) {
  const Source& source = source_of(metric);
  const json::Value* target = json::find(metric, source.field, "target");
  if (!target) return fail(ErrorCode::invalid, "the metric has no target");
  const std::string_view type = json::get_string(*target, "type");
  const bool is_percent = type == "Utilization";
  const std::int64_t wanted =
      is_percent ? json::get_int(*target, "averageUtilization").value_or(0)
                 : milli_of(json::find(*target, type == "Value" ? "value" : "averageValue"));
  Reading reading{.proposal = {}, .name = name_of(metric, is_percent), .status = {}};
  if (source.field == "object" || source.field == "external") {
    const auto items = json::items_of(answer, "items");
    // No answer is not zero, which would take all pods away.
    if (items.empty()) return fail(ErrorCode::not_found, "no metrics returned for " + reading.name);
    std::int64_t value = 0;
    for (const json::Value& item : items) value = sum(value, json::find(item, "value"));
    const std::int64_t ready = std::ranges::count_if(pods, [](const json::Value& pod) {
      return json::get_string(pod, "status", "phase") == "Running" && kube::is_pod_ready(pod);
    });
    if (type == "Value" && current != 0 && pods.empty())
      return fail(ErrorCode::not_found,
                  "unable to calculate ready pods: no pods returned by selector");
    reading.proposal =
        propose_for_value(value, current, ready, wanted, type == "AverageValue", tolerance);
  } else {
    std::vector<Sample> samples = TRY(samples_of(metric, answer, pods, is_percent, now));
    reading.proposal = TRY(propose(std::move(samples), current, wanted, is_percent, tolerance));
  }
  reading.status = status_of(metric, reading.proposal, type);
  return reading;
}

}  // namespace tripod::controllers::autoscaling
