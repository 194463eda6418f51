#pragma once
// POST /images: the body is an archive of images, as `docker save` writes it; the answer has their
// names, one a line. This is how images get onto a board without a shell and without a registry.
// The archive is kept on the disk until it is unpacked, because it has to be read twice.
//
// Loop thread only.

#include "firmware/kubelet/commons.h"
#include "platform/http/message.h"
#include "platform/os/file_reader.h"

namespace tripod::kubelet {

class ImageUpload {
 public:
  /// Removes an archive that a crash has left. `commons` outlives it.
  ImageUpload(Commons& commons, os::OpenFile open);

  /// The caller has been authorized.
  Task<void> serve(http::Exchange* exchange);

 private:
  Task<Result<std::vector<std::string>>> import(http::Exchange* exchange);
  Task<Result<>> receive(http::Exchange* exchange);
  Result<> check_room(std::uint64_t coming_bytes);

  Commons& commons_;
  os::OpenFile open_;
  std::string file_;
  bool busy_ = false;
};

}  // namespace tripod::kubelet
