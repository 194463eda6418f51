#include "platform/boards/containers/descriptor_passing.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <format>

namespace tripod::boards {

Result<Descriptor> open_unix_socket(const std::string& path, int type,
                                    int (*attach)(int, const sockaddr*, socklen_t)) {
  const std::size_t slash = path.rfind('/');
  const Descriptor parent = TRY(open_file(path.substr(0, slash), O_PATH | O_DIRECTORY));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::format("/proc/self/fd/{}{}", parent.get(), path.substr(slash))
      .copy(address.sun_path, sizeof address.sun_path - 1);
  Descriptor socket(::socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket ||
      attach(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return os_failure("opening " + path);
  return socket;
}

Result<Descriptor> listen_for_descriptors(const std::string& path, int type) {
  ::unlink(path.c_str());
  Descriptor listener = TRY(open_unix_socket(path, type, ::bind));
  if (::chmod(path.c_str(), 0600) != 0 || ::listen(listener.get(), SOMAXCONN) != 0)
    return os_failure("listening at " + path);
  return listener;
}

bool send_descriptor(const Descriptor& connection, std::string name, const Descriptor& file) {
  iovec data{name.data(), name.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  if (file) {
    message.msg_control = control.data();
    message.msg_controllen = control.size();
    cmsghdr* header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(sizeof(int));
    const int number = file.get();
    std::memcpy(CMSG_DATA(header), &number, sizeof number);
  }
  return ::sendmsg(connection.get(), &message, MSG_NOSIGNAL) > 0;
}

NamedDescriptor receive_descriptor(const Descriptor& connection) {
  std::array<char, 128> name{};
  iovec data{name.data(), name.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t size = ::recvmsg(connection.get(), &message, MSG_CMSG_CLOEXEC);
  if (size <= 0) return {};
  int number = -1;
  if (const cmsghdr* header = CMSG_FIRSTHDR(&message); header && header->cmsg_type == SCM_RIGHTS)
    std::memcpy(&number, CMSG_DATA(header), sizeof number);
  return {std::string(name.data(), static_cast<std::size_t>(size)), Descriptor(number)};
}

}  // namespace tripod::boards
