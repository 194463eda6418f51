#pragma once
// Checks the tar archive of a claim while it passes in pieces. Export and import both use it, so
// that export saves nothing that import refuses. Pure. It keeps only the paths of symbolic links.

#include <set>

#include "firmware/migration/transfer/archive_summary.h"
#include "platform/archive/cksum.h"
#include "platform/archive/tar_reader.h"
#include "platform/base/hash/sha256.h"

namespace tripod::operations {

class ArchiveInspector final : private archive::TarReader::Visitor {
 public:
  ArchiveInspector();
  ArchiveInspector(const ArchiveInspector&) = delete;
  ArchiveInspector& operator=(const ArchiveInspector&) = delete;

  /// An error ends the inspector's use.
  Result<> add(BytesView piece);
  /// Whether only padding can follow.
  bool has_ended() const { return reader_.has_ended(); }
  /// Describes the bytes so far.
  ArchiveSummary summary() const;
  /// The same, but it fails if the archive is truncated.
  Result<ArchiveSummary> finish() const;

 private:
  Result<> on_member(archive::Member member) override;
  Result<> on_content(BytesView piece) override;
  Result<> on_hole(std::uint64_t bytes) override;
  Result<> check_member(const archive::Member& member);
  /// Returns the path without "." and empty components. Fails if it could lead out of the claim.
  Result<std::string> confine(std::string_view path) const;

  archive::TarReader reader_;
  Sha256 sha256_;
  archive::Cksum cksum_;
  ArchiveSummary counts_;
  std::set<std::string> symbolic_links_;
};

}  // namespace tripod::operations
