#pragma once
// Claims, their folders on the boards, and their backups. The index of a backup stores `Claim`, and
// a folder stores `FolderOrigin`.

#include <array>

#include "platform/json/fields.h"

namespace tripod::protocol {

/// "false" on a claim keeps its files out of the repository.
inline constexpr std::string_view backup_annotation = "tripod.dev/backup";
inline constexpr std::string_view pause_annotation = "tripod.dev/backup-pause";
/// With "true", it is no problem that a claim has lost all its data.
inline constexpr std::string_view may_be_empty_annotation = "tripod.dev/may-be-empty";

/// Only the job that mounts something there sees it. Snapshots have a claim's files below it.
inline constexpr const char* claim_snapshots_folder = "/run/tripod-claims";

/// A folder at the time of one backup. It needs no clock.
struct FolderVersion {
  std::string id = {};     // random; empty if it is not known
  std::int64_t saves = 0;  // how many backups have begun to read the folder

  /// Whether this is `earlier`, or what has become of it.
  bool continues(const FolderVersion& earlier) const {
    return !id.empty() && id == earlier.id && saves >= earlier.saves;
  }
  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("saves", self.saves);
  }
};

struct FolderOrigin {
  FolderVersion version = {};
  // Of a folder that a restore has made:
  std::string backup = {};
  std::string volume = {};      // whose files it took from that backup
  std::string cluster_id = {};  // that it was restored for
  FolderVersion parent = {};

  static void fields(auto& self, auto visit) {
    visit("version", self.version);
    visit("backup", self.backup, json::Empty::omitted);
    visit("volume", self.volume, json::Empty::omitted);
    visit("clusterID", self.cluster_id, json::Empty::omitted);
    visit("parent", self.parent);
  }
};

struct Claim {
  enum class Kind : std::uint8_t { other, local, replicated };

  /// "namespace/name", or ".retained/VOLUME" for data that have outlived their claim.
  std::string claim = {};
  std::string volume = {};  // the name of the PersistentVolume, or of the replicated volume
  Kind kind = Kind::other;
  std::string node = {};  // of a volume in a node's folder, as is `path`
  std::string path = {};
  bool is_excluded = false;
  bool may_be_empty = false;
  std::int64_t pause_ms_max = 5000;  // for which a backup may freeze its containers
  // In a backup:
  std::int64_t used_bytes = 0;  // on the disk
  std::string error = {};       // why its files are not saved
  FolderVersion folder = {};

  /// Where a snapshot has its files.
  std::string snapshot_path() const { return claim_snapshots_folder + ("/" + claim); }
  std::string name_space() const { return claim.substr(0, claim.find('/')); }
  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("volume", self.volume);
    visit("kind", self.kind);
    visit("node", self.node);
    visit("path", self.path);
    visit("excluded", self.is_excluded);
    visit("mayBeEmpty", self.may_be_empty);
    visit("pauseMillisecondsMax", self.pause_ms_max);
    visit("usedBytes", self.used_bytes);
    visit("error", self.error);
    visit("folder", self.folder);
  }
};
constexpr std::array<std::string_view, 3> names_of(Claim::Kind) {
  return {"other", "local", "replicated"};
}

/// A change of a claim's class to `replicated` that has not succeeded yet.
struct ClassChange {
  std::string claim = {};
  bool is_running = false;
  std::string failure = {};  // unless it is running

  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("running", self.is_running);
    visit("failure", self.failure);
  }
};

/// The folder that a claim had before it changed its class.
struct OldData {
  std::string claim = {};
  std::string volume = {};
  std::string board = {};
  std::string path = {};

  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("volume", self.volume);
    visit("board", self.board);
    visit("path", self.path);
  }
};

struct ClaimListing {
  std::vector<Claim> claims = {};                     // those with a volume, ordered by claim
  std::vector<std::string> invalid_annotations = {};  // a sentence for each
  std::vector<std::string> unclaimed_paths = {};      // of the other PersistentVolumes
  std::vector<std::string> absent_nodes = {};         // that claims lie on, and that have no Node
  std::vector<ClassChange> class_changes = {};
  std::vector<OldData> old_data = {};

  static void fields(auto& self, auto visit) {
    visit("claims", self.claims);
    visit("invalidAnnotations", self.invalid_annotations);
    visit("unclaimedPaths", self.unclaimed_paths);
    visit("absentNodes", self.absent_nodes);
    visit("classChanges", self.class_changes);
    visit("oldData", self.old_data);
  }
};

struct ClaimFolder {
  std::string path = {};
  bool is_empty = false;
  FolderOrigin origin = {};

  static void fields(auto& self, auto visit) {
    visit("path", self.path);
    visit("empty", self.is_empty);
    visit("origin", self.origin);
  }
};

/// DIRECTORY of DIRECTORY/NAMESPACE/CLAIM/pvc-UID. Empty for a path of another form.
inline std::string directory_of_folder(std::string_view path) {
  if (!path.starts_with('/')) return "";
  const std::string_view name = path.substr(path.rfind('/'));
  if (!name.starts_with("/pvc-") || name.contains('.')) return "";
  for (int level = 0; level < 3; ++level) path = path.substr(0, path.rfind('/'));
  return std::string(path);
}

/// A board's directory with folders NAMESPACE/CLAIM/VOLUME.
struct ClaimDirectory {
  std::string path = {};
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::vector<ClaimFolder> folders = {};

  static void fields(auto& self, auto visit) {
    visit("path", self.path);
    visit("totalBytes", self.total_bytes);
    visit("freeBytes", self.free_bytes);
    visit("folders", self.folders);
  }
};

/// The answer to GET /v1/claim-folders.
struct FolderReport {
  std::string data_dir = {};
  std::vector<ClaimDirectory> directories = {};
  std::string error = {};  // why the board has not listed them

  static void fields(auto& self, auto visit) {
    visit("dataDirectory", self.data_dir);
    visit("directories", self.directories);
  }
};

/// What one backup has of a claim.
struct ClaimBackup {
  enum class Outcome : std::uint8_t { missing, saved, emptied, inconsistent };

  std::string claim = {};
  std::string volume = {};
  Outcome outcome = Outcome::missing;
  std::string detail = {};
  std::string last_good = {};  // the newest backup with a good snapshot of it
  std::string folder_id = {};  // that was read last
  std::int64_t paused_ms = 0;
  /// It is inconsistent only with the other claims of its pod, and is sound by itself.
  bool is_apart = false;

  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("volume", self.volume);
    visit("outcome", self.outcome);
    visit("detail", self.detail, json::Empty::omitted);
    visit("lastGood", self.last_good);
    visit("folderID", self.folder_id, json::Empty::omitted);
    visit("pausedMilliseconds", self.paused_ms);
    visit("apart", self.is_apart, json::Empty::omitted);
  }
};
constexpr std::array<std::string_view, 4> names_of(ClaimBackup::Outcome) {
  return {"missing", "saved", "emptied", "inconsistent"};
}

/// The claims whose data scheduled backups have.
enum class BackupScope : std::uint8_t { none, replicated, local_and_replicated };
constexpr std::array<std::string_view, 3> names_of(BackupScope) {
  return {"none", "replicated", "localAndReplicated"};
}

}  // namespace tripod::protocol
