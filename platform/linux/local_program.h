#pragma once
// A local program with its streams, as os::Program. Loop thread only.

#include <memory>
#include <optional>

#include "platform/linux/child_process.h"
#include "platform/os/program.h"

namespace tripod::linux_os {

class LocalProgram final : public os::Program {
 public:
  /// All outlive the program.
  static Result<std::unique_ptr<LocalProgram>> start(Loop& loop,
                                                     const ChildProcess::Options& options,
                                                     os::ProgramObserver& observer);
  ~LocalProgram() override;

  void write(BytesView data) override;
  void end_input() override;
  bool is_full() const override;
  void set_reading(bool enabled) override;
  void resize(unsigned short columns, unsigned short rows) override {
    child_->resize(columns, rows);
  }
  bool was_started() const override { return child_->has_had_companion(); }
  void send_signal(int number) { child_->send_signal(number); }
  void abandon() { child_->abandon(); }

 private:
  struct Pipe final : os::StreamObserver {
    void on_data(BytesView data) override { program->observer_.on_output(errors, data); }
    void on_drained() override { program->observer_.on_taken(); }
    void on_closed(Error) override {
      ended = true;
      program->check_ended();
    }
    LocalProgram* program = nullptr;
    bool errors = false;
    bool ended = false;
  };

  explicit LocalProgram(os::ProgramObserver& observer) : observer_(observer) {}
  void begin(Pipe& pipe, os::Stream* stream, bool errors);
  void check_ended();

  os::ProgramObserver& observer_;
  Pipe input_;
  Pipe output_;
  Pipe errors_;
  std::optional<int> code_;
  bool has_ended_ = false;
  std::unique_ptr<ChildProcess> child_;
};

}  // namespace tripod::linux_os
