#include "firmware/operations/apps/snapshot_reader.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/backup/stored_backup.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/kube/client/pager.h"
#include "firmware/scheduler/configuration.h"
#include "platform/async/sync.h"
#include "platform/boards/replication/layout.h"

namespace tripod::operations {
namespace {

constexpr int snapshot_page_objects = 20;
constexpr std::size_t environment_sources_max = 200;

Task<Result<>> list_into_snapshot(kube::Client client, apps::Snapshot* snapshot) {
  for (const kube::Resource& resource : apps::listed_resources()) {
    kube::ListOptions options;
    options.limit = snapshot_page_objects;
    options.metadata_only = apps::needs_only_names(resource);
    kube::Pager pager(client, resource, "", options);
    auto has_page = co_await pager.next();
    for (; has_page.value_or(false); has_page = co_await pager.next()) {
      for (json::Value& item : pager.items()) snapshot->add(resource, std::move(item));
    }
    // Its API group may be turned off.
    if (!has_page && !has_page.error().is_not_found())
      co_return wrap("listing " + resource.group_resource(), Error(has_page.error()));
  }
  const auto names =
      co_await client.get(resources::config_maps, std::string(kube::local_hosts_namespace),
                          std::string(kube::local_hosts_name));
  if (names) snapshot->local_hosts = kube::LocalHostTable::from_config_map(*names);
  co_return Result<>{};
}

/// Their values may name the Services that an application needs.
Task<Result<>> read_environment_sources(kube::Client client, apps::Snapshot* snapshot) {
  std::map<std::string, std::pair<std::string, apps::EnvironmentSource>> wanted;
  for (const std::string& key : (*snapshot)[resources::pods].keys()) {
    const std::string name_space(kube::split_key(key).first);
    for (const apps::EnvironmentSource& source :
         apps::environment_sources(*(*snapshot)[resources::pods].get(key))) {
      if (wanted.size() < environment_sources_max &&
          snapshot->find(source.resource, name_space, source.name))
        wanted.try_emplace(kube::path_of(source.resource, name_space, source.name, ""), name_space,
                           source);
    }
  }
  for (const auto& [path, each] : wanted) {
    const auto& [name_space, source] = each;
    json::Value object =
        CO_TRY(co_await find_object(client, source.resource, name_space, source.name));
    if (!object.is_null()) snapshot->add(source.resource, std::move(object));
  }
  co_return Result<>{};
}

/// Any member may come to lead. `tripod status` warns if their settings differ.
Task<Result<>> read_members_settings(Context* context, const Cluster* cluster,
                                     apps::Snapshot* snapshot) {
  std::map<node::Role, std::vector<std::string>> holders;
  for (const Board& board : cluster->boards) {
    if (!board.is_ready() || board.is_removed || !protocol::serves_api(board.role)) continue;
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
std::int64_t room_for_more_copies(const Board& board) {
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
  const Session session = CO_TRY(cluster->api(*context));
  apps::Snapshot snapshot;
  snapshot.facts = facts_of(*cluster);
  snapshot.now = context->world.clock.wall_now();
  snapshot.time_of_backup = time_in_backup_name;
  for (const Board& board : cluster->boards)
    snapshot.spare_bytes[board.name] = room_for_more_copies(board);
  CO_TRY(co_await read_members_settings(context, cluster, &snapshot));
  CO_TRY(co_await list_into_snapshot(session.client(), &snapshot));
  CO_TRY(co_await read_environment_sources(session.client(), &snapshot));
  snapshot.pod_files = co_await read_pod_files(context, cluster);
  co_return snapshot;
}

}  // namespace tripod::operations
