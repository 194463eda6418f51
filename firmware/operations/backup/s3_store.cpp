#include "firmware/operations/backup/s3_store.h"

#include <algorithm>

#include "platform/base/text.h"
#include "platform/http/network_transport.h"
#include "platform/https/s3_signature.h"
#include "platform/https/url.h"
#include "platform/os/text_file.h"
#include "platform/tls/stream.h"

namespace tripod::operations {
namespace {

constexpr const char* system_authorities = "/etc/ssl/certs/ca-certificates.crt";
constexpr std::size_t s3_text_bytes_max = 1 << 20;
constexpr int s3_parts_max = 10'000;
constexpr std::int64_t s3_part_bytes_min = 5 << 20;
constexpr std::int64_t s3_part_bytes_max = 64 << 20;  // a part is held in memory
constexpr int s3_attempts_max = 7;
constexpr Duration s3_request_timeout = std::chrono::minutes(15);

/// The texts of all elements of that name. Entities stay: the names of backups have none.
std::vector<std::string> xml_texts(std::string_view xml, const std::string& element) {
  std::vector<std::string> texts;
  for (const std::string_view part : split(xml, '<')) {
    if (part.starts_with(element + ">")) texts.emplace_back(part.substr(element.size() + 1));
  }
  return texts;
}

/// Addresses the bucket by path, which every server of the protocol understands.
class S3Store final : public BackupStore {
 public:
  S3Store(os::World world, Console& console, http::NetworkOptions options,
          https::S3Credentials credentials, std::string authority, const node::BackupTarget& target,
          const NewBackup& backup)
      : world_(world),
        console_(console),
        transport_(world.executor, world.clock, world.network, std::move(options)),
        credentials_(std::move(credentials)),
        authority_(std::move(authority)),
        bucket_(target.host),
        folder_(target.host + target.path),
        key_prefix_(target.path.substr(1) + backup.prefix),
        object_(folder_ + backup.name),
        // A tenth of the parts is left for the overhead of the archive.
        part_bytes_(static_cast<std::size_t>(std::clamp(backup.size_bytes / (s3_parts_max * 9 / 10),
                                                        s3_part_bytes_min, s3_part_bytes_max))) {}

  Task<Result<>> write(Bytes bytes) override {
    for (BytesView rest = bytes; !rest.empty();) {
      if (part_.size() == part_bytes_) CO_TRY(co_await upload_part());
      part_.reserve(part_bytes_);
      const BytesView taken = rest.substr(0, part_bytes_ - part_.size());
      part_ += taken;
      rest.remove_prefix(taken.size());
    }
    co_return Result<>{};
  }

  Task<Result<>> commit() override {
    if (upload_query_.empty()) {
      CO_TRY(co_await request("PUT", object_, "", std::exchange(part_, {})));
    } else {
      CO_TRY(co_await upload_part());
      const auto reply = CO_TRY(co_await request(
          "POST", object_, upload_query_,
          R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)" +
              part_list_ + "</CompleteMultipartUpload>"));
      if (!reply.body.contains("<CompleteMultipartUploadResult"))
        co_return refuse("the server did not confirm the multipart upload");
      upload_query_.clear();
    }
    std::ignore = co_await abort_old_uploads();  // the key may lack the permission
    co_return Result<>{};
  }

  Task<Result<>> put(std::string name, Bytes content) override {
    CO_TRY(co_await request("PUT", folder_ + name, "", std::move(content)));
    co_return Result<>{};
  }

  Task<Result<std::vector<std::string>>> list() override {
    const auto reply = CO_TRY(co_await request(
        "GET", bucket_, "list-type=2&prefix=" + http::percent_encode(key_prefix_), {}));
    std::vector<std::string> names = xml_texts(reply.body, "Key");
    for (std::string& name : names) name.erase(0, name.rfind('/') + 1);
    co_return names;
  }

  Task<Result<>> remove(std::string name) override {
    CO_TRY(co_await request("DELETE", folder_ + name, "", {}));
    co_return Result<>{};
  }

  Task<void> close() override {
    if (!upload_query_.empty())
      std::ignore = co_await request("DELETE", object_, upload_query_, {});
    co_await transport_.drain();
  }

 private:
  /// `query` is signed as it is, so its names are sorted and each has its "=".
  Task<Result<http::Response>> request(std::string method, std::string path, std::string query,
                                       Bytes body) {
    http::RequestHead head{
        .method = std::move(method), .query = std::move(query), .authority = authority_};
    for (const std::string_view part : split(path, '/'))
      head.path += "/" + http::percent_encode(part);
    for (int attempt = 1;; ++attempt) {
      https::sign_s3_request(head, body, credentials_, world_.clock.wall_now());
      auto reply = co_await async::with_timeout(
          world_.clock, s3_request_timeout, http::fetch(transport_, head, body, s3_text_bytes_max));
      // Until the server has answered once, a wrong setting is the likely cause.
      bool transient = reached_;
      if (reply) {
        reached_ = true;
        const int status = reply->head.status;
        const std::string code = join(xml_texts(reply->body, "Code"), " ");
        // CompleteMultipartUpload can report an error with status 200.
        if (status / 100 == 2 && code.empty()) co_return reply;
        transient = status == 200 || status == 429 || (status >= 500 && status != 501) ||
                    code == "RequestTimeout";
        reply = refuse("{} {}: {} {}", head.method, head.path, status, code);
      }
      if (!transient || attempt == s3_attempts_max) co_return reply;
      console_.progress(reply.error().message + "; retrying");
      CO_TRY(co_await async::sleep_for(world_.clock, std::chrono::seconds(1 << (attempt - 1))));
    }
  }

  Task<Result<>> upload_part() {
    if (upload_query_.empty()) {
      const auto created = CO_TRY(co_await request("POST", object_, "uploads=", {}));
      const auto ids = xml_texts(created.body, "UploadId");
      if (ids.size() != 1) co_return refuse("the server started no multipart upload");
      upload_query_ = "uploadId=" + http::percent_encode(ids[0]);
    }
    if (++parts_ > s3_parts_max)
      co_return refuse("the backup is larger than {} parts of {} MiB", s3_parts_max,
                       part_bytes_ >> 20);
    const auto reply = CO_TRY(
        co_await request("PUT", object_, std::format("partNumber={}&{}", parts_, upload_query_),
                         std::exchange(part_, {})));
    part_list_ += std::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", parts_,
                              reply.head.headers.get("etag"));
    console_.progress(std::format("uploaded part {}", parts_));
    co_return Result<>{};
  }

  /// The parts of a job that was killed take space until their upload is aborted.
  Task<Result<>> abort_old_uploads() {
    const auto reply = CO_TRY(co_await request(
        "GET", bucket_, "prefix=" + http::percent_encode(key_prefix_) + "&uploads=", {}));
    const auto keys = xml_texts(reply.body, "Key");
    const auto ids = xml_texts(reply.body, "UploadId");
    for (std::size_t i = 0; i < keys.size() && keys.size() == ids.size(); ++i) {
      const std::string object = bucket_ + "/" + keys[i];
      if (keys[i].starts_with(key_prefix_) && object < object_ && !ids[i].empty())
        CO_TRY(co_await request("DELETE", object, "uploadId=" + http::percent_encode(ids[i]), {}));
    }
    co_return Result<>{};
  }

  os::World world_;
  Console& console_;
  http::NetworkTransport transport_;
  https::S3Credentials credentials_;
  std::string authority_;
  std::string bucket_;
  std::string folder_;      // "BUCKET/PATH/"
  std::string key_prefix_;  // of this cluster's backups, without the bucket
  std::string object_;
  std::size_t part_bytes_;
  Bytes part_;
  int parts_ = 0;
  std::string part_list_;     // XML
  std::string upload_query_;  // empty unless a multipart upload is open
  bool reached_ = false;
};

}  // namespace

Result<std::unique_ptr<BackupStore>> open_s3_store(os::World world, Console& console,
                                                   const node::BackupSection& settings,
                                                   const node::BackupTarget& target,
                                                   const NewBackup& backup) {
  const https::Url url = TRY(https::parse_web_url(settings.s3_endpoint));
  const node::S3Key key =
      TRY(os::read_text_file(world.storage, settings.s3_credentials_file, s3_text_bytes_max)
              .and_then(node::parse_s3_key));
  http::NetworkOptions options{.host = url.host, .port = url.port};
  if (url.tls) {
    const std::string trusted = TRY(os::read_text_file(
        world.storage, settings.s3_ca_file.empty() ? system_authorities : settings.s3_ca_file,
        s3_text_bytes_max));
    const auto context =
        TRY(tls::Context::open(tls::Context::Side::client,
                               {.authority_pem = trusted, .alpn = {"http/1.1"}}, world.entropy));
    options.tls = [world, context, host = url.host](std::unique_ptr<os::Stream> lower) {
      return tls::connect(world, context, std::move(lower), host);
    };
  }
  return std::make_unique<S3Store>(world, console, std::move(options),
                                   https::S3Credentials{key.id, key.secret, settings.s3_region},
                                   std::string(split(settings.s3_endpoint, '/')[2]), target,
                                   backup);
}

}  // namespace tripod::operations
