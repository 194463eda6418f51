#include "firmware/operations/status/dashboard/pod_details.h"

#include <algorithm>

#include "firmware/admin/api/connection.h"
#include "firmware/kube/object.h"
#include "firmware/kube/values/syntax.h"
#include "firmware/operations/status/summary.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr int pod_log_lines_max = 300;
constexpr std::size_t pod_log_bytes_max = 512 << 10;
constexpr int pod_events_max = 500;

json::Array describe_containers(const json::Value& pod) {
  json::Array containers;
  for (const auto& [specs, statuses] : {std::pair{"initContainers", "initContainerStatuses"},
                                        {"containers", "containerStatuses"}}) {
    for (const json::Value& spec : json::items_of(pod, "spec", specs)) {
      json::Object row{{"name", text_at(spec, "name")},
                       {"image", text_at(spec, "image")},
                       {"init", std::string_view(specs) == "initContainers"}};
      for (const json::Value& status : json::items_of(pod, "status", statuses)) {
        if (text_at(status, "name") != text_at(spec, "name")) continue;
        for (const char* field : {"ready", "restartCount", "state", "lastState"}) {
          if (const json::Value* value = json::find(status, field)) row[field] = *value;
        }
      }
      containers.push_back(std::move(row));
    }
  }
  return containers;
}

Task<Result<json::Value>> describe_pod(Session session, std::string path) {
  const json::Value pod = CO_TRY(co_await ask(session, "GET", path, {}));
  // By its name, so that the events of a StatefulSet's earlier pod tell why it was replaced.
  const std::string selector =
      std::format("involvedObject.kind=Pod,involvedObject.name={}", kube::name_of(pod));
  const json::Value list = CO_TRY(co_await ask(
      session, "GET",
      std::format("/api/v1/namespaces/{}/events?limit={}&fieldSelector={}", kube::namespace_of(pod),
                  pod_events_max, http::percent_encode(selector)),
      {}));
  json::Array events;
  for (const json::Value& event : json::items_of(list, "items"))
    events.push_back(summarize_item("events", event));
  json::Object details = summarize_item("pods", pod);
  details["containers"] = describe_containers(pod);
  details["events"] = std::move(events);
  co_return details;
}

}  // namespace

Task<Result<json::Value>> load_pod_details(Session session, std::string path) {
  const auto parts = split(std::string_view(path).substr(pod_details_path.size()), '/');
  const auto is_name = [](std::string_view part) {
    return kube::check_dns1123_subdomain(part).empty();
  };
  const bool is_log = parts.size() == 4 && (parts[3] == "current" || parts[3] == "previous");
  if ((parts.size() != 2 && !is_log) || !std::ranges::all_of(parts, is_name))
    co_return fail(ErrorCode::not_found, "there is no such pod");
  const std::string pod_path = std::format("/api/v1/namespaces/{}/pods/{}", parts[0], parts[1]);
  if (!is_log) co_return co_await describe_pod(session, pod_path);
  const http::Response log = CO_TRY(co_await call_api(
      session, "GET",
      std::format("{}/log?container={}&previous={}&tailLines={}&limitBytes={}", pod_path, parts[2],
                  parts[3] == "previous", pod_log_lines_max, pod_log_bytes_max),
      {}));
  CO_TRY(check_status(log));
  co_return json::Object{{"text", to_utf8(log.body)},
                         {"truncated", log.body.size() >= pod_log_bytes_max}};
}

}  // namespace tripod::operations
