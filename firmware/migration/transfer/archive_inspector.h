#pragma once
// Checks the tar archive of a claim while it passes in pieces. Export and import both use it, so
// that export saves nothing that import refuses. Pure. It keeps only the paths of symbolic links.

#include <set>

#include "platform/archive/cksum.h"
#include "platform/archive/tar_reader.h"
#include "platform/base/hash/sha256.h"
#include "platform/os/storage.h"

namespace tripod::operations {

struct ArchiveSummary {
  std::string sha256;       // in hexadecimal
  std::uint32_t cksum = 0;  // as the POSIX utility prints it
  std::uint64_t size_bytes = 0;
  std::uint64_t unpacked_bytes = 0;  // in blocks of 4 KiB, without the holes of sparse files
  std::uint64_t files = 0;           // all members but folders
  std::uint64_t folders = 0;
  bool needs_gnu_tar = false;         // busybox would unpack wrong content or owners
  bool has_admin_attributes = false;  // extended ones that only CAP_SYS_ADMIN may set

  friend bool operator==(const ArchiveSummary&, const ArchiveSummary&) = default;
};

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

/// Reads the whole file, and blocks meanwhile. Fails with `invalid` if it is truncated, is no tar
/// archive, has a device, or could write outside the folder into which it is unpacked.
Result<ArchiveSummary> inspect_archive(os::Storage& storage, const std::string& path);

}  // namespace tripod::operations
