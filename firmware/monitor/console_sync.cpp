#include "firmware/monitor/console_sync.h"

#include <algorithm>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/management/console/local_ca.h"
#include "firmware/protocol/faults.h"

namespace tripod::operations {
namespace {

/// An operation expects the files that it has read, and its page the certificate that it knows.
bool takes_part_in_operation(const Board& board) {
  return !board.is_worker() &&
         (board.status.is_locked || board.status.change != ChangePhase::none ||
          (board.status.console && board.status.console->job_is_running));
}

}  // namespace

management::ConsoleFacts console_facts_of(const Cluster& cluster) {
  management::ConsoleFacts facts;
  if (cluster.has_quorum()) {
    const NameSet ips = virtual_ips_of(cluster);
    facts.virtual_ips.emplace(ips.begin(), ips.end());
  }
  for (const Board& board : updatable_consoles(cluster))
    facts.consoles.push_back(*board.status.console);
  return facts;
}

Task<void> ConsoleSync::on_survey(const Context* context, const Cluster* cluster,
                                  std::string own_name) {
  const Logger log(context->world.log, "console");
  if (std::ranges::none_of(cluster->boards, takes_part_in_operation)) {
    // The problem LocalCaMissing lasts for as long as this fails.
    const Result<> sent =
        co_await async::with_timeout(context->world.clock, 2 * status_timeout,
                                     sync_local_ca(*context, cluster, layout_, own_name));
    if (!sent)
      log.warn("the local CA is not passed on yet", LogField("error", sent.error().message));
  }
  const Result<> synced = co_await sync_consoles(context, cluster, std::move(own_name));
  if (!synced)
    log.warn("its certificate is not renewed yet", LogField("error", synced.error().message));
  log.set_fault(protocol::faults::console_certificate, synced ? "" : synced.error().message);
}

Task<Result<>> ConsoleSync::sync_consoles(const Context* context, const Cluster* cluster,
                                          std::string own_name) {
  const std::vector<Board> boards = updatable_consoles(*cluster);
  if (boards.empty() || boards.front().name != own_name ||
      std::ranges::any_of(cluster->boards, takes_part_in_operation))
    co_return Result<>{};
  const protocol::ConsoleStatus& own = *boards.front().status.console;
  const auto all_share = [&](auto field) {
    return std::ranges::all_of(
        boards, [&](const Board& board) { return (*board.status.console).*field == own.*field; });
  };
  // A board that has missed a new password must not bring its older key back.
  if (!all_share(&protocol::ConsoleStatus::password_id)) co_return Result<>{};
  const bool boards_agree = all_share(&protocol::ConsoleStatus::certificate_id);
  // A check verifies a signature, which is too much for every round.
  const WallTime hour = std::chrono::floor<std::chrono::hours>(context->world.clock.wall_now());
  std::string inputs = to_rfc3339(hour) + own.certificate_id + cluster->virtual_ip +
                       context->admin.certificate_authority_data;
  if (const auto& local = boards.front().status.local_ca) inputs += local->id;
  if (boards_agree && inputs == checked_) co_return Result<>{};
  CO_TRY(co_await async::with_timeout(context->world.clock, 2 * status_timeout,
                                      check_certificate(*context, cluster, boards_agree)));
  checked_ = std::move(inputs);
  co_return Result<>{};
}

Task<Result<>> ConsoleSync::check_certificate(Context context, const Cluster* cluster,
                                              bool boards_agree) {
  const Profile profile = co_await async::run_on(context.world.storage_lane, [&] {
    return management::read_profile(context.world.storage, layout_);
  });
  const auto credentials = console_credentials_in(profile);
  if (!credentials) co_return Result<>{};
  NameSet names = console_names(profile);
  names.merge(virtual_ips_of(*cluster));
  const std::string local =
      credentials->uses_local_ca() ? management::local_ca_in(profile).certificate_pem : "";
  if (boards_agree &&
      !are_console_certificates_due(*credentials, context.admin.certificate_authority_data, local,
                                    names, context.world.clock.wall_now()))
    co_return Result<>{};
  // The monitor's certificate, and so its connections, may only read the status.
  context.pool = nullptr;
  const Authorities authorities = CO_TRY(Authorities::of(context.world, profile));
  CO_TRY(log_in_as(context, authorities, "https://unused", "console"));
  co_return co_await renew_console_certificate(&context, cluster);
}

}  // namespace tripod::operations
