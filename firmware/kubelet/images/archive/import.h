#pragma once
// Takes the images of an archive into the store. The archive is read twice: its manifests may stand
// behind the layers that they are about. On a lane, in steps.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "firmware/kubelet/images/archive/index.h"
#include "firmware/kubelet/images/store/image_store.h"
#include "platform/archive/tar_reader.h"
#include "platform/archive/unpacker.h"
#include "platform/os/file_reader.h"

namespace tripod::kubelet {

class ArchiveImport {
 public:
  /// The store outlives it.
  ArchiveImport(ImageStore& store, os::OpenFile open, std::string file, WallTime now);
  ~ArchiveImport();
  ArchiveImport(const ArchiveImport&) = delete;
  ArchiveImport& operator=(const ArchiveImport&) = delete;

  /// Some more of it; true: all is done.
  Result<bool> step();
  /// Then: what was imported; an id where an image has no name.
  const std::vector<std::string>& names() const { return names_; }

 private:
  class Pass;
  class Look;
  class Unpack;

  Result<> plan(const ArchiveContents& contents);
  Result<> put_images();

  ImageStore& store_;
  os::OpenFile open_;
  std::string file_;
  WallTime now_;
  std::unique_ptr<Pass> pass_;
  std::vector<ArchivedImage> images_;
  bool planned_ = false;
  struct HeldLayer {
    std::unique_ptr<os::TreeHold> hold;
    std::uint64_t size_bytes = 0;
  };
  std::map<std::string, HeldLayer, std::less<>> layers_;  // by digest
  std::vector<std::string> names_;
};

}  // namespace tripod::kubelet
