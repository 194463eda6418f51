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
  if (child_) child_->signal(boards::signal_kill);
  delay_.reset();
  watch_.reset();
  child_.reset();
  socket_.reset();
}

void ActivatedService::wait_for_client(Duration delay) {
  CHECK(socket_ && !child_);
  delay_ = loop_.call_at(loop_.now() + delay, [this] {
    watch_ = loop_.on_readable(socket_.get(), [this] { start_child(); });
  });
}

void ActivatedService::start_child() {
  if (!socket_ || child_) return;
  delay_.reset();
  watch_.reset();
  options_.child.input = socket_.get();
  auto started = launcher_.start(options_.child,
                                 {.on_output = [this](BytesView more) { on_output(more); },
                                  .on_end = [this](const boards::ChildEnd& end) { on_end(end); }});
  if (!started) {
    options_.on_line(started.error().message);
    return wait_for_client(restart_delay);
  }
  child_ = std::move(*started);
  partial_line_.clear();
}

void ActivatedService::on_output(BytesView more) {
  for (const char byte : more) {
    if (byte == '\n') {
      options_.on_line(std::exchange(partial_line_, {}));
    } else if (partial_line_.size() < service_line_bytes_max) {
      partial_line_ += byte;
    }
  }
}

void ActivatedService::on_end(const boards::ChildEnd& end) {
  child_.reset();
  const bool has_failed = end.signal != 0 || end.exit_code != 0;
  if (has_failed) options_.on_line("the process has ended: " + end.text);
  wait_for_client(has_failed ? restart_delay : Duration());
}

}  // namespace tripod::management
