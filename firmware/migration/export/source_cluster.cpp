#include "firmware/migration/export/source_cluster.h"

#include <algorithm>

#include "firmware/claims/objects/discovery.h"
#include "firmware/kube/client/objects.h"
#include "firmware/migration/export/copy_plan.h"
#include "firmware/migration/export/selection.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::exporting {
namespace {

constexpr int list_attempts_max = 3;
/// A kind whose conversion webhook is dead fails for ever.
constexpr std::chrono::seconds list_retry_timeout{5};

class SourceReader {
 public:
  SourceReader(kube::Client client, const protocol::Export& request)
      : client_(std::move(client)),
        request_(request),
        skipped_(request.skipped_kinds.value_or(TextList())) {}

  Task<Result<SourceObjects>> read() {
    const auto kinds = CO_TRY(co_await discover());
    for (const std::string& name : skipped_) {
      if (!kinds.contains(name))
        co_return refuse({.field = "skip-kinds"},
                         "{}: no such kind; expected a name such as jobs.batch", name);
      if (is_needed_for_plan(name))
        co_return refuse({.field = "skip-kinds"}, "{}: the export needs this kind", name);
    }
    for (const auto& [name, kind] : kinds) CO_TRY(co_await read_kind(name, kind));
    std::erase_if(source_.objects, is_of_transfer);
    source_.storage = migration::plan_storage(source_.objects);
    if (request_.namespaces) CO_TRY(keep_only(*request_.namespaces));
    co_return std::move(source_);
  }

 private:
  static bool is_needed_for_plan(std::string_view kind) {
    return kind == "namespaces" ||
           std::ranges::contains(planned_resources, kind, &kube::Resource::group_resource);
  }

  /// Begins again after a failure, because the token for the next page may have expired.
  Task<Result<std::vector<json::Value>>> list(kube::Resource resource) {
    for (int attempt = 1;; ++attempt) {
      auto items = co_await objects::list_all(client_, resource);
      if (items || items.error() == ErrorCode::denied || attempt == list_attempts_max)
        co_return items;
    }
  }

  /// Returns their group versions. Their objects are views, or lie in the storage of their servers.
  Task<Result<std::set<std::string>>> leave_out_aggregated_apis() {
    std::set<std::string> versions;
    const auto services = CO_TRY(co_await list(resources::api_services));
    for (const json::Value& service : services) {
      if (json::get_object(service, "spec", "service") == nullptr) continue;
      const std::string group = text_at(service, "spec", "group");
      const std::string version = group + "/" + text_at(service, "spec", "version");
      versions.insert(version);
      const bool is_available = kube::condition_status(service, "Available") == "True";
      if (is_available && group.ends_with("metrics.k8s.io")) continue;
      source_.left_out.push_back(
          {"the objects of " + version,
           std::format("the APIService {} {}", kube::name_of(service),
                       is_available ? "has a server of its own" : "is not available")});
    }
    co_return versions;
  }

  Task<Result<std::map<std::string, objects::ServedKind>>> discover() {
    std::set<std::string> done = CO_TRY(co_await leave_out_aggregated_apis());
    std::vector<json::Value> lists;
    lists.push_back(CO_TRY(co_await client_.get_raw(kube::discovery_path("", "v1"))));
    const json::Value groups = CO_TRY(co_await client_.get_raw(kube::discovery_path("")));
    for (const json::Value& group : json::items_of(groups, "groups")) {
      TextList versions{text_at(group, "preferredVersion", "groupVersion")};
      for (const json::Value& version : json::items_of(group, "versions"))
        versions.push_back(text_at(version, "groupVersion"));
      for (const std::string& version : versions) {
        if (version.empty() || done.contains(version)) continue;
        done.insert(version);
        auto served = co_await objects::read_resource_list(client_, version);
        if (!served) co_return wrap("the kinds of " + version, served.error());
        lists.push_back(std::move(*served));
      }
    }
    const auto definitions = CO_TRY(co_await list(resources::definitions));
    auto kinds = select_kinds(lists, definitions);
    for (const json::Value& definition : definitions) {
      if (const std::string name(kube::name_of(definition)); !kinds.contains(name))
        source_.left_out.push_back({"all " + name, "the cluster serves no version of them"});
    }
    co_return kinds;
  }

  Task<Result<>> read_kind(std::string name, objects::ServedKind kind) {
    if (std::ranges::contains(skipped_, name)) {
      source_.left_out.push_back({"all " + name, "--skip-kinds names them"});
      co_return Result<>{};
    }
    auto items = co_await list(kind.resource());
    if (items) {
      std::ranges::move(*items, std::back_inserter(source_.objects));
      co_return Result<>{};
    }
    if (is_needed_for_plan(name)) co_return wrap(name, items.error());
    // Unless the server answers, the fault is not with this kind.
    CO_TRY(co_await client_.get_raw("/version"));
    source_.unreadable.push_back({name, items.error().message});
    co_return Result<>{};
  }

  Result<> keep_only(const TextList& namespaces) {
    for (const std::string& name : namespaces) {
      if (!std::ranges::contains(source_.objects, "Namespace/" + name, objects::label_of))
        return refuse({.field = "namespace"}, "{}: the cluster has no such namespace", name);
    }
    select_namespaces_with_components(source_.objects, namespaces);
    std::erase_if(source_.storage.claims, [&](const auto& claim) {
      return !std::ranges::contains(namespaces, kube::split_key(claim.first).first);
    });
    source_.left_out.push_back({"other namespaces, and other cluster-wide objects",
                                "--namespace names only " + join(namespaces, ", ")});
    return {};
  }

  kube::Client client_;
  const protocol::Export& request_;
  TextList skipped_;
  SourceObjects source_;
};

Task<Result<std::string>> read_cluster_uid(Session session) {
  const json::Value system =
      CO_TRY(co_await session.client().get(resources::namespaces, "", "kube-system"));
  if (kube::uid_of(system).empty()) co_return refuse("it is no Kubernetes API server");
  co_return std::string(kube::uid_of(system));
}

/// Keeps the name if no address serves, as behind a proxy that routes by it.
Task<Session> with_fixed_address(Session session, std::string uid) {
  const auto addresses = co_await async::resolve(session.caller.world.network, session.server.host);
  if (!addresses || std::ranges::contains(*addresses, session.server.host)) co_return session;
  Session fixed = session;
  if (fixed.caller.server_name.empty()) fixed.caller.server_name = session.server.host;
  for (const std::string& address : *addresses) {
    fixed.server.host = address;
    if (const auto found = co_await read_cluster_uid(fixed); found && *found == uid)
      co_return fixed;
  }
  co_return session;
}

}  // namespace

Task<Result<SourceCluster>> connect_to_source(Context* context) {
  CO_TRY(context->log_in_to_api());
  const Session session = CO_TRY(context->server());
  // Without its path, the URL of Rancher's proxy leads to another cluster.
  if (const auto parts = split(session.url, '/'); parts.size() > 3 && !parts[3].empty())
    co_return refuse("{}: a server with a path is not supported; use the cluster's own kubeconfig",
                     session.url);
  auto uid = co_await read_cluster_uid(session);
  if (!uid && uid.error() == ErrorCode::unavailable && session.server.host == "127.0.0.1")
    uid.error().message +=
        std::format("; if {} is copied from a node, replace 127.0.0.1 in it by that node's address",
                    session.file);
  if (!uid) co_return wrap("the cluster to export", uid.error());
  const json::Value version = CO_TRY(co_await session.client().get_raw("/version"));
  Session fixed = co_await with_fixed_address(session, *uid);
  co_return SourceCluster{std::move(fixed), *uid, text_at(version, "gitVersion")};
}

Task<Result<SourceObjects>> read_source(const Context* context, Session session,
                                        const protocol::Export* request) {
  context->progress("reading the objects of " + session.url);
  session.timeout = list_retry_timeout;
  SourceReader reader(session.client(Retry::until_timeout), *request);
  co_return co_await reader.read();
}

Task<migration::ClaimUsage> read_claim_usage(Session session, const SourceObjects* source) {
  migration::ClaimUsage usage;
  for (const json::Value& node : source->objects) {
    if (objects::kind_name(node) != "Node" || kube::condition_status(node, "Ready") != "True")
      continue;
    const auto summary = co_await session.client().get_raw(
        kube::path_of(resources::nodes, {}, kube::name_of(node), "proxy") + "/stats/summary");
    if (!summary) continue;
    for (const json::Value& pod : json::items_of(*summary, "pods")) {
      for (const json::Value& volume : json::items_of(pod, "volume")) {
        const auto claim = source->storage.claims.find(kube::make_key(
            text_at(volume, "pvcRef", "namespace"), text_at(volume, "pvcRef", "name")));
        if (claim == source->storage.claims.end()) continue;
        if (const auto bytes = used_bytes_of(volume, claim->second.capacity_bytes))
          usage[claim->first] = *bytes;
      }
    }
  }
  co_return usage;
}

}  // namespace tripod::operations::exporting
