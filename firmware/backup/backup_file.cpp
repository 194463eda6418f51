#include "firmware/backup/backup_file.h"

#include <algorithm>
#include <deque>
#include <set>

#include "platform/archive/small_tar.h"
#include "platform/archive/tar_reader.h"
#include "platform/base/text.h"
#include "platform/http/gzip.h"
#include "platform/json/items.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t backup_format = 1;
constexpr std::size_t manifest_bytes_max = 64 << 20;
constexpr std::uint64_t snapshot_bytes_max = std::uint64_t{1} << 31;
constexpr std::size_t stream_step_bytes = 64 << 10;
constexpr std::size_t tar_end_bytes = 1024;
constexpr std::size_t saved_volumes_max = 10'000;
constexpr const char* manifest_member = "cluster.json.gz";
constexpr const char* snapshot_member = "state.db.gz";
constexpr const char* index_member = "volumes.json.gz";

json::Object encode_authority(const pki::Authority& authority) {
  return {{"certificate", authority.pair().certificate_pem}, {"key", authority.pair().key_pem}};
}

/// A snapshot ends with the SHA-256 of what is before.
Result<> check_snapshot(const Bytes& gzipped) {
  http::GzipReader reader;
  reader.add(gzipped);
  Sha256 hash;
  Bytes tail;
  while (true) {
    const Bytes piece = TRY(reader.next());
    if (piece.empty()) break;
    tail += piece;
    const std::size_t hashed = tail.size() - std::min(tail.size(), Sha256::digest_bytes);
    hash.update(BytesView(tail).substr(0, hashed));
    tail.erase(0, hashed);
  }
  if (reader.complete() && hash.finish() == tail) return {};
  return fail(ErrorCode::corrupt, "the snapshot does not match its checksum");
}

Result<json::Value> unpack_json(Bytes packed) {
  const Bytes text = TRY(archive::gunzip(std::move(packed), manifest_bytes_max));
  return json::parse(text, {.bytes_max = manifest_bytes_max});
}

Result<Backup> decode_manifest(os::World world, Bytes packed) {
  const json::Value manifest = TRY(unpack_json(std::move(packed)));
  if (json::get_int(manifest, "format") != backup_format)
    return fail(ErrorCode::unsupported,
                "a newer release made this backup; restore it with that one");
  Site site{.virtual_ip = text_at(manifest, "virtualIP"), .server = text_at(manifest, "server")};
  for (const json::Value& board : json::items_of(manifest, "boards"))
    site.profiles.push_back(TRY(Profile::from_json(board)));
  if (site.profiles.empty()) return refuse("it has no boards");
  const auto open = [&](std::string_view name) {
    return pki::Authority::open(
        {text_at(manifest, name, "certificate"), text_at(manifest, name, "key")}, world.entropy);
  };
  const pki::Authority kubernetes = TRY(open("ca"));
  const pki::Authority etcd = TRY(open("etcdCA"));
  const WallTime time = TRY(parse_rfc3339(text_at(manifest, "time")));
  return Backup{time, std::move(site), {kubernetes, etcd}, {}};
}

/// Of a piece's path; empty for other members.
std::string volume_in_path(std::string_view path) {
  const auto parts = split(path, '/');
  return std::string(parts.size() == 3 && parts[0] == "volumes" ? parts[1] : "");
}

Result<> check_volume_hash(Sha256 hash, const SavedVolume& volume) {
  if (to_hex(hash.finish()) == volume.sha256) return {};
  return fail(ErrorCode::corrupt, "the data of " + volume.claim + " do not match their checksum");
}

}  // namespace

BackupWriter::BackupWriter(os::World world, Sink& sink, const std::string& passphrase)
    : sink_(sink) {
  if (!passphrase.empty()) encryptor_.emplace(passphrase, world.entropy);
}

Task<Result<>> BackupWriter::begin(Backup backup) {
  CO_TRY(check_snapshot(backup.snapshot_gz));
  time_ = backup.time;
  json::Array boards;
  for (const Profile& profile : backup.site.profiles) boards.push_back(profile.to_json());
  const Bytes manifest =
      json::serialize(json::Object{{"format", backup_format},
                                   {"time", to_rfc3339(backup.time)},
                                   {"server", backup.site.server},
                                   {"virtualIP", backup.site.virtual_ip},
                                   {"ca", encode_authority(backup.authorities.kubernetes)},
                                   {"etcdCA", encode_authority(backup.authorities.etcd)},
                                   {"boards", std::move(boards)}});
  CO_TRY(co_await add_member(manifest_member, archive::gzip(manifest)));
  co_return co_await add_member(snapshot_member, std::move(backup.snapshot_gz));
}

Task<Result<>> BackupWriter::add_piece(std::string volume, VolumePiece piece) {
  CHECK(piece.offset >= 0 && piece.data.size() <= volume_piece_bytes_max);
  std::string path = std::format("volumes/{}/{:015}.gz", volume, piece.offset);
  Bytes packed = archive::gzip(piece.data);
  hash_.update(path);
  hash_.update(packed);
  co_return co_await add_member(std::move(path), std::move(packed));
}

Result<> BackupWriter::end_volume(SavedVolume volume) {
  volume.sha256 = to_hex(std::exchange(hash_, {}).finish());
  volumes_.push_back(std::move(volume));
  return written_;
}

Task<Result<>> BackupWriter::finish(json::Value repository_index) {
  json::Array index;
  for (const SavedVolume& volume : volumes_) {
    index.push_back(json::Object{{"name", volume.name},
                                 {"claim", volume.claim},
                                 {"sizeBytes", volume.size_bytes},
                                 {"sha256", volume.sha256},
                                 {"error", printable(volume.error)}});
    if (!volume.apart.empty())
      json::set(index.back(), {"apart"}, json::Value(printable(volume.apart)));
  }
  json::Object document{{"volumes", std::move(index)}};
  if (!repository_index.is_null()) document["repository"] = std::move(repository_index);
  return add_member(index_member, archive::gzip(json::serialize(document)));
}

Task<Result<>> BackupWriter::add_member(std::string path, Bytes content) {
  const bool last = path == index_member;
  archive::Files files;
  files[path] = std::move(content);
  Bytes tar = CO_TRY(archive::write_tar(std::exchange(files, {}), time_));
  if (!last) tar.resize(tar.size() - tar_end_bytes);
  for (std::size_t at = 0; written_ && at < tar.size(); at += volume_piece_bytes_max) {
    Bytes bytes = tar.substr(at, volume_piece_bytes_max);
    if (encryptor_) bytes = encryptor_->add(bytes, last && at + bytes.size() == tar.size());
    size_bytes_ += std::ssize(bytes);
    written_ = co_await sink_.write(std::move(bytes));
  }
  co_return written_;
}

/// One pass over the members of the archive.
class BackupReader::Members final : archive::TarReader::Visitor {
 public:
  Members(std::unique_ptr<os::FileReader> file, std::string passphrase)
      : file_(std::move(file)), passphrase_(std::move(passphrase)) {}

  /// The path of the next member.
  Result<std::string> peek() {
    while (queue_.empty() || queue_.front().content.size() < queue_.front().size_bytes) {
      if (ended_) return fail(ErrorCode::corrupt, "the archive is truncated");
      TRY(read_more());
    }
    return queue_.front().path;
  }

  /// The content of the next member, which must have that path.
  Result<Bytes> take(const std::string& path) {
    if (TRY(peek()) != path) return refuse("it has no {}", path);
    passed_.insert(volume_in_path(path));
    if (passed_.size() > saved_volumes_max) return refuse("it has too many volumes");
    Bytes content = std::move(queue_.front().content);
    queue_.pop_front();
    return content;
  }

  Result<> check_end() {
    while (!ended_ && queue_.empty()) TRY(read_more());
    if (queue_.empty()) return {};
    return refuse("a member follows {}", index_member);
  }

  bool has_passed(const std::string& volume) const { return passed_.contains(volume); }

 private:
  struct Entry {
    std::string path;
    std::uint64_t size_bytes = 0;
    Bytes content;
  };

  Result<> read_more() {
    Bytes bytes = TRY(file_->read(stream_step_bytes));
    ended_ = bytes.empty();
    const bool first = !std::exchange(begun_, true);
    if (first && bytes.starts_with("SQLite format"))
      return operations::explain(
          {.remedies = {remedy::external("tripod snapshot restore", "choose a backup of tripod")}},
          {ErrorCode::unsupported, "this is a snapshot of the database, and no backup"});
    if (first && pki::is_encrypted_file(bytes)) {
      if (passphrase_.empty())
        return fail(ErrorCode::denied, "the backup is encrypted; expected its passphrase");
      decryptor_.emplace(passphrase_);
    }
    if (decryptor_) bytes = TRY(decryptor_->add(bytes, ended_));
    return tar_.add(bytes);
  }

  Result<> on_member(archive::Member member) override {
    if (member.kind != archive::Member::Kind::file ||
        member.size_bytes >
            (member.path == snapshot_member ? snapshot_bytes_max : manifest_bytes_max))
      return refuse("{} is too large, or no file", member.path);
    queue_.push_back({std::move(member.path), member.size_bytes, {}});
    return {};
  }

  Result<> on_content(BytesView piece) override {
    queue_.back().content += piece;
    return {};
  }

  std::unique_ptr<os::FileReader> file_;
  std::string passphrase_;
  std::optional<pki::FileDecryptor> decryptor_;
  archive::TarReader tar_{*this};
  std::deque<Entry> queue_;  // the last one may be partial
  std::set<std::string> passed_;
  bool begun_ = false;
  bool ended_ = false;
};

BackupReader::BackupReader(os::Storage& storage, std::string path, std::string passphrase)
    : storage_(storage), path_(std::move(path)), passphrase_(std::move(passphrase)) {}

BackupReader::~BackupReader() = default;

std::unexpected<Error> BackupReader::explain(const Error& error) {
  members_.reset();
  const std::string name = path_.substr(path_.rfind('/') + 1);
  const bool is_damaged =
      error != ErrorCode::unsupported && error != ErrorCode::denied && error != ErrorCode::io;
  return operations::explain(
      {.field = error == ErrorCode::denied ? "passphrase-file" : "FILE|TARGET"},
      wrap(is_damaged ? name + ": damaged, or no backup of tripod" : name, error).error());
}

Result<Backup> BackupReader::read_cluster(os::World world) {
  members_ = std::make_unique<Members>(TRY(storage_.open_file(path_)), passphrase_);
  auto read = [&]() -> Result<Backup> {
    Bytes manifest = TRY(members_->take(manifest_member));
    Backup backup = TRY(decode_manifest(world, std::move(manifest)));
    backup.snapshot_gz = TRY(members_->take(snapshot_member));
    TRY(check_snapshot(backup.snapshot_gz));
    return backup;
  }();
  if (!read) return explain(read.error());
  return read;
}

Result<std::vector<SavedVolume>> BackupReader::check_volumes() {
  CHECK(members_ != nullptr);
  std::vector<SavedVolume> volumes;
  const auto checked = [&]() -> Result<> {
    std::map<std::string, Sha256> hashes;
    while (true) {
      const std::string path = TRY(members_->peek());
      if (path == index_member) break;
      Sha256& hash = hashes[volume_in_path(path)];
      hash.update(path);
      hash.update(TRY(members_->take(path)));
    }
    const json::Value index = TRY(members_->take(index_member).and_then(unpack_json));
    if (const json::Value* more = json::find(index, "repository")) repository_index_ = *more;
    for (const json::Value& each : json::items_of(index, "volumes")) {
      SavedVolume volume{text_at(each, "name"),
                         text_at(each, "claim"),
                         json::get_int(each, "sizeBytes").value_or(0),
                         text_at(each, "sha256"),
                         text_at(each, "error"),
                         text_at(each, "apart")};
      if (volume.error.empty()) TRY(check_volume_hash(hashes[volume.name], volume));
      volumes.push_back(std::move(volume));
    }
    return members_->check_end();
  }();
  if (!checked) return explain(checked.error());
  members_.reset();
  return volumes;
}

Result<> BackupReader::seek(const SavedVolume& volume) {
  CHECK(volume.error.empty());
  if (!members_ || members_->has_passed(volume.name))
    members_ = std::make_unique<Members>(TRY(storage_.open_file(path_)), passphrase_);
  volume_ = volume;
  hash_ = {};
  while (true) {
    const auto path = members_->peek();
    if (!path) return explain(path.error());
    if (*path == index_member || volume_in_path(*path) == volume.name) return {};
    TRY(members_->take(*path));
  }
}

Result<std::optional<VolumePiece>> BackupReader::next_piece() {
  CHECK(members_ != nullptr);
  auto piece = [&]() -> Result<std::optional<VolumePiece>> {
    const std::string path = TRY(members_->peek());
    if (volume_in_path(path) != volume_.name) {
      TRY(check_volume_hash(hash_, volume_));
      return std::nullopt;
    }
    Bytes packed = TRY(members_->take(path));
    hash_.update(path);
    hash_.update(packed);
    Bytes data = TRY(archive::gunzip(std::move(packed), volume_piece_bytes_max));
    std::string_view name = split(path, '/').back();
    const std::int64_t offset = take_number<std::int64_t>(name).value_or(-1);
    if (offset < 0 || offset > volume_.size_bytes || std::ssize(data) > volume_.size_bytes - offset)
      return refuse("{} lies outside its volume", path);
    return VolumePiece{offset, std::move(data)};
  }();
  if (!piece) return explain(piece.error());
  return piece;
}

Result<SavedVolume> find_saved(const std::vector<SavedVolume>& volumes, std::string_view wanted) {
  std::vector<std::string> names;
  std::vector<std::string> claims;
  for (const SavedVolume& volume : volumes) {
    if (volume.claim == wanted || volume.name == wanted) names.push_back(volume.name);
    if (volume.error.empty()) claims.push_back(volume.claim);
  }
  if (names.empty())
    return refuse("the backup has no volume of {}; it has {}", wanted,
                  claims.empty() ? "none" : join(claims, ", "));
  if (names.size() > 1)
    return refuse({.field = "from"}, "the backup has several volumes of {}; name one of {}", wanted,
                  join(names, ", "));
  const SavedVolume& found = *std::ranges::find(volumes, names[0], &SavedVolume::name);
  if (found.error.empty()) return found;
  return refuse("{} could not be read when the backup was made: {}", found.claim, found.error);
}

Result<std::string> read_passphrase(os::World world, const std::string& path) {
  if (path.empty()) return "";
  return explain({.field = "passphrase-file"},
                 os::read_text_file(world.storage, path, 4096).and_then(node::parse_passphrase));
}

}  // namespace tripod::operations
