#include "platform/boards/containers/terminal_exec.h"

#include <fcntl.h>

#include "platform/boards/containers/console_socket.h"
#include "platform/linux/net/tcp_stream.h"
#include "platform/linux/terminal.h"

namespace tripod::boards {
namespace {

constexpr std::size_t terminal_queue_bytes_max = std::size_t{256} * 1024;
/// A job that the program has left behind keeps the terminal open, so its end cannot be awaited.
constexpr Duration terminal_drain_time = std::chrono::milliseconds(500);

class TerminalExec final : public os::Program, public os::ProgramObserver, os::StreamObserver {
 public:
  TerminalExec(linux_os::Loop& loop, std::unique_ptr<ConsoleSocket> console,
               os::ProgramObserver& observer)
      : loop_(loop), observer_(observer), console_(std::move(console)) {}

  Result<> start(linux_os::ChildProcess::Options options) {
    options.arguments.insert(options.arguments.end() - 1, console_->option());
    options.spares_descendants = true;
    runtime_ = TRY(linux_os::LocalProgram::start(loop_, options, *this));
    take_terminal();
    return {};
  }

  void write(BytesView data) override {
    if (stream_) return stream_->write(Bytes(data));
    early_input_ += data;
  }
  void end_input() override { write("\x04"); }
  bool is_full() const override {
    return (stream_ ? stream_->queued_bytes() : early_input_.size()) > terminal_queue_bytes_max;
  }
  void set_reading(bool enabled) override {
    if (!stream_ || is_closed_ || enabled == (reading_ != nullptr)) return;
    reading_ = enabled ? loop_.on_readable(terminal_.get(), [this] { read(); }) : nullptr;
    end_when_drained();
  }
  void resize(unsigned short columns, unsigned short rows) override {
    size_ = {columns, rows};
    if (terminal_) linux_os::resize_terminal(terminal_.get(), columns, rows);
  }
  bool was_started() const override { return runtime_->was_started(); }

 private:
  void take_terminal() {
    watch_.reset();
    Result<Descriptor> terminal = console_->take();
    if (!terminal) return;
    if (!*terminal) {
      watch_ = loop_.on_readable(console_->descriptor(), [this] { take_terminal(); });
      return;
    }
    const int for_input = ::fcntl(terminal->get(), F_DUPFD_CLOEXEC, 3);
    if (for_input < 0) return;
    terminal_ = std::move(*terminal);
    stream_ = linux_os::adopt_stream(loop_, for_input);
    stream_->start(*this);
    stream_->set_reading(false);
    set_reading(true);
    if (size_) resize(size_->first, size_->second);
    if (!early_input_.empty()) stream_->write(std::exchange(early_input_, {}));
  }

  /// Not by the stream: libuv takes a hangup after a short read for the end, while a terminal has
  /// more.
  void read() {
    const Result<Bytes> data = read_available(terminal_.get());
    if (data && !data->empty()) observer_.on_output(false, *data);
    if (data) return;
    is_closed_ = true;
    end_when_drained();
    reading_.reset();
  }

  void end_when_drained() {
    end_.reset();
    const bool is_drained = !stream_ || is_closed_;
    if (!code_ || (!is_drained && !reading_)) return;
    end_ = loop_.call_at(loop_.now() + (is_drained ? Duration() : terminal_drain_time),
                         [this] { observer_.on_ended(*std::exchange(code_, std::nullopt)); });
  }

  // Of crun, whose output is an error.
  void on_output(bool /*errors*/, BytesView data) override { observer_.on_output(false, data); }
  void on_taken() override {}
  void on_ended(int code) override {
    if (watch_) take_terminal();
    code_ = code;
    end_when_drained();
  }

  // Of the terminal's input.
  void on_data(BytesView /*data*/) override {}
  void on_drained() override { observer_.on_taken(); }
  void on_closed(Error /*reason*/) override {}

  linux_os::Loop& loop_;
  os::ProgramObserver& observer_;
  std::unique_ptr<ConsoleSocket> console_;
  std::unique_ptr<linux_os::LocalProgram> runtime_;
  Descriptor terminal_;
  std::unique_ptr<os::Stream> stream_;  // writes to it
  Bytes early_input_;
  std::optional<std::pair<unsigned short, unsigned short>> size_;
  std::optional<int> code_;  // from crun's end until the observer has it
  bool is_closed_ = false;
  std::unique_ptr<os::Operation> watch_;
  std::unique_ptr<os::Operation> reading_;
  std::unique_ptr<os::Operation> end_;
};

}  // namespace

Result<std::unique_ptr<os::Program>> exec_on_terminal(linux_os::Loop& loop,
                                                      linux_os::ChildProcess::Options options,
                                                      std::string socket_path,
                                                      os::ProgramObserver& observer) {
  auto console = TRY(ConsoleSocket::listen(std::move(socket_path)));
  auto program = std::make_unique<TerminalExec>(loop, std::move(console), observer);
  TRY(program->start(std::move(options)));
  return program;
}

}  // namespace tripod::boards
