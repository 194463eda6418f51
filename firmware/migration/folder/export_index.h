#pragma once
// The file export.json, which says what an export has. Pure.
// docs/reference/export-format.md has the format.

#include <string>
#include <vector>

#include "platform/json/fields.h"

namespace tripod::operations {

inline constexpr std::int64_t export_format = 1;
inline constexpr std::string_view export_index_file = "export.json";
inline constexpr const char* export_source_file = "source.jsonl";
inline constexpr std::string_view export_checksums_file = "SHA256SUMS";
inline constexpr const char* export_objects_folder = "objects";
inline constexpr const char* export_unportable_folder = "old-cluster";

struct ExportedClaim {
  std::string claim = {};   // "namespace/name"
  std::string uid = {};     // of the PersistentVolumeClaim
  std::string sha256 = {};  // of the archive, in hex
  std::uint64_t archive_bytes = 0;
  std::uint64_t unpacked_bytes = 0;
  std::uint64_t files = 0;
  std::string time = {};  // RFC 3339
  bool is_live = false;   // its pods ran during the copy

  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("uid", self.uid);
    visit("sha256", self.sha256);
    visit("archiveBytes", self.archive_bytes);
    visit("unpackedBytes", self.unpacked_bytes);
    visit("files", self.files);
    visit("time", self.time);
    visit("live", self.is_live);
  }
};

struct ExportOmission {
  std::string what = {};
  std::string reason = {};
  std::string claim = {};  // "namespace/name", if it is the data of a claim

  static void fields(auto& self, auto visit) {
    visit("what", self.what);
    visit("reason", self.reason);
    visit("claim", self.claim, json::Empty::omitted);
  }
};

struct ExportIndex {
  std::int64_t format = 0;
  std::string cluster_uid = {};  // that of the namespace kube-system; empty in a new folder
  std::string server = {};
  std::string version = {};                  // "v1.34.1+k3s1"
  std::string time = {};                     // at which the objects were read, RFC 3339
  std::vector<std::string> namespaces = {};  // that were chosen; empty for all
  std::vector<ExportedClaim> claims = {};    // whose archives are finished
  std::vector<ExportOmission> not_saved = {};
  std::string source_sha256 = {};  // of source.jsonl; empty until that is written
  bool is_complete = false;

  static void fields(auto& self, auto visit) {
    visit("format", self.format);
    visit("clusterUID", self.cluster_uid);
    visit("server", self.server);
    visit("version", self.version);
    visit("time", self.time);
    visit("namespaces", self.namespaces);
    visit("claims", self.claims);
    visit("notSaved", self.not_saved);
    visit("sourceSHA256", self.source_sha256);
    visit("complete", self.is_complete);
  }

  /// Null if the claim has no finished archive.
  const ExportedClaim* find_claim(std::string_view claim) const;
};

Result<ExportIndex> parse_export_index(std::string_view text);
std::string serialize_export_index(const ExportIndex& index);

/// Different names stay different, also on file systems that ignore case.
std::string export_file_name(std::string_view name);
/// "volumes/namespace/name.tar".
std::string export_archive_file(std::string_view claim);

}  // namespace tripod::operations
