#include "firmware/operations/status/summary.h"

#include <algorithm>

#include "firmware/admin/context.h"
#include "firmware/kube/client/pager.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr std::size_t summary_items_max = 2000;

}  // namespace

json::Object summarize_item(std::string_view kind, const json::Value& item) {
  json::Object row{{"namespace", text_at(item, "metadata", "namespace")},
                   {"name", text_at(item, "metadata", "name")}};
  if (kind == "events") {
    row["name"] = text_at(item, "involvedObject", "name");
    row["kind"] = text_at(item, "involvedObject", "kind");
    row["time"] =
        std::max(text_at(item, "lastTimestamp"), text_at(item, "metadata", "creationTimestamp"));
    for (const char* field : {"type", "reason", "message"}) row[field] = text_at(item, field);
    return row;
  }
  row["ready"] = std::ranges::any_of(
      json::items_of(item, "status", "conditions"), [](const json::Value& each) {
        return text_at(each, "type") == "Ready" && text_at(each, "status") == "True";
      });
  if (kind == "nodes") {
    row["cordoned"] = json::get_bool(item, "spec", "unschedulable");
    return row;
  }
  std::int64_t restarts = 0;
  row["status"] = text_at(item, "status", "phase");
  for (const json::Value& container : json::items_of(item, "status", "containerStatuses")) {
    restarts += json::get_int(container, "restartCount").value_or(0);
    if (const auto why = text_at(container, "state", "waiting", "reason"); !why.empty())
      row["status"] = why;
  }
  for (const json::Value& container : json::items_of(item, "status", "initContainerStatuses")) {
    const std::string why = text_at(container, "state", "waiting", "reason");
    if (!why.empty() && why != "PodInitializing") row["status"] = "Init:" + why;
  }
  if (json::find(item, "metadata", "deletionTimestamp") != nullptr) row["status"] = "Terminating";
  row["restarts"] = restarts;
  row["node"] = text_at(item, "spec", "nodeName");
  return row;
}

Task<Result<json::Value>> summarize(Session session, std::string kind) {
  CHECK(kind == "nodes" || kind == "pods" || kind == "events", kind);
  const kube::Resource resource = kind == "nodes"  ? resources::nodes
                                  : kind == "pods" ? resources::pods
                                                   : resources::events;
  kube::Client client = session.client();
  kube::Pager pager(client, resource, "");
  json::Array rows;
  while (CO_TRY(co_await pager.next())) {
    if (rows.size() >= summary_items_max)
      co_return json::Object{{"items", std::move(rows)}, {"truncated", true}};
    for (const json::Value& item : pager.items()) rows.push_back(summarize_item(kind, item));
  }
  co_return json::Object{{"items", std::move(rows)}, {"truncated", false}};
}

}  // namespace tripod::operations
