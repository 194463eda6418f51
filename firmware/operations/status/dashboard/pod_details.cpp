#include "firmware/operations/status/dashboard/pod_details.h"

#include <algorithm>

#include "firmware/admin/api/requests.h"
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

Task<Result<json::Value>> describe_pod(kube::Client client, std::string ns, std::string name) {
  const json::Value pod = CO_TRY(co_await client.get(resources::pods, ns, name));
  // By its name, so that the events of a StatefulSet's earlier pod tell why it was replaced.
  kube::ListOptions options;
  options.field_selector = "involvedObject.kind=Pod,involvedObject.name=" + name;
  options.limit = pod_events_max;
  const json::Value list = CO_TRY(co_await client.list(resources::events, ns, options));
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
  const std::string ns(parts[0]);
  const std::string name(parts[1]);
  kube::Client client = session.client();
  if (!is_log) co_return co_await describe_pod(client, ns, name);
  const std::string query =
      std::format("container={}&previous={}&tailLines={}&limitBytes={}", parts[2],
                  parts[3] == "previous", pod_log_lines_max, pod_log_bytes_max);
  const Bytes log = CO_TRY(co_await client.get_text(resources::pods, ns, name, "log", query));
  co_return json::Object{{"text", to_utf8(log)}, {"truncated", log.size() >= pod_log_bytes_max}};
}

}  // namespace tripod::operations
