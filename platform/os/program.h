#pragma once
// Programs that run beside this one, heard and spoken to. Loop thread only; callbacks never come
// from within the call that asked for them.

#include "platform/base/bytes.h"

namespace tripod::os {

/// Outlives the program.
class ProgramObserver {
 public:
  virtual ~ProgramObserver() = default;
  /// `errors`: of its standard error.
  virtual void on_output(bool errors, BytesView data) = 0;
  /// Once, when it has ended and said everything. 128 and more: a signal.
  virtual void on_ended(int code) = 0;
  /// What was written to it is taken.
  virtual void on_taken() = 0;
};

class Program {
 public:
  virtual ~Program() = default;
  virtual void write(BytesView data) = 0;
  /// It reads no more.
  virtual void end_input() = 0;
  /// What was written still waits.
  virtual bool is_full() const = 0;
  virtual void set_reading(bool enabled) = 0;
  /// After its end: false if the runtime could not start it. Its error stream then says why.
  virtual bool was_started() const { return true; }
  /// Of its terminal.
  virtual void resize(unsigned short columns, unsigned short rows) = 0;
};

}  // namespace tripod::os
