#pragma once
// How an operation reaches the person who started it. Loop thread only.

#include <array>
#include <string>

#include "firmware/admin/errors.h"
#include "firmware/admin/plan.h"
#include "platform/async/task.h"

namespace tripod::operations {

enum class ProgressUnit : std::uint8_t { items, bytes };
constexpr std::array<std::string_view, 2> names_of(ProgressUnit) {
  return {"", "bytes"};
}

class Console {
 public:
  virtual ~Console() = default;
  /// One line of the log.
  virtual void progress(std::string_view line) = 0;
  /// `text` is a phrase, as the message of an error is.
  virtual void warn(std::string_view text, const ErrorDetails& /*details*/) {
    progress("warning: " + std::string(text));
  }
  virtual void show_plan(const Plan& plan) { progress(plan.text()); }
  /// From now on, an interruption cancels the operation and does not end the process at once.
  virtual void catch_interruptions() {}
  /// Ends the step before it. Only the page shows steps: "Restarting board-2".
  virtual void begin_step(std::string_view /*title*/) {}
  /// Says how many steps have not begun yet.
  virtual void expect_steps(std::size_t /*count*/) {}
  /// How far the current step is. It may be called often. A total of 0 is not known.
  virtual void advance_step(std::uint64_t /*done*/, std::uint64_t /*total*/, ProgressUnit) {}
  /// A part of the result, for operations that have it piece by piece.
  virtual void write(std::string_view bytes) = 0;
  /// False once nobody reads what write() is given.
  virtual bool is_open() const = 0;
  /// Whether a person can answer, and not only a script.
  virtual bool is_interactive() const = 0;
  /// Waits for the answer to the plan that was shown last. True: yes.
  virtual Task<bool> ask() = 0;
  /// The board that runs the operation is about to get another address. The cluster is at `host`.
  /// An empty `authority_pem` means that the board keeps its CAs.
  virtual Task<void> announce_move(std::string /*host*/, std::string /*authority_pem*/) {
    co_return;
  }
};

}  // namespace tripod::operations
