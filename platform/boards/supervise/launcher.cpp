#include "platform/boards/supervise/launcher.h"

#include <format>

#include "platform/base/check.h"
#include "platform/boards/system/machine_state.h"
#include "platform/linux/loop.h"
#include "platform/linux/net/socket_activation.h"

namespace tripod::boards {

class LinuxLauncher::Handle final : public ChildHandle {
 public:
  Handle(LinuxLauncher& launcher, Child child, ChildEvents events,
         std::unique_ptr<os::Stream> connection = nullptr)
      : launcher_(launcher),
        child_(std::move(child)),
        events_(std::move(events)),
        connection_(std::move(connection)) {
    launcher_.running_[child_.pid] = this;
    if (launcher_.loop_ == nullptr) return;
    output_watch_ = launcher_.loop_->on_readable(child_.output.get(), [this] { read_output(); });
    if (!events_.on_heartbeat) return;
    heartbeat_watch_ = launcher_.loop_->on_readable(child_.heartbeat.get(), [this] {
      const Result<Bytes> bytes = read_available(child_.heartbeat.get());
      if (!bytes) return heartbeat_watch_.reset();
      events_.on_heartbeat(*bytes);
    });
  }
  ~Handle() override { launcher_.running_.erase(child_.pid); }

  int pid() const override { return child_.pid; }
  void signal(int number) override { signal_child(child_.pid, number); }
  std::unique_ptr<os::Stream> take_connection() override { return std::move(connection_); }
  std::uint64_t private_bytes() const override {
    const Result<Bytes> status = read_text(std::format("/proc/{}/status", child_.pid));
    return status ? kib_in(*status, "RssAnon:") << 10 : 0;
  }

  void drain_output() {
    constexpr int reads_max = 8;  // more than a pipe holds
    for (int i = 0; i < reads_max; ++i) {
      if (!read_output()) break;
    }
  }

  void finish(ChildEnd end) {
    drain_output();
    output_watch_.reset();
    heartbeat_watch_.reset();
    launcher_.running_.erase(std::exchange(child_.pid, 0));
    end.is_out_of_memory = end.signal == signal_kill && out_of_memory_kills() > memory_kills_;
    const auto on_end = std::move(events_.on_end);
    on_end(end);
  }

 private:
  bool read_output() {
    const Result<Bytes> bytes = read_available(child_.output.get());
    if (!bytes) output_watch_.reset();
    if (!bytes || bytes->empty()) return false;
    events_.on_output(*bytes);
    return true;
  }

  LinuxLauncher& launcher_;
  Child child_;
  ChildEvents events_;
  std::unique_ptr<os::Stream> connection_;
  std::uint64_t memory_kills_ = out_of_memory_kills();
  std::unique_ptr<os::Operation> output_watch_;
  std::unique_ptr<os::Operation> heartbeat_watch_;
};

Result<std::unique_ptr<ChildHandle>> LinuxLauncher::start(const ChildSpec& spec,
                                                          ChildEvents events) {
  if (!spec.has_connection) {
    Child child = TRY(start_child(spec));
    return std::make_unique<Handle>(*this, std::move(child), std::move(events));
  }
  CHECK(loop_ != nullptr && spec.input < 0 && spec.input_text.empty());
  linux_os::SocketPair sockets = TRY(linux_os::open_socket_pair(*loop_));
  ChildSpec connected = spec;
  connected.input = sockets.other.get();
  Child child = TRY(start_child(connected));
  return std::make_unique<Handle>(*this, std::move(child), std::move(events),
                                  std::move(sockets.own));
}

std::vector<ChildEnd> LinuxLauncher::reap() {
  if (loop_ == nullptr) {
    for (const auto& [pid, handle] : running_) handle->drain_output();
  }
  std::vector<ChildEnd> others;
  for (ChildEnd& end : reap_children()) {
    if (const auto found = running_.find(end.pid); found != running_.end()) {
      found->second->finish(std::move(end));
    } else {
      others.push_back(std::move(end));
    }
  }
  return others;
}

}  // namespace tripod::boards
