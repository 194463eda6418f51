#include "firmware/backup/stores/s3_store.h"

#include <algorithm>

#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr int s3_parts_max = 10'000;
constexpr std::int64_t s3_part_bytes_min = 5 << 20;
constexpr std::int64_t s3_part_bytes_max = 64 << 20;  // a part is held in memory
constexpr int s3_pages_max = 1000;

class S3Store final : public BackupStore {
 public:
  S3Store(Console& console, std::unique_ptr<S3Client> client, std::string folder)
      : console_(console), client_(std::move(client)), folder_(std::move(folder)) {}

  Task<Result<>> begin(NewBackup backup) override {
    key_prefix_ = folder_ + backup.prefix;
    key_ = folder_ + backup.name;
    // A tenth of the parts is left for the overhead of the archive.
    part_bytes_ = static_cast<std::size_t>(std::clamp(backup.size_bytes / (s3_parts_max * 9 / 10),
                                                      s3_part_bytes_min, s3_part_bytes_max));
    // That shows whether this is an S3 server, and how it addresses the bucket.
    const auto listed = co_await list(backup.name);
    if (!listed && listed.error() != ErrorCode::denied) co_return std::unexpected(listed.error());
    co_return Result<>{};
  }

  Task<Result<>> write(Bytes bytes) override {
    CHECK(!key_.empty());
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
      CO_TRY(co_await client_->send({"PUT", key_, "", std::exchange(part_, {})}));
    } else {
      CO_TRY(co_await upload_part());
      const auto reply = CO_TRY(co_await client_->send(
          {"POST", key_, upload_query_,
           R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)" +
               part_list_ + "</CompleteMultipartUpload>"}));
      if (!reply.body.contains("<CompleteMultipartUploadResult"))
        co_return refuse("the server did not confirm the multipart upload");
      upload_query_.clear();
    }
    std::ignore = co_await abort_old_uploads();  // the key may lack the permission
    co_return Result<>{};
  }

  Task<Result<>> put(std::string name, Bytes content) override {
    CO_TRY(co_await client_->send({"PUT", folder_ + name, "", std::move(content)}));
    co_return Result<>{};
  }

  Task<Result<std::vector<StoredFile>>> list(std::string prefix) override {
    const std::string query = "list-type=2&prefix=" + http::percent_encode(folder_ + prefix);
    std::vector<StoredFile> files;
    std::string continuation;
    for (int page = 0; page < s3_pages_max; ++page) {
      const auto reply = CO_TRY(co_await client_->send({"GET", "", continuation + query}));
      if (!reply.body.contains("<ListBucketResult"))
        co_return refuse("the server does not answer as S3 does; check backup.s3-endpoint");
      for (const std::string_view entry : xml_elements(reply.body, "Contents")) {
        const std::string key = xml_text(entry, "Key");
        if (!key.starts_with(folder_ + prefix) ||
            key.find('/', folder_.size()) != std::string::npos)
          continue;
        files.push_back({key.substr(folder_.size()),
                         to_number<std::int64_t>(xml_text(entry, "Size")).value_or(-1)});
      }
      if (xml_text(reply.body, "IsTruncated") != "true") co_return files;
      const std::string token = xml_text(reply.body, "NextContinuationToken");
      if (token.empty()) break;
      continuation = std::format("continuation-token={}&", http::percent_encode(token));
    }
    co_return refuse("the server's listing has no end");
  }

  Task<Result<>> read(std::string name, Sink* sink) override {
    for (std::size_t offset = 0;;) {
      const std::string range =
          std::format("bytes={}-{}", offset, offset + s3_response_bytes_max - 1);
      auto reply = CO_TRY(co_await client_->send({"GET", folder_ + name, "", {}, range}));
      // rclone sends a range with the status 200.
      if (!reply.head.headers.has("content-range")) {
        if (offset > 0) co_return refuse("the server has ignored the range of {}", name);
        if (!reply.head.headers.has("etag") && reply.body.starts_with('<'))
          co_return fail(ErrorCode::denied, "the server answers with a page in place of the file");
        co_return co_await sink->write(std::move(reply.body));
      }
      // "bytes 0-99/1234"
      const std::string sent(reply.head.headers.get("content-range"));
      const auto size = to_number<std::size_t>(sent.substr(sent.find('/') + 1));
      if (!size || reply.body.empty() || !sent.starts_with(std::format("bytes {}-", offset)))
        co_return refuse("the server has sent another range of {} than {}", name, range);
      offset += reply.body.size();
      CO_TRY(co_await sink->write(std::move(reply.body)));
      if (offset >= *size) co_return Result<>{};
    }
  }

  Task<Result<>> remove(std::string name) override {
    const std::string key = folder_ + name;
    const auto deleted = CO_TRY(co_await client_->send({"DELETE", key}));
    if (deleted.head.headers.get("x-amz-delete-marker") != "true") co_return Result<>{};
    // A bucket with versioning has only hidden the object.
    const Result<> removed = co_await remove_versions(key);
    // Object Lock may keep it for now. A later backup has to see it again, to try again.
    const std::string marker(deleted.head.headers.get("x-amz-version-id"));
    if (!removed && !marker.empty()) std::ignore = co_await remove_version(key, marker);
    co_return removed;
  }

  Task<void> close() override {
    if (!upload_query_.empty())
      std::ignore = co_await client_->send({"DELETE", key_, upload_query_});
    co_await client_->close();
  }

 private:
  Task<Result<http::Response>> remove_version(std::string key, std::string version) {
    return client_->send({"DELETE", std::move(key), "versionId=" + http::percent_encode(version)});
  }

  Task<Result<>> remove_versions(std::string key) {
    const auto versions = CO_TRY(co_await client_->send(
        {"GET", "", std::format("prefix={}&versions=", http::percent_encode(key))}));
    for (const char* kind : {"Version", "DeleteMarker"}) {
      for (const std::string_view version : xml_elements(versions.body, kind)) {
        if (xml_text(version, "Key") == key)
          CO_TRY(co_await remove_version(key, xml_text(version, "VersionId")));
      }
    }
    co_return Result<>{};
  }

  Task<Result<>> upload_part() {
    if (upload_query_.empty()) {
      const auto created = CO_TRY(co_await client_->send({"POST", key_, "uploads="}));
      const std::string id = xml_text(created.body, "UploadId");
      if (id.empty()) co_return refuse("the server started no multipart upload");
      upload_query_ = "uploadId=" + http::percent_encode(id);
    }
    if (++parts_ > s3_parts_max)
      co_return refuse("the backup is larger than {} parts of {} MiB", s3_parts_max,
                       part_bytes_ >> 20);
    const auto reply = CO_TRY(
        co_await client_->send({"PUT", key_, std::format("partNumber={}&{}", parts_, upload_query_),
                                std::exchange(part_, {})}));
    part_list_ += std::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", parts_,
                              reply.head.headers.get("etag"));
    console_.progress(std::format("uploaded part {}", parts_));
    co_return Result<>{};
  }

  /// The parts of a job that was killed take space until their upload is aborted.
  Task<Result<>> abort_old_uploads() {
    const auto reply = CO_TRY(co_await client_->send(
        {"GET", "", "prefix=" + http::percent_encode(key_prefix_) + "&uploads="}));
    for (const std::string_view upload : xml_elements(reply.body, "Upload")) {
      const std::string key = xml_text(upload, "Key");
      const std::string id = xml_text(upload, "UploadId");
      if (key.starts_with(key_prefix_) && key < key_ && !id.empty())
        CO_TRY(co_await client_->send({"DELETE", key, "uploadId=" + http::percent_encode(id)}));
    }
    co_return Result<>{};
  }

  Console& console_;
  std::unique_ptr<S3Client> client_;
  std::string folder_;      // "PATH/", or empty
  std::string key_prefix_;  // of this cluster's backups
  std::string key_;         // of the new backup
  std::size_t part_bytes_ = 0;
  Bytes part_;
  int parts_ = 0;
  std::string part_list_;     // XML
  std::string upload_query_;  // empty unless a multipart upload is open
};

}  // namespace

Result<std::unique_ptr<BackupStore>> open_s3_store(os::World world, Console& console,
                                                   const S3Access& access,
                                                   const node::BackupTarget& target) {
  auto client = TRY(S3Client::open(world, console, access, target.host));
  return std::make_unique<S3Store>(console, std::move(client), target.path.substr(1));
}

}  // namespace tripod::operations
