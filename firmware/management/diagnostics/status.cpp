#include "firmware/management/diagnostics/status.h"

#include "firmware/management/backups/claim_folders.h"
#include "firmware/management/changes/journal.h"
#include "firmware/management/commit.h"
#include "firmware/management/healing/second_copies.h"
#include "firmware/management/profile.h"
#include "firmware/management/protocol.h"
#include "firmware/node/damage/damage_record.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/http/network_transport.h"

namespace tripod::management {
namespace {

constexpr std::size_t member_bytes_max = 512 << 10;  // lists up to 200 volumes

/// Data whose record cannot be read count as data without a claim.
void add_replaced_data(protocol::Status& status, os::Storage& storage, const Layout& layout) {
  const std::string folder = layout.data_dir + protocol::replaced_data_folder;
  for (const std::string& name : os::empty_on_error(storage.list(folder))) {
    protocol::ReplacedData data;
    json::read_fields(read_record(storage, std::format("{}/{}", folder, name)), data);
    if (name == data.id + ".json" && !data.is_download && storage.exists(data.path))
      status.disk.replaced.push_back(std::move(data));
  }
}

void add_records(protocol::Status& status, os::Storage& storage, const Layout& layout) {
  // A folder that cannot be listed may hold any. The files are copies of known volumes, which
  // report them.
  const auto orphans = os::empty_if_missing(storage.list(layout.data_dir + "/replicated-orphans"));
  for (const std::string& name : orphans.value_or(std::vector<std::string>{""})) {
    if (!name.ends_with(".img"))
      status.disk.orphaned_copies.push_back("replicated-orphans/" + name);
  }
  add_replaced_data(status, storage, layout);
  status.stalls = protocol::StallRecord::read(storage, layout.data_dir);
  status.damage = node::read_damage(storage, layout.data_dir);
}

/// Returns the server's local address, if the settings are known.
std::optional<os::Address> add_settings(protocol::Status& status, os::Storage& storage,
                                        const Layout& layout, const ProfileSummary& summary) {
  const json::Value change = Journal(storage, layout).last_outcome();
  if (!change.is_null()) status.last_change.failure = "its outcome was not recorded";
  json::read_fields(change, status.last_change);
  const json::Value backup = read_record(storage, layout.state("last-backup.json"));
  const json::Value scheduled = read_record(storage, layout.state("last-scheduled-backup.json"));
  json::read_fields(backup, status.last_backup);
  if (scheduled != backup) json::read_fields(scheduled, status.last_scheduled_backup);
  status.settings_problem = summary.settings_problem;
  const std::optional<node::Config>& config = summary.config;
  if (!config) return std::nullopt;
  status.name = config->name;
  status.role = config->board_role();
  status.address = config->address();
  status.api_port = config->apiserver.options.secure_port;
  status.initial_cluster = config->etcd.options.initial_cluster;
  status.forced = config->etcd.options.force_new_cluster;
  status.recovering = status.forced && summary.profile.is_recovering();
  status.joins = config->joins();
  status.certificates = summary.certificates;
  status.local_ca = summary.local_ca;
  status.is_rotating = summary.is_rotating;
  status.backup_scope = backup_scope_of(*config);
  if (status.backup_scope) status.backup_interval_s = config->backup.interval.count();
  status.shared_settings = summary.shared_settings;
  status.load_balancer_pool = config->controller_manager.load_balancer_pool;
  status.disk.eviction_bytes = node::disk_eviction_bytes(*config, status.disk.total_bytes);
  return config->metrics.listen;
}

/// The board keeps the id for the times when its server does not run, until it is blank again.
std::string sync_cluster_id(const protocol::Status& status, os::Storage& storage,
                            const Layout& layout) {
  const std::string file = layout.state("cluster-id");
  if (const protocol::MemberReport* store = status.store(); store && !store->cluster_id.empty()) {
    // The disk may be full.
    std::ignore = write_copied_file(storage, layout, file, store->cluster_id);
    return store->cluster_id;
  }
  if (status.name.empty() && status.settings_problem.empty())
    std::ignore = storage.remove_file(file);
  return storage.read_file(file, 64).value_or("");
}

Task<json::Value> fetch_json(os::Clock* clock, http::Transport* server, http::RequestHead head,
                             Bytes body = {}) {
  const auto answer = co_await async::with_timeout(
      *clock, std::chrono::seconds(3),
      http::fetch(*server, std::move(head), std::move(body), member_bytes_max));
  co_return json::parse(answer ? answer->body : "").value_or(json::Value());
}

Task<void> add_server_reports(os::World world, os::Address address, protocol::Status* status) {
  http::NetworkTransport server(world.executor, world.clock, world.network,
                                {.host = address.ip, .port = address.port});
  json::read_fields(
      co_await fetch_json(&world.clock, &server, {"GET", "/member"}),
      status->role == node::BoardRole::apiserver ? status->external_etcd : status->etcd);
  json::read_fields(co_await fetch_json(&world.clock, &server, {"GET", "/facts"}), status->server);
  co_await server.drain();
}

protocol::ServerState state_of(const HostFacts& facts) {
  using enum protocol::ServerState;
  if (facts.server_pid == 0) return stopped;
  if (facts.heartbeat.health == boards::Health::starting) return starting;
  return facts.heartbeat.health == boards::Health::ready ? ready : not_ready;
}

}  // namespace

Task<json::Value> ask_server(os::World world, os::Address address, http::RequestHead head,
                             Bytes body) {
  http::NetworkTransport server(world.executor, world.clock, world.network,
                                {.host = address.ip, .port = address.port});
  json::Value answer = co_await fetch_json(&world.clock, &server, std::move(head), std::move(body));
  co_await server.drain();
  co_return answer;
}

Task<protocol::Status> read_status(os::World world, const OperatingSystem* system, Layout layout,
                                   HostFacts facts, ProfileCache* cache) {
  protocol::Status status{.role = node::BoardRole::member,
                          .hostname = world.board.hostname(),
                          .version = facts.version,
                          .commit = std::string(source_commit()),
                          .model = facts.model,
                          .shared_machine = facts.shared_machine,
                          .state = state_of(facts),
                          .detail = to_utf8(facts.heartbeat.text),
                          .problem = to_utf8(facts.problem),
                          .restarts = facts.restarts,
                          .last_end = to_utf8(facts.last_end),
                          .last_exit = facts.last_exit,
                          .update_rollback = to_utf8(facts.update_rollback),
                          .eeprom_date = facts.eeprom_date,
                          .unapplied_settings = to_utf8(join(facts.unapplied_settings, "; "))};
  const auto server = co_await async::run_on(world.storage_lane, [&] {
    system->add_statistics(status, layout, facts.server_pid);
    add_records(status, world.storage, layout);
    return add_settings(status, world.storage, layout, cache->read(world.storage, layout));
  });
  status.network.ntp_servers = join(facts.dhcp_time_servers, ", ");
  status.network.fallback_ntp_servers = join(facts.fallback_time_servers, ", ");
  status.network.search_domains = join(facts.search_domains, ", ");
  status.network.mtu = facts.mtu;
  status.capabilities = protocol::capabilities_up_to();
  status.is_update_on_trial = facts.update_on_trial;
  status.faults = protocol::report_faults(world.log.faults());
  if (server && facts.server_pid != 0) co_await add_server_reports(world, *server, &status);
  status.cluster_id = co_await async::run_on(
      world.storage_lane, [&] { return sync_cluster_id(status, world.storage, layout); });
  if (status.role == node::BoardRole::worker) status.etcd.reset();
  status.time = to_rfc3339_micro(world.clock.wall_now());
  co_return status;
}

}  // namespace tripod::management
