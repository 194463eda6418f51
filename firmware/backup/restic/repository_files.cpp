#include "firmware/backup/restic/repository_files.h"

#include "platform/base/check.h"
#include "platform/base/encoding/base64.h"
#include "platform/https/connect.h"

namespace tripod::operations {
namespace {

class StoreRepositoryReader final : public RepositoryReader {
 public:
  explicit StoreRepositoryReader(std::unique_ptr<BackupStore> store) : store_(std::move(store)) {}

  Task<Result<>> read(std::string path, Sink* sink) override {
    return store_->read(std::move(path), sink);
  }
  std::string pack_path(std::string_view id) const override {
    return std::format("data/{:.2}/{}", id, id);
  }
  Task<void> close() override { return store_->close(); }

 private:
  std::unique_ptr<BackupStore> store_;
};

class RestRepositoryReader final : public RepositoryReader {
 public:
  RestRepositoryReader(os::World world, http::NetworkOptions route, std::string repository,
                       http::Headers headers)
      : server_(world, std::move(route)),
        repository_(std::move(repository)),
        headers_(std::move(headers)) {}

  Task<Result<>> read(std::string path, Sink* sink) override {
    const auto call = CO_TRY(co_await server_.open(
        {.method = "GET", .path = rest_file_path(repository_, path), .headers = headers_},
        Bytes()));
    const int status = CO_TRY(co_await call->head()).status;
    if (status != 200)
      co_return fail(status == 404 ? ErrorCode::not_found : ErrorCode::io,
                     std::format("the server answers with the status {}", status));
    while (true) {
      auto piece = CO_TRY(co_await call->read());
      if (!piece) co_return Result<>{};
      CO_TRY(co_await sink->write(std::move(*piece)));
    }
  }
  std::string pack_path(std::string_view id) const override { return std::format("data/{}", id); }
  Task<void> close() override { return server_.close(); }

 private:
  Connection server_;
  std::string repository_;
  http::Headers headers_;
};

}  // namespace

Task<Result<std::unique_ptr<BackupStore>>> open_repository_store(Context* context,
                                                                 node::BackupTarget target,
                                                                 S3Access access) {
  CHECK(target.is_restic && target.kind != node::BackupTarget::Kind::rest);
  std::string address = target.needs_mount() ? share_mount_point : target.path;
  if (target.kind == node::BackupTarget::Kind::s3) {
    const https::Url url = CO_TRY(https::parse_web_url(target.url));
    access.endpoint = https::origin_of(url);
    address = "s3:/" + CO_TRY(http::percent_decode(url.path, false));
  }
  co_return co_await open_store(context, std::move(address), std::move(access), "");
}

std::string rest_file_path(std::string_view repository, std::string_view path) {
  return std::format("{}{}{}", repository, repository.ends_with('/') ? "" : "/", path);
}

Result<std::string> rest_authorization(std::string_view credentials) {
  const node::RestLogin login = TRY(node::parse_rest_login(credentials));
  return "Basic " + to_base64(login.user + ":" + login.password);
}

Task<Result<std::unique_ptr<RepositoryReader>>> RepositoryReader::open(Context* context,
                                                                       RepositoryAccess access,
                                                                       https::Outgoing outgoing) {
  const node::BackupTarget target = CO_TRY(node::parse_backup_target(access.target));
  if (target.kind != node::BackupTarget::Kind::rest) {
    auto store = CO_TRY(co_await open_repository_store(
        context, target, {"", access.region, access.credentials, access.authority_pem, outgoing}));
    co_return std::make_unique<StoreRepositoryReader>(std::move(store));
  }
  const os::World& world = context->world;
  const https::Url url = CO_TRY(https::parse_web_url(target.url));
  https::ClientContext tls;
  if (url.tls)
    tls = CO_TRY(https::open_context(world, outgoing, {.authority_pem = access.authority_pem}));
  http::NetworkOptions route = CO_TRY(https::route_to(world, outgoing, url, std::move(tls)));
  http::Headers headers;
  if (!access.credentials.empty())
    headers.add("authorization", CO_TRY(rest_authorization(access.credentials)));
  co_return std::make_unique<RestRepositoryReader>(world, std::move(route), url.path,
                                                   std::move(headers));
}

}  // namespace tripod::operations
