#pragma once
// The file of a backup, format 1: a tar archive, perhaps encrypted (platform/pki/passphrase.h). It
// is written and read as a stream. Its members, in this order:
//
//   cluster.json.gz         format, time, server, virtualIP, the authorities, the boards' profiles
//   state.db.gz             a snapshot, as `tripod snapshot save` writes it
//   volumes/NAME/OFFSET.gz  up to 1 MiB of a volume's ext4 image, at that decimal byte offset;
//                           what no piece covers is zeros
//   volumes.json.gz         "volumes": name, claim, sizeBytes, sha256 and error of each.
//                           "repository": the index of a backup in a repository (restic/claims.h).
//                           A file without this member is truncated.

#include "firmware/admin/changes/profiles.h"
#include "firmware/backup/sink.h"
#include "platform/base/hash/sha256.h"
#include "platform/pki/passphrase.h"

namespace tripod::operations {

inline constexpr std::size_t volume_piece_bytes_max = 1 << 20;

/// All but the volumes.
struct Backup {
  WallTime time;
  Site site;
  Authorities authorities;
  Bytes snapshot_gz;
};

struct SavedVolume {
  std::string name;
  std::string claim;
  std::int64_t size_bytes = 0;
  std::string sha256;      // hex; of the path and the stored bytes of each piece
  std::string error;       // why it could not be read; its pieces do not count then
  std::string apart = {};  // why it is not of the same moment as the other claims of its pod
};

/// Why its data may not be the wanted ones. Empty if nothing says so.
inline std::string caveat_of(const SavedVolume& volume) {
  if (volume.apart.empty()) return "";
  return "its data are not consistent with the other claims of its pod, because " + volume.apart;
}

struct VolumePiece {
  std::int64_t offset = 0;
  Bytes data;
};

class BackupWriter {
 public:
  /// An empty passphrase means no encryption.
  BackupWriter(os::World world, Sink& sink, const std::string& passphrase);

  Task<Result<>> begin(Backup backup);
  Task<Result<>> add_piece(std::string volume, VolumePiece piece);
  /// After its pieces; sets the checksum. Fails if the sink has failed.
  Result<> end_volume(SavedVolume volume);
  Task<Result<>> finish(json::Value repository_index = nullptr);

  const std::vector<SavedVolume>& volumes() const { return volumes_; }
  std::int64_t size_bytes() const { return size_bytes_; }

 private:
  Task<Result<>> add_member(std::string path, Bytes content);

  Sink& sink_;
  std::optional<pki::FileEncryptor> encryptor_;
  WallTime time_;
  Sha256 hash_;  // of the volume that is being written
  std::vector<SavedVolume> volumes_;
  std::int64_t size_bytes_ = 0;
  Result<> written_;
};

/// Calls block. Errors begin with the file's name.
class BackupReader {
 public:
  BackupReader(os::Storage& storage, std::string path, std::string passphrase);
  ~BackupReader();

  /// Reads and checks the first two members.
  Result<Backup> read_cluster(os::World world);
  /// After read_cluster(): reads and checks the rest of the file.
  Result<std::vector<SavedVolume>> check_volumes();
  /// After check_volumes().
  const json::Value& repository_index() const { return repository_index_; }

  /// Goes to the volume's first piece. In the order of the file, all volumes take one pass.
  Result<> seek(const SavedVolume& volume);
  /// Without a value once all pieces have come and matched the checksum.
  Result<std::optional<VolumePiece>> next_piece();

 private:
  class Members;

  std::unexpected<Error> explain(const Error& error);

  os::Storage& storage_;
  std::string path_;
  std::string passphrase_;
  std::unique_ptr<Members> members_;  // null after an error
  json::Value repository_index_;
  SavedVolume volume_;
  Sha256 hash_;
};

/// By claim or by name. Fails unless the backup has its data.
Result<SavedVolume> find_saved(const std::vector<SavedVolume>& volumes, std::string_view wanted);
/// Empty if `path` is.
Result<std::string> read_passphrase(os::World world, const std::string& path);

}  // namespace tripod::operations
