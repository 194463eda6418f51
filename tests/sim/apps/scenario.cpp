#include "tests/sim/apps/scenario.h"

#include <format>

#include "firmware/kube/object.h"
#include "platform/sim/random.h"

namespace tripod::apps_sim {
namespace {

namespace resources = kube::resources;
using json::Array;
using json::Object;

constexpr kube::Resource priority_classes{"scheduling.k8s.io", "v1", "priorityclasses",
                                          "PriorityClass", false};
constexpr const char* host_key = "kubernetes.io/hostname";
constexpr const char* zone_key = "topology.kubernetes.io/zone";
constexpr const char* required = "requiredDuringSchedulingIgnoredDuringExecution";
constexpr const char* preferred = "preferredDuringSchedulingIgnoredDuringExecution";

Manifest manifest(const kube::Resource& resource, std::string_view name, Object fields) {
  json::Value object = std::move(fields);
  json::set(object, {"metadata", "name"}, json::Value(name));
  if (resource.namespaced) json::set(object, {"metadata", "namespace"}, json::Value(app_namespace));
  return {resource, std::move(object)};
}

Object selector_of(std::string_view app) {
  return Object{{"matchLabels", Object{{app_label, app}}}};
}

Object dedicated_taint(std::string_view effect) {
  return Object{{"key", "dedicated"}, {"effect", effect}};
}

/// A workload while it is generated.
struct Draft {
  void append(json::Path path, Object item) {
    json::ensure_array(pod, path).push_back(std::move(item));
  }
  void mount(std::string_view volume, bool is_read_only = false) {
    json::ensure_array(container, {"volumeMounts"})
        .push_back(Object{{"name", volume},
                          {"mountPath", std::format("/{}", volume)},
                          {"readOnly", is_read_only}});
  }
  void add_volume(std::string_view volume, std::string_view kind, Object source,
                  bool is_read_only = false) {
    append({"spec", "volumes"}, Object{{"name", volume}, {kind, std::move(source)}});
    mount(volume, is_read_only);
  }

  std::string name;
  kube::Resource resource;
  std::uint64_t replicas = 1;
  json::Value spec = Object();
  json::Value pod = Object();
  json::Value container = Object{{"name", "main"}, {"image", public_image}};
};

class Generator {
 public:
  Generator(std::uint64_t seed, bool has_services)
      : random_(seed), service_random_(~seed), has_services_(has_services) {}

  Scenario run() && {
    add_boards();
    add_priority_classes();
    add_shared_objects();
    request_mib_max_ = pick({100U, 200U, 400U, 700U});
    for (std::uint64_t left = random_.between(6, 12); left > 0; --left) add_workload();
    add_node_patches();
    if (chance(0.15)) scenario_.board_off = pick_from(scenario_.boards).name;
    return std::move(scenario_);
  }

 private:
  bool chance(double probability) { return random_.chance(probability); }
  template <typename T>
  const T& pick_from(const std::vector<T>& choices) {
    return choices[random_.below(choices.size())];
  }
  template <typename T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[random_.below(choices.size())];
  }

  void add_boards() {
    const auto members = pick<std::size_t>({2, 2, 3, 3, 3, 3, 3, 3, 4, 5});
    std::vector<Role> roles(members, Role::member);
    if (members % 2 == 0) roles.push_back(Role::witness);
    roles.insert(roles.end(), pick<std::size_t>({0, 0, 1, 2}), Role::worker);
    const double fencing_share = pick({1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 0.5, 0.0});
    const bool has_prefetched = chance(0.5);
    for (const Role role : roles) {
      BoardSpec board{.name = std::format("board-{}", scenario_.boards.size() + 1),
                      .role = role,
                      .memory_mib = pick({1024U, 2048U, 2048U, 4096U}),
                      .volume_room_bytes = nodes_.size() >= 2 && chance(0.15) ? 0 : 1U << 30U,
                      .images = {std::string(public_image)},
                      .has_fencing = chance(fencing_share),
                      .has_stick = nodes_.empty() || chance(0.2)};
      board.labels = Object{{host_key, board.name},
                            {zone_key, pick({"attic", "cellar"})},
                            {"disk", pick({"ssd", "card"})}};
      if (has_prefetched || nodes_.empty()) board.images.emplace(imported_image);
      if (chance(0.12))
        board.taints.push_back(
            dedicated_taint(pick({"NoSchedule", "NoExecute", "PreferNoSchedule"})));
      if (role != Role::witness) nodes_.push_back(board.name);
      scenario_.boards.push_back(std::move(board));
    }
  }

  void add_priority_classes() {
    scenario_.objects = {manifest(priority_classes, "low", Object{{"value", -10}}),
                         manifest(priority_classes, "high", Object{{"value", 1000}}),
                         manifest(priority_classes, "non-preempting",
                                  Object{{"value", 500}, {"preemptionPolicy", "Never"}})};
  }

  void add_shared_objects() {
    scenario_.objects.push_back(manifest(resources::config_maps, "settings", {}));
    for (const Manifest& each : scenario_.objects)
      if (chance(0.05)) scenario_.deletions.push_back(each);
    if (!chance(0.1)) return;
    Manifest& quota =
        scenario_.objects.emplace_back(manifest(resources::resource_quotas, "pods", {}));
    json::set(quota.object, {"spec", "hard", "pods"}, "100");
    json::set(scenario_.patches.emplace_back(quota).object, {"spec", "hard", "pods"},
              json::Value(std::to_string(random_.between(10, 20))));
  }

  void add_node_patches() {
    const auto patch = [this](std::string_view part, Object fields) {
      scenario_.patches.push_back(
          manifest(resources::nodes, pick_from(nodes_), Object{{part, std::move(fields)}}));
    };
    if (chance(0.15)) patch("spec", Object{{"unschedulable", true}});
    if (chance(0.1)) patch("spec", Object{{"taints", Array{dedicated_taint("NoSchedule")}}});
    if (chance(0.1)) patch("metadata", Object{{"labels", Object{{"disk", "card"}}}});
  }

  void add_workload() {
    Draft draft{.name = std::format("app{}", apps_.size() + 1),
                .resource = chance(0.5)   ? resources::deployments
                            : chance(0.6) ? resources::stateful_sets
                                          : pick({resources::daemon_sets, resources::pods}),
                .replicas = pick({1U, 1U, 1U, 1U, 2U, 2U, 3U})};
    kube::set_label(draft.pod, app_label, draft.name);
    add_resources(draft);
    add_volumes(draft);
    add_node_constraints(draft);
    add_pod_constraints(draft);
    add_tolerations(draft);
    if (has_services_) add_services(draft);
    draft.append({"spec", "containers"}, draft.container.as_object());
    apps_.push_back(draft.name);
    if (draft.resource == resources::pods) {
      scenario_.objects.push_back(manifest(draft.resource, draft.name, draft.pod.as_object()));
    } else {
      add_controller(draft);
    }
  }

  void add_services(Draft& draft) {
    if (!services_.empty() && service_random_.chance(0.25)) {
      const std::string& name = services_[service_random_.below(services_.size())];
      const std::string forms[] = {name, name + ".default:80", "http://" + name + ".default.svc/a"};
      json::set(
          draft.container, {"env"},
          Array{Object{{"name", backend_variable}, {"value", forms[service_random_.below(3)]}}});
    }
    if (draft.resource == resources::pods && service_random_.chance(0.6))
      draft.resource = resources::jobs;
    if (draft.resource == resources::jobs || !service_random_.chance(0.5)) return;
    constexpr const char* types[] = {"ClusterIP", "ClusterIP", "LoadBalancer", "LoadBalancer",
                                     "NodePort"};
    const std::string_view type = types[service_random_.below(std::size(types))];
    Object spec{{"type", type},
                {"selector", Object{{app_label, draft.name}}},
                {"ports", Array{Object{{"port", 80}}}}};
    if (type != "ClusterIP" && service_random_.chance(0.3)) spec["externalTrafficPolicy"] = "Local";
    scenario_.objects.push_back(manifest(resources::services, draft.name, Object{{"spec", spec}}));
    services_.push_back(draft.name);
  }

  /// Its work never ends.
  void add_job(Draft& draft) {
    json::set(draft.pod, {"spec", "restartPolicy"}, "Never");
    Object spec{{"template", draft.pod}, {"backoffLimit", service_random_.chance(0.4) ? 0 : 6}};
    if (service_random_.chance(0.3)) spec["podReplacementPolicy"] = "Failed";
    scenario_.objects.push_back(manifest(draft.resource, draft.name, Object{{"spec", spec}}));
  }

  void add_controller(Draft& draft) {
    if (draft.resource == resources::jobs) return add_job(draft);
    Object& spec = draft.spec.as_object();
    spec["selector"] = selector_of(draft.name);
    spec["template"] = draft.pod;
    if (draft.resource != resources::daemon_sets) spec["replicas"] = draft.replicas;
    if (draft.resource == resources::deployments && chance(0.3))
      spec["strategy"] = Object{{"type", "Recreate"}};
    if (draft.resource == resources::stateful_sets) {
      spec["podManagementPolicy"] = pick({"OrderedReady", "OrderedReady", "Parallel"});
      spec["updateStrategy"] = Object{{"type", pick({"RollingUpdate", "OnDelete"})}};
    }
    scenario_.objects.push_back(manifest(draft.resource, draft.name, Object{{"spec", spec}}));
    if (!chance(0.05)) return;
    // An update whose pods fit nowhere.
    Manifest& patch = scenario_.patches.emplace_back(manifest(draft.resource, draft.name, {}));
    json::set(patch.object, {"spec", "template", "spec", "nodeSelector", "disk"}, "tape");
  }

  void add_resources(Draft& draft) {
    if (chance(0.85))
      json::set(draft.container, {"resources", "requests", "memory"},
                json::Value(std::format("{}Mi", random_.between(50, request_mib_max_))));
    if (chance(0.05)) json::set(draft.container, {"resources", "limits", stick_resource}, "1");
    if (chance(0.12))
      json::set(draft.container, {"ports"},
                Array{Object{{"containerPort", 80}, {"hostPort", pick({80, 80, 8080})}}});
    if (chance(0.35))
      json::set(draft.pod, {"spec", "priorityClassName"},
                pick({"low", "high", "high", "non-preempting"}));
    if (chance(0.06))
      json::merge_over(draft.container,
                       Object{{"image", imported_image}, {"imagePullPolicy", "Never"}});
  }

  Object claim_spec(std::string_view storage_class) {
    return Object{{"storageClassName", storage_class},
                  {"accessModes", Array{chance(0.15) ? "ReadWriteOncePod" : "ReadWriteOnce"}},
                  {"resources", Object{{"requests", Object{{"storage", "16Mi"}}}}}};
  }

  void add_claim(Draft& draft, std::string_view volume) {
    const Object fields{{"spec", claim_spec(pick({"local-path", "replicated", "replicated"}))}};
    if (draft.resource == resources::stateful_sets) {
      json::ensure_array(draft.spec, {"volumeClaimTemplates"})
          .push_back(manifest(resources::claims, volume, fields).object);
      return draft.mount(volume);
    }
    const bool shares_last_claim = !last_claim_.empty() && volume == data_volume && chance(0.2);
    if (!shares_last_claim) {
      last_claim_ = std::format("{}-{}", volume, draft.name);
      scenario_.objects.push_back(manifest(resources::claims, last_claim_, fields));
    }
    if (chance(0.8)) draft.replicas = 1;
    draft.add_volume(volume, "persistentVolumeClaim", Object{{"claimName", last_claim_}});
  }

  void add_volumes(Draft& draft) {
    if (draft.resource != resources::daemon_sets && chance(0.4)) {
      add_claim(draft, data_volume);
      if (chance(0.15)) add_claim(draft, std::format("{}2", data_volume));
    } else if (chance(0.1)) {
      draft.add_volume(data_volume, "hostPath",
                       Object{{"path", "/srv/" + draft.name}, {"type", "DirectoryOrCreate"}});
    }
    if (chance(0.05)) {
      draft.add_volume("stick", "hostPath", Object{{"path", stick_path}, {"type", "CharDevice"}});
      const Object on_first{{"key", host_key}, {"operator", "In"}, {"values", Array{"board-1"}}};
      draft.append(
          {"spec", "affinity", "nodeAffinity", preferred},
          Object{{"weight", 100}, {"preference", Object{{"matchExpressions", Array{on_first}}}}});
    }
    if (chance(0.08))
      draft.add_volume("zone", "hostPath", Object{{"path", "/etc/localtime"}}, true);
    if (chance(0.08)) draft.add_volume("cache", "emptyDir", {});
    if (chance(0.2)) draft.add_volume("settings", "configMap", Object{{"name", "settings"}});
    if (chance(0.05))
      draft.add_volume("media", "nfs", Object{{"server", "192.0.2.1"}, {"path", "/media"}},
                       chance(0.5));
    if (chance(0.03))
      draft.add_volume("scratch", "ephemeral",
                       Object{{"volumeClaimTemplate",
                               Object{{"spec", claim_spec(pick({"local-path", "replicated"}))}}}});
  }

  void add_node_constraints(Draft& draft) {
    if (chance(0.1)) {
      json::set(draft.pod, {"spec", "nodeSelector", "disk"}, "ssd");
    } else if (chance(0.12)) {
      const Object on_nodes{
          {"key", host_key},
          {"operator", pick({"In", "In", "NotIn"})},
          {"values", Array{json::String(pick_from(nodes_)), json::String(pick_from(nodes_))}}};
      draft.append({"spec", "affinity", "nodeAffinity", required, "nodeSelectorTerms"},
                   Object{{"matchExpressions", Array{on_nodes}}});
    } else if (chance(0.03)) {
      // Such a pod bypasses the scheduler, and the model of the kubelet admits everything.
      json::set(draft.pod, {"spec", "nodeName"}, json::Value(pick_from(nodes_)));
      draft.append({"spec", "tolerations"}, Object{{"key", "dedicated"}, {"operator", "Exists"}});
      for (const char* field : {"resources", "ports"}) json::erase(draft.container, {field});
    }
  }

  void add_pod_constraints(Draft& draft) {
    const auto term = [this](std::string_view app) {
      return Object{{"labelSelector", selector_of(app)},
                    {"topologyKey", pick({host_key, host_key, zone_key})}};
    };
    if (chance(0.12))
      draft.append({"spec", "affinity", pick({"podAntiAffinity", "podAntiAffinity", "podAffinity"}),
                    required},
                   term(draft.name));
    for (const char* kind : {"podAffinity", "podAntiAffinity"}) {
      if (!apps_.empty() && chance(0.07))
        draft.append({"spec", "affinity", kind, required}, term(pick_from(apps_)));
    }
    if (!chance(0.15)) return;
    Object spread = term(!apps_.empty() && chance(0.2) ? pick_from(apps_) : draft.name);
    spread["maxSkew"] = 1;
    spread["whenUnsatisfiable"] = pick({"DoNotSchedule", "DoNotSchedule", "ScheduleAnyway"});
    spread["nodeTaintsPolicy"] = pick({"Ignore", "Ignore", "Honor"});
    draft.append({"spec", "topologySpreadConstraints"}, std::move(spread));
  }

  void add_tolerations(Draft& draft) {
    if (chance(0.25))
      draft.append({"spec", "tolerations"}, Object{{"key", "dedicated"}, {"operator", "Exists"}});
    if (chance(0.02)) draft.append({"spec", "tolerations"}, Object{{"operator", "Exists"}});
    if (chance(0.1)) {
      Object toleration{{"key", "node.kubernetes.io/unreachable"},
                        {"operator", "Exists"},
                        {"effect", "NoExecute"}};
      if (chance(0.7)) toleration["tolerationSeconds"] = pick({10, 60, 200});
      draft.append({"spec", "tolerations"}, std::move(toleration));
    }
    if (chance(0.08))
      kube::set_annotation(draft.pod, "tripod.dev/failover", pick({"true", "false"}));
  }

  sim::Random random_;
  sim::Random service_random_;
  bool has_services_;
  Scenario scenario_;
  std::vector<std::string> services_;
  std::vector<std::string> nodes_;
  std::vector<std::string> apps_;
  std::string last_claim_;
  std::uint64_t request_mib_max_ = 0;
};

}  // namespace

Scenario generate_scenario(std::uint64_t seed, bool has_services) {
  return Generator(seed, has_services).run();
}

}  // namespace tripod::apps_sim
