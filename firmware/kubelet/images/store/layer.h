#pragma once
// One layer of an image on its way to the disk: from the packed bytes of a tar archive, as they
// arrive, to a tree that overlays are made of. What stands in the archive is not to be trusted.
//
// Used by one thread at a time, on a lane.

#include <memory>
#include <string>

#include "platform/archive/tar_reader.h"
#include "platform/archive/unpacker.h"
#include "platform/base/hash/sha256.h"
#include "platform/os/file_trees.h"

namespace tripod::kubelet {

class Layer final : archive::TarReader::Visitor {
 public:
  explicit Layer(std::unique_ptr<os::TreeWriter> tree,
                 std::size_t memory_bytes = archive::ZstdReader::default_memory_bytes)
      : tree_(std::move(tree)),
        reader_(*this),
        unpacker_([this](BytesView piece) { return take(piece); }, memory_bytes) {}
  Layer(const Layer&) = delete;
  Layer& operator=(const Layer&) = delete;

  /// The next packed bytes. After an error it is of no use.
  Result<> add(Bytes packed);
  /// All has come. Fails with corrupt, and leaves nothing, if what was unpacked has not this
  /// digest, or what was packed not that one; an empty one does not matter.
  Result<> finish(std::string_view unpacked_digest, std::string_view packed_digest);

  std::uint64_t packed_bytes() const { return packed_bytes_; }
  /// Of the files in it.
  std::uint64_t content_bytes() const { return content_bytes_; }
  /// Keeps the finished layer from being removed.
  std::unique_ptr<os::TreeHold> hold() && { return std::move(tree_); }

 private:
  Result<> take(BytesView unpacked);
  Result<> on_member(archive::Member member) override;
  Result<> on_content(BytesView piece) override;

  std::unique_ptr<os::TreeWriter> tree_;
  archive::TarReader reader_;
  archive::Unpacker unpacker_;
  Sha256 packed_hash_;
  Sha256 unpacked_hash_;
  std::uint64_t packed_bytes_ = 0;
  std::uint64_t content_bytes_ = 0;
  bool in_file_ = false;  // content is written, not left out
};

}  // namespace tripod::kubelet
