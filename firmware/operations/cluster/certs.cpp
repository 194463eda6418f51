// `tripod certs renew` and `kubeconfig`.

#include "firmware/operations/cluster/certs.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/health/thresholds.h"
#include "firmware/management/protocol.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/operations/cluster/keys_plan.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/steps.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

bool has_due_certificate(const Board& board, WallTime now) {
  return std::ranges::any_of(board.status.certificates, [&](const auto& certificate) {
    return certificate.not_after < to_rfc3339(now + health::certificate_left_min);
  });
}

/// Boards refuse a certificate that has expired, so the user first gets a new one from the folder's
/// CAs, in memory. Returns those CAs. They count even if the folder's own admin.conf does not know
/// them: release 0.2.0 left it behind when it rotated them with another kubeconfig.
Result<Authorities> log_in_with_folder(Context& context) {
  auto authorities = local_authorities(context);
  const auto real_path = [&](const std::string& path) {
    return context.world.storage.real_path(path).value_or(path);
  };
  if (!authorities &&
      real_path(context.admin.server_file) == real_path(context.home() + "/admin.conf")) {
    if (auto own = Authorities::read(context.world, context.home() + "/pki/")) {
      context.admin.certificate_authority_data = own->kubernetes.pair().certificate_pem;
      authorities = std::move(own);
    }
  }
  if (!authorities) return authorities;
  kube::Kubeconfig config = context.admin;
  const std::string user = TRY(pki::describe(config.client_certificate_data)).common_name;
  const auto pair = TRY(issue(context.world, authorities->kubernetes,
                              {.common_name = user,
                               .organization = std::string(management::administrators),
                               .client = true}));
  config.client_certificate_data = pair.certificate_pem;
  config.client_key_data = pair.key_pem;
  TRY(context.use_credentials(std::move(config)));
  TRY(expect_recorded_cluster(context));
  return authorities;
}

/// Writes the user's new certificate. `on_disk`: the kubeconfig as its file has it.
Result<> renew_own_files(Context& context, kube::Kubeconfig on_disk, const Authorities& authorities,
                         bool is_local) {
  const std::string trusted = context.admin.certificate_authority_data;
  TRY(context.use_credentials(std::move(on_disk)));
  TRY(update_kubeconfig(context, trusted, &authorities.kubernetes));
  return is_local ? renew_client_files(context, authorities) : Result<>();
}

}  // namespace

Result<> renew_client_files(const Context& context, const Authorities& authorities) {
  using File = std::tuple<const char*, const pki::Authority*, const char*, const char*>;
  for (const auto& [name, signer, user, group] :
       {File("admin", &authorities.kubernetes, "kubernetes-admin", "system:masters"),
        File("etcd-client", &authorities.etcd, "root", "")}) {
    const auto pair = TRY(issue(context.world, *signer,
                                {.common_name = user, .organization = group, .client = true}));
    const std::string stem = context.home() + "/pki/" + name;
    TRY(management::write_private(context.world.storage, stem + ".key", pair.key_pem));
    TRY(management::write_private(context.world.storage, stem + ".crt", pair.certificate_pem));
  }
  return {};
}

Command certs_renew(Context* context, protocol::RenewCertificates request) {
  CO_TRY(context->log_in());
  CO_TRY(check_kubeconfig_is_editable(*context));
  const kube::Kubeconfig on_disk = context->admin;
  const WallTime now = context->world.clock.wall_now();
  const auto local = log_in_with_folder(*context);
  const auto cluster = co_await find_or_lock_cluster(context, request.dry_run);
  if (!cluster) {
    // Without the boards, only CAs that the kubeconfig trusts are known to be the cluster's.
    if (local && context->admin.certificate_authority_data == on_disk.certificate_authority_data &&
        cluster.error() == ErrorCode::unavailable && !context->options.boards && !request.dry_run) {
      CO_TRY(renew_own_files(*context, on_disk, *local, true));
      context->progress(context->admin.server_file + ": renewed");
    }
    if (!local) context->progress(local.error().message);
    co_return std::unexpected(cluster.error());
  }
  std::vector<std::string> named;
  for (const std::string& name : request.boards) named.push_back(CO_TRY(cluster->find(name)).name);
  const Authorities authorities = CO_TRY(co_await find_authorities(context, &*cluster));
  std::vector<Change> changes;
  std::vector<Change> expired;
  for (const Board& board : cluster->boards) {
    if (!board.answers()) context->warn(board.label() + " does not answer, and is left out");
    const bool due = named.empty() ? request.all || has_due_certificate(board, now)
                                   : std::ranges::contains(named, board.name);
    if (!board.answers() || !due || (board.is_removed && named.empty())) continue;
    Change change = CO_TRY(co_await draft_change(context, board));
    CO_TRY(reissue(context->world, change.next, authorities));
    const bool has_expired = has_due_certificate(board, now - health::certificate_left_min);
    change.on_trial = !has_expired;
    (has_expired ? expired : changes).push_back(std::move(change));
  }
  const Plan plan = CO_TRY(plan_renewal(*cluster, expired, changes, request.overrides));
  if (request.dry_run) co_return dry_run_output(plan);
  context->announce(plan);
  CO_TRY(renew_own_files(*context, on_disk, local ? *local : authorities, local.has_value()));
  // All at once: none of them can become ready before its peers are renewed, too.
  const auto revived = CO_TRY(co_await apply_changes(context, std::move(expired)));
  for (const Board& board : revived) CO_TRY(co_await wait_ready(context, board));
  auto names =
      CO_TRY(co_await roll_out(context, std::move(changes), {.overrides = request.overrides}));
  std::ranges::transform(revived, std::back_inserter(names), &Board::name);
  // The kubeconfig of a job ends with it.
  if (!context->checkpoint.is_on_board()) names.insert(names.begin(), context->admin.server_file);
  co_return Output{
      names.empty() ? "No certificate was due.\n" : "renewed " + join(names, ", ") + "\n",
      json::Object{{"renewed", json::write_fields(names)}}};
}

Command kubeconfig(Context* context, protocol::MakeKubeconfig request) {
  const std::string& user = request.user;
  const std::string& group = request.group;
  const Milliseconds lifetime = request.ttl.value_or(std::chrono::days(365));
  if (lifetime < std::chrono::seconds(1) || lifetime > std::chrono::days(3650))
    co_return refuse({.field = "ttl"}, "expected a duration of up to ten years, for example 720h");
  if (user.empty() || group.contains(','))
    co_return refuse("expected a user's name, and at most one group");
  CO_TRY(context->log_in());
  auto authorities = local_authorities(*context);
  if (!authorities) {
    const Cluster cluster = CO_TRY(co_await find_cluster(context));
    authorities = CO_TRY(co_await find_authorities(context, &cluster));
  }
  const auto pair = CO_TRY(issue(context->world, authorities->kubernetes,
                                 {.common_name = user,
                                  .organization = group,
                                  .client = true,
                                  .lifetime = std::chrono::floor<std::chrono::seconds>(lifetime)}));
  if (group.empty())
    context->progress(std::format(
        "to grant rights: kubectl create clusterrolebinding {0} --clusterrole=view --user={0}",
        user));
  const std::string text =
      kubeconfig_text(context->admin.server, context->admin.certificate_authority_data, user, pair);
  co_return Output{text, json::Object{{"kubeconfig", text}}};
}

}  // namespace tripod::operations
