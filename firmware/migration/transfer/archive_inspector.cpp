#include "firmware/migration/transfer/archive_inspector.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::operations {
namespace {

// The image of a virtual machine can have that many holes, and each takes two pax records.
constexpr archive::TarReader::Options claim_archive_options{
    .is_strict = true, .extended_header_bytes_max = 64 << 20, .sparse_extents_max = 1'000'000};

// Larger numbers are in pax records, which busybox ignores.
constexpr std::uint64_t ustar_size_max = 077'777'777'777;
constexpr std::uint32_t ustar_id_max = 07'777'777;

constexpr std::uint64_t tar_block_bytes = 512;
constexpr std::uint64_t disk_block_bytes = 4096;
constexpr std::size_t inspected_piece_bytes = 64 * 1024;

std::uint64_t round_up_to_disk_blocks(std::uint64_t bytes) {
  return (bytes + disk_block_bytes - 1) / disk_block_bytes * disk_block_bytes;
}

}  // namespace

ArchiveInspector::ArchiveInspector() : reader_(*this, claim_archive_options) {}

Result<> ArchiveInspector::add(BytesView piece) {
  sha256_.update(piece);
  cksum_.add(piece);
  const Result<> read = reader_.add(piece);
  if (!read) return fail(ErrorCode::invalid, read.error().message);
  return {};
}

ArchiveSummary ArchiveInspector::summary() const {
  ArchiveSummary summary = counts_;
  summary.sha256 = to_hex(Sha256(sha256_).finish());
  summary.cksum = cksum_.value();
  summary.size_bytes = cksum_.size_bytes();
  summary.unpacked_bytes = round_up_to_disk_blocks(counts_.unpacked_bytes);
  return summary;
}

Result<ArchiveSummary> ArchiveInspector::finish() const {
  if (!has_ended() || cksum_.size_bytes() % tar_block_bytes != 0)
    return fail(ErrorCode::invalid, "the tar archive is truncated");
  return summary();
}

Result<std::string> ArchiveInspector::confine(std::string_view path) const {
  if (path.starts_with('/')) return fail(ErrorCode::invalid, "the path is absolute");
  std::string plain;
  for (const std::string_view name : split(path, '/')) {
    if (name.empty() || name == ".") continue;
    if (name == "..") return fail(ErrorCode::invalid, "the path contains \"..\"");
    if (symbolic_links_.contains(plain))
      return fail(ErrorCode::invalid, "the path leads through the symbolic link " + plain);
    plain.append(plain.empty() ? "" : "/").append(name);
  }
  return plain;
}

Result<> ArchiveInspector::check_member(const archive::Member& member) {
  using enum archive::Member::Kind;
  if (member.kind == device) return fail(ErrorCode::invalid, "it is a device");
  if (member.kind == other) return fail(ErrorCode::invalid, "its type is not known");
  std::string path = TRY(confine(member.path));
  if (path.empty() && member.kind != directory)
    return fail(ErrorCode::invalid, "it would replace the claim's root folder");
  if (symbolic_links_.contains(path))
    return fail(ErrorCode::invalid, "an earlier symbolic link has the same path");
  bool is_symbolic = member.kind == symbolic_link;
  if (member.kind == hard_link) {
    const Result<std::string> target = confine(member.target);
    if (!target) return wrap("a hard link to " + member.target, target.error());
    is_symbolic = symbolic_links_.contains(*target);
  }
  if (is_symbolic) symbolic_links_.insert(std::move(path));
  return {};
}

Result<> ArchiveInspector::on_member(archive::Member member) {
  if (const Result<> checked = check_member(member); !checked)
    return wrap(std::format("the entry \"{}\" is unsafe to unpack", member.path), checked.error());
  const bool is_folder = member.kind == archive::Member::Kind::directory;
  ++(is_folder ? counts_.folders : counts_.files);
  counts_.unpacked_bytes =
      round_up_to_disk_blocks(counts_.unpacked_bytes) + (is_folder ? disk_block_bytes : 0);
  if (member.is_sparse || member.size_bytes > ustar_size_max ||
      std::max(member.user, member.group) > ustar_id_max)
    counts_.needs_gnu_tar = true;
  for (const auto& [name, value] : member.attributes) {
    if (name.starts_with("trusted.") ||
        (name.starts_with("security.") && name != "security.capability"))
      counts_.has_admin_attributes = true;
  }
  return {};
}

Result<> ArchiveInspector::on_content(BytesView piece) {
  counts_.unpacked_bytes += piece.size();
  return {};
}

Result<> ArchiveInspector::on_hole(std::uint64_t /*bytes*/) {
  counts_.unpacked_bytes = round_up_to_disk_blocks(counts_.unpacked_bytes);
  return {};
}

Result<ArchiveSummary> inspect_archive(os::Storage& storage, const std::string& path) {
  const auto file = TRY(storage.open_file(path));
  ArchiveInspector inspector;
  while (true) {
    const Bytes piece = TRY(file->read(inspected_piece_bytes));
    if (piece.empty()) return inspector.finish();
    TRY(inspector.add(piece));
  }
}

}  // namespace tripod::operations
