// LimitRange: what containers take without saying so, and how much they and claims may take.

#include <algorithm>
#include <format>
#include <vector>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {

namespace {

using kube::Amounts;
using kube::Quantity;

constexpr kube::GroupResource limit_ranges{"", "limitranges"};
// Defaults and messages grow with the product of a pod's containers and a range's resources.
constexpr std::size_t summary_bytes_max = 256 * 1024;  // all that a pod's annotations may have
constexpr std::size_t complaints_max = 64;

/// A pod's resources are set when it is created or resized.
bool sets_pod_resources(const Write& write) {
  return write.creates(pods) ||
         (write.row.group_resource() == pods && write.context.subresource == "resize");
}

/// None for an object that is being deleted: its finalizers must stay removable.
std::vector<const json::Value*> ranges_of(Write& write) {
  if (write.old && kube::is_deleting(*write.old)) return {};
  return write.cluster.list(limit_ranges, write.name_space);
}

/// Adds what `defaults` has and the container has not. "cpu, memory limit for container main".
std::string fill(json::Value& container, std::string_view list, const Amounts& defaults,
                 std::string_view what, std::string_view where) {
  std::string added;
  for (const auto& [name, amount] : defaults) {
    json::Object& amounts = json::ensure_object(container, "resources", list);
    if (amounts.contains(name)) continue;
    amounts[name] = amount.to_string();
    added += (added.empty() ? "" : ", ") + name;
  }
  if (added.empty()) return added;
  return std::format("{} {} for {} {}", added, what, where, json::get_string(container, "name"));
}

/// Applies one item of a range to all containers, and appends to `summary` what it has set. Stops
/// when that is longer than summary_bytes_max.
void fill_containers(json::Value& spec, const json::Value& item, std::string& summary) {
  const Amounts requests = kube::amounts_of(json::find(item, "defaultRequest"));
  const Amounts limits = kube::amounts_of(json::find(item, "default"));
  for (std::string_view list : {"containers", "initContainers"}) {
    json::Value* containers = json::find(spec, list);
    if (!containers || !containers->is_array()) continue;
    const std::string_view where = list == "containers" ? "container" : "init container";
    for (json::Value& container : containers->get_array()) {
      if (summary.size() > summary_bytes_max) return;
      for (const std::string& text : {fill(container, "requests", requests, "request", where),
                                      fill(container, "limits", limits, "limit", where)}) {
        if (!text.empty()) summary += (summary.empty() ? "" : "; ") + text;
      }
    }
  }
}

/// What is asked for and what is allowed, for whoever `type` names.
struct Use {
  std::string_view type;
  Amounts requests;
  Amounts limits;
  bool has_limits = true;  // claims have none
};

const Quantity* find(const Amounts& amounts, std::string_view name) {
  const auto found = amounts.find(name);
  return found == amounts.end() ? nullptr : &found->second;
}

class Complaints {
 public:
  /// Each text counts once.
  void add(std::string text) {
    if (!is_full() && !std::ranges::contains(texts_, text)) texts_.push_back(std::move(text));
  }
  bool is_full() const { return texts_.size() >= complaints_max; }
  /// As upstream joins errors.
  std::string text() const {
    if (texts_.size() == 1) return texts_.front();
    return "[" + join(texts_, ", ") + "]";
  }
  bool empty() const { return texts_.empty(); }

 private:
  std::vector<std::string> texts_;
};

/// "minimum cpu usage per Pod is 1, but request is 500m"
void compare(const Use& use, std::string_view name, const Quantity& bound, bool is_minimum,
             Complaints& out) {
  const Quantity* request = find(use.requests, name);
  const Quantity* limit = find(use.limits, name);
  const std::string head =
      std::format("{} {} usage per {} is {}", is_minimum ? "minimum" : "maximum", name, use.type,
                  bound.to_string());
  const bool by_request = is_minimum || !use.has_limits;
  if (!(by_request ? request : limit)) {
    out.add(std::format("{}.  No {} is specified", head, by_request ? "request" : "limit"));
    return;
  }
  const auto breaks = [&](const Quantity* amount) {
    return amount && (is_minimum ? *amount < bound : *amount > bound);
  };
  const Quantity* first = by_request ? request : limit;
  const Quantity* second = by_request ? limit : request;
  if (breaks(first)) {
    out.add(std::format("{}, but {} is {}", head, by_request ? "request" : "limit",
                        first->to_string()));
  } else if (breaks(second)) {
    out.add(std::format("{}, but {} is {}", head, by_request ? "limit" : "request",
                        second->to_string()));
  }
}

/// Also of amounts that are too large for milli_value().
double thousandths_of(const Quantity& amount) {
  const std::int64_t milli = amount.milli_value();
  return milli < INT64_MAX ? static_cast<double>(milli)
                           : static_cast<double>(amount.value()) * 1000;
}

void compare_ratio(const Use& use, std::string_view name, const Quantity& bound, Complaints& out) {
  const Quantity* request = find(use.requests, name);
  const Quantity* limit = find(use.limits, name);
  const std::string head =
      std::format("{} max limit to request ratio per {} is {}", name, use.type, bound.to_string());
  if (!request || request->is_zero()) {
    out.add(head + ", but no request is specified or request is 0");
  } else if (!limit || limit->is_zero()) {
    out.add(head + ", but no limit is specified or limit is 0");
  } else {
    const double ratio = thousandths_of(*limit) / thousandths_of(*request);
    if (ratio * 1000 > thousandths_of(bound))
      out.add(std::format("{}, but provided ratio is {:f}", head, ratio));
  }
}

/// One item of a range.
struct Bounds {
  explicit Bounds(const json::Value& item)
      : min(kube::amounts_of(json::find(item, "min"))),
        max(kube::amounts_of(json::find(item, "max"))),
        ratio(kube::amounts_of(json::find(item, "maxLimitRequestRatio"))) {}

  Amounts min;
  Amounts max;
  Amounts ratio;
};

void check(const Use& use, const Bounds& bounds, Complaints& out) {
  if (out.is_full()) return;
  for (const auto& [name, bound] : bounds.min) compare(use, name, bound, true, out);
  for (const auto& [name, bound] : bounds.max) compare(use, name, bound, false, out);
  if (!use.has_limits) return;
  for (const auto& [name, bound] : bounds.ratio) compare_ratio(use, name, bound, out);
}

void check_pod(const json::Value& spec, const json::Value& item, Complaints& out) {
  const std::string_view type = json::get_string(item, "type");
  if (type == "Pod") {
    check({type, kube::pod_amounts(spec, "requests"), kube::pod_amounts(spec, "limits")},
          Bounds(item), out);
  }
  if (type != "Container") return;
  const Bounds bounds(item);
  for (std::string_view list : {"containers", "initContainers"}) {
    for (const json::Value& container : json::items_of(spec, list)) {
      check({type, kube::amounts_of(json::find(container, "resources", "requests")),
             kube::amounts_of(json::find(container, "resources", "limits"))},
            bounds, out);
    }
  }
}

void check_claim(const json::Value& spec, const json::Value& item, Complaints& out) {
  const std::string_view type = json::get_string(item, "type");
  if (type != "PersistentVolumeClaim") return;
  check({type, kube::amounts_of(json::find(spec, "resources", "requests")), {}, false},
        Bounds(item), out);
}

}  // namespace

kube::Outcome<> set_default_limits(Write& write) {
  json::Value* spec = sets_pod_resources(write) ? json::find(write.object, "spec") : nullptr;
  if (!spec) return {};
  std::string summary;
  for (const json::Value* range : ranges_of(write)) {
    for (const json::Value& item : json::items_of(*range, "spec", "limits")) {
      if (json::get_string(item, "type") == "Container") fill_containers(*spec, item, summary);
    }
  }
  if (summary.size() > summary_bytes_max)
    return write.refuse(
        "the LimitRanges of the namespace have too many defaults for its containers");
  // A resize changes nothing but resources.
  if (!summary.empty() && !write.old) {
    kube::set_annotation(write.object, "kubernetes.io/limit-ranger",
                         "LimitRanger plugin set: " + summary);
  }
  return {};
}

kube::Outcome<> check_limits(Write& write) {
  const bool is_pod = sets_pod_resources(write);
  const json::Value* spec = json::find(write.object, "spec");
  if (!spec || (!is_pod && !write.is_of(volume_claims))) return {};
  for (const json::Value* range : ranges_of(write)) {
    Complaints complaints;
    for (const json::Value& item : json::items_of(*range, "spec", "limits"))
      (is_pod ? check_pod : check_claim)(*spec, item, complaints);
    if (!complaints.empty()) return write.refuse(complaints.text());
  }
  return {};
}

}  // namespace tripod::apiserver::admission
