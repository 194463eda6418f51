#include "firmware/operations/apps/snapshot_reader.h"

#include "firmware/admin/api/connection.h"
#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/backup/stored_backup.h"
#include "firmware/scheduler/configuration.h"
#include "platform/async/sync.h"
#include "platform/boards/replication/layout.h"

namespace tripod::operations {
namespace {

constexpr int snapshot_page_objects = 20;  // so many of the largest objects fit into one response

Task<Result<json::Value>> get_for_snapshot(Connection* api, std::string path,
                                           bool only_metadata = false) {
  http::RequestHead head = request_head("GET " + path);
  if (only_metadata)
    head.headers.add("accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1");
  const http::Response response =
      CO_TRY(co_await api->send(std::move(head), {}, std::chrono::seconds(20)));
  co_return document_of(response);
}

Task<Result<>> list_into_snapshot(Connection* api, apps::Snapshot* snapshot) {
  for (const kube::Resource& resource : apps::listed_resources()) {
    std::string token;
    do {
      auto page = co_await get_for_snapshot(
          api,
          std::format("{}?limit={}&continue={}", kube::path_of(resource, {}, {}, {}),
                      snapshot_page_objects, http::percent_encode(token)),
          apps::needs_only_names(resource));
      if (!page && page.error() == ErrorCode::not_found) break;  // its API group is turned off
      if (!page) co_return wrap("listing " + resource.group_resource(), page.error());
      for (json::Value& item : json::ensure_array(*page, {"items"}))
        snapshot->add(resource, std::move(item));
      token = text_at(*page, "metadata", "continue");
    } while (!token.empty());
  }
  const auto names = co_await get_for_snapshot(
      api, kube::path_of(kube::resources::config_maps, kube::local_hosts_namespace,
                         kube::local_hosts_name, {}));
  if (names) snapshot->local_hosts = kube::LocalHostTable::from_config_map(*names);
  co_return Result<>{};
}

/// Any member may come to lead. `tripod status` warns if their settings differ.
Task<Result<>> read_members_settings(Context* context, const Cluster* cluster,
                                     apps::Snapshot* snapshot) {
  std::map<node::Role, std::vector<std::string>> holders;
  for (const Board& board : cluster->boards) {
    if (!board.is_ready() || board.is_removed || board.role != BoardRole::member) continue;
    const Profile profile = CO_TRY(co_await async::with_timeout(
        context->world.clock, status_timeout, fetch_profile(context, board)));
    const node::Config config = CO_TRY(profile.config());
    for (const node::Role role : {node::Role::controller_manager, node::Role::scheduler}) {
      if (config.has(role)) holders[role].push_back(board.name);
    }
    snapshot->default_toleration_seconds =
        config.apiserver.options.admission.tolerations.unreachable_seconds;
    if (config.has(node::Role::scheduler) && !config.scheduler_file.empty() &&
        snapshot->scheduler.profiles.empty())
      CO_TRY(scheduler::read_configuration(profile.text_of(config.scheduler_file),
                                           snapshot->scheduler));
  }
  for (const auto& [role, names] : holders) {
    if (names.size() == 1) snapshot->indispensable_boards.insert(names[0]);
  }
  co_return Result<>{};
}

/// Less the metadata that a copy of every volume would take.
std::int64_t room_for_copies(const Board& board) {
  namespace replication = boards::replication;
  const protocol::DiskStatus& disk = board.status.disk;
  const std::int64_t volumes =
      board.status.etcd ? std::ssize(json::items_of(board.status.etcd->volumes)) : 0;
  return static_cast<std::int64_t>(
             replication::room_for_copies(disk.total_bytes, disk.free_bytes)) -
         volumes * replication::metadata_bytes;
}

/// A backup file may have a folder or URL before its name, and an extension after it.
std::string time_in_backup_name(std::string_view name) {
  name.remove_prefix(name.rfind('/') + 1);
  return parse_backup_name(name.substr(0, name.find('.'))).value_or(StoredBackup()).time;
}

}  // namespace

Task<Result<apps::Snapshot>> read_app_snapshot(Context* context, const Cluster* cluster) {
  const Session session = CO_TRY(explain({.reason = "No board is ready."}, cluster->api(*context)));
  apps::Snapshot snapshot;
  snapshot.facts = facts_of(*cluster);
  snapshot.now = context->world.clock.wall_now();
  snapshot.time_of_backup = time_in_backup_name;
  for (const Board& board : cluster->boards)
    snapshot.spare_bytes[board.name] = room_for_copies(board);
  CO_TRY(co_await read_members_settings(context, cluster, &snapshot));
  Connection api(session);
  const Result<> listed = co_await list_into_snapshot(&api, &snapshot);
  co_await api.close();
  CO_TRY(listed);
  co_return snapshot;
}

}  // namespace tripod::operations
