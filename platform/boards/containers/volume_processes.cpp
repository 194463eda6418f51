#include "platform/boards/containers/volume_processes.h"

#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <format>

#include "platform/boards/containers/pod_ground.h"
#include "platform/linux/local_program.h"

namespace tripod::boards {
namespace {

// A job that fails prints the error's message, and exits with this plus the error's code.
constexpr int first_error_code = 32;
constexpr int last_error_code = first_error_code + std::to_underlying(ErrorCode::unsupported);
constexpr std::size_t said_bytes_max = 16 * 1024;

Result<std::string> result_of(int code, std::string said) {
  if (code == 0) return said;
  if (code >= first_error_code && code <= last_error_code)
    return fail(static_cast<ErrorCode>(code - first_error_code), std::move(said));
  return fail(ErrorCode::io, std::format("the volume helper ended with code {}: {}", code, said));
}

}  // namespace

struct VolumeProcesses::Process final : os::ProgramObserver {
  void on_output(bool, BytesView data) override {
    said += data.substr(0, said_bytes_max - said.size());
  }
  void on_taken() override {}
  void on_ended(int code) override {
    ended = true;
    if (done) std::exchange(done, {})(result_of(code, std::move(said)));
    removal = owner->loop_.call_at(owner->loop_.now(), [this] { owner->remove(*this); });
  }

  VolumeProcesses* owner = nullptr;
  std::vector<std::string> arguments;
  Done done;
  std::string said;
  bool ended = false;
  std::unique_ptr<linux_os::LocalProgram> program;  // null while it waits for its turn
  std::unique_ptr<os::Operation> removal;           // the program must not die while it calls
};

class VolumeProcesses::Running final : public os::Operation {
 public:
  explicit Running(std::weak_ptr<Process> process) : process_(std::move(process)) {}
  ~Running() override {
    const auto process = process_.lock();
    if (!process || process->ended) return;
    process->done = {};
    if (process->program) {
      process->program->abandon();
    } else {
      process->owner->remove(*process);
    }
  }

 private:
  std::weak_ptr<Process> process_;
};

VolumeProcesses::VolumeProcesses(linux_os::Loop& loop, std::vector<std::string> command)
    : loop_(loop), command_(std::move(command)) {}

VolumeProcesses::~VolumeProcesses() = default;

std::unique_ptr<os::Operation> VolumeProcesses::run(os::VolumeJob job, Done done) {
  return start(os::to_arguments(job), std::move(done));
}

std::unique_ptr<os::Operation> VolumeProcesses::start(std::vector<std::string> arguments,
                                                      Done done) {
  const auto process = std::make_shared<Process>();
  process->owner = this;
  process->arguments = command_;
  std::ranges::move(arguments, std::back_inserter(process->arguments));
  process->done = std::move(done);
  processes_.push_back(process);
  start_unless_held(*process);
  return std::make_unique<Running>(process);
}

void VolumeProcesses::start_unless_held(Process& process) {
  const bool is_held = std::ranges::any_of(processes_, [&](const auto& other) {
    return other->program && !other->done && !other->ended && other->arguments == process.arguments;
  });
  if (is_held) return;
  linux_os::ChildProcess::Options options;
  options.arguments = process.arguments;
  auto started = linux_os::LocalProgram::start(loop_, options, process);
  if (started) {
    process.program = std::move(*started);
    return;
  }
  process.said = started.error().message;
  const int code = first_error_code + std::to_underlying(started.error().code);
  process.removal = loop_.call_at(loop_.now(), [&process, code] { process.on_ended(code); });
}

void VolumeProcesses::remove(const Process& process) {
  processes_.remove_if([&](const auto& one) { return one.get() == &process; });
  for (const auto& other : processes_)
    if (!other->program && !other->removal) start_unless_held(*other);
}

int run_volume_job(std::span<const std::string> arguments) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // the next server begins the job anew
  PodGround ground;
  const auto job = os::from_arguments(arguments);
  return report_job(job ? os::perform(ground, *job)
                        : fail(ErrorCode::invalid, "this command is only for tripod's own use\n"));
}

int report_job(const Result<std::string>& result) {
  const std::string& text = result ? *result : result.error().message;
  std::ignore = ::write(STDOUT_FILENO, text.data(), text.size());
  return result ? 0 : first_error_code + std::to_underlying(result.error().code);
}

}  // namespace tripod::boards
