#pragma once
// How an operation reaches the person who started it. Loop thread only.

#include <string>

#include "platform/async/task.h"

namespace tripod::operations {

class Console {
 public:
  virtual ~Console() = default;
  /// One line about a step, or a warning.
  virtual void progress(std::string_view line) = 0;
  /// A part of the result, for operations that have it piece by piece.
  virtual void write(std::string_view bytes) = 0;
  /// False once nobody reads what write() is given.
  virtual bool is_open() const = 0;
  /// Whether a person can answer, and not only a script.
  virtual bool is_interactive() const = 0;
  /// Waits for the answer to what progress() has just shown. True: yes.
  virtual Task<bool> ask() = 0;
  /// The board that runs the operation is about to get another address. The cluster is at `host`.
  virtual Task<void> announce_move(std::string /*host*/, std::string /*authority_pem*/) {
    co_return;
  }
};

}  // namespace tripod::operations
