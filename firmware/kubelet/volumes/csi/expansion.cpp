#include "firmware/kubelet/volumes/csi/expansion.h"

#include "firmware/kube/quota/amounts.h"
#include "platform/json/items.h"

namespace tripod::kubelet::csi {
namespace {

constexpr std::string_view infeasible = "NodeResizeInfeasible";

std::string_view resize_status(const json::Value& claim) {
  return json::get_string(claim, "status", "allocatedResourceStatuses", "storage");
}

void set_resize_status(json::Value& claim, std::string_view status) {
  json::set(claim, {"status", "allocatedResourceStatuses", "storage"}, json::Value(status));
}

}  // namespace

std::int64_t pending_size_bytes(const json::Value& claim, const json::Value& persistent) {
  const std::int64_t wanted =
      kube::amounts_of(json::find(persistent, "spec", "capacity"))["storage"].value();
  const std::int64_t present =
      kube::amounts_of(json::find(claim, "status", "capacity"))["storage"].value();
  // Older resizers set only the condition.
  const std::string_view status = resize_status(claim);
  const bool is_due = status.empty()
                          ? kube::condition_status(claim, "FileSystemResizePending") == "True"
                          : status.starts_with("NodeResize") && status != infeasible;
  return is_due && wanted > present ? wanted : 0;
}

bool mark_in_progress(json::Value& claim) {
  if (resize_status(claim) != "NodeResizePending") return false;
  set_resize_status(claim, "NodeResizeInProgress");
  return true;
}

json::Value failed_claim(json::Value claim, std::int64_t size_bytes, const Error& error,
                         WallTime now) {
  const bool wants_other_size =
      kube::amounts_of(json::find(claim, "spec", "resources", "requests"))["storage"].value() !=
          size_bytes &&
      kube::condition(claim, "NodeResizeError") != nullptr;
  if (!resize_status(claim).empty() && (error == ErrorCode::invalid || wants_other_size))
    set_resize_status(claim, infeasible);
  const std::string message = "failed to expand pvc with " + error.message;
  kube::set_condition(claim, {"NodeResizeError", "True", "", message}, now);
  return claim;
}

json::Value expanded_claim(json::Value claim, const json::Value& persistent) {
  json::set(claim, {"status", "capacity", "storage"},
            *json::find(persistent, "spec", "capacity", "storage"));
  json::erase(claim, {"status", "allocatedResourceStatuses"});
  json::Array kept;
  for (const json::Value& condition : json::items_of(claim, "status", "conditions")) {
    const std::string_view type = json::get_string(condition, "type");
    if (type != "Resizing" && !type.contains("Resize")) kept.push_back(condition);
  }
  json::set(claim, {"status", "conditions"}, std::move(kept));
  return claim;
}

}  // namespace tripod::kubelet::csi
