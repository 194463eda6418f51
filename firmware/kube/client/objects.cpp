#include "firmware/kube/client/objects.h"

#include "firmware/kube/values/seconds.h"
#include "platform/base/concat.h"
#include "platform/base/text.h"
#include "platform/json/prune.h"

namespace tripod::kube {

std::uint64_t revision_of(const json::Value& object) {
  return to_number<std::uint64_t>(resource_version_of(object)).value_or(0);
}

std::string make_key(std::string_view name_space, std::string_view name) {
  return name_space.empty() ? std::string(name) : concat({name_space, "/", name});
}

std::pair<std::string_view, std::string_view> split_key(std::string_view key) {
  std::size_t slash = key.find('/');
  if (slash == std::string_view::npos) return {{}, key};
  return {key.substr(0, slash), key.substr(slash + 1)};
}

std::string_view controller_uid(const json::Value& object) {
  const json::Array* owners = json::get_array(object, "metadata", "ownerReferences");
  if (!owners) return {};
  for (const json::Value& owner : *owners) {
    if (json::get_bool(owner, "controller")) return json::get_string(owner, "uid");
  }
  return {};
}

bool is_pod_active(const json::Value& pod) {
  return !is_pod_finished(pod) && !is_deleting(pod);
}

bool is_pod_available(const json::Value& pod, std::chrono::seconds min_ready, WallTime now,
                      std::optional<Duration>* wait) {
  if (!is_pod_ready(pod)) return false;
  if (min_ready.count() == 0) return true;
  auto since = time_at(*condition(pod, "Ready"), {"lastTransitionTime"});
  if (!since) return false;
  const Duration left = time_between(now, add_seconds(*since, min_ready.count()));
  if (left <= Duration::zero()) return true;
  if (wait && (!*wait || left < **wait)) *wait = left;
  return false;
}

json::Value disruption_patch(std::int64_t generation, std::string_view reason,
                             std::string_view message, WallTime now) {
  json::Value body = json::Object();
  json::ensure_array(body, {"status", "conditions"})
      .push_back(json::Object{{"type", "DisruptionTarget"},
                              {"status", "True"},
                              {"observedGeneration", generation},
                              {"reason", reason},
                              {"message", message},
                              {"lastTransitionTime", to_rfc3339(now)}});
  return body;
}

const json::Value& unread_metadata() {
  static const json::Value unread = *json::parse(R"({"metadata":{"managedFields":null}})");
  return unread;
}

void prune_metadata(json::Value& object) {
  json::drop_field(json::find(object, "metadata"), "managedFields");
}

}  // namespace tripod::kube
