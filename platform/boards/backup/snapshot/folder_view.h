#pragma once
// Shows a scan as a read-only FUSE file system (fuse(4)), for one walk by one other process. Names
// and metadata come from memory. A thread of its own answers the kernel. Needs root.
//
// restic takes a file's content from its last snapshot if inode, size, mtime and ctime are equal.
// So the view shifts each ctime within its second: that of a sealed file by the epoch, and that of
// any other file at random. Content is thus reused only if it was sealed, and in the same epoch.

#include <thread>

#include "platform/boards/backup/snapshot/staged_files.h"

namespace tripod::boards {

class FolderView {
 public:
  enum class Content : std::uint8_t {
    /// As of the scan. A process that reads what is no longer to be had is killed before it gets an
    /// answer, because restic would store a snapshot in spite of an error.
    exact,
    /// As it is now, but files that are not sealed or have changed seem to be gone.
    unchanged,
    /// As it is now.
    live,
  };
  enum class Outcome : std::uint8_t { served, reader_killed, failed };
  struct Options {
    std::string point;
    Content content = Content::exact;
    std::uint64_t epoch = 0;
  };

  /// Opens the kernel's FUSE device once for each mount. If /dev lacks its node, the folder
  /// `scratch` gets one. A child process keeps them open until this thread has ended. So a reader
  /// that ends with this thread gets no errors before that, however slowly this process dies.
  static Result<std::vector<Descriptor>> open_devices(std::size_t count,
                                                      const std::string& scratch);
  /// Nothing else may use `scan` and `staged` until close(). It clears `staged` if that is in the
  /// way.
  static Result<std::unique_ptr<FolderView>> mount(Descriptor device, const FolderScan& scan,
                                                   StagedFiles& staged, Options options);
  ~FolderView();

  /// Unmounts it.
  Outcome close();

 private:
  class Server;
  FolderView();

  std::string point_;
  std::unique_ptr<Server> server_;
  std::thread thread_;
};

}  // namespace tripod::boards
