#include "platform/boards/containers/container_pipes.h"

#include <sys/socket.h>

#include <array>

#include "platform/linux/detached_thread.h"
#include "platform/linux/stream_relay.h"

namespace tripod::boards {
namespace {

/// Without a thread to be had, it does the work itself.
void run_detached(linux_os::ThreadWork work) {
  if (linux_os::ThreadWork left = linux_os::start_detached(std::move(work))) left();
}

}  // namespace

Result<Descriptor> relay_input(Descriptor pipe) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return os_failure("making a pair of sockets");
  Descriptor ours(ends[0]);
  if (linux_os::start_detached([from = Descriptor(ends[1]), to = std::move(pipe)] {
        linux_os::copy_until_end(from.get(), to.get());
      }))
    return fail(ErrorCode::exhausted, "there is no thread for the container's input");
  return ours;
}

OutputReader::OutputReader(Descriptor file)
    : file_(std::make_shared<Descriptor>(std::move(file))) {}

OutputReader::~OutputReader() {
  run_detached([last = std::move(file_)]() mutable { last.reset(); });
}

Result<Bytes> OutputReader::read(Duration timeout) {
  if (!is_pending()) {
    std::promise<Result<Bytes>> promise;
    result_ = promise.get_future();
    run_detached([file = file_, done = std::move(promise)]() mutable {
      done.set_value(read_available(file->get()));
    });
  }
  if (result_.wait_for(timeout) != std::future_status::ready) return Bytes();
  return result_.get();
}

}  // namespace tripod::boards
