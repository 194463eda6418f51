#pragma once
// Reads and writes a container's pipes without ever waiting for long. A container can hold the lock
// of a pipe for any time (platform/linux/stream_relay.h), so other threads read, write and close
// them. One thread at a time may call an OutputReader.

#include <future>
#include <memory>

#include "platform/base/time.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

/// Returns a socket whose data a thread writes to `pipe`, which blocks. The pipe ends with it.
Result<Descriptor> relay_input(Descriptor pipe);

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
