#pragma once
// Reads a container's output without ever waiting for long. A container can hold the lock of its
// pipe for any time (platform/linux/stream_relay.h), so each read and the close have a thread of
// their own. One thread at a time may call it.

#include <future>
#include <memory>

#include "platform/base/time.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

class OutputReader {
 public:
  /// `file` does not block.
  explicit OutputReader(Descriptor file);
  OutputReader(const OutputReader&) = delete;
  OutputReader& operator=(const OutputReader&) = delete;
  ~OutputReader();

  int descriptor() const { return file_->get(); }
  /// As read_available(). After `timeout` it returns nothing; a later call gets that read's result.
  Result<Bytes> read(Duration timeout);
  /// A read has timed out, and its result was not taken yet. The descriptor does not announce it.
  bool is_pending() const { return result_.valid(); }

 private:
  std::shared_ptr<Descriptor> file_;  // a thread closes it
  std::future<Result<Bytes>> result_;
};

}  // namespace tripod::boards
