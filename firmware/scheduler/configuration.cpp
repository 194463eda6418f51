#include "firmware/scheduler/configuration.h"

#include <algorithm>
#include <format>

#include "firmware/kube/cel/value.h"
#include "firmware/kube/decode/decode.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/validation/scheduling.h"
#include "firmware/scheduler/profile.h"
#include "platform/yaml/yaml.h"

namespace tripod::scheduler {
namespace {

using kube::validation::Scope;

constexpr std::string_view group = "kubescheduler.config.k8s.io";

/// Where plugins take part, as the file names it.
constexpr std::string_view points[] = {"preEnqueue", "queueSort", "preFilter", "filter",
                                       "postFilter", "preScore",  "score",     "reserve",
                                       "permit",     "preBind",   "bind",      "postBind"};
constexpr unsigned pre_enqueue = 1, queue_sort = 2, pre_filter = 4, filter = 8, post_filter = 16,
                   pre_score = 32, score = 64, reserve = 128, pre_bind = 512, bind = 1024;
constexpr unsigned filters = pre_filter | filter, scores = pre_score | score;
/// What may be taken away there. The others are how a scheduler works at all.
constexpr unsigned free_points = filters | post_filter | scores;

struct Row {
  std::string_view name;
  unsigned points = 0;
  std::optional<Plugin> plugin{};  // of those that decide
  int weight = 1;
};

constexpr Row rows[] = {
    {"SchedulingGates", pre_enqueue},
    {"PrioritySort", queue_sort},
    {"NodeUnschedulable", filter, Plugin::node_unschedulable},
    {"NodeName", filter, Plugin::node_name},
    {"TaintToleration", filter | scores, Plugin::taint_toleration, 3},
    {"NodeAffinity", filters | scores, Plugin::node_affinity, 2},
    {"NodePorts", filters, Plugin::node_ports},
    {"NodeResourcesFit", filters | scores, Plugin::node_resources_fit},
    {"VolumeRestrictions", filters, Plugin::volume_restrictions},
    {"NodeVolumeLimits", filters, Plugin::node_volume_limits},
    {"VolumeBinding", filters | scores | reserve | pre_bind, Plugin::volume_binding},
    {"VolumeZone", filters, Plugin::volume_zone},
    {"PodTopologySpread", filters | scores, Plugin::pod_topology_spread, 2},
    {"InterPodAffinity", filters | scores, Plugin::inter_pod_affinity, 2},
    {"DynamicResources", pre_enqueue | filters | post_filter | score | reserve | pre_bind,
     Plugin::dynamic_resources, 2},
    {"DefaultPreemption", pre_enqueue | post_filter, Plugin::default_preemption},
    {"NodeResourcesBalancedAllocation", scores, Plugin::balanced_allocation},
    {"ImageLocality", score, Plugin::image_locality},
    {"NodeDeclaredFeatures", filters, Plugin::node_declared_features},
    {"DefaultBinder", bind},
};

std::string_view text_of(const json::Value& object, std::string_view key) {
  return json::get_string(object, key);
}

/// The document in the shape of its type, with its defaults. What is no field of it is an error.
Result<> settle(std::string_view kind, json::Value& value) {
  const kube::schema::Type& type = kube::schema::must_find_type(group, "v1", kind);
  std::vector<std::string> unknown;
  TRY(kube::conform(type, value, unknown));
  if (!unknown.empty()) return fail(ErrorCode::invalid, unknown[0]);
  kube::apply_defaults(type, value);
  return {};
}

// --- what the fields of a file have to do with each other ---

void check_shape(const Scope& owner) {
  std::int64_t last = -1;
  owner.each("shape", [&last](const Scope& point, std::size_t) {
    const std::int64_t here = json::get_int(point.value, "utilization").value_or(0);
    if (here <= last) {
      point.add(kube::invalid(point.path.child("utilization"), here,
                              "values must be sorted in increasing order"));
    }
    last = here;
  });
}

void check_ratio(const Scope& strategy) {
  const bool is_ratio = strategy.text("type") == "RequestedToCapacityRatio";
  const kube::FieldPath path = strategy.path.child("requestedToCapacityRatio");
  if (is_ratio != strategy.has("requestedToCapacityRatio")) {
    strategy.add(
        is_ratio ? kube::required(path, "must be specified when type is RequestedToCapacityRatio")
                 : kube::forbidden(path, "must be nil when type is not RequestedToCapacityRatio"));
  }
  strategy.with("requestedToCapacityRatio", check_shape);
}

void check_balanced(const Scope& args) {
  std::set<std::string_view> seen;
  args.each("resources", [&seen](const Scope& resource, std::size_t) {
    const std::string_view name = resource.text("name");
    if (!seen.insert(name).second) resource.add(kube::duplicate(resource.path.child("name"), name));
    if (const auto weight = json::get_int(resource.value, "weight"); weight != 1)
      resource.add(kube::invalid(resource.path.child("weight"), weight.value_or(0), "must be 1"));
  });
}

void check_spreads(const Scope& args) {
  std::set<std::pair<std::string_view, std::string_view>> seen;
  args.each("defaultConstraints", [&seen](const Scope& constraint, std::size_t) {
    kube::validation::check_spread(constraint);
    if (constraint.has("labelSelector")) {
      constraint.add(kube::forbidden(constraint.path.child("labelSelector"),
                                     "constraint must not define a selector, as they deduced for "
                                     "each pod"));
    }
    const std::pair same(constraint.text("topologyKey"), constraint.text("whenUnsatisfiable"));
    if (!seen.insert(same).second)
      constraint.add(
          kube::duplicate(constraint.path, std::format("{{{}, {}}}", same.first, same.second)));
  });
  if (!seen.empty() && args.text("defaultingType") == "System") {
    args.add(kube::invalid(args.path.child("defaultingType"), "System",
                           "when .defaultConstraints are not empty"));
  }
}

/// Zero if it is no duration.
Duration binding_timeout_of(const json::Value& args) {
  return Duration(kube::cel::parse_duration(text_of(args, "bindingTimeout")).value_or(0));
}

void check_args(std::string_view plugin, const Scope& args) {
  const kube::schema::Type& type =
      kube::schema::must_find_type(group, "v1", std::format("{}Args", plugin));
  kube::validation::check_fields(type, args, nullptr);
  if (plugin == "NodeAffinity") args.with("addedAffinity", kube::validation::check_node_affinity);
  if (plugin == "NodeResourcesFit") args.with("scoringStrategy", check_ratio);
  if (plugin == "NodeResourcesBalancedAllocation") check_balanced(args);
  if (plugin == "PodTopologySpread") check_spreads(args);
  if (plugin == "VolumeBinding") check_shape(args);
  if (args.has("bindingTimeout") && binding_timeout_of(args.value) < std::chrono::seconds(1)) {
    args.add(kube::invalid(args.path.child("bindingTimeout"), args.text("bindingTimeout"),
                           "must be at least 1 second"));
  }
}

// --- plugins ---

bool lists(const json::Value& set, std::string_view key, std::string_view name) {
  const json::Array* list = json::get_array(set, key);
  return list && std::ranges::any_of(*list, [name](const json::Value& each) {
           return text_of(each, "name") == name;
         });
}

/// The plugin takes part there; and what the file says of its weight.
struct Presence {
  bool on = false;
  std::int64_t weight = 1;
};

/// What is said of one point wins over what is said of all, and that over the default.
Presence presence_of(const Row& row, std::string_view point, const json::Value& plugins) {
  const json::Value* here = json::find(plugins, point);
  const json::Value* everywhere = json::find(plugins, "multiPoint");
  for (const json::Value* set : {here, everywhere}) {
    if (!set) continue;
    const json::Array* enabled = json::get_array(*set, "enabled");
    for (const json::Value& each : enabled ? *enabled : json::Array()) {
      if (text_of(each, "name") == row.name)
        return {true, std::max<std::int64_t>(json::get_int(each, "weight").value_or(1), 1)};
    }
    if (lists(*set, "disabled", "*") || lists(*set, "disabled", row.name)) return {false, 0};
  }
  return {true, row.weight};
}

void check_plugin_set(const Scope& set, std::string_view point) {
  const auto* const found = std::ranges::find(points, point);
  const unsigned mask = found == std::end(points) ? ~0U : 1U << (found - points);  // multiPoint
  std::vector<std::string_view> known;
  for (const Row& row : rows) {
    if (row.points & mask) known.push_back(row.name);
  }
  std::set<std::string_view> seen;
  set.each("enabled", [&](const Scope& plugin, std::size_t) {
    const std::string_view name = plugin.text("name");
    if (!std::ranges::contains(known, name))
      plugin.add(kube::not_supported(plugin.path.child("name"), name, known));
    if (!seen.insert(name).second) plugin.add(kube::duplicate(plugin.path.child("name"), name));
  });
  if (!(mask & free_points) && set.has("disabled")) {
    set.add(
        kube::forbidden(set.path.child("disabled"), "plugins of this point cannot be disabled"));
  }
}

void check_plugins(const Scope& plugins) {
  for (const auto& [key, value] : plugins.value.get_object()) {
    const std::string_view point(key.data(), key.size());
    check_plugin_set(plugins.at(point, value), point);
  }
  for (const auto& [name, point] :
       {std::pair("PrioritySort", "queueSort"), std::pair("DefaultBinder", "bind")}) {
    const Row* row = std::ranges::find(rows, std::string_view(name), &Row::name);
    if (!presence_of(*row, point, plugins.value).on)
      plugins.add(kube::required(plugins.path.child(point), std::format("expected {}", name)));
  }
}

void check_profile(const Scope& profile) {
  profile.with("plugins", check_plugins);
  std::set<std::string_view> seen;
  profile.each("pluginConfig", [&seen](const Scope& config, std::size_t) {
    const std::string_view name = config.text("name");
    if (!seen.insert(name).second) config.add(kube::duplicate(config.path, name));
    config.with("args", [name](const Scope& args) { check_args(name, args); });
  });
}

kube::FieldErrors check(const json::Value& file) {
  kube::FieldErrors errors;
  const Scope scope{file, {}, errors};
  kube::validation::check_fields(
      kube::schema::must_find_type(group, "v1", "KubeSchedulerConfiguration"), scope, nullptr);
  if (json::get_int(file, "podMaxBackoffSeconds") <
      json::get_int(file, "podInitialBackoffSeconds")) {
    scope.add(kube::invalid("podMaxBackoffSeconds", *json::get_int(file, "podMaxBackoffSeconds"),
                            "must be greater than or equal to PodInitialBackoffSeconds"));
  }
  if (scope.has("extenders"))
    scope.add(kube::forbidden("extenders", "this scheduler asks no other ones"));
  std::set<std::string_view> names;
  scope.each("profiles", [&names](const Scope& profile, std::size_t) {
    check_profile(profile);
    if (profile.require("schedulerName") && !names.insert(profile.text("schedulerName")).second)
      profile.add(
          kube::duplicate(profile.path.child("schedulerName"), profile.text("schedulerName")));
  });
  return errors;
}

// --- to profiles ---

ResourceWeights weights_of(const json::Value& owner) {
  ResourceWeights weights;
  const json::Array* resources = json::get_array(owner, "resources");
  for (const json::Value& each : resources ? *resources : json::Array())
    weights.push_back({std::string(text_of(each, "name")), *json::get_int(each, "weight")});
  return weights;
}

std::vector<std::string> texts_of(const json::Value& owner, std::string_view key) {
  std::vector<std::string> texts;
  const json::Array* list = json::get_array(owner, key);
  for (const json::Value& each : list ? *list : json::Array())
    texts.emplace_back(json::as_string(each));
  return texts;
}

std::vector<ScoringStrategy::Point> read_shape(const json::Array& listed) {
  constexpr std::int64_t to_hundred = 10;  // scores of the file end at 10
  std::vector<ScoringStrategy::Point> shape;
  for (const json::Value& point : listed) {
    shape.push_back({json::get_int(point, "utilization").value_or(0),
                     json::get_int(point, "score").value_or(0) * to_hundred});
  }
  return shape;
}

void read_strategy(const json::Value& args, Profile& profile) {
  const json::Value& from = *json::find(args, "scoringStrategy");
  ScoringStrategy& strategy = profile.strategy;
  strategy.resources = weights_of(from);
  if (text_of(from, "type") == "MostAllocated")
    strategy.type = ScoringStrategy::Type::most_allocated;
  if (const json::Array* shape = json::get_array(from, "requestedToCapacityRatio", "shape")) {
    strategy.type = ScoringStrategy::Type::requested_to_capacity_ratio;
    strategy.shape = read_shape(*shape);
  }
  profile.ignored_resources = texts_of(args, "ignoredResources");
  profile.ignored_resource_groups = texts_of(args, "ignoredResourceGroups");
}

void read_spreads(const json::Value& args, Profile& profile) {
  if (text_of(args, "defaultingType") != "List") return;
  profile.spreads.clear();
  const json::Array* constraints = json::get_array(args, "defaultConstraints");
  for (const json::Value& each : constraints ? *constraints : json::Array()) {
    profile.spreads.push_back(parse_spread(json::Object(), each));
    profile.spreads.back().of_controller = true;
  }
}

void read_args(std::string_view plugin, const json::Value& args, Profile& profile) {
  if (plugin == "NodeResourcesFit") read_strategy(args, profile);
  if (plugin == "NodeResourcesBalancedAllocation") profile.balanced = weights_of(args);
  if (plugin == "PodTopologySpread") read_spreads(args, profile);
  if (const json::Array* shape = json::get_array(args, "shape"))
    profile.storage_shape = read_shape(*shape);
  if (!text_of(args, "bindingTimeout").empty())
    profile.device_binding_timeout = binding_timeout_of(args);
  if (!text_of(args, "filterTimeout").empty()) profile.has_filter_timeout = true;
  if (plugin == "InterPodAffinity") {
    profile.hard_affinity_weight = *json::get_int(args, "hardPodAffinityWeight");
    profile.ignores_preferences_of_residents =
        json::get_bool(args, "ignorePreferredTermsOfExistingPods");
  }
  if (plugin == "NodeAffinity") {
    if (const json::Value* affinity = json::find(args, "addedAffinity"))
      profile.added_affinity = NodeAffinity::parse(*affinity);
  }
}

std::shared_ptr<const Profile> read_profile(const json::Value& from, const json::Value& file) {
  auto profile = std::make_shared<Profile>();
  profile->name = text_of(from, "schedulerName");
  const json::Value* own = json::find(from, "percentageOfNodesToScore");
  profile->nodes_percent = json::get_int(own ? from : file, "percentageOfNodesToScore").value_or(0);
  const json::Value* plugins = json::find(from, "plugins");
  for (const Row& row : rows) {
    if (!row.plugin || !plugins) continue;
    const auto index = static_cast<std::size_t>(*row.plugin);
    const bool scores_nodes = row.points & score;
    const bool judges =
        presence_of(row, row.points & filter ? "filter" : "postFilter", *plugins).on;
    profile->refuses[index] = (row.points & (filter | post_filter)) && judges;
    const Presence scoring = presence_of(row, "score", *plugins);
    profile->weights[index] = scores_nodes && scoring.on ? scoring.weight : 0;
  }
  const json::Array* configs = json::get_array(from, "pluginConfig");
  for (const json::Value& each : configs ? *configs : json::Array())
    read_args(text_of(each, "name"), *json::find(each, "args"), *profile);
  return profile;
}

/// Arguments have a type by the name of their plugin.
Result<> settle_args(json::Value& config, const kube::FieldPath& path) {
  const std::string kind = std::format("{}Args", text_of(config, "name"));
  if (!kube::schema::find_type(group, "v1", kind)) {
    std::vector<std::string_view> known;
    for (const Row& row : rows) {
      if (kube::schema::find_type(group, "v1", std::format("{}Args", row.name)))
        known.push_back(row.name);
    }
    return fail(
        ErrorCode::invalid,
        kube::not_supported(path.child("name"), text_of(config, "name"), known).to_string());
  }
  json::Value& args = config.get_object()["args"];
  if (args.is_null()) args = json::Object();
  if (const std::string_view given = text_of(args, "kind"); !given.empty() && given != kind)
    return fail(ErrorCode::invalid,
                kube::not_supported(path.child("args.kind"), given, {kind}).to_string());
  if (auto settled = settle(kind, args); !settled)
    return wrap(path.child("args").text(), settled.error());
  return {};
}

}  // namespace

Result<> read_configuration(BytesView text, Config& config) {
  yaml::Document document = TRY(yaml::parse(text));
  json::Value& file = document.value;
  if (text_of(file, "kind") != "KubeSchedulerConfiguration" ||
      text_of(file, "apiVersion") != std::format("{}/v1", group)) {
    return fail(ErrorCode::invalid,
                std::format("expected a KubeSchedulerConfiguration of apiVersion {}/v1", group));
  }
  if (!document.duplicates.empty()) return fail(ErrorCode::invalid, document.duplicates);
  TRY(settle("KubeSchedulerConfiguration", file));
  json::Array& profiles = json::ensure_array(file, {"profiles"});
  if (profiles.empty()) profiles.emplace_back(json::Object());
  // One profile may leave out the name that pods have who name none.
  if (profiles.size() == 1 && text_of(profiles[0], "schedulerName").empty())
    json::set(profiles[0], {"schedulerName"}, json::Value(default_profile().name));
  for (std::size_t i = 0; i < profiles.size(); ++i) {
    json::Value* configs = json::find(profiles[i], "pluginConfig");
    for (std::size_t j = 0; configs && j < configs->get_array().size(); ++j) {
      const auto path = kube::FieldPath("profiles").index(i).child("pluginConfig").index(j);
      TRY(settle_args(configs->get_array()[j], path));
    }
  }
  if (const kube::FieldErrors errors = check(file); !errors.empty())
    return fail(ErrorCode::invalid, kube::join(errors));
  config.backoff_initial = std::chrono::seconds(*json::get_int(file, "podInitialBackoffSeconds"));
  config.backoff_max = std::chrono::seconds(*json::get_int(file, "podMaxBackoffSeconds"));
  config.profiles.clear();
  for (const json::Value& each : profiles) config.profiles.push_back(read_profile(each, file));
  return {};
}

}  // namespace tripod::scheduler
