// `tripod status` and `tripod certs check`: what the boards report, and what is wrong with it.

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/volume.h"
#include "firmware/health/thresholds.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/status/summary.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/pki/authority.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t warning_days = health::certificate_left_min.count();

/// Below 0 once that time has passed.
std::int64_t days_until(std::string_view time, WallTime now) {
  return std::chrono::floor<std::chrono::days>(parse_rfc3339(time).value_or(now) - now).count();
}

json::Array list_certificates(const Context& context, const Cluster& cluster) {
  json::Array all;
  const auto add = [&](std::string_view holder, std::string_view name, const std::string& end,
                       bool authority) {
    all.push_back(json::Object{{"holder", holder},
                               {"name", name},
                               {"notAfter", end},
                               {"authority", authority},
                               {"daysLeft", days_until(end, context.world.clock.wall_now())}});
  };
  if (const auto own = pki::describe(context.admin.client_certificate_data))
    add("kubeconfig", own->common_name, to_rfc3339(own->not_after), false);
  for (const Board& board : cluster.boards) {
    if (board.is_removed) continue;
    for (const protocol::CertificateStatus& each : board.status.certificates)
      add(board.label(), each.name, each.not_after, each.authority);
  }
  return all;
}

std::vector<std::string> status_row(const Board& board, WallTime now) {
  const protocol::Status& status = board.status;
  std::vector<std::string> row = {board.label(), board.address,
                                  std::string(json::as_string(json::write_fields(status.state)))};
  if (!board.answers()) return row;
  std::optional<std::int64_t> days;
  for (const protocol::CertificateStatus& each : status.certificates)
    days = std::min(days.value_or(INT64_MAX), days_until(each.not_after, now));
  row.insert(row.end(), {human_size(static_cast<std::int64_t>(status.disk.free_bytes)),
                         std::format("{:+} s", board.clock_offset_s),
                         status.celsius ? std::format("{:.1f} C", *status.celsius) : "",
                         days ? std::format("{} days", *days) : "", status.version, status.commit});
  if (!status.eeprom_date.empty()) row.push_back(status.eeprom_date);
  return row;
}

Table board_table(const Cluster& cluster, WallTime now) {
  Table table = {
      {"BOARD", "ADDRESS", "STATE", "DISK FREE", "CLOCK", "TEMP", "CERTS", "VERSION", "COMMIT"}};
  for (const Board& board : cluster.boards) table.push_back(status_row(board, now));
  if (std::ranges::any_of(table, [&](const auto& row) { return row.size() > table[0].size(); }))
    table[0].emplace_back("EEPROM");
  const auto is_member = [](const Board& board) { return board.role == BoardRole::member; };
  if (std::ranges::all_of(cluster.boards, is_member)) return table;
  for (std::size_t row = 0; row < table.size(); ++row)
    table[row].emplace(table[row].begin() + 1,
                       row == 0 ? "ROLE" : name_of_role(cluster.boards[row - 1].role));
  return table;
}

/// The endpoints of an etcd that does not run on boards, as each API server sees them.
Table endpoint_table(const Cluster& cluster) {
  Table table = {{"ETCD ENDPOINT", "SEEN FROM", "STATE", "MEMBER", "VERSION", "SIZE"}};
  for (const Board& board : cluster.boards) {
    if (!board.status.external_etcd) continue;
    for (const protocol::EndpointReport& each : board.status.external_etcd->endpoints) {
      const char* state = !each.failure.empty() ? "unreachable"
                          : !each.is_healthy()  ? "unhealthy"
                          : each.leads          ? "leader"
                                                : "follower";
      const auto alike = std::ranges::find_if(
          table, [&](const auto& row) { return row[0] == each.url && row[2] == state; });
      if (alike != table.end()) {
        (*alike)[1] += ", " + board.label();
      } else {
        table.push_back({each.url, board.label(), state, each.member_id, each.version,
                         each.failure.empty() ? human_size(each.size_bytes) : ""});
      }
    }
  }
  std::sort(table.begin() + 1, table.end());
  return table;
}

/// Empty if no board reports any.
std::string disk_writes_text(const Cluster& cluster) {
  constexpr std::size_t writers_max = 3;
  Table table = {{"DISK", "ON BOARD", "WRITES A DAY", "MEASURED FOR", "WRITTEN BY"}};
  for (const Board& board : cluster.boards) {
    for (const protocol::DiskWrites& disk : board.status.disk_writes) {
      std::vector<std::string> writers;
      for (const protocol::DiskWriter& writer : disk.writers) {
        const double percent = 100 * static_cast<double>(writer.bytes_per_day) /
                               static_cast<double>(std::max<std::uint64_t>(disk.bytes_per_day, 1));
        if (percent >= 1 && writers.size() < writers_max)
          writers.push_back(std::format("{} {:.0f} %", writer.name, percent));
      }
      const std::int64_t seconds = disk.measured_s;
      // A start writes far more than the same time later.
      table.push_back({disk.disk, board.label(),
                       disk.includes_start
                           ? "not known yet"
                           : human_size(static_cast<std::int64_t>(disk.bytes_per_day)),
                       seconds < 120    ? std::format("{} s", seconds)
                       : seconds < 7200 ? std::format("{} min", seconds / 60)
                                        : std::format("{} h", seconds / 3600),
                       join(writers, ", ")});
    }
  }
  return table.size() > 1 ? "\n" + format_table(table) : "";
}

Table claim_table(const health::Inventory& inventory) {
  Table table = {{"CLAIM", "ON BOARD", "DATA", "LAST GOOD BACKUP"}};
  for (const health::InventoryEntry& entry : inventory.entries) {
    const std::string backup = entry.last_good_backup();
    table.push_back({entry.claim.claim, join(entry.boards, ", "),
                     std::string(json::as_string(json::write_fields(entry.presence))),
                     !backup.empty()           ? backup
                     : entry.claim.is_excluded ? "not wanted"
                                               : "none known"});
  }
  return table;
}

/// A board notices the loss of the quorum only after one or two election timeouts.
constexpr std::chrono::seconds quorum_timeout{10};

bool is_quorum_doubtful(const Cluster& cluster) {
  const auto voters = std::ranges::count(cluster.members, false, &Member::learner);
  const auto silent = std::ranges::count_if(cluster.members, [&](const Member& member) {
    return !member.learner && !cluster.find(member.name);
  });
  return cluster.has_quorum() && silent > 0 && 2 * silent >= voters;
}

/// Boards of release 0.3.0 report neither Nodes nor keys, but their API tells an administrator.
Task<void> add_report_of_older_server(const Context* context, Board* board) {
  const auto session = api_of(*context, *board);
  if (board->status.has(protocol::Capability::server_reports) || !board->has_leader() ||
      board->host.contains('%') || !session)
    co_return;
  const std::string shared = board->member().virtual_ip;
  protocol::ServerReport& report = board->status.server.emplace();
  report.holds_virtual_ip = !board->prefix_of(shared.substr(0, shared.find('/'))).empty();
  kube::Client client = session->client();
  if (const auto found = co_await client.get_raw("/encryption/v1/unreadable"))
    json::read_fields(*found, report.unreadable);
  if (!board->leads()) co_return;
  if (const auto nodes = co_await summarize(*session, "nodes"))
    json::read_fields(nodes->at("items"), report.nodes);
}

}  // namespace

Command status(Context* context, protocol::ShowStatus) {
  Cluster cluster = CO_TRY(co_await observe_cluster(context));
  for (Wait wait(*context, quorum_timeout); is_quorum_doubtful(cluster);) {
    if (!CO_TRY(co_await wait.next())) break;
    if (auto later = co_await observe_cluster(context)) cluster = std::move(*later);
  }
  const std::string server_error = co_await probe_server(context, &cluster);
  for (Board& board : cluster.boards) co_await add_report_of_older_server(context, &board);
  co_await add_claim_folders(context, &cluster);
  const auto [problems, report, inventory] = status_report(*context, cluster, server_error);
  Output output{.json = report,
                .exit_code = std::ranges::any_of(problems, &health::Problem::is_error) ? 1 : 0};
  const std::string holder = text_at(report, "holder");
  output.text =
      format_table({{"API", context->admin.server + (holder.empty() ? "" : ", on " + holder)},
                    {"etcd leader", text_at(report, "leader")},
                    {"last backup", text_at(report, "lastBackup")}}) +
      "\n" + format_table(board_table(cluster, context->world.clock.wall_now()));
  if (cluster.has_foreign_etcd()) output.text += "\n" + format_table(endpoint_table(cluster));
  output.text += disk_writes_text(cluster);
  if (const Volumes volumes = parse_volumes(report); !volumes.empty())
    output.text += "\n" + format_table(volume_table(volumes));
  if (!inventory.entries.empty()) output.text += "\n" + format_table(claim_table(inventory));
  output.text += "\n" + text_at(report, "survival", "sentence") + "\n";
  output.text += health::to_text(problems);
  co_return output;
}

Command certs_check(Context* context, protocol::CheckCertificates) {
  CO_TRY(context->log_in());
  const Cluster cluster = co_await survey(context, Browse::if_missing);
  const json::Array certificates = list_certificates(*context, cluster);
  Table table = {{"HOLDER", "CERTIFICATE", "EXPIRES", "DAYS LEFT"}};
  std::string advice = cluster.all() ? "" : "Not all boards answer:" + cluster.unreachable + "\n";
  for (const json::Value& each : certificates) {
    const std::int64_t days = *json::get_int(each, "daysLeft");
    table.push_back({text_at(each, "holder"), text_at(each, "name"), text_at(each, "notAfter"),
                     days < 0 ? "expired" : std::to_string(days)});
    const char* command = json::get_bool(each, "authority") ? "rotate" : "renew";
    if (text_at(each, "name") == protocol::local_ca_name) command = "local-ca --replace";
    const auto line = text_at(each, "name") == protocol::foreign_etcd_client_name
                          ? std::string("Have etcd's CA issue a new apiserver.etcd-certfile.\n")
                          : std::format("Run `tripod certs {}`.\n", command);
    if (days < warning_days && !advice.contains(line)) advice += line;
  }
  co_return Output{format_table(table) + advice, json::Object{{"certificates", certificates}},
                   !advice.empty()};
}

}  // namespace tripod::operations
