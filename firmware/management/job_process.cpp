#include "firmware/management/job_process.h"

#include <format>

#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::management {
namespace {

constexpr std::size_t output_tail_bytes = 32 << 10;  // the result for a group of claims is one line
constexpr int signal_interrupt = 2;

}  // namespace

Result<> JobProcess::start(std::vector<std::string> arguments, BytesView input) {
  if (report_.is_running) return fail(ErrorCode::conflict, "a backup or a restore is under way");
  child_ = TRY(launcher_.start(
      {.program = program_, .arguments = std::move(arguments), .input_text = Bytes(input)},
      {.on_output = [this](BytesView more) { on_output(more); },
       .on_end = [this](const boards::ChildEnd& end) { on_end(end); }}));
  report_ = {.id = std::format("{:016x}", world_.entropy.next()), .is_running = true};
  printed_ = world_.clock.now();
  output_tail_.clear();
  kill_reason_.clear();
  return {};
}

void JobProcess::on_output(BytesView more) {
  printed_ = world_.clock.now();
  output_tail_ += more;
  output_tail_.erase(0, output_tail_.size() - std::min(output_tail_.size(), output_tail_bytes));
  const std::string output = to_utf8(trim(output_tail_));
  report_.last_line = output.substr(output.rfind('\n') + 1);
}

void JobProcess::poll() {
  if (report_.is_running && world_.clock.now() - printed_ > silence_max_)
    kill(std::format("no progress for {} minutes after: {}", silence_max_ / std::chrono::minutes(1),
                     report_.last_line));
}

void JobProcess::kill(std::string reason) {
  kill_reason_ = std::move(reason);
  if (child_) child_->signal(boards::signal_kill);
}

void JobProcess::interrupt(std::string reason) {
  kill_reason_ = std::move(reason);
  if (child_) child_->signal(signal_interrupt);
}

void JobProcess::on_end(const boards::ChildEnd& end) {
  child_.reset();
  report_.is_running = false;
  report_.exit_code = end.signal != 0 ? 128 + end.signal : end.exit_code;
  if (end.signal != 0) report_.last_line = kill_reason_.empty() ? end.text : kill_reason_;
  if (report_.last_line.empty()) report_.last_line = end.text;
  if (on_end_) on_end_();
}

}  // namespace tripod::management
