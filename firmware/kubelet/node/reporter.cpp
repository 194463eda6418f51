#include "firmware/kubelet/node/reporter.h"

#include "platform/async/child_scope.h"

namespace tripod::kubelet {
namespace {

namespace resources = kube::resources;

constexpr std::chrono::seconds lease_duration{40};
constexpr std::chrono::seconds lease_period{10};
constexpr std::chrono::minutes status_period{5};
constexpr std::string_view lease_namespace = "kube-node-lease";

/// Without what changes all the time.
std::string lasting(const json::Value& status) {
  json::Value copy = status;
  if (json::Value* conditions = json::find(copy, "conditions");
      conditions != nullptr && conditions->is_array()) {
    for (json::Value& condition : conditions->get_array()) {
      json::erase(condition, {"lastHeartbeatTime"});
      json::erase(condition, {"lastTransitionTime"});
    }
  }
  return json::serialize(copy);
}

}  // namespace

NodeReporter::NodeReporter(kube::Client& api, os::Entropy& entropy, Logger log, std::string name,
                           Describe describe)
    : api_(api),
      clock_(api.clock()),
      entropy_(entropy),
      log_(std::move(log)),
      name_(std::move(name)),
      describe_(std::move(describe)) {}

Duration NodeReporter::jitter(Duration period) {
  return period + period * static_cast<std::int64_t>(entropy_.next() % 40) / 1000;
}

Task<void> NodeReporter::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(register_node());
  scope.spawn(renew_lease());
  co_await scope.join();
}

Task<void> NodeReporter::register_node() {
  async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    auto made = co_await api_.create(resources::nodes, {}, describe_(nullptr));
    if (made) {
      uid_ = kube::uid_of(*made);
      log_.info("registered", LogField("node", name_));
    } else if (!made.error().already_exists()) {
      log_.warn("not registered", LogField("node", name_),
                LogField("error", made.error().to_string()));
      (void)co_await async::sleep_for(clock_, jitter(std::chrono::seconds(1)));
      continue;
    }
    co_await report_status();
  }
}

/// Until the Node object is gone, or the scope is cancelled.
Task<void> NodeReporter::report_status() {
  async::ScopeCore& scope = co_await async::current_scope();
  MonotonicTime posted{};
  while (!scope.cancelled()) {
    auto node = co_await api_.get(resources::nodes, {}, name_);
    if (!node && node.error().is_not_found()) co_return;
    if (node) {
      uid_ = kube::uid_of(*node);
      if (seen_) seen_(*node);
      json::Value wanted = describe_(&*node);
      json::Value& status = *json::find(wanted, "status");
      const json::Value* there = json::find(*node, "status");
      const bool due = posted == MonotonicTime{} || clock_.now() >= posted + status_period;
      json::Value merged = there != nullptr ? *there : json::Value(json::Object());
      json::merge_over(merged, status);
      if (due || there == nullptr || lasting(merged) != lasting(*there)) {
        // Addresses are merged by their type, which those of the two families share.
        json::ensure_array(status, {"addresses"}).push_back(json::Object{{"$patch", "replace"}});
        json::Object body;
        body["status"] = std::move(status);
        auto done = co_await api_.patch(resources::nodes, {}, name_, kube::PatchType::strategic,
                                        std::move(body), "status");
        if (done) posted = clock_.now();
      }
    }
    auto hurried = co_await async::with_timeout(clock_, jitter(lease_period), hurried_.wait());
    if (!hurried && hurried.error() == ErrorCode::cancelled) co_return;
  }
}

Task<void> NodeReporter::renew_lease() {
  async::ScopeCore& scope = co_await async::current_scope();
  std::optional<json::Value> lease;
  while (!scope.cancelled()) {
    json::Value wanted = json::Object();
    if (lease) {
      wanted = *lease;
    } else {
      wanted = kube::make_object({"coordination.k8s.io", "v1", "Lease"}, lease_namespace, name_);
      if (!uid_.empty()) {
        kube::OwnerReference owner{.api_version = "v1", .kind = "Node", .name = name_, .uid = uid_};
        json::ensure_array(wanted, {"metadata", "ownerReferences"}).push_back(owner.to_json());
      }
    }
    json::Object& spec = json::ensure_object(wanted, {"spec"});
    spec["holderIdentity"] = name_;
    spec["leaseDurationSeconds"] = lease_duration.count();
    spec["renewTime"] = to_rfc3339_micro(clock_.wall_now());
    kube::ApiResult<json::Value> answer;
    if (lease) {
      answer = co_await api_.update(resources::leases, std::move(wanted));
    } else {
      answer =
          co_await api_.create(resources::leases, std::string(lease_namespace), std::move(wanted));
    }
    Duration wait = jitter(lease_period);
    if (answer) {
      lease = std::move(*answer);
    } else {
      lease.reset();
      if (answer.error().code == 409) {
        auto read = co_await api_.get(resources::leases, std::string(lease_namespace), name_);
        if (read) lease = std::move(*read);
      } else if (!scope.cancelled()) {
        log_.debug("lease not renewed", LogField("node", name_),
                   LogField("error", answer.error().to_string()));
      }
      wait = jitter(std::chrono::seconds(1));
    }
    if (!co_await async::sleep_for(clock_, wait)) co_return;
  }
}

}  // namespace tripod::kubelet
