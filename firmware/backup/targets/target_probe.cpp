#include "firmware/backup/targets/target_probe.h"

#include <algorithm>

#include "firmware/backup/restic/repository_files.h"
#include "firmware/backup/targets/target_access.h"
#include "firmware/management/changes/probe_runner.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/https/connect.h"

namespace tripod::operations {
namespace {

// The errors in this file name keys of [backup], as the flags of a restore do.

constexpr Duration probe_request_timeout = std::chrono::seconds(12);
constexpr Duration probe_storage_timeout = std::chrono::seconds(25);
/// restic derives its key slowly on a small board.
constexpr Duration probe_repository_timeout =
    management::probe_silence_max - std::chrono::seconds(5);

class TargetProbe {
 public:
  TargetProbe(Context& context, const Profile& profile, node::BackupSection settings,
              node::BackupTarget target, TargetFindings& found)
      : context_(context),
        profile_(profile),
        settings_(std::move(settings)),
        target_(std::move(target)),
        found_(found) {}

  Task<Result<>> run() {
    CO_TRY(
        co_await async::with_timeout(context_.world.clock, probe_storage_timeout, try_storage()));
    if (!restic_) co_return Result<>{};
    context_.progress("opening the repository");
    co_return co_await async::with_timeout(context_.world.clock, probe_repository_timeout,
                                           try_passphrase(&*restic_));
  }

 private:
  using Kind = node::BackupTarget::Kind;

  std::string address_key() const {
    return target_.kind == Kind::s3 && !target_.is_restic ? "s3-endpoint" : "target";
  }

  std::string login_key() const {
    if (target_.kind == Kind::s3) return "s3-credentials-file";
    if (target_.kind == Kind::rest) return "rest-credentials-file";
    return target_.kind == Kind::smb ? "smb-credentials-file" : "target";
  }

  Task<Result<std::unique_ptr<FileStore>>> open_files() {
    RepositoryAccess repository;
    if (target_.is_restic) {
      repository = CO_TRY(repository_access_of(profile_));
      restic_ = CO_TRY(co_await Restic::open(&context_, repository));
    }
    if (target_.kind == Kind::s3) CO_TRY(co_await reach(settings_.s3_ca_file, "s3-ca-file"));
    if (target_.kind == Kind::rest) CO_TRY(co_await reach(settings_.rest_ca_file, "rest-ca-file"));
    if (restic_)
      co_return co_await open_repository_files(&context_, repository, restic_->outgoing());
    co_return co_await open_store(&context_, settings_.target, s3_access_of(settings_, profile_),
                                  profile_.text_of(settings_.smb_credentials_file));
  }

  Task<Result<>> try_storage() {
    const auto store = CO_TRY(co_await open_files());
    Result<> tried = co_await try_file(store.get());
    if (tried && !target_.is_restic) {
      if (std::string warning = co_await warning_of_repository(store.get()); !warning.empty())
        found_.warnings.push_back(std::move(warning));
    }
    co_await store->close();
    co_return tried;
  }

  /// Any answer will do. It tells a wrong address or certificate from a wrong login.
  Task<Result<>> reach(std::string ca_file, std::string ca_key) {
    const os::World& world = context_.world;
    const https::Url url =
        CO_TRY(https::parse_web_url(target_.is_restic ? target_.url : settings_.s3_endpoint));
    const std::string authority_pem = profile_.text_of(ca_file);
    const https::Outgoing outgoing =
        restic_ ? restic_->outgoing() : profile_.with_ca_content(settings_.outgoing);
    https::ClientContext tls;
    if (url.tls)
      tls = CO_TRY(explain({.field = ca_key},
                           https::open_context(world, outgoing, {.authority_pem = authority_pem})));
    http::NetworkOptions route = CO_TRY(https::route_to(world, outgoing, url, std::move(tls)));
    const std::string next_hop = route.host;
    Connection server(world, std::move(route));
    const auto answer =
        co_await server.send({.method = "HEAD", .path = url.path}, {}, probe_request_timeout);
    co_await server.close();
    if (answer) co_return Result<>{};
    co_return std::unexpected(unreached_error(next_hop, answer.error(), address_key(), ca_key));
  }

  /// The key at fault, and what to say.
  std::pair<std::string, std::string> describe_unwritten(const Error& error) const {
    const bool is_bucket = target_.kind == Kind::s3;
    if (error == ErrorCode::denied && is_bucket)
      return {login_key(),
              "the server refuses this key; check the access key, the secret key, and that they "
              "may write to the bucket"};
    if (error == ErrorCode::denied && target_.kind == Kind::rest)
      return {login_key(),
              "the server refuses this login; check the user name, the password, and that this "
              "user may write there"};
    if (error == ErrorCode::denied)
      return {login_key(), "the boards may not write to this folder; allow that on the server"};
    if (error == ErrorCode::not_found)
      return {"target", std::format("there is no such {}; check its name, or create it first",
                                    is_bucket ? "bucket" : "folder")};
    if (error == ErrorCode::no_space) return {"target", "the target is full"};
    return {address_key(),
            "the test file was not stored; check that this is the right kind of server, and that "
            "it is neither read-only nor full"};
  }

  Task<Result<>> put(FileStore* store, std::string name, Bytes content) {
    // As for a backup, a listing shows first how an S3 server addresses the bucket.
    if (target_.kind != Kind::rest) {
      const auto listed = co_await store->list(name);
      if (!listed && listed.error() != ErrorCode::denied) CO_TRY(listed);
    }
    co_return co_await store->put(name, std::move(content));
  }

  Task<Result<>> try_file(FileStore* store) {
    const Bytes content =
        std::format("tripod has tested this target. This file can be deleted. {:016x}\n",
                    context_.world.entropy.next());
    // A REST server takes only the files of a repository, named by their SHA-256. This one is a
    // pack, because restic passes over a pack that no index lists.
    const std::string id = to_hex(sha256(content));
    const std::string name =
        target_.kind == Kind::rest ? "data/" + id : "tripod-test-" + id.substr(0, 16);
    if (const Result<> written = co_await put(store, name, content); !written) {
      const auto [key, text] = describe_unwritten(written.error());
      context_.progress(written.error().message);
      co_return explain({.field = key}, {written.error().code, text});
    }
    Result<> verified = co_await verify(store, name, content);
    if (!co_await store->remove(name) && verified)
      found_.warnings.emplace_back(
          "the server does not let tripod delete, so old backups and a small test file will stay "
          "there");
    co_return verified;
  }

  Task<Result<>> verify(FileStore* store, std::string name, Bytes content) {
    MemorySink file;
    const Result<> read = co_await store->read(name, &file);
    const auto listed = co_await store->list(name);
    // A REST server has no separate right to list.
    const bool is_unlisted =
        target_.kind != Kind::rest &&
        (!listed || !std::ranges::contains(*listed, std::ssize(content), &StoredFile::size_bytes));
    if (read && file.content == content) {
      if (is_unlisted && target_.is_restic)
        co_return refuse({.field = login_key()},
                         "this login may not list the files, which these backups need");
      if (is_unlisted)
        found_.warnings.emplace_back(
            "this login may not list the files, so backups are neither shown nor removed");
      co_return Result<>{};
    }
    if (read)
      co_return refuse({.field = address_key()}, "the server returns other data than it was sent");
    const bool is_denied = read.error() == ErrorCode::denied;
    if (is_denied && !target_.is_restic && !is_unlisted) {
      found_.warnings.emplace_back(
          "this login may not read, so it can neither verify nor restore a backup");
      co_return Result<>{};
    }
    co_return explain(
        {.field = is_denied ? login_key() : address_key()},
        wrap("the test file was stored, but cannot be read back", read.error()).error());
  }

  Task<Result<>> try_passphrase(const Restic* restic) {
    const auto config = co_await restic->read({"cat", "config"});
    found_.lacks_repository = !config && config.error() == ErrorCode::not_found;
    if (config || found_.lacks_repository) co_return Result<>{};
    co_return std::unexpected(config.error());
  }

  Context& context_;
  const Profile& profile_;
  node::BackupSection settings_;
  node::BackupTarget target_;
  TargetFindings& found_;
  std::optional<Restic> restic_;
};

}  // namespace

Task<Result<>> probe_target(Context* context, const Profile* profile, TargetFindings* found) {
  const node::BackupSection settings = CO_TRY(profile->config()).backup;
  const node::BackupTarget target = CO_TRY(node::parse_backup_target(settings.target));
  TargetProbe probe(*context, *profile, settings, target, *found);
  const Result<> probed = co_await probe.run();
  if (probed) co_return Result<>{};
  Error failure = probed.error();
  if (failure == ErrorCode::timeout)
    failure.message = "the server does not answer; check the address, and that it is switched on";
  const std::string key = details_of(failure).field;
  co_return explain({.field = "backup." + (key.empty() ? "target" : key)}, std::move(failure));
}

}  // namespace tripod::operations
