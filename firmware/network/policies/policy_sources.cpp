#include "firmware/network/policies/policy_sources.h"

#include "firmware/kube/client/quarantine.h"
#include "platform/async/child_scope.h"

namespace tripod::network {
namespace {

/// Of the pods and namespaces, only what the handlers take out is read again.
constexpr std::size_t documents_open_max = 16;

/// The same object before and after, and the same under that path.
bool stays(const kube::Change& change, json::Path path) {
  return change.before && change.now && kube::uid_of(*change.before) == kube::uid_of(*change.now) &&
         json::equal_semantic(json::find(*change.before, path), json::find(*change.now, path));
}

}  // namespace

PolicySources::PolicySources(kube::Client& api, os::Entropy& entropy, const Logger& log,
                             std::function<void()> changed)
    : api_(api),
      changed_(std::move(changed)),
      policies_(api, entropy, log, network_policies, {}),
      namespaces_(api, entropy, log, kube::resources::namespaces,
                  {.documents_max = documents_open_max}),
      pods_(api, entropy, log, kube::resources::pods, {.documents_max = documents_open_max}) {
  policies_.store().add_handler([this](const kube::Change& change) {
    has_policy_.notify();
    if (!stays(change, {"spec"})) changed_();
  });
  namespaces_.store().add_handler([this](const kube::Change& change) { on_namespace(change); });
  pods_.store().add_handler([this](const kube::Change& change) { on_pod(change); });
}

void PolicySources::on_namespace(const kube::Change& change) {
  if (stays(change, {"metadata", "labels"})) return;
  const std::string name(kube::name_of(change.latest()));
  namespace_labels_.erase(name);
  if (change.now)
    namespace_labels_[name] = kube::Labels(json::get_object(*change.now, "metadata", "labels"));
  changed_();
}

void PolicySources::on_pod(const kube::Change& change) {
  if (stays(change, {"metadata", "labels"}) && stays(change, {"status", "podIPs"}) &&
      kube::is_pod_finished(*change.before) == kube::is_pod_finished(*change.now))
    return;
  const bool was_peer =
      change.before && peers_.erase(std::string(kube::uid_of(*change.before))) != 0;
  const PolicyPodPtr peer = change.now ? policy_pod(*change.now) : nullptr;
  if (peer) peers_[std::string(kube::uid_of(*change.now))] = peer;
  if (was_peer || peer) changed_();
}

Task<void> PolicySources::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(policies_.run());
  if (co_await has_policy_.wait()) {
    scope.spawn(namespaces_.run());
    scope.spawn(pods_.run());
  }
  co_await scope.join();
}

Task<Result<>> PolicySources::wait_for_sync() {
  CO_TRY(co_await policies_.wait_for_sync());
  if (policies_.store().size() == 0) co_return Result<>();
  CO_TRY(co_await namespaces_.wait_for_sync());
  co_return co_await pods_.wait_for_sync();
}

Task<Result<>> PolicySources::catch_up(std::string name_space) {
  const auto list = co_await api_.list(network_policies, std::move(name_space));
  if (!list)
    co_return fail(ErrorCode::unavailable, "reading network policies: " + list.error().to_string());
  for (const json::Value& policy : items_of(*list, "items")) policies_.observe_written(policy);
  co_return Result<>();
}

bool PolicySources::belongs_to_a_peer(const kube::Cidr& ip) const {
  return std::ranges::any_of(
      peers_, [&ip](const auto& peer) { return std::ranges::contains(peer.second->ips, ip); });
}

PolicyInput PolicySources::input(const std::map<std::string, PolicyPodPtr>& local) const {
  PolicyInput input;
  std::set<std::string_view> namespaces;
  for (const auto& [uid, pod] : local) {
    input.local_pods.push_back(pod);
    if (!namespaces.insert(pod->name_space).second) continue;
    std::ranges::move(policies_.store().list_namespace(pod->name_space),
                      std::back_inserter(input.policies));
  }
  if (input.policies.empty()) return input;
  input.quarantine = api_.quarantine();
  for (kube::ObjectPtr& policy : input.policies) {
    if (!kube::is_quarantined(input.quarantine, policy_work(*policy))) continue;
    // Its pods stay isolated.
    json::Value without_rules = *policy;
    for (const char* rules : {"ingress", "egress"}) json::erase(without_rules, {"spec", rules});
    policy = std::make_shared<const json::Value>(std::move(without_rules));
    input.has_quarantined = true;
  }
  for (const auto& [uid, pod] : peers_)
    if (!local.contains(uid)) input.other_pods.push_back(pod);
  input.namespaces = namespace_labels_;
  return input;
}

}  // namespace tripod::network
