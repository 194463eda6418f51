#include "platform/boards/containers/ending.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/keeper.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr unsigned pause_us = 50'000;
constexpr int pauses_max = 600;

/// There may be no keeper any more.
void dismiss_keeper(const std::string& folder) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  keeper_socket(folder).copy(address.sun_path, sizeof address.sun_path - 1);
  const Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return;
  constexpr std::string_view order = "rest\n";
  std::ignore = ::send(socket.get(), order.data(), order.size(), MSG_NOSIGNAL);
}

}  // namespace

Result<std::vector<int>> container_processes(const std::string& folder) {
  std::vector<int> found;
  for (const std::string& id : TRY(os::empty_if_missing(names_in(folder)))) {
    const Bytes written = read_text(std::format("{}/{}/pid", folder, id), 32).value_or("");
    const int pid = to_number<int>(trim(written)).value_or(0);
    // The number may be another process's by now. A container's control group has its id.
    const auto groups = read_text(std::format("/proc/{}/cgroup", pid));
    if (pid > 0 && groups && groups->contains(id)) found.push_back(pid);
  }
  return found;
}

Result<> kill_containers(const std::string& folder) {
  for (int pauses = 0; pauses < pauses_max; ++pauses) {
    const std::vector<int> running = TRY(container_processes(folder));
    if (running.empty()) {
      dismiss_keeper(folder);
      return {};
    }
    for (const int pid : running) ::kill(pid, SIGKILL);
    ::usleep(pause_us);
  }
  return fail(ErrorCode::timeout, "containers do not end; restart the machine and try again");
}

}  // namespace tripod::boards
