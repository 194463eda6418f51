#pragma once
// The claims whose files a repository holds, and the index of a backup.

#include "firmware/operations/volumes/volume.h"

namespace tripod::operations {

/// "false" on a claim keeps its files out of the repository.
inline constexpr std::string_view backup_annotation = "tripod.dev/backup";

struct Claim {
  enum class Kind : std::uint8_t { other, local, replicated };

  std::string claim =
      {};  // "namespace/name"; ".retained/VOLUME" for data that have outlived their claim
  std::string volume = {};  // the name of the PersistentVolume, or of the replicated volume
  Kind kind = Kind::other;
  std::string node = {};  // of a local volume, as is `path`
  std::string path = {};
  bool is_excluded = false;
  std::int64_t pause_ms_max = 5000;  // for which a backup may freeze its containers
  // In a backup:
  std::int64_t used_bytes = 0;  // on the disk
  std::string error = {};       // why its files are not saved

  /// Where a snapshot has its files.
  std::string snapshot_path() const;
  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("volume", self.volume);
    visit("kind", self.kind);
    visit("node", self.node);
    visit("path", self.path);
    visit("excluded", self.is_excluded);
    visit("pauseMillisecondsMax", self.pause_ms_max);
    visit("usedBytes", self.used_bytes);
    visit("error", self.error);
  }
};
constexpr std::array<std::string_view, 3> names_of(Claim::Kind) {
  return {"other", "local", "replicated"};
}

struct RepositoryIndex {
  std::vector<Claim> claims = {};
  std::vector<std::string> verified_packs = {};  // that were read back after they were stored
  std::int64_t checks = 0;                       // how often a part of all data was read

  static void fields(auto& self, auto visit) {
    visit("claims", self.claims);
    visit("verifiedPacks", self.verified_packs);
    visit("checks", self.checks);
  }
};

struct ClaimListing {
  std::vector<Claim> claims;          // those with a volume, ordered by claim
  std::vector<std::string> misspelt;  // claims whose annotation is neither "true" nor "false"
};
/// From the lists of PersistentVolumeClaims, PersistentVolumes and replicated volumes. Pure.
ClaimListing parse_claims(const json::Value& claims, const json::Value& volumes,
                          const Volumes& replicated);
Task<Result<ClaimListing>> list_claims(Context* context, const Cluster* cluster);

}  // namespace tripod::operations
