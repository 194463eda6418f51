#include "firmware/management/job_process.h"

#include <format>

#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::management {
namespace {

constexpr std::size_t output_tail_bytes = 4096;

}  // namespace

Result<> JobProcess::start(std::vector<std::string> arguments, BytesView input) {
  if (report_.is_running) return fail(ErrorCode::conflict, "a backup or a restore is under way");
  const boards::Descriptor file = TRY(boards::make_memory_file(input));
  child_ = TRY(boards::start_child(
      {.program = program_, .arguments = std::move(arguments), .input = file.get()}));
  report_ = {.id = std::format("{:016x}", world_.entropy.next()), .is_running = true};
  printed_ = world_.clock.now();
  output_tail_.clear();
  kill_reason_.clear();
  return {};
}

void JobProcess::read_output() {
  while (true) {
    const Bytes more = boards::read_available(child_.output.get()).value_or("");
    if (more.empty()) break;
    printed_ = world_.clock.now();
    output_tail_ += more;
    output_tail_.erase(0, output_tail_.size() - std::min(output_tail_.size(), output_tail_bytes));
  }
  const std::string output = to_utf8(trim(output_tail_));
  report_.last_line = output.substr(output.rfind('\n') + 1);
}

void JobProcess::poll() {
  if (!report_.is_running) return;
  read_output();
  if (world_.clock.now() - printed_ > silence_max_)
    kill(std::format("no progress for {} minutes after: {}", silence_max_ / std::chrono::minutes(1),
                     report_.last_line));
}

void JobProcess::kill(std::string reason) {
  constexpr int signal_kill = 9;
  kill_reason_ = std::move(reason);
  boards::signal_child(child_.pid, signal_kill);
}

bool JobProcess::on_child_end(const boards::ChildEnd& end) {
  if (end.pid != child_.pid) return false;
  read_output();
  child_ = {};
  report_.is_running = false;
  report_.exit_code = end.signal != 0 ? 128 + end.signal : end.exit_code;
  if (end.signal != 0) report_.last_line = kill_reason_.empty() ? end.text : kill_reason_;
  if (report_.last_line.empty()) report_.last_line = end.text;
  return true;
}

}  // namespace tripod::management
