#include "firmware/backup/targets/target_probe.h"

#include <algorithm>

#include "firmware/admin/wait.h"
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

/// Each call fails with `denied` if the server forbids it.
class ProbeFile {
 public:
  virtual ~ProbeFile() = default;
  virtual Task<Result<>> write(Bytes content) = 0;
  virtual Task<Result<Bytes>> read() = 0;
  virtual Task<Result<>> remove() = 0;
  /// Whether the server's listing lacks the file, or is forbidden. A REST server has no separate
  /// right to list.
  virtual Task<bool> is_unlisted(std::int64_t /*size_bytes*/) { co_return false; }
};

class StoreProbeFile final : public ProbeFile {
 public:
  explicit StoreProbeFile(BackupStore& store) : store_(store) {}

  Task<Result<>> write(Bytes content) override {
    name_ = "tripod-test-" + to_hex(sha256(content)).substr(0, 16);
    // As for a backup, a listing shows first how an S3 server addresses the bucket.
    const auto listed = co_await store_.list(name_);
    if (!listed && listed.error() != ErrorCode::denied) co_return std::unexpected(listed.error());
    co_return co_await store_.put(name_, std::move(content));
  }
  Task<Result<Bytes>> read() override {
    MemorySink file;
    CO_TRY(co_await store_.read(name_, &file));
    co_return std::move(file.content);
  }
  Task<Result<>> remove() override { return store_.remove(name_); }
  Task<bool> is_unlisted(std::int64_t size_bytes) override {
    const auto listed = co_await store_.list(name_);
    co_return !listed || !std::ranges::contains(*listed, size_bytes, &StoredFile::size_bytes);
  }

 private:
  BackupStore& store_;
  std::string name_;
};

/// A REST server takes only the files of a repository, named by their SHA-256. This one is a pack,
/// because restic passes over a pack that no index lists.
class RestProbeFile final : public ProbeFile {
 public:
  RestProbeFile(Connection& server, std::string repository, http::Headers headers)
      : server_(server), repository_(std::move(repository)), headers_(std::move(headers)) {}

  Task<Result<>> write(Bytes content) override {
    path_ = rest_file_path(repository_, "data/" + to_hex(sha256(content)));
    CO_TRY(co_await send("POST", std::move(content)));
    co_return Result<>{};
  }
  Task<Result<Bytes>> read() override { return send("GET", {}); }
  Task<Result<>> remove() override {
    CO_TRY(co_await send("DELETE", {}));
    co_return Result<>{};
  }

 private:
  Task<Result<Bytes>> send(std::string method, Bytes body) {
    auto answer =
        CO_TRY(co_await server_.send({.method = method, .path = path_, .headers = headers_},
                                     std::move(body), probe_request_timeout));
    const int status = answer.head.status;
    if (status / 100 == 2) co_return std::move(answer.body);
    co_return fail(status == 401 || status == 403 ? ErrorCode::denied : ErrorCode::io,
                   std::format("the server answers {} with the status {}", method, status));
  }

  Connection& server_;
  std::string repository_;
  http::Headers headers_;
  std::string path_;
};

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

  Task<Result<>> try_storage() {
    if (target_.is_restic) {
      const RepositoryAccess access = CO_TRY(repository_access_of(profile_));
      restic_ = CO_TRY(co_await Restic::open(&context_, access));
    }
    if (target_.kind == Kind::rest) co_return co_await try_rest_server();
    auto opening = target_.kind == Kind::s3 ? open_bucket() : open_folder();
    const auto store = CO_TRY(co_await std::move(opening));
    StoreProbeFile file(*store);
    Result<> tried = co_await try_file(&file);
    if (tried && !target_.is_restic) {
      if (std::string warning = co_await warning_of_repository(store.get()); !warning.empty())
        found_.warnings.push_back(std::move(warning));
    }
    co_await store->close();
    co_return tried;
  }

  Task<Result<std::unique_ptr<BackupStore>>> open_folder() {
    if (!target_.is_restic)
      return open_store(&context_, settings_.target, {},
                        profile_.text_of(settings_.smb_credentials_file));
    return open_repository_store(&context_, target_, {});
  }

  Task<Result<std::unique_ptr<BackupStore>>> open_bucket() {
    S3Access access = s3_access_of(settings_, profile_);
    const https::Url url =
        CO_TRY(https::parse_web_url(target_.is_restic ? target_.url : access.endpoint));
    const auto server = CO_TRY(co_await reach(url, access.authority_pem, "s3-ca-file"));
    co_await server->close();
    if (!target_.is_restic) co_return co_await open_store(&context_, settings_.target, access, "");
    access.outgoing = restic_->outgoing();
    co_return co_await open_repository_store(&context_, target_, std::move(access));
  }

  Task<Result<>> try_rest_server() {
    const https::Url url = CO_TRY(https::parse_web_url(target_.url));
    http::Headers headers{{"content-type", "application/octet-stream"}};
    if (!settings_.rest_credentials_file.empty()) {
      headers.add("authorization",
                  CO_TRY(rest_authorization(profile_.text_of(settings_.rest_credentials_file))));
    }
    const auto server =
        CO_TRY(co_await reach(url, profile_.text_of(settings_.rest_ca_file), "rest-ca-file"));
    RestProbeFile file(*server, url.path, std::move(headers));
    Result<> tried = co_await try_file(&file);
    co_await server->close();
    co_return tried;
  }

  /// Any answer will do. It tells a wrong address or certificate from a wrong login.
  Task<Result<std::unique_ptr<Connection>>> reach(https::Url url, std::string authority_pem,
                                                  std::string ca_key) {
    const os::World& world = context_.world;
    const https::Outgoing outgoing =
        restic_ ? restic_->outgoing() : profile_.with_ca_content(settings_.outgoing);
    https::ClientContext tls;
    if (url.tls)
      tls = CO_TRY(explain({.field = ca_key},
                           https::open_context(world, outgoing, {.authority_pem = authority_pem})));
    http::NetworkOptions route = CO_TRY(https::route_to(world, outgoing, url, std::move(tls)));
    const std::string next_hop = route.host;
    auto server = std::make_unique<Connection>(world, std::move(route));
    const auto answer =
        co_await server->send({.method = "HEAD", .path = url.path}, {}, probe_request_timeout);
    if (answer) co_return server;
    co_await server->close();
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

  Task<Result<>> try_file(ProbeFile* file) {
    const Bytes content =
        std::format("tripod has tested this target. This file can be deleted. {:016x}\n",
                    context_.world.entropy.next());
    if (const Result<> written = co_await file->write(content); !written) {
      const auto [key, text] = describe_unwritten(written.error());
      context_.progress(written.error().message);
      co_return explain({.field = key}, {written.error().code, text});
    }
    Result<> verified = co_await verify(file, content);
    if (!co_await file->remove() && verified)
      found_.warnings.emplace_back(
          "the server does not let tripod delete, so old backups and a small test file will stay "
          "there");
    co_return verified;
  }

  Task<Result<>> verify(ProbeFile* file, Bytes content) {
    const auto read = co_await file->read();
    const bool is_unlisted = co_await file->is_unlisted(std::ssize(content));
    if (read && *read == content) {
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
