// `tripod certs rotate`. Until it is finished, the new CAs are in pki/next-* of the context's home.
// The home of a console's job does not last, so a job also gives those files to the boards that
// sign. Any board can then take the second step, or go on after an interruption.

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/lock.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/admin/consoles/local_ca.h"
#include "firmware/health/diagnose.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/operations/cluster/address.h"
#include "firmware/operations/cluster/certs.h"
#include "firmware/operations/cluster/keys_plan.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/steps.h"
#include "firmware/protocol/requests/settings.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

/// ca.crt is the last: it says that the others are there.
constexpr std::array authority_file_names = {"etcd-ca.key", "etcd-ca.crt", "ca.key", "ca.crt"};

std::string next_file(const std::string& folder, const char* name) {
  return folder + "/pki/next-" + name;
}

/// It begins when the old one did, which no board's clock is before.
Result<pki::Authority> successor_of(os::World world, const pki::Authority& old,
                                    std::string_view name) {
  const WallTime begin =
      TRY(pki::describe(old.pair().certificate_pem)).not_before + std::chrono::hours(1);
  const auto age = std::chrono::ceil<std::chrono::days>(world.clock.wall_now() - begin);
  return pki::Authority::create(std::format("{}-{:08x}", name, world.entropy.next() >> 32),
                                age + std::chrono::days(3650), begin, world.entropy);
}

enum class Rotation : std::uint8_t { trust_both, sign_with_new, trust_new_only };

/// A board signs with the first certificate of its file.
std::string rotated_bundle(std::string bundle, const std::string& next, Rotation step) {
  if (step == Rotation::trust_new_only) return next;
  if (!bundle.contains(next)) bundle = std::string(trim(bundle)) + "\n" + next;
  if (step == Rotation::trust_both) return bundle;
  return next + bundle.erase(bundle.find(next), next.size());
}

Result<> rotate_profile(os::World world, Profile& profile, const Authorities& next, Rotation step) {
  const node::Config config = TRY(profile.config());
  for (const auto& [signer, key_file, authority] :
       {std::tuple(node::Signer::kubernetes, config.ca_key_file, &next.kubernetes),
        std::tuple(node::Signer::etcd, config.etcd_ca_key_file, &next.etcd)}) {
    for (const std::string& file : node::authority_files(config, signer))
      profile.files[file] =
          rotated_bundle(profile.text_of(file), authority->pair().certificate_pem, step);
    if (step != Rotation::trust_both && !key_file.empty())
      profile.files[key_file] = authority->pair().key_pem;
  }
  const bool reissued = pki::is_signed_by(profile.text_of(config.identity_files().certificate),
                                          next.kubernetes.pair().certificate_pem);
  return step == Rotation::sign_with_new && !reissued ? reissue(world, profile, next) : Result<>();
}

/// A change cannot delete files, so the last step empties them.
Result<> store_next_authorities(const Context& context, Change& change, Rotation step) {
  Profile& profile = change.next;
  const bool signs = !change.board.is_worker() && Authorities::of(context.world, profile);
  for (const char* name : authority_file_names) {
    const std::string path = next_file(profile.data_dir, name);
    if (step == Rotation::trust_new_only) {
      if (profile.files.contains(path)) profile.files[path].clear();
    } else if (signs && context.checkpoint.is_on_board()) {
      profile.files[path] = TRY(context.world.storage.read_file(
          next_file(context.home(), name), management::profile_file_bytes_max));
    }
  }
  return {};
}

/// Copies the CAs of an earlier job into this one's home. Their board must still trust them.
Task<Result<>> recall_next_authorities(Context* context, std::vector<Board> boards) {
  os::Storage& storage = context->world.storage;
  for (const Board& board : boards) {
    if (board.is_worker() || storage.exists(next_file(context->home(), "ca.crt"))) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    const auto own = Authorities::of(context->world, profile);
    const std::string next = profile.text_of(next_file(profile.data_dir, "ca.crt"));
    if (next.empty() || !own || !own->kubernetes.pair().certificate_pem.contains(next)) continue;
    for (const char* name : authority_file_names)
      CO_TRY(management::write_private(storage, next_file(context->home(), name),
                                       profile.text_of(next_file(profile.data_dir, name))));
  }
  co_return Result<>{};
}

Task<Result<>> rotate_boards(Context* context, const Authorities* next, Rotation step,
                             Overrides overrides) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const auto boards = CO_TRY(cluster.all());
  std::vector<Change> changes;
  for (const Board& board : boards) {
    Change change = CO_TRY(co_await draft_change(context, board));
    change.on_trial = true;
    CO_TRY(rotate_profile(context->world, change.next, *next, step));
    CO_TRY(store_next_authorities(*context, change, step));
    changes.push_back(std::move(change));
  }
  CO_TRY(co_await roll_out(context, std::move(changes), {.overrides = overrides}));
  co_return Result<>{};
}

/// Kept in pki/next-* until the rotation is finished.
Result<Authorities> next_authorities(const Context& context) {
  const std::string prefix = context.home() + "/pki/next-";
  if (context.world.storage.exists(prefix + "ca.crt"))
    return Authorities::read(context.world, prefix);
  const Authorities old = TRY(local_authorities(context));

  pki::Authority kubernetes = TRY(successor_of(context.world, old.kubernetes, "tripod"));
  pki::Authority etcd = TRY(successor_of(context.world, old.etcd, "tripod-etcd"));
  Authorities next{std::move(kubernetes), std::move(etcd)};
  TRY(next.write(context.world, prefix));
  return next;
}

/// Whoever has stolen the other keys has that of the local CA, too. Its successor stays in the home
/// until no old certificate can read it from a board. Without a value if the cluster has none.
Task<Result<LocalCa>> next_local_ca(Context* context, const Cluster* cluster) {
  const os::World& world = context->world;
  LocalCa old = CO_TRY(co_await fetch_local_ca(context, cluster));
  if (LocalCa newer = newer_local_ca_at_home(*context, old)) old = std::move(newer);
  if (!old) co_return old;
  const auto read = [&](const char* name) {
    return world.storage
        .read_file(next_file(context->home(), name), management::profile_file_bytes_max)
        .value_or("");
  };
  const pki::KeyPair kept{read(pki::local_certificate_file), read(pki::local_key_file)};
  LocalCa next = pki::newest_local_authority({kept, old->pair()}, world.entropy);
  if (next->pair().key_pem != kept.key_pem) next = CO_TRY(make_local_ca(*context, old));
  CO_TRY(write_local_ca(world, context->home() + "/pki/next-", *next));
  co_return next;
}

Task<Result<>> install_next_local_ca(Context* context, pki::Authority next) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  CO_TRY(keep_local_ca_at_home(*context, next));
  CO_TRY(co_await send_local_ca(context, &cluster, next));
  context->warn(
      "the local CA is new, too; import it into each browser, and remove the old one",
      {.remedies = {remedy::ready_to_run(protocol::ManageLocalCa{}, "get the local CA")}});
  if (context->checkpoint.is_on_board()) co_return Result<>{};
  for (const char* name : {pki::local_certificate_file, pki::local_key_file})
    CO_TRY(context->world.storage.remove_file(next_file(context->home(), name)));
  co_return Result<>{};
}

/// Pods must have read the new CA before it signs, and they get it from the boards.
Result<> check_first_step(const Change& change, const Authorities& next) {
  const std::string file = TRY(change.base.config()).identity_files().authority;
  if (change.base.text_of(file).contains(next.kubernetes.pair().certificate_pem)) return {};
  return refuse({.field = "finish", .remedies = {remedy::rotate_authorities()}},
                "the first step has not reached {}; repeat it, and then restart the pods that use "
                "the Kubernetes API",
                change.board.name);
}

/// A rotation reaches only the files that the settings name, and only the boards.
Result<> check_files_can_rotate(const Cluster& cluster, const node::Config& config) {
  if (config.identity_files().certificate.empty()) {
    const std::string stem = std::format("{}/pki/{}/apiserver", config.data_dir, config.name);
    const protocol::SetConfig name_them{
        .settings = {"node.tls-cert-file=" + stem + ".crt", "node.tls-key-file=" + stem + ".key",
                     "node.ca-file=" + config.data_dir + "/pki/ca.crt"},
        .boards = TextList{config.name}};
    return refuse({.remedies = {remedy::ready_to_run(name_them, "name those files")}},
                  "the settings of {} do not name the certificate of its management API, so a "
                  "rotation would lock it out",
                  config.name);
  }
  if (!cluster.has_foreign_etcd() || !config.etcd_ca_file.empty() ||
      config.apiserver.etcd_files.authority.empty())
    return {};
  return refuse(
      {.remedies = {remedy::choose_setting("node.etcd-ca-file", "@FILE", "set it")
                        .after("to leave the files for etcd alone, with pki/etcd-ca.crt as FILE")}},
      "the external etcd does not run on boards, and would not get the new CA that {} would use "
      "for it",
      config.name);
}

/// Refuses all that would stop a rotation halfway.
Task<Result<Plan>> check_rotation(Context* context, const Cluster* cluster,
                                  const protocol::RotateCertificates* request) {
  const auto boards = cluster->all();
  if (!boards) co_return wrap("all boards must answer, or one would be locked out", boards.error());
  if (context->checkpoint.is_on_board()) CO_TRY(co_await recall_next_authorities(context, *boards));
  const std::string next = context->home() + "/pki/next-";
  const bool has_begun = context->world.storage.exists(next + "ca.crt");
  if (request->finish && !has_begun && !context->checkpoint.is_on_board() &&
      std::ranges::any_of(facts_of(*cluster).boards, health::has_next_authority))
    co_return refuse("this rotation began in the console; finish it there, on the page Access");
  if (request->finish && !has_begun)
    co_return refuse({.field = "finish", .remedies = {remedy::rotate_authorities()}},
                     "no rotation has begun; take the first step before this one");
  // An interrupted --finish may have replaced only some of the folder's files.
  const auto begun = Authorities::read(context->world, next);
  if (!begun || !pki::is_signed_by(begun->kubernetes.pair().certificate_pem,
                                   context->admin.certificate_authority_data))
    CO_TRY(local_authorities(*context));
  CO_TRY(check_kubeconfig_is_editable(*context));
  std::vector<Change> changes;
  for (const Board& board : *boards) {
    const Change change = CO_TRY(co_await draft_change(context, board));
    const node::Config config = CO_TRY(change.base.config());
    CO_TRY(check_files_can_rotate(*cluster, config));
    if (request->finish && begun) CO_TRY(check_first_step(change, *begun));
    CO_TRY(co_await check_change(context, change));
    changes.push_back(change);
  }
  co_return plan_rotation(*cluster, changes, *request);
}

PendingWork unfinished_rotation(const protocol::RotateCertificates& request) {
  const protocol::RotateCertificates again{.finish = request.finish,
                                           .overrides = request.overrides};
  return {"this step of the rotation is not finished, and the boards may trust different CAs",
          {},
          {remedy::ready_to_run(again, "finish this step")}};
}

}  // namespace

Command certs_rotate(Context* context, protocol::RotateCertificates request) {
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  const Plan plan = CO_TRY(co_await check_rotation(context, &cluster, &request));
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  context->begin_work("rotation", unfinished_rotation(request));
  const Authorities next = CO_TRY(next_authorities(*context));
  const std::string& certificate = next.kubernetes.pair().certificate_pem;
  const std::string both =
      rotated_bundle(context->admin.certificate_authority_data, certificate, Rotation::trust_both);
  CO_TRY(update_kubeconfig(*context, both, nullptr));
  CO_TRY(co_await rotate_boards(context, &next, Rotation::trust_both, request.overrides));
  const bool shows_local_ca =
      consoles_use_local_ca(cluster) && pki::is_local_name(context->admin.host);
  if (!request.finish) {
    Output output{
        .text =
            "The boards trust the old and the new CAs. Restart the pods that use the "
            "Kubernetes API,\nor all boards, so that they read both. Then take the second step.\n",
        .remedies = {remedy::finish_rotation().after("afterwards")}};
    if (context->checkpoint.is_on_board())
      output.json = shows_local_ca ? json::Object() : json::Object{{"authority", certificate}};
    co_return output;
  }
  const LocalCa local = CO_TRY(co_await next_local_ca(context, &cluster));
  const std::string& for_browsers =
      local && shows_local_ca ? local->pair().certificate_pem : certificate;
  co_await context->console.announce_move(context->admin.host, for_browsers);
  CO_TRY(update_kubeconfig(*context, both, &next.kubernetes));
  CO_TRY(next.write(context->world, context->home() + "/pki/"));
  CO_TRY(renew_client_files(*context, next));
  context->begin_step("Issuing new certificates");
  CO_TRY(co_await rotate_boards(context, &next, Rotation::sign_with_new, request.overrides));
  context->begin_step("Retiring the old certificate authorities");
  CO_TRY(co_await rotate_boards(context, &next, Rotation::trust_new_only, request.overrides));
  CO_TRY(update_kubeconfig(*context, certificate, nullptr));
  if (local) CO_TRY(co_await install_next_local_ca(context, *local));
  const Session session = CO_TRY(cluster.api(*context));
  CO_TRY(co_await publish_server(session, context->admin.server, !cluster.virtual_ip.empty()));
  // A job keeps the files until its home is deleted, because it may be resumed until then.
  if (context->checkpoint.is_on_board()) {
    co_return Output{
        "The certificate authorities are replaced. Save a new recovery kit and a new kubeconfig, "
        "and make a backup.",
        json::Object{{"authority", for_browsers}}};
  }
  for (const char* name : {"ca.crt", "ca.key", "etcd-ca.crt", "etcd-ca.key"})
    CO_TRY(context->world.storage.remove_file(next_file(context->home(), name)));
  co_return Output{"The CAs are replaced. Make a new backup: older ones have the old keys.\n"};
}

}  // namespace tripod::operations
