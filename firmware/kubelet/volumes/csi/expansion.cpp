#include "firmware/kubelet/volumes/csi/expansion.h"

#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "platform/json/items.h"

namespace tripod::kubelet::csi {

std::int64_t pending_size_bytes(const json::Value& claim, const json::Value& persistent) {
  const std::int64_t wanted =
      kube::amounts_of(json::find(persistent, "spec", "capacity"))["storage"].value();
  const std::int64_t present =
      kube::amounts_of(json::find(claim, "status", "capacity"))["storage"].value();
  const bool is_due = kube::condition_status(claim, "FileSystemResizePending") == "True" ||
                      json::get_string(claim, "status", "allocatedResourceStatuses", "storage")
                          .starts_with("NodeResize");
  return is_due && wanted > present ? wanted : 0;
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
