#include "firmware/apiserver/fairness/defaults.h"

#include <format>

#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver::fairness {

namespace {

constexpr std::string_view group = "flowcontrol.apiserver.k8s.io";
constexpr std::string_view api_version = "flowcontrol.apiserver.k8s.io/v1";
constexpr std::string_view annotation = "apf.kubernetes.io/autoupdate-spec";
constexpr Duration look_interval = std::chrono::seconds(10);

struct LevelRow {
  std::string_view name;
  int shares;
  int lendable_percent;
  int queues;  // 0: refuses at once
  int hand;
};

constexpr LevelRow level_rows[] = {
    {"exempt", 0, 0, 0, 0},
    {"catch-all", 5, 0, 0, 0},
    {"system", 30, 33, 64, 6},
    {"node-high", 40, 25, 64, 6},
    {"leader-election", 10, 0, 16, 4},
    {"workload-high", 40, 50, 128, 6},
    {"workload-low", 100, 90, 128, 6},
    {"global-default", 20, 50, 128, 6},
};

using Words = std::string_view;  // blank-separated

/// A "group" of resources "core" is the one without a name.
struct ResourceRow {
  Words verbs = {};
  std::string_view api_group = {};
  Words resources = {};
  bool cluster_scope = false;
};
struct SchemaRow {
  std::string_view name;
  std::string_view level;
  int precedence;
  std::string_view distinguished;  // ByUser, ByNamespace or empty
  Words groups;
  Words users;
  bool system_accounts;  // those of namespace kube-system, too
  std::array<ResourceRow, 2> resources;
  Words path_verbs;
  Words paths;
};

constexpr ResourceRow everything{"*", "*", "*", true};
constexpr Words everybody = "system:unauthenticated system:authenticated";
constexpr Words nodes = "system:nodes";

constexpr SchemaRow schema_rows[] = {
    {"exempt", "exempt", 1, "", "system:masters", "", false, {everything}, "*", "*"},
    {"probes", "exempt", 2, "", everybody, "", false, {}, "get", "/healthz /readyz /livez"},
    {"system-leader-election",
     "leader-election",
     100,
     "ByUser",
     "",
     "system:kube-controller-manager system:kube-scheduler",
     true,
     {ResourceRow{"get create update", "coordination.k8s.io", "leases", false}},
     "",
     ""},
    {"system-node-high",
     "node-high",
     400,
     "ByUser",
     nodes,
     "",
     false,
     {ResourceRow{"*", "core", "nodes nodes/status", true},
      ResourceRow{"*", "coordination.k8s.io", "leases", false}},
     "",
     ""},
    {"system-nodes", "system", 500, "ByUser", nodes, "", false, {everything}, "*", "*"},
    {"kube-controller-manager",
     "workload-high",
     800,
     "ByNamespace",
     "",
     "system:kube-controller-manager",
     false,
     {everything},
     "*",
     "*"},
    {"kube-scheduler",
     "workload-high",
     800,
     "ByNamespace",
     "",
     "system:kube-scheduler",
     false,
     {everything},
     "*",
     "*"},
    {"kube-system-service-accounts",
     "workload-high",
     900,
     "ByNamespace",
     "",
     "",
     true,
     {everything},
     "*",
     "*"},
    {"service-accounts",
     "workload-low",
     9000,
     "ByUser",
     "system:serviceaccounts",
     "",
     false,
     {everything},
     "*",
     "*"},
    {"global-default",
     "global-default",
     9900,
     "ByUser",
     everybody,
     "",
     false,
     {everything},
     "*",
     "*"},
    {"catch-all", "catch-all", 10000, "ByUser", everybody, "", false, {everything}, "*", "*"},
};

std::vector<std::string_view> parts_of(Words words) {
  return words.empty() ? std::vector<std::string_view>() : split(words, ' ');
}

json::Array array_of(Words words) {
  json::Array array;
  for (const std::string_view word : parts_of(words)) array.emplace_back(json::String(word));
  return array;
}

json::Value object_of(std::string_view kind, std::string_view name, json::Object spec) {
  json::Object metadata{{"name", json::String(name)},
                        {"annotations", json::Object{{annotation, "true"}}}};
  return json::Object{{"kind", json::String(kind)},
                      {"apiVersion", json::String(api_version)},
                      {"metadata", std::move(metadata)},
                      {"spec", std::move(spec)}};
}

json::Array subjects_of(const SchemaRow& row) {
  json::Array subjects;
  for (const std::string_view name : parts_of(row.groups)) {
    subjects.push_back(
        json::Object{{"kind", "Group"}, {"group", json::Object{{"name", json::String(name)}}}});
  }
  for (const std::string_view name : parts_of(row.users)) {
    subjects.push_back(
        json::Object{{"kind", "User"}, {"user", json::Object{{"name", json::String(name)}}}});
  }
  if (row.system_accounts) {
    subjects.push_back(json::Object{
        {"kind", "ServiceAccount"},
        {"serviceAccount", json::Object{{"namespace", "kube-system"}, {"name", "*"}}}});
  }
  return subjects;
}

json::Value schema_of(const SchemaRow& row) {
  json::Object rule{{"subjects", subjects_of(row)}};
  json::Array resources;
  for (const ResourceRow& each : row.resources) {
    if (each.verbs.empty()) continue;
    json::Object one{
        {"verbs", array_of(each.verbs)},
        {"apiGroups", each.api_group == "core" ? json::Array{""} : array_of(each.api_group)},
        {"resources", array_of(each.resources)}};
    if (each.cluster_scope) one["clusterScope"] = true;
    one["namespaces"] = json::Array{"*"};
    resources.push_back(std::move(one));
  }
  if (!resources.empty()) rule["resourceRules"] = std::move(resources);
  if (!row.paths.empty()) {
    rule["nonResourceRules"] = json::Array{json::Object{{"verbs", array_of(row.path_verbs)},
                                                        {"nonResourceURLs", array_of(row.paths)}}};
  }
  json::Object spec{{"priorityLevelConfiguration", json::Object{{"name", json::String(row.level)}}},
                    {"matchingPrecedence", row.precedence}};
  if (!row.distinguished.empty())
    spec["distinguisherMethod"] = json::Object{{"type", json::String(row.distinguished)}};
  spec["rules"] = json::Array{std::move(rule)};
  return object_of("FlowSchema", row.name, std::move(spec));
}

json::Value level_of(const LevelRow& row) {
  json::Object shares{{"nominalConcurrencyShares", row.shares},
                      {"lendablePercent", row.lendable_percent}};
  if (row.name == "exempt") {
    return object_of("PriorityLevelConfiguration", row.name,
                     {{"type", "Exempt"}, {"exempt", std::move(shares)}});
  }
  json::Object response{{"type", row.queues > 0 ? "Queue" : "Reject"}};
  if (row.queues > 0) {
    response["queuing"] =
        json::Object{{"queues", row.queues}, {"handSize", row.hand}, {"queueLengthLimit", 50}};
  }
  shares["limitResponse"] = std::move(response);
  return object_of("PriorityLevelConfiguration", row.name,
                   {{"type", "Limited"}, {"limited", std::move(shares)}});
}

/// Whether the schema's level exists. False when the condition said so already.
bool set_dangling(json::Value& schema, bool is_dangling, WallTime now) {
  const std::string_view level =
      json::get_string(schema, "spec", "priorityLevelConfiguration", "name");
  const std::string message = std::format(
      "This FlowSchema references the PriorityLevelConfiguration object named {} {}",
      kube::go_quote(level), is_dangling ? "but there is no such object" : "and it exists");
  return kube::set_condition(schema,
                             {.type = "Dangling",
                              .status = is_dangling ? "True" : "False",
                              .reason = is_dangling ? "NotFound" : "Found",
                              .message = message},
                             now);
}

/// One round of keeping.
class Keeper {
 public:
  Keeper(const Backend& backend, CacheRef schema_cache, CacheRef level_cache)
      : backend_(backend), schemas_(std::move(schema_cache)), levels_(std::move(level_cache)) {}

  bool unchanged() const {
    return schemas_->unchanged_since(seen_schemas_) && levels_->unchanged_since(seen_levels_);
  }

  /// True when all was well, or is now.
  Task<bool> settle() {
    if (!schemas_->ready() || !levels_->ready()) co_return false;
    seen_schemas_ = schemas_->revision();
    seen_levels_ = levels_->revision();
    std::vector<json::Value> missing;
    std::vector<json::Value> wanted = default_levels();
    std::ranges::move(default_schemas(), std::back_inserter(wanted));
    for (json::Value& each : wanted) {
      const Cache& cache = kube::kind_of(each).kind == "FlowSchema" ? *schemas_ : *levels_;
      const ObjectRef known = cache.find({}, kube::name_of(each));
      if (known == nullptr) {
        missing.push_back(std::move(each));
      } else if (!co_await restore(&cache.resource(), std::move(each), known)) {
        co_return false;
      }
    }
    if (!missing.empty()) co_return co_await make(std::move(missing));
    co_return co_await judge();
  }

 private:
  /// With their conditions, so that nobody has to write them once more.
  Task<bool> make(std::vector<json::Value> missing) {
    const WallTime now = backend_.world.clock.wall_now();
    for (json::Value& each : missing) {
      if (kube::kind_of(each).kind == "FlowSchema") set_dangling(each, false, now);
    }
    auto made = co_await create_together(&backend_, std::move(missing));
    // Whoever was quicker has made them.
    co_return made.has_value();
  }

  Task<bool> restore(const Resource* row, json::Value wanted, ObjectRef known) {
    const std::string name(kube::name_of(wanted));
    const Store::Choose decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
      const bool ours = is_mandatory(name) ||
                        json::get_string(current, "metadata", "annotations", annotation) == "true";
      const json::Value* spec = json::find(wanted, "spec");
      if (!ours || json::equal_semantic(json::find(current, "spec"), spec)) return Decision{};
      json::Value desired = current;
      json::set(desired, {"spec"}, *spec);
      return Decision{Decision::Action::write, std::move(desired)};
    };
    const auto document = json::parse(*known->json.read());
    if (!document || decide(*document)->action == Decision::Action::keep) co_return true;
    const auto done = co_await backend_.store.change(row, {}, name, decide, false);
    co_return done || done.error().code == 404;
  }

  Task<bool> judge() {
    std::vector<ObjectRef> schemas;
    for (const auto& [key, object] : schemas_->objects()) schemas.push_back(object);
    for (const ObjectRef& object : schemas) {
      const WallTime now = backend_.world.clock.wall_now();
      const Store::Choose decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
        const std::string_view level =
            json::get_string(current, "spec", "priorityLevelConfiguration", "name");
        json::Value desired = current;
        if (!set_dangling(desired, levels_->find({}, level) == nullptr, now)) return Decision{};
        return Decision{Decision::Action::write, std::move(desired)};
      };
      const auto document = json::parse(*object->json.read());
      if (!document || decide(*document)->action == Decision::Action::keep) continue;
      const auto done =
          co_await backend_.store.change(&schemas_->resource(), {}, object->name, decide, false);
      if (!done && done.error().code != 404) co_return false;
    }
    co_return true;
  }

  const Backend& backend_;
  CacheRef schemas_;
  CacheRef levels_;
  etcd::Revision seen_schemas_ = 0;
  etcd::Revision seen_levels_ = 0;
};

}  // namespace

std::vector<json::Value> default_schemas() {
  std::vector<json::Value> documents;
  for (const SchemaRow& row : schema_rows) documents.push_back(schema_of(row));
  return documents;
}

std::vector<json::Value> default_levels() {
  std::vector<json::Value> documents;
  for (const LevelRow& row : level_rows) documents.push_back(level_of(row));
  return documents;
}

bool is_mandatory(std::string_view name) {
  return name == "exempt" || name == "catch-all";
}

Task<void> keep_defaults(const Backend* backend) {
  const CatalogRef catalog = backend->catalog;
  const auto cache_of = [&](std::string_view plural) {
    return backend->caches.use(*catalog, catalog->must_find(group, "v1", plural));
  };
  Keeper keeper(*backend, cache_of("flowschemas"), cache_of("prioritylevelconfigurations"));
  auto& scope = co_await async::current_scope();
  bool settled = false;
  while (!scope.cancelled()) {
    if (!settled || !keeper.unchanged()) settled = co_await keeper.settle();
    (void)co_await async::sleep_for(backend->world.clock,
                                    settled ? look_interval : std::chrono::milliseconds(250));
  }
}

}  // namespace tripod::apiserver::fairness
