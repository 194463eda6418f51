#include "firmware/admin/consoles/local_ca.h"

#include <algorithm>

#include "firmware/admin/changes/authorities.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/management/console/local_ca.h"
#include "platform/async/sync.h"

namespace tripod::operations {
namespace {

bool holds_local_ca(const Board& board) {
  return !board.is_removed && board.status.local_ca && board.status.local_ca->is_holder();
}

bool needs_local_ca(const Profile& profile) {
  const auto config = profile.config();
  return config && !config->is_worker() && config->controller_manager.ingress.has_local_names;
}

/// A second CA would replace the one that browsers have imported.
Result<> check_never_had_local_ca(const Cluster& cluster) {
  if (consoles_use_local_ca(cluster))
    return refuse({.remedies = {remedy::repair_local_ca()}}, "the local CA is missing");
  for (const Board& board : cluster.boards) {
    if (board.answers() || board.is_worker() || board.is_removed) continue;
    return refuse({.remedies = {remedy::advice("start it"),
                                remedy::repair_local_ca().after("if it is lost")}},
                  "{} does not answer, and may have the local CA", board.label());
  }
  return {};
}

}  // namespace

Task<Result<LocalCa>> fetch_local_ca(Context* context, const Cluster* cluster) {
  std::set<std::string> known_ids = {""};
  std::vector<pki::KeyPair> pairs;
  for (const Board& board : cluster->boards) {
    if (board.is_removed || board.is_worker() || !board.answers()) continue;
    // A board of release 0.3.0 may have the files without knowing them.
    if (board.status.local_ca && known_ids.contains(board.status.local_ca->id)) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    pairs.push_back(management::local_ca_in(profile));
    known_ids.insert(management::local_ca_id(pairs.back()));
  }
  co_return pki::newest_local_authority(std::move(pairs), context->world.entropy);
}

LocalCa local_ca_at_home(const Context& context) {
  if (!local_authorities(context)) return std::nullopt;
  return pki::newest_local_authority(
      {pki::read_local_authority(context.world.storage, context.home() + "/pki")},
      context.world.entropy);
}

LocalCa newer_local_ca_at_home(const Context& context, const LocalCa& other) {
  LocalCa kept = local_ca_at_home(context);
  if (!kept || !other) return kept;
  kept = pki::newest_local_authority({other->pair(), kept->pair()}, context.world.entropy);
  return kept->pair() == other->pair() ? LocalCa() : kept;
}

Result<pki::Authority> make_local_ca(const Context& context, const LocalCa& replaced) {
  // No clock that the cluster works with is before the start of its CA.
  const WallTime begin = TRY(pki::describe(context.admin.certificate_authority_data)).not_before;
  return pki::create_local_authority(begin, context.world.clock.wall_now(), context.world.entropy,
                                     replaced ? replaced->pair().certificate_pem : "");
}

Result<> write_local_ca(os::World world, const std::string& prefix, const pki::Authority& local) {
  TRY(management::write_private(world.storage, prefix + pki::local_key_file, local.pair().key_pem));
  return management::write_private(world.storage, prefix + pki::local_certificate_file,
                                   local.pair().certificate_pem);
}

Result<> keep_local_ca_at_home(const Context& context, const pki::Authority& local) {
  if (!local_authorities(context)) return {};
  const std::string folder = context.home() + "/pki/";
  os::Storage& storage = context.world.storage;
  TRY(management::back_up(storage, folder + pki::local_key_file, local.pair().key_pem));
  TRY(management::back_up(storage, folder + pki::local_certificate_file,
                          local.pair().certificate_pem));
  return write_local_ca(context.world, folder, local);
}

Task<Result<>> send_local_ca(Context* context, const Cluster* cluster, pki::Authority local) {
  const pki::KeyPair& pair = local.pair();
  const json::Value body =
      json::Object{{"certificate", pair.certificate_pem}, {"key", pair.key_pem}};
  Result<> outcome;
  for (const Board& board : cluster->boards) {
    if (!holds_local_ca(board) || board.status.local_ca->id == management::local_ca_id(pair))
      continue;
    CHECK(!board.has_node_certificate);
    const auto reply = co_await call(context, board, "POST /v1/local-ca", body, status_timeout);
    if (!reply && outcome) outcome = std::unexpected(reply.error());
  }
  co_return outcome;
}

Task<Result<>> provide_local_ca(Context* context, const std::vector<Change>* changes) {
  std::set<std::string> boards;
  for (const Change& change : *changes) {
    if (needs_local_ca(change.next) && !needs_local_ca(change.base))
      boards.insert(change.board.name);
  }
  if (boards.empty()) co_return Result<>{};
  Cluster cluster = CO_TRY(co_await find_cluster(context));
  for (Board& board : cluster.boards) {
    if (board.status.local_ca && boards.contains(board.name))
      board.status.local_ca->is_needed = true;
  }
  LocalCa local = CO_TRY(co_await fetch_local_ca(context, &cluster));
  if (!local) local = local_ca_at_home(*context);
  if (!local) {
    CO_TRY(check_never_had_local_ca(cluster));
    local = CO_TRY(make_local_ca(*context, std::nullopt));
    context->warn("the cluster gets a local CA, which earlier backups and recovery kits lack",
                  {.remedies = {remedy::back_up_to_file()}});
  }
  CO_TRY(keep_local_ca_at_home(*context, *local));
  co_return co_await send_local_ca(context, &cluster, *local);
}

Result<> restore_local_ca(const Context& context, std::span<Profile> profiles, bool must_exist) {
  std::vector<pki::KeyPair> pairs;
  std::ranges::transform(profiles, std::back_inserter(pairs), management::local_ca_in);
  LocalCa local = pki::newest_local_authority(std::move(pairs), context.world.entropy);
  if (LocalCa kept = newer_local_ca_at_home(context, local)) {
    if (local)
      context.warn("the folder's local CA is newer than the backup's, and takes its place");
    local = std::move(kept);
  }
  if (!local && must_exist) local = TRY(make_local_ca(context, std::nullopt));
  if (!local) return {};
  for (Profile& profile : profiles) {
    const auto status = management::local_ca_status(profile, TRY(profile.config()));
    if (status && (status->is_holder() || must_exist))
      management::set_local_ca(profile, local->pair());
  }
  return keep_local_ca_at_home(context, *local);
}

Task<Result<>> sync_local_ca(Context context, const Cluster* cluster, management::Layout layout,
                             std::string own_name) {
  std::set<std::string> ids;
  std::string first_signer;
  for (const Board& board : cluster->boards) {
    if (!holds_local_ca(board)) continue;
    ids.insert(board.status.local_ca->id);
    if (first_signer.empty() && board.status.local_ca->signs) first_signer = board.name;
  }
  if (ids.size() < 2 || first_signer != own_name) co_return Result<>{};
  const Profile profile = co_await async::run_on(context.world.storage_lane, [&] {
    return management::read_profile(context.world.storage, layout);
  });
  // The monitor's certificate, and so its connections, may only read the status.
  context.pool = nullptr;
  const Authorities authorities = CO_TRY(Authorities::of(context.world, profile));
  CO_TRY(log_in_as(context, authorities, "https://unused", own_name));
  const LocalCa local = CO_TRY(co_await fetch_local_ca(&context, cluster));
  if (!local) co_return fail(ErrorCode::not_found, "no board has a whole copy");
  co_return co_await send_local_ca(&context, cluster, *local);
}

}  // namespace tripod::operations
