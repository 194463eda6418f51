#include "tests/unit/firmware/health/examples.h"

#include <cstring>
#include <format>

namespace tripod::health {
namespace {

constexpr std::string_view full_volume = R"([{"name": "pvc-1", "claim": "shop/db",
    "warnings": [{"reason": "VolumeFull", "message": "it is full", "fix": "delete files"}]}])";

struct Example {
  ClusterFacts facts = healthy_cluster();
  protocol::MemberReport& etcd = *facts.boards[0].status.etcd;
  protocol::ServerReport& leader = *facts.boards[0].status.server;
  protocol::Status& status = facts.boards[1].status;
  BoardFacts& worker = facts.boards[3];
  protocol::ClaimFolder& folder = worker.folders.directories[0].folders[0];
  protocol::ClaimBackup& saved = status.last_backup->claims[0];
  std::string now = to_rfc3339(example_time);
  std::string soon = to_rfc3339(example_time + std::chrono::days(29));

  void spoil(CheckId id, const std::string& name);
  void spoil_keys(CheckId id, const std::string& name);
  void spoil_release(CheckId id);
  void spoil_claim(CheckId id);
  void spoil_app(CheckId id);
  void spoil_backup(CheckId id);
  void add_api_server(CheckId id);
};

void Example::spoil_release(CheckId id) {
  status.release = {
      .built = to_rfc3339(example_time - std::chrono::days(id == CheckId::build_old ? 183 : 182)),
      .offered = {"https://example.org/tripod", "key", 7, "0.5.0", 1},
      .is_newer_offered = id == CheckId::update_available,
      .checked = now,
      .failure = id == CheckId::channel_unusable ? "it expired" : ""};
}

/// The worker becomes an API server that uses the members as its external etcd.
void Example::add_api_server(CheckId id) {
  worker.role = protocol::BoardRole::apiserver;
  worker.status.shared_settings = status.shared_settings;
  protocol::MemberReport& view = worker.status.external_etcd.emplace();
  for (const char* name : {"board-1", "board-2", "board-3"}) {
    protocol::PeerReport& member = etcd.members.emplace_back();
    member.name = name;
    member.connected = true;
    member.id = member.name;
    member.client_url = "https://" + member.name + ":2379";
    view.endpoints.push_back(
        {.url = member.client_url, .member_id = member.id, .has_leader = true});
  }
  if (id == CheckId::etcd_servers_outdated) view.endpoints.pop_back();
  if (id == CheckId::etcd_endpoint_down) view.endpoints[0].failure = "timed out";
}

void Example::spoil_claim(CheckId id) {
  using enum CheckId;
  if (id == claim_folder_missing) worker.folders.directories[0].folders.clear();
  if (id == claim_folder_foreign) folder.origin = {.version = {"b"}, .cluster_id = "copy"};
  if (id == claim_emptied) saved.outcome = protocol::ClaimBackup::Outcome::emptied;
  if (id == claim_not_consistent) saved.outcome = protocol::ClaimBackup::Outcome::inconsistent;
  if (id == claim_annotation_invalid) leader.claims->invalid_annotations = {"it is wrong"};
  if (id == claim_not_replicated) leader.claims->class_changes = {{"a/b", false, "no room"}};
}

void Example::spoil_backup(CheckId id) {
  if (id == CheckId::backup_old) status.last_backup->time = "2020-01-01T00:00:00Z";
  if (id == CheckId::backup_failed) status.backup_failure = "403";
  if (id == CheckId::backup_incomplete) status.last_backup->missing = "shop/db";
  if (id == CheckId::backup_warning) status.last_backup->warning = "old ones stay";
}

void Example::spoil_app(CheckId id) {
  if (id == CheckId::circular_dependency) {
    leader.apps->servers = {{protocol::HostedServer::Use::alerts, "push.lan", "a/Deployment/ntfy"}};
    return;
  }
  leader.apps->troubled = {{.id = "shop/Deployment/web",
                            .trouble = protocol::AppTrouble::crashing,
                            .cause = "the reason",
                            .ready = id == CheckId::app_degraded ? 1 : 0,
                            .wanted = id == CheckId::job_failing ? 0 : 2,
                            .is_lasting = true}};
}

void Example::spoil_keys(CheckId id, const std::string& name) {
  if (id == CheckId::authority_ends) {
    status.certificates.push_back({"ca", true, soon});
  } else if (id == CheckId::certificate_ends) {
    status.certificates.push_back({"board", false, soon});
  } else if (id == CheckId::kubeconfig_ends) {
    facts.kubeconfig->certificate = {"ada", false, soon};
  } else if (id == CheckId::local_ca_missing) {
    status.local_ca = {.is_needed = true};
  } else {
    status.faults.push_back({name, "", "the reason"});
  }
}

// clang-format off
/// The compiler refuses a check without a case.
void Example::spoil(CheckId id, const std::string& name) {
  using enum CheckId;
  switch (id) {
    case no_quorum: facts.has_quorum = false; break;
    case two_members: facts.voters.pop_back(); break;
    case only_witness_left: facts.voters = {protocol::BoardRole::witness}; break;
    case etcd_endpoint_down: case etcd_servers_outdated: add_api_server(id); break;
    case builds_differ: status.version = "0.5.0"; break;
    case build_old: case update_available: case channel_unusable: spoil_release(id); break;
    case settings_differ: status.shared_settings->push_back({"backup.target", "1"}); break;
    case data_damaged: etcd.alarm_details = {.corrupt_members = {"board-2"}}; break;
    case database_full: etcd.alarm_details = {.over_quota = true, .size_bytes = 9}; break;
    case database_nearly_full: etcd.size_bytes = 950; break;
    case address_without_holder: leader.holds_virtual_ip = false; break;
    case pool_outside_network: status.load_balancer_pool = {"10.9.0.1-10.9.0.9"}; break;
    case node_not_ready: leader.nodes->push_back({"attic"}); break;
    case node_cordoned: leader.nodes->push_back({"board-2", true, true, true}); break;
    case authority_ends: case certificate_ends: case kubeconfig_ends: case local_ca_missing:
    case console_certificate_not_renewed: case local_certificates_fail: spoil_keys(id, name); break;
    case rotation_unfinished: status.is_rotating = true; break;
    case console_passwords_differ: status.console->password_id = "other"; break;
    case facts_missing: status.server.reset(); break;
    case alerts_undelivered: status.alerts->failure = "403"; break;
    case heartbeat_undelivered: status.alerts->heartbeat_failure = "404"; break;
    case kubeconfig_server_down: facts.kubeconfig->server_error = "refused"; break;
    case board_gone: worker.status = {}; break;
    case worker_stranded: worker = {.name = "board-4", .absence = Absence::stranded_worker}; break;
    case settings_invalid: status.settings_problem = "unknown key"; break;
    case board_cannot_start: status.problem = "no data disk"; break;
    case board_removed: worker.is_removed = true; break;
    case server_down: status.state = protocol::ServerState::stopped; break;
    case server_restarted: status.last_end = "signal 9"; break;
    case address_unreachable: worker.detour = "fe80::1%eth0"; break;
    case change_unfinished: status.change = protocol::ChangePhase::trial; break;
    case recovery_unfinished: status.recovering = true; break;
    case keys_missing: status.server->unreadable = {2, "/registry/secrets/a/b"}; break;
    case disk_nearly_full: worker.status.disk.free_bytes = 2ULL << 30; break;
    case disk_not_flushed: status.disk.unflushed_usb_device = "1234:5678"; break;
    case data_without_claim: status.disk.orphaned_copies = {"replicated-orphans/pvc-1"}; break;
    case hardware_problem: worker.status.hardware_problem = "85 C"; break;
    case clock_off: worker.clock_offset_s = -6; break;
    case update_undone: status.update_rollback = "0.5.0: it hung"; break;
    case transmitter_stalled: status.stalls.last_time = now; break;
    case damage_open: status.damage.incidents.push_back({"etcd log"}); break;
    case damage_healed: status.damage.incidents.push_back({.healed_time = now}); break;
    case damage_repeated: status.damage.occasions = {now, now, now}; break;
    case settings_not_applied: status.unapplied_settings = "[board] vlans"; break;
    case console_down: status.console->problem = "address in use"; break;
    case app_down: case app_degraded: case job_failing: spoil_app(id); break;
    case no_backup: status.last_backup.reset(); break;
    case backup_skips_claims: leader.claims->claims.push_back({"shop/nfs"}); break;
    case backup_old: case backup_failed: case backup_incomplete: case backup_warning:
      spoil_backup(id); break;
    case claim_folder_missing: case claim_folder_foreign: case claim_annotation_invalid:
    case claim_emptied: case claim_not_consistent: case claim_not_replicated:
      spoil_claim(id); break;
    case circular_dependency: spoil_app(id); break;
    case volume_degraded: case volume_unavailable: case volume_lost: case volume_damaged:
    case volume_recovering: set_volume(facts, name.substr(std::strlen("Volume")).c_str()); break;
    case volume_warning: etcd.volumes = *json::parse(full_volume); break;
    case audit_events_lost: case balancer_without_backends: case certificates_not_loaded:
    case different_histories: case etcd_upkeep_fails: case file_system_errors: case ca_unusable:
    case garbage_not_collected: case images_not_prefetched: case issuer_unusable:
    case local_name_conflict: case local_name_not_served: case ingress_not_serving:
    case no_watchdog: case object_quarantined: case objects_undecodable: case pod_network_fails:
    case pods_cannot_run: case static_pod_invalid: case no_time_server: case webhook_skipped:
    case common_name_accepted: case monitor_not_running: case mount_not_answering:
    case plugin_not_registered: status.server->faults.push_back({name, "", "the reason"});
  }
}
// clang-format on

}  // namespace

ClusterFacts healthy_cluster() {
  ClusterFacts facts{.has_quorum = true, .kubeconfig = KubeconfigFacts()};
  facts.voters.resize(3);
  for (int number = 1; number <= 4; ++number) {
    protocol::Status status{
        .version = "0.4.0", .model = "raspberry-pi-4", .state = protocol::ServerState::ready};
    status.network.addresses = {std::format("10.0.0.{}/24", number)};
    status.disk = {.total_bytes = 16ULL << 30, .free_bytes = 8ULL << 30};
    status.console.emplace();
    status.shared_settings.emplace();
    status.server.emplace();
    status.alerts = {.has_webhook = true, .has_heartbeat = true};
    facts.boards.push_back({.name = std::format("board-{}", number), .status = status});
  }
  facts.boards[0].status.etcd = {.has_leader = true,
                                 .leads = true,
                                 .quota_bytes = 1000,
                                 .virtual_ip = "10.0.0.10/24",
                                 .volumes = json::Array()};
  facts.boards[0].status.server->holds_virtual_ip = true;
  facts.boards[0].status.server->nodes.emplace();
  facts.boards[0].status.server->apps.emplace();
  facts.boards[1].status.last_backup = {.time = to_rfc3339(example_time)};
  facts.boards[3].role = protocol::BoardRole::worker;
  for (BoardFacts& board : facts.boards) board.folders = {"/data", {{"/data/volumes"}}};
  const std::string path = "/data/volumes/wiki/data/pvc-2";
  facts.boards[0].status.server->claims.emplace().claims.push_back(
      {"wiki/data", "pvc-2", protocol::Claim::Kind::local, "board-4", path});
  facts.boards[1].status.backup_interval_s = 86400;
  facts.boards[1].status.backup_scope = protocol::BackupScope::local_and_replicated;
  facts.boards[1].status.last_backup->claims.push_back(
      {"wiki/data", "pvc-2", protocol::ClaimBackup::Outcome::saved, "", "first", "a"});
  facts.boards[3].folders.directories[0].folders.push_back({path, false, {{"a", 1}}});
  return facts;
}

ClusterFacts example_of(CheckId id) {
  Example example;
  example.spoil(id, std::string(check_of(id).name));
  return example.facts;
}

void set_volume(ClusterFacts& facts, const char* state, const char* primary, const char* replica) {
  const json::Array copies{json::Object{{"board", primary}, {"role", "primary"}, {"current", true}},
                           json::Object{{"board", replica}, {"role", "replica"}}};
  json::Array volumes;
  volumes.push_back(json::Object{{"claim", "shop/db"}, {"state", state}, {"copies", copies}});
  facts.boards[0].status.etcd->volumes = std::move(volumes);
}

}  // namespace tripod::health
