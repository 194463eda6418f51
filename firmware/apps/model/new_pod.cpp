#include "firmware/apps/model/new_pod.h"

#include "firmware/apiserver/admission/plugins/events.h"
#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/kinds/rows.h"
#include "firmware/apiserver/request/identity.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/quota/usage.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/scheduler/devices/search.h"
#include "firmware/scheduler/plugins/inputs.h"
#include "platform/base/check.h"

namespace tripod::apps {
namespace {

namespace admission = apiserver::admission;

/// Those that only read objects, in the API server's order.
constexpr admission::Judge pod_plugins[] = {
    admission::set_default_limits,     admission::attach_account,      admission::set_priority,
    admission::tolerate_failing_nodes, admission::apply_runtime_class, admission::check_limits,
    admission::check_pod_security};

class SnapshotCluster final : public admission::Cluster {
 public:
  explicit SnapshotCluster(const Snapshot& snapshot) : snapshot_(snapshot) {}

  const json::Value* find(const kube::GroupResource& resource, std::string_view name_space,
                          std::string_view name) override {
    return held_.emplace_back(store_of(resource).get(kube::make_key(name_space, name))).get();
  }
  const json::Value* expect(const kube::GroupResource& resource, std::string_view name_space,
                            std::string_view name) override {
    return find(resource, name_space, name);
  }
  std::vector<const json::Value*> list(const kube::GroupResource& resource,
                                       std::string_view name_space,
                                       std::size_t count_max) override {
    const kube::Store& store = store_of(resource);
    std::vector<const json::Value*> objects;
    for (const kube::ObjectPtr& each :
         name_space.empty() ? store.list() : store.list_namespace(name_space)) {
      if (objects.size() < count_max) objects.push_back(held_.emplace_back(each).get());
    }
    return objects;
  }
  std::size_t count(const kube::GroupResource& resource, std::string_view name_space) override {
    return list(resource, name_space, SIZE_MAX).size();
  }
  const apiserver::Resource* find_kind(const kube::GroupVersionKind&) override { return nullptr; }
  bool is_confirmed(const kube::GroupResource&, const json::Value&) override { return true; }
  bool may_in(std::string_view, std::string_view, const kube::GroupResource&,
              std::string_view) override {
    return false;
  }
  std::string generate_name(std::string_view prefix) override {
    return std::string(prefix) + "xxxxx";
  }
  bool lacks() const override { return false; }
  void write_along(const kube::GroupResource&, json::Value) override {
    fatal("a snapshot is read-only");
  }
  admission::AccessChecks& access_checks() override { fatal("a snapshot has no authorizer"); }

 private:
  const kube::Store& store_of(const kube::GroupResource& resource) const {
    const auto& [group, plural] = resource;
    return snapshot_[{group, {}, plural, {}}];
  }

  const Snapshot& snapshot_;
  std::vector<kube::ObjectPtr> held_;
};

/// Returns why the pod is refused; empty if it is not.
std::string run_admission(const Snapshot& snapshot, json::Value& pod) {
  const apiserver::Resource& row = served_row(kube::resources::pods);
  kube::apply_defaults(row.type(), pod);
  const std::string name_space(kube::namespace_of(pod));
  const apiserver::Identity user{};
  const apiserver::WriteContext context{.user = user, .now = snapshot.now, .subresource = {}};
  SnapshotCluster cluster(snapshot);
  admission::EventLimits event_limits{std::vector<admission::EventLimit>()};
  const admission::Exemptions exemptions{};
  std::vector<std::string> warnings;
  admission::Write write{admission::Operation::create,
                         row,
                         context,
                         name_space,
                         nullptr,
                         pod,
                         cluster,
                         event_limits,
                         exemptions,
                         warnings};
  for (const admission::Judge plugin : pod_plugins) {
    if (const auto done = plugin(write); !done) return std::string(done.error().message());
  }
  row.prepare_create(pod, context);
  return {};
}

/// A ConfigMap or Secret that the pod cannot start without, and that does not exist; or empty.
std::string find_absent_source(const Snapshot& snapshot, const json::Value& pod) {
  std::string absent;
  const auto check = [&](const kube::Resource& resource, const json::Value* source) {
    if (source == nullptr || json::get_bool(*source, "optional")) return;
    const std::string_view name =
        json::get_string(*source, json::find(*source, "secretName") ? "secretName" : "name");
    if (name == "kube-root-ca.crt") return;  // a controller makes it again
    if (!snapshot[resource].contains(kube::make_key(kube::namespace_of(pod), name)))
      absent = std::format("{} {}", resource.kind, name);
  };
  const auto check_both = [&](const json::Value& holder, const std::string& suffix) {
    check(kube::resources::config_maps, json::find(holder, "configMap" + suffix));
    check(kube::resources::secrets, json::find(holder, "secret" + suffix));
  };
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    check_both(volume, "");
    for (const json::Value& source : json::items_of(volume, "projected", "sources"))
      check_both(source, "");
  }
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      for (const json::Value& source : json::items_of(container, "envFrom"))
        check_both(source, "Ref");
      for (const json::Value& variable : json::items_of(container, "env")) {
        if (const json::Value* source = json::find(variable, "valueFrom"))
          check_both(*source, "KeyRef");
      }
    }
  }
  return absent;
}

void take_over_mutations(json::Value& pod, const json::Value& earlier) {
  for (const std::string_view field :
       {"nodeSelector", "affinity", "topologySpreadConstraints", "schedulerName"}) {
    if (const json::Value* value = json::find(earlier, "spec", field))
      json::set(pod, {"spec", field}, *value);
  }
  const auto name_of = [](const json::Value& each) { return json::get_string(each, "name"); };
  for (const std::string_view list : {"initContainers", "containers", "volumes"}) {
    for (const json::Value& each : json::items_of(earlier, "spec", list)) {
      json::Array& items = json::ensure_array(pod, {"spec", list});
      if (!std::ranges::contains(items, name_of(each), name_of)) items.push_back(each);
    }
  }
}

}  // namespace

const apiserver::Resource& served_row(const kube::Resource& resource) {
  const auto rows = apiserver::kinds::all_rows();
  const auto found = std::ranges::find(rows, kube::GroupResource{resource.group, resource.plural},
                                       &apiserver::Resource::group_resource);
  CHECK(found != rows.end());
  return *found;
}

Charges charges_of(const Snapshot& snapshot, const json::Value& pod) {
  Charges charges;
  for (const kube::ObjectPtr& quota :
       snapshot[kube::resources::resource_quotas].list_namespace(kube::namespace_of(pod))) {
    if (kube::is_selected(*quota, admission::pods, pod))
      charges[kube::key_of(*quota)] = kube::usage_of(admission::pods, pod, snapshot.now);
  }
  return charges;
}

NewPod read_new_pod(const Snapshot& snapshot, const json::Value& pod) {
  scheduler::PodInfo info = scheduler::parse_waiting_pod(pod, snapshot[scheduler::device_classes]);
  // They are made after the pod. Its mounts have them as unbound.
  for (const std::string& claim : std::exchange(info.own_claims, {}))
    std::erase(info.claims, claim);
  const std::string scheduler_name(json::get_string(pod, "spec", "schedulerName"));
  NewPod made{.info = std::make_shared<const scheduler::PodInfo>(std::move(info)),
              .profile = scheduler::find_profile(snapshot.scheduler.profiles, scheduler_name),
              .mounts = mounts_of(snapshot, kube::namespace_of(pod), pod)};
  for (const kubelet::PodImage& image : kubelet::images_of(pod))
    made.images.push_back({std::string(image.name), image.pull_policy != "Never"});
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list))
      made.is_privileged |= json::get_bool(container, "securityContext", "privileged");
  }
  if (made.profile == nullptr) made.obstacle = Finding(Cause::foreign_scheduler, scheduler_name);
  for (const json::Value& gate : json::items_of(pod, "spec", "schedulingGates"))
    made.obstacle = Finding(Cause::foreign_scheduler, std::string(json::get_string(gate, "name")));
  if (std::string absent = find_absent_source(snapshot, pod); !absent.empty())
    made.obstacle = Finding(Cause::absent_source, std::move(absent));
  return made;
}

NewPod admit_new_pod(const Snapshot& snapshot, json::Value pod, const json::Value* earlier) {
  std::string refusal = run_admission(snapshot, pod);
  if (earlier != nullptr) take_over_mutations(pod, *earlier);
  NewPod made = read_new_pod(snapshot, pod);
  if (earlier != nullptr) {
    scheduler::PodInfo info = *made.info;
    info.requests.raise_to(scheduler::requests_of(*earlier));
    made.info = std::make_shared<const scheduler::PodInfo>(std::move(info));
  }
  made.charges = charges_of(snapshot, pod);
  for (const auto& [key, amounts] : made.charges) {
    const kube::ObjectPtr quota = snapshot[kube::resources::resource_quotas].get(key);
    const std::string missing =
        kube::missing_amounts(pod, kube::amounts_of(json::find(*quota, "spec", "hard")));
    if (!missing.empty()) refusal = std::format("the quota {} demands {}", key, missing);
  }
  if (!refusal.empty()) made.obstacle = Finding(Cause::refused, std::move(refusal));
  return made;
}

}  // namespace tripod::apps
