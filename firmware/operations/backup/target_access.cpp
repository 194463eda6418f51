#include "firmware/operations/backup/target_access.h"

#include "firmware/operations/backup/backup_file.h"
#include "platform/boards/system/host.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

Result<> read_flag_file(const Context& context, std::string_view flag, std::string& text) {
  if (context.flags.has(flag))
    text = TRY(os::read_text_file(context.world.storage, context.flags.get(flag), 1 << 20));
  return {};
}

Result<> apply_s3_flags(const Context& context, TargetAccess& access) {
  const Flags& flags = context.flags;
  // The cluster's key is for the cluster's server.
  if (flags.has("s3-endpoint")) access.s3 = {flags.get("s3-endpoint"), "us-east-1", "", ""};
  access.s3.region = flags.get("s3-region", access.s3.region);
  TRY(read_flag_file(context, "s3-credentials-file", access.s3.credentials));
  TRY(read_flag_file(context, "s3-ca-file", access.s3.authority_pem));
  if (access.s3.endpoint.empty() || access.s3.credentials.empty())
    return refuse("{}: expected --s3-endpoint and --s3-credentials-file", access.target);
  if (const auto url = https::parse_web_url(access.s3.endpoint); !url || url->path != "/")
    return refuse("--s3-endpoint: expected a URL without a path, for example https://nas.lan:9000");
  return {};
}

Result<> apply_repository_flags(const Context& context, TargetAccess& access) {
  const Flags& flags = context.flags;
  const auto place = node::parse_backup_target(access.target);
  if (!place) return std::unexpected(place.error());
  RepositoryAccess& repository = access.repository;
  // The cluster's key is for the cluster's server. A passphrase is never sent to one.
  if (repository.target != access.target) repository = {access.target, repository.passphrase};
  if (flags.has("passphrase-file"))
    repository.passphrase = TRY(read_passphrase(context.world, flags.get("passphrase-file")));
  repository.region = flags.get("s3-region", repository.region);
  for (const std::string kind : {"s3", "rest"}) {
    TRY(read_flag_file(context, kind + "-credentials-file", repository.credentials));
    TRY(read_flag_file(context, kind + "-ca-file", repository.authority_pem));
  }
  if (repository.passphrase.empty()) return refuse("{}: expected --passphrase-file", access.target);
  if (place->kind == node::BackupTarget::Kind::s3 && repository.credentials.empty())
    return refuse("{}: expected --s3-credentials-file", access.target);
  return {};
}

Task<Result<TargetAccess>> access_of_cluster(Context* context, const Cluster* cluster) {
  TargetAccess access;
  for (const Board& board : cluster->boards) {
    if (!board.answers() || !board.status.backup_interval_s) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    const node::BackupSection settings = CO_TRY(profile.config()).backup;
    access = {settings.target, s3_access_of(settings, profile),
              repository_access_of(profile).value_or(RepositoryAccess()), profile};
    break;
  }
  access.own_prefix = (co_await backup_prefix(context, cluster)).value_or("");
  co_return access;
}

/// With an absolute path for a folder.
Result<std::string> normalized_target(os::Storage& storage, const std::string& argument) {
  if (argument.contains("://")) return argument;
  const bool is_repository = argument.starts_with(node::restic_scheme);
  const std::string folder = argument.substr(is_repository ? node::restic_scheme.size() : 0);
  if (is_repository && folder.contains(':') && !storage.exists(folder)) return argument;
  TRY(storage.list(folder));
  if (!is_repository && storage.exists(folder + "/config") && storage.exists(folder + "/snapshots"))
    return refuse("{0} is a repository of restic; expected restic:{0}", folder);
  return std::format("{}{}", is_repository ? node::restic_scheme : "", boards::real_path(folder));
}

}  // namespace

Result<RepositoryAccess> repository_access_of(const Profile& profile) {
  const node::BackupSection settings = TRY(profile.config()).backup;
  if (!settings.target.starts_with(node::restic_scheme))
    return refuse("the target is no repository");
  return repository_access_of(settings, [&](const std::string& path) -> Result<std::string> {
    return profile.text_of(path);
  });
}

Result<> check_target_flags(const Flags& flags, const std::string& target) {
  const bool is_bucket = target.starts_with("s3://");
  if (flags.has("s3-endpoint") && !is_bucket)
    return refuse("--s3-endpoint: only for a target that begins with s3://");
  for (const char* flag : {"s3-region", "s3-credentials-file", "s3-ca-file"}) {
    if (flags.has(flag) && !is_bucket && !target.starts_with("restic:s3:"))
      return refuse("--{}: only for a target that begins with s3:// or restic:s3:", flag);
  }
  for (const char* flag : {"rest-credentials-file", "rest-ca-file"}) {
    if (flags.has(flag) && !target.starts_with("restic:rest:"))
      return refuse("--{}: only for a target that begins with restic:rest:", flag);
  }
  return {};
}

Task<Result<TargetAccess>> find_target_access(Context* context, std::string argument,
                                              const Cluster* cluster) {
  TargetAccess access;
  if (cluster != nullptr) access = CO_TRY(co_await access_of_cluster(context, cluster));
  if (argument.empty() && access.target.empty())
    co_return refuse("no board has a backup.target; expected a TARGET");
  if (argument.empty() && (access.target.starts_with('/') || access.repository.is_folder()))
    co_return refuse("{} is a folder on the boards; expected a TARGET that this machine can read",
                     access.target);
  if (!argument.empty())
    access.target = CO_TRY(normalized_target(context->world.storage, argument));
  CO_TRY(check_target_flags(context->flags, access.target));
  if (access.target.starts_with("s3://")) CO_TRY(apply_s3_flags(*context, access));
  if (access.is_repository()) CO_TRY(apply_repository_flags(*context, access));
  co_return access;
}

}  // namespace tripod::operations
