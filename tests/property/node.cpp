#include "tests/property/node.h"

#include <format>

#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/pods/status.h"
#include "firmware/kubelet/volumes/files.h"
#include "firmware/network/dns/zone.h"
#include "firmware/network/services/slices.h"
#include "firmware/network/tables.h"
#include "tests/property/generator.h"

namespace tripod::property {
namespace {

using Objects = std::vector<kube::ObjectPtr>;

Objects list(Cluster& cluster, std::string_view resource, std::string_view api = "api/v1") {
  Objects objects;
  for (json::Value& item :
       cluster.list(std::format("/{}/namespaces/{}/{}", api, case_namespace, resource))) {
    kube::prune_metadata(item);
    objects.push_back(std::make_shared<const json::Value>(std::move(item)));
  }
  return objects;
}

class Kubelet {
 public:
  Kubelet(Cluster& cluster, Budget& budget)
      : budget_(budget),
        services_(list(cluster, "services")),
        nodes_(cluster.list("/api/v1/nodes")) {
    for (const kube::ObjectPtr& one : list(cluster, "configmaps"))
      objects_[{kubelet::Holder::config_map, std::string(kube::name_of(*one))}] = one;
    for (const kube::ObjectPtr& one : list(cluster, "secrets"))
      objects_[{kubelet::Holder::secret, std::string(kube::name_of(*one))}] = one;
  }

  /// The pod's new status. `previous`: another pod of the node, or null.
  json::Value start(const json::Value& pod, const json::Value* previous, const std::string& ip) {
    const kubelet::PodFacts facts{.pod = pod,
                                  .ips = {ip},
                                  .host_ips = {"192.0.2.101"},
                                  .allocatable = json::find(nodes_[0], "status", "allocatable")};
    kubelet::PodView view;
    turn("admission", [&] {
      view = kubelet::view_of_status(pod);
      view.failed = kubelet::refusal_of(pod, {}, facts.allocatable);
      if (previous != nullptr) std::ignore = kubelet::share_host_port(pod, *previous);
    });
    if (!view.failed) run(facts, view);
    json::Value status;
    turn("status", [&] {
      std::ignore = kubelet::next_steps(pod, view);
      status =
          kubelet::make_status(pod, view, {.host_ips = facts.host_ips, .since = now, .now = now});
    });
    return status;
  }

 private:
  static constexpr WallTime now{std::chrono::seconds(1'790'000'000)};

  void turn(std::string_view name, const std::function<void()>& work) {
    budget_.run_turn(name, work);
  }

  void run(const kubelet::PodFacts& facts, kubelet::PodView& view) {
    const json::Value& pod = facts.pod;
    turn("sandbox", [&] {
      std::ignore = kubelet::pod_limits(pod, {}, machine_);
      std::ignore = kubelet::hosts_text(pod, facts.ips, "cluster.local", "");
      std::ignore = kubelet::resolver_text(pod, {"10.96.0.10"}, "cluster.local", "");
      std::ignore = kubelet::next_steps(pod, view);
    });
    // Each volume and each container has a turn of its own, and those in between are alike.
    const auto volumes = json::items_of(pod, "spec", "volumes");
    for (std::size_t i = 0; i < volumes.size(); ++i) {
      if (i < 2 || i + 2 >= volumes.size()) turn("volume", [&] { make_volume(facts, volumes[i]); });
    }
    const std::vector<kubelet::Member> members = kubelet::members_of(pod);
    view.placed = true;
    view.ips = facts.ips;
    for (std::size_t i = 0; i < members.size(); ++i) {
      const kubelet::Member& member = members[i];
      if (i < 2 || i + 2 >= members.size())
        turn("container", [&] { std::ignore = make_container(facts, member.spec); });
      kubelet::ContainerView& container = view.containers[std::string(member.name)];
      container.latest = {.id = "i", .container = std::string(member.name), .started = now};
      if (member.kind == kubelet::Member::Kind::init)
        container.latest->end = {.at = now, .reason = "Completed"};
      container.started = container.ready = true;
    }
  }

  void make_volume(const kubelet::PodFacts& facts, const json::Value& volume) const {
    if (!kubelet::comes_from_api(volume)) return;
    kubelet::Objects wanted = objects_;
    kubelet::Tokens tokens;
    kubelet::add_references(volume, wanted, tokens);
    std::ignore = kubelet::files_of(volume, facts, wanted, tokens);
  }

  Result<json::Value> make_container(const kubelet::PodFacts& facts,
                                     const json::Value& container) const {
    kubelet::Objects wanted = objects_;
    kubelet::add_references(container, wanted);
    kubelet::Variables variables;
    kubelet::add_services(services_, variables);
    TRY(kubelet::add_own(container, facts, wanted, variables));
    const kubelet::User user = TRY(kubelet::find_user(facts.pod, container, "1000", {}));
    std::vector<kubelet::Mount> mounts;
    for (const json::Value& mount : json::items_of(container, "volumeMounts"))
      mounts.push_back(
          {.source = "/v", .point = std::string(json::get_string(mount, "mountPath"))});
    const kubelet::ImageConfig image{.entrypoint = {"/bin/true"}};
    return kubelet::make_bundle({.pod = facts.pod,
                                 .container = container,
                                 .image = image,
                                 .user = user,
                                 .variables = variables,
                                 .mounts = std::move(mounts),
                                 .machine = machine_});
  }

  Budget& budget_;
  Objects services_;
  json::Array nodes_;
  kubelet::Objects objects_;
  os::MachineFacts machine_{.processors = 4, .memory_bytes = std::uint64_t{1} << 30U};
};

class AcceptingFilter final : public os::PacketFilter {
 public:
  Result<> apply(std::span<const os::filter::Change> /*changes*/) override { return {}; }
  bool is_in_place(os::filter::Family /*family*/) override { return true; }
  Result<std::size_t> forget_flows(
      os::filter::Family /*family*/,
      const std::function<bool(const os::filter::Flow&)>& /*which*/) override {
    return 0;
  }
};

void ask_dns(const Objects& services, const Objects& slices) {
  kube::Store service_store;
  kube::Store slice_store;
  const kube::Store namespaces;
  slice_store.add_index(std::string(network::by_service), network::index_by_service);
  const network::ClusterZone zone("cluster.local", service_store, slice_store, namespaces);
  for (const kube::ObjectPtr& slice : slices) slice_store.put(*slice);
  for (const kube::ObjectPtr& service : services) {
    service_store.put(*service);
    const std::string name =
        std::format("{}.{}.svc.cluster.local", kube::name_of(*service), case_namespace);
    for (const dns::Type type : {dns::Type::a, dns::Type::srv})
      std::ignore = zone.answer({.name = name, .type = type});
  }
}

}  // namespace

std::size_t run_kubelet(Cluster& cluster, Budget& budget) {
  Kubelet kubelet(cluster, budget);
  const Objects pods = list(cluster, "pods");
  const json::Value* previous = nullptr;
  std::size_t count = 0;
  for (const kube::ObjectPtr& pod : pods) {
    if (json::get_string(*pod, "spec", "nodeName").empty()) continue;
    const std::string patch = json::serialize(json::Object{
        {"status", kubelet.start(*pod, previous, std::format("10.244.0.{}", ++count + 1))}});
    previous = pod.get();
    cluster.send(Cluster::Caller::admin,
                 {.method = "PATCH",
                  .path = std::format("/api/v1/namespaces/{}/pods/{}/status", case_namespace,
                                      kube::name_of(*pod)),
                  .body = patch,
                  .content_type = "application/strategic-merge-patch+json"});
  }
  return count;
}

void run_network(Cluster& cluster, Budget& budget) {
  const Objects services = list(cluster, "services");
  const Objects slices = list(cluster, "endpointslices", "apis/discovery.k8s.io/v1");
  network::Tables::Update update{.families = {os::filter::Family::ipv4}};
  update.policies = {.policies = list(cluster, "networkpolicies", "apis/networking.k8s.io/v1"),
                     .namespaces = {{std::string(case_namespace), kube::Labels()}}};
  for (const kube::ObjectPtr& pod : list(cluster, "pods")) {
    budget.run_turn("pod", [&] {
      const network::PolicyPodPtr local = network::policy_pod(*pod);
      if (!local) return;
      update.policies->local_pods.push_back(local);
      if (auto ports = network::host_ports_of(*pod, local->ips, {}))
        update.frontends["pod " + kube::key_of(*pod)] = std::move(*ports);
    });
  }
  for (const kube::ObjectPtr& service : services) {
    Objects own = slices;
    std::erase_if(own, [&](const kube::ObjectPtr& slice) {
      return network::service_key_of(*slice) != kube::key_of(*service);
    });
    budget.run_turn("service", [&] {
      update.frontends[kube::key_of(*service)] =
          network::frontends_of(*service, own, {.name = "node-1"}).frontends;
    });
  }
  AcceptingFilter filter;
  network::Tables tables(filter);
  budget.run_turn("rules", [&] { std::ignore = tables.apply(update); });
  budget.run_turn("dns", [&] { ask_dns(services, slices); });
}

}  // namespace tripod::property
