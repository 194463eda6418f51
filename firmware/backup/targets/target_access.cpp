#include "firmware/backup/targets/target_access.h"

#include <algorithm>

#include "firmware/backup/backup_file.h"
#include "firmware/node/config/smb.h"
#include "platform/https/connect.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

Result<> read_if_given(const Context& context, const std::optional<std::string>& file,
                       std::string& text) {
  if (file) text = TRY(os::read_text_file(context.world.storage, *file, 1 << 20));
  return {};
}

Result<> read_smb_credentials(const Context& context, const protocol::TargetOptions& options,
                              std::string& text) {
  if (!options.smb_credentials_file) return {};
  TRY(read_if_given(context, options.smb_credentials_file, text));
  TRY(explain({.field = "smb-credentials-file"}, node::parse_smb_login(text)));
  return {};
}

Result<> apply_smb_options(const Context& context, const protocol::TargetOptions& options,
                           TargetAccess& access) {
  TRY(explain({.field = "FILE|TARGET"}, node::parse_smb_url(access.target)));
  if (access.settings) {
    // The cluster's login is for the cluster's server.
    const node::BackupSection own = TRY(access.settings->config()).backup;
    if (own.target == access.target)
      access.smb_credentials = access.settings->text_of(own.smb_credentials_file);
  }
  return read_smb_credentials(context, options, access.smb_credentials);
}

Result<> apply_s3_options(const Context& context, const protocol::TargetOptions& options,
                          TargetAccess& access) {
  // The cluster's key is for the cluster's server.
  if (options.s3_endpoint)
    access.s3 = {*options.s3_endpoint, "us-east-1", "", "", access.s3.outgoing};
  access.s3.outgoing = https::outgoing_from_environment(context.world.board, access.s3.outgoing);
  access.s3.region = options.s3_region.value_or(access.s3.region);
  TRY(read_if_given(context, options.s3_credentials_file, access.s3.credentials));
  TRY(read_if_given(context, options.s3_ca_file, access.s3.authority_pem));
  if (access.s3.endpoint.empty() || access.s3.credentials.empty())
    return refuse({.field = access.s3.endpoint.empty() ? "s3-endpoint" : "s3-credentials-file"},
                  "{} needs the address of the S3 server, the access key and the secret key",
                  access.target);
  if (const auto url = https::parse_web_url(access.s3.endpoint); !url || url->path != "/")
    return refuse({.field = "s3-endpoint"},
                  "expected a URL without a path, for example https://nas.lan:9000");
  return {};
}

Result<> apply_repository_options(const Context& context, const protocol::TargetOptions& options,
                                  TargetAccess& access) {
  const auto place = node::parse_backup_target(access.target);
  if (!place) return explain({.field = "FILE|TARGET"}, place.error());
  RepositoryAccess& repository = access.repository;
  // The cluster's key is for the cluster's server. A passphrase is never sent to one.
  if (repository.target != access.target) {
    repository = {.target = access.target,
                  .passphrase = repository.passphrase,
                  .further_ca_pem = repository.further_ca_pem,
                  .proxy = repository.proxy,
                  .no_proxy = repository.no_proxy};
  }
  if (options.passphrase_file)
    repository.passphrase = TRY(read_passphrase(context.world, *options.passphrase_file));
  repository.region = options.s3_region.value_or(repository.region);
  TRY(read_if_given(context, options.s3_credentials_file, repository.credentials));
  TRY(read_if_given(context, options.s3_ca_file, repository.authority_pem));
  TRY(read_if_given(context, options.rest_credentials_file, repository.credentials));
  TRY(read_if_given(context, options.rest_ca_file, repository.authority_pem));
  TRY(read_smb_credentials(context, options, repository.credentials));
  if (repository.passphrase.empty())
    return refuse({.field = "passphrase-file"}, "{} needs the passphrase of its backups",
                  access.target);
  if (place->kind == node::BackupTarget::Kind::s3 && repository.credentials.empty())
    return refuse({.field = "s3-credentials-file"}, "{} needs the access key and the secret key",
                  access.target);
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
  std::vector<std::string> names = TRY(storage.list(folder));
  if (!is_repository && storage.exists(folder + "/config") &&
      storage.exists(folder + "/snapshots")) {
    std::erase_if(names, [](const std::string& name) { return !name.ends_with("Z.backup"); });
    return refuse("{0} is a repository of restic; expected restic:{0}{1}", folder,
                  names.empty() ? ""
                                : std::format(". It also has backup files, which are no part of "
                                              "the repository; restore one by its path, as {}/{}",
                                              folder, std::ranges::max(names)));
  }
  return std::string(is_repository ? node::restic_scheme : "") + TRY(storage.real_path(folder));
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

Result<> check_target_options(const protocol::TargetOptions& options, const std::string& target) {
  const bool is_bucket = target.starts_with("s3://");
  if (options.s3_endpoint && !is_bucket)
    return refuse({.field = "s3-endpoint"}, "only for a target that begins with s3://");
  for (const auto& [flag, value] : {std::pair("s3-region", &options.s3_region),
                                    std::pair("s3-credentials-file", &options.s3_credentials_file),
                                    std::pair("s3-ca-file", &options.s3_ca_file)}) {
    if (value->has_value() && !is_bucket && !target.starts_with("restic:s3:"))
      return refuse({.field = flag}, "only for a target that begins with s3:// or restic:s3:");
  }
  for (const auto& [flag, value] :
       {std::pair("rest-credentials-file", &options.rest_credentials_file),
        std::pair("rest-ca-file", &options.rest_ca_file)}) {
    if (value->has_value() && !target.starts_with("restic:rest:"))
      return refuse({.field = flag}, "only for a target that begins with restic:rest:");
  }
  if (options.smb_credentials_file && !target.starts_with(node::smb_scheme) &&
      !target.starts_with("restic:smb://"))
    return refuse({.field = "smb-credentials-file"},
                  "only for a target that begins with smb:// or restic:smb://");
  return {};
}

Task<Result<TargetAccess>> find_target_access(Context* context, std::string argument,
                                              const Cluster* cluster,
                                              const protocol::TargetOptions* options) {
  TargetAccess access;
  if (cluster != nullptr) access = CO_TRY(co_await access_of_cluster(context, cluster));
  if (argument.empty() && access.target.empty())
    co_return refuse({.remedies = {choose_backup_target()}},
                     "no board has a backup target; set one up, or name one");
  if (argument.empty() && !context->checkpoint.is_on_board() &&
      (access.target.starts_with('/') || access.repository.is_folder()))
    co_return refuse(
        "{0} is a folder on the boards; expected a TARGET that this machine can read. If it has "
        "that folder at the same path, add {0} to the command",
        access.target);
  if (!argument.empty())
    access.target = CO_TRY(normalized_target(context->world.storage, argument));
  CO_TRY(check_target_options(*options, access.target));
  if (access.target.starts_with("s3://")) CO_TRY(apply_s3_options(*context, *options, access));
  if (access.target.starts_with(node::smb_scheme))
    CO_TRY(apply_smb_options(*context, *options, access));
  if (access.is_repository()) CO_TRY(apply_repository_options(*context, *options, access));
  co_return access;
}

}  // namespace tripod::operations
