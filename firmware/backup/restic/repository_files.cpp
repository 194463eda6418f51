#include "firmware/backup/restic/repository_files.h"

#include "firmware/backup/stores/stores.h"
#include "platform/base/encoding/base64.h"
#include "platform/https/connect.h"

namespace tripod::operations {
namespace {

class RestStore final : public FileStore {
 public:
  RestStore(os::World world, http::NetworkOptions route, std::string folder, http::Headers headers)
      : server_(world, std::move(route)),
        folder_(std::move(folder)),
        headers_(std::move(headers)) {}

  Task<Result<>> put(std::string name, Bytes content) override {
    return send("POST", std::move(name), std::move(content), nullptr);
  }
  Task<Result<std::vector<StoredFile>>> list(std::string /*prefix*/) override {
    co_return fail(ErrorCode::unsupported, "a REST server lists no files by name");
  }
  Task<Result<>> read(std::string name, Sink* sink) override {
    return send("GET", std::move(name), {}, sink);
  }
  Task<Result<>> remove(std::string name) override {
    return send("DELETE", std::move(name), {}, nullptr);
  }
  Task<void> close() override { return server_.close(); }

 private:
  Task<Result<>> send(std::string method, std::string name, Bytes body, Sink* sink) {
    const auto call = CO_TRY(co_await server_.open(
        {.method = method, .path = folder_ + name, .headers = headers_}, std::move(body)));
    const int status = CO_TRY(co_await call->head()).status;
    if (status / 100 != 2) {
      ErrorCode code = status == 401 || status == 403 ? ErrorCode::denied : ErrorCode::io;
      if (status == 404 && method == "GET") code = ErrorCode::not_found;
      co_return fail(code, std::format("the server answers {} with the status {}", method, status));
    }
    while (true) {
      auto piece = CO_TRY(co_await call->read());
      if (!piece) co_return Result<>{};
      if (sink != nullptr) CO_TRY(co_await sink->write(std::move(*piece)));
    }
  }

  Connection server_;
  std::string folder_;  // ends with a slash
  http::Headers headers_;
};

Result<std::unique_ptr<FileStore>> open_rest_store(os::World world, const https::Url& url,
                                                   const RepositoryAccess& access,
                                                   const https::Outgoing& outgoing) {
  https::ClientContext tls;
  if (url.tls)
    tls = TRY(https::open_context(world, outgoing, {.authority_pem = access.authority_pem}));
  http::NetworkOptions route = TRY(https::route_to(world, outgoing, url, std::move(tls)));
  http::Headers headers{{"content-type", "application/octet-stream"}};
  if (!access.credentials.empty()) {
    const node::RestLogin login = TRY(node::parse_rest_login(access.credentials));
    headers.add("authorization", "Basic " + to_base64(login.user + ":" + login.password));
  }
  const std::string folder = url.path.ends_with('/') ? url.path : url.path + "/";
  return std::make_unique<RestStore>(world, std::move(route), folder, std::move(headers));
}

}  // namespace

Task<Result<std::unique_ptr<FileStore>>> open_repository_files(Context* context,
                                                               RepositoryAccess access,
                                                               https::Outgoing outgoing) {
  using enum node::BackupTarget::Kind;
  const node::BackupTarget target = CO_TRY(node::parse_backup_target(access.target));
  const std::string path = target.needs_mount() ? share_mount_point : target.path;
  if (target.kind != s3 && target.kind != rest)
    co_return co_await open_store(context, path, {}, "");
  const https::Url url = CO_TRY(https::parse_web_url(target.url));
  if (target.kind == rest) co_return open_rest_store(context->world, url, access, outgoing);
  const std::string bucket = "s3:/" + CO_TRY(http::percent_decode(url.path, false));
  const S3Access server{https::origin_of(url), access.region, access.credentials,
                        access.authority_pem, outgoing};
  co_return co_await open_store(context, bucket, server, "");
}

std::string pack_path(const RepositoryAccess& access, std::string_view id) {
  return access.target.starts_with("restic:rest:") ? std::format("data/{}", id)
                                                   : std::format("data/{:.2}/{}", id, id);
}

}  // namespace tripod::operations
