#include "firmware/controllers/nodes/cache_ttl.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view annotation = "node.alpha.kubernetes.io/ttl";

struct Step {
  int seconds;
  std::size_t above;       // nodes, for a cluster that grows
  std::size_t kept_until;  // for one that shrinks
};
constexpr Step steps[] = {{300, 2000, 1800}, {60, 1000, 900}, {30, 500, 450}, {15, 100, 90}};

bool says(const json::Value& node, int seconds) {
  return json::get_string(node, "metadata", "annotations", annotation) == std::to_string(seconds);
}

}  // namespace

int cache_ttl_seconds(std::size_t nodes, int before) {
  for (const Step& step : steps) {
    if (nodes > step.above || (before >= step.seconds && nodes >= step.kept_until))
      return step.seconds;
  }
  return 0;
}

CacheTtlController::CacheTtlController(Hub& hub)
    : Controller(hub, "ttlcontroller", "ttl-controller"),
      nodes_(hub.informer(kube::resources::nodes).store()) {
  // The other nodes follow with their next change, as upstream.
  nodes_.add_handler([this](const kube::Change& change) {
    seconds_ = cache_ttl_seconds(nodes_.size(), seconds_);
    if (change.now && !says(*change.now, seconds_))
      queue().add(std::string(kube::name_of(*change.now)));
  });
}

Decision CacheTtlController::reconcile(const std::string& key, WallTime) {
  Decision decision;
  const kube::ObjectPtr node = nodes_.get(key);
  if (!node || says(*node, seconds_)) return decision;
  json::Value body = json::Object();
  json::set(body, {"metadata", "annotations", annotation}, json::Value(std::to_string(seconds_)));
  decision.writes.push_back(patch(kube::resources::nodes, *node, std::move(body)));
  return decision;
}

}  // namespace tripod::controllers
