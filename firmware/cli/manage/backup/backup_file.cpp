#include "firmware/cli/manage/backup/backup_file.h"

#include "platform/archive/small_tar.h"
#include "platform/base/hash/sha256.h"
#include "platform/http/gzip.h"
#include "platform/json/items.h"
#include "platform/os/text_file.h"
#include "platform/pki/passphrase.h"

namespace tripod::cli::manage {
namespace {

constexpr std::int64_t backup_format = 1;
constexpr std::size_t manifest_bytes_max = 64 << 20;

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

Result<Backup> decode_archive(os::World world, BytesView tar) {
  archive::Files files = TRY(archive::read_tar(tar));
  if (!files.contains("cluster.json.gz")) return refuse("it has no cluster.json.gz");
  const Bytes text = TRY(archive::gunzip(files["cluster.json.gz"], manifest_bytes_max));
  const json::Value manifest = TRY(json::parse(text, {.bytes_max = manifest_bytes_max}));
  if (json::get_int(manifest, "format") != backup_format)
    return fail(ErrorCode::unsupported,
                "a newer release made this backup; restore it with that one");
  TRY(check_snapshot(files["state.db.gz"]));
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
  return Backup{time, std::move(site), {kubernetes, etcd}, std::move(files["state.db.gz"])};
}

}  // namespace

Result<Bytes> encode_backup(os::World world, Backup backup, const std::string& passphrase) {
  TRY(check_snapshot(backup.snapshot_gz));
  json::Array boards;
  for (const Profile& profile : backup.site.profiles) boards.push_back(profile.to_json());
  archive::Files files;
  files["state.db.gz"] = std::move(backup.snapshot_gz);
  files["cluster.json.gz"] = archive::gzip(
      json::serialize(json::Object{{"format", backup_format},
                                   {"time", to_rfc3339(backup.time)},
                                   {"server", backup.site.server},
                                   {"virtualIP", backup.site.virtual_ip},
                                   {"ca", encode_authority(backup.authorities.kubernetes)},
                                   {"etcdCA", encode_authority(backup.authorities.etcd)},
                                   {"boards", std::move(boards)}}));
  Bytes tar = TRY(archive::write_tar(std::exchange(files, {}), backup.time));
  return passphrase.empty() ? std::move(tar) : pki::encrypt_file(tar, passphrase, world.entropy);
}

Result<Backup> decode_backup(os::World world, Bytes file, const std::string& passphrase) {
  if (file.starts_with("SQLite format"))
    return refuse("this is a snapshot; see `tripod snapshot restore`");
  if (pki::is_encrypted_file(file)) {
    if (passphrase.empty()) return refuse("the backup is encrypted; expected --passphrase-file");
    file = TRY(pki::decrypt_file(file, passphrase));
  }
  auto backup = decode_archive(world, file);
  if (backup || backup.error() == ErrorCode::unsupported) return backup;
  return wrap("damaged, or no backup of tripod", backup.error());
}

Result<std::string> read_passphrase(os::World world, const std::string& path) {
  if (path.empty()) return "";
  auto passphrase = os::read_text_file(world.storage, path, 4096).and_then(node::parse_passphrase);
  if (!passphrase) return wrap("passphrase-file", passphrase.error());
  return passphrase;
}

}  // namespace tripod::cli::manage
