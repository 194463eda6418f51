#include "firmware/management/console/activated_service.h"

namespace tripod::management {
namespace {

constexpr Duration restart_delay = std::chrono::seconds(5);
constexpr std::size_t service_line_bytes_max = 4096;

}  // namespace

Result<> ActivatedService::open() {
  if (socket_) return {};
  const auto& [ip, number] = options_.address;
  auto opened = linux_os::open_listening_socket({ip.empty() ? "::" : ip, number});
  if (!opened && ip.empty()) opened = linux_os::open_listening_socket({"0.0.0.0", number});
  socket_ = TRY(std::move(opened));
  wait_for_client({});
  return {};
}

void ActivatedService::close() {
  constexpr int signal_kill = 9;
  boards::signal_child(child_.pid, signal_kill);
  delay_.reset();
  watch_.reset();
  child_ = {};
  socket_.reset();
}

void ActivatedService::wait_for_client(Duration delay) {
  CHECK(socket_ && child_.pid == 0);
  delay_ = loop_.call_at(loop_.now() + delay, [this] {
    watch_ = loop_.on_readable(socket_.get(), [this] { start_child(); });
  });
}

void ActivatedService::start_child() {
  if (!socket_ || child_.pid != 0) return;
  delay_.reset();
  watch_.reset();
  options_.child.input = socket_.get();
  auto started = boards::start_child(options_.child);
  if (!started) {
    options_.on_line(started.error().message);
    return wait_for_client(restart_delay);
  }
  child_ = std::move(*started);
  partial_line_.clear();
  watch_ = loop_.on_readable(child_.output.get(), [this] { read_output(); });
}

void ActivatedService::read_output() {
  const Result<Bytes> more = boards::read_available(child_.output.get());
  if (!more) return watch_.reset();
  for (const char byte : *more) {
    if (byte == '\n') {
      options_.on_line(std::exchange(partial_line_, {}));
    } else if (partial_line_.size() < service_line_bytes_max) {
      partial_line_ += byte;
    }
  }
}

void ActivatedService::on_child_end(const boards::ChildEnd& end) {
  if (end.pid != child_.pid) return;
  read_output();
  watch_.reset();
  child_ = {};
  const bool has_failed = end.signal != 0 || end.exit_code != 0;
  if (has_failed) options_.on_line("the process has ended: " + end.text);
  wait_for_client(has_failed ? restart_delay : Duration());
}

}  // namespace tripod::management
