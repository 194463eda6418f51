#include "firmware/scheduler/nomination.h"

namespace tripod::scheduler {

Task<void> write_nominated_node(kube::Client* client, kube::ObjectPtr pod, std::string node) {
  if (json::get_string(*pod, "status", "nominatedNodeName") == node) co_return;
  json::Value body = json::Object();
  // A late write must not reach a pod that is bound by now.
  json::set(body, {"metadata", "resourceVersion"}, json::Value(kube::resource_version_of(*pod)));
  json::set(body, {"status", "nominatedNodeName"}, json::Value(node));
  std::ignore = co_await client->patch(kube::resources::pods, std::string(kube::namespace_of(*pod)),
                                       std::string(kube::name_of(*pod)), kube::PatchType::strategic,
                                       std::move(body), "status");
}

}  // namespace tripod::scheduler
