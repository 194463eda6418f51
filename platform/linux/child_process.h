#pragma once
// A program that runs beside this one, with its standard streams as os::Stream: three, or one
// terminal.
//
// Loop thread only.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/descendants.h"
#include "platform/linux/loop.h"
#include "platform/os/network.h"

namespace tripod::linux_os {

/// fork(2) for a child that will call exec. It has none of this process's signal handlers: libuv's
/// would pass a signal for the child on to the parent's loop.
int fork_without_handlers();

/// Between fork and exec: mounts of its own, without that one.
void hide_mount(const char* path);

class ChildProcess {
 public:
  struct Options {
    std::vector<std::string> arguments;  // the first is looked for in PATH
    std::string folder;                  // where it begins; empty: here
    bool input = false;                  // else it reads nothing
    bool terminal = false;
    /// A mount that the program must not see: it gets mounts of its own without it.
    std::string hidden_mount = {};
    /// Where it writes the number of a process that is to end with it.
    std::string companion_file = {};
    /// "NAME=value". With any, it has these alone; else those of this program.
    std::vector<std::string> environment = {};
    bool ends_with_parent = false;
    /// What the companion has started stays, as with a terminal.
    bool spares_descendants = false;
    /// A command that calls run_stream_relay(), for a program whose pipes must not be touched here.
    /// Its first word is a path. A terminal needs none.
    std::vector<std::string> relay = {};
  };

  /// `ended` is called once with its exit code (128 and more: a signal), not from within this call.
  /// A program that is not there ends with 127.
  static Result<std::unique_ptr<ChildProcess>> start(Loop& loop, const Options& options,
                                                     std::function<void(int)> ended);
  /// Kills what still runs, with all that it started.
  ~ChildProcess();

  /// Null without. Of a terminal, input and output are one stream.
  os::Stream* input() { return terminal_ ? output_.get() : input_.get(); }
  os::Stream& output() { return *output_; }
  /// Null for a terminal.
  os::Stream* errors() { return errors_.get(); }
  void resize(unsigned short columns, unsigned short rows);
  void send_signal(int number);
  /// Kills it, and the destructor will not wait for its end: for a program that the kernel may hold
  /// beyond SIGKILL. Keep this object until `ended` is called, or a zombie stays.
  void abandon();
  /// False if it should have written the number of a companion, and has not.
  bool has_had_companion() const;
  /// Kills the companion and what it has started, also if the companion itself has ended. It does
  /// nothing with a terminal, whose hangup ends all but the jobs that are meant to stay.
  void kill_companions();

 private:
  ChildProcess() = default;
  void reap();
  void kill_all();

  int id_ = -1;
  int exit_descriptor_ = -1;  // readable once it has ended
  int terminal_descriptor_ = -1;
  bool terminal_ = false;
  bool abandoned_ = false;
  bool has_relay_ = false;
  std::string companion_file_;
  Ancestor ancestor_;
  std::function<void(int)> ended_;
  std::unique_ptr<os::Operation> watch_;
  std::unique_ptr<os::Stream> input_;
  std::unique_ptr<os::Stream> output_;
  std::unique_ptr<os::Stream> errors_;
};

}  // namespace tripod::linux_os
