#pragma once
// Descriptors that travel over Unix sockets (SCM_RIGHTS). The sockets do not block.

#include <sys/socket.h>

#include "platform/boards/system/files.h"

namespace tripod::boards {

struct NamedDescriptor {
  std::string name;  // empty: nothing has come, or the connection has ended
  Descriptor file;   // may be empty
};

/// `attach` is bind() or connect(). Only the last component of `path` is limited in length.
Result<Descriptor> open_unix_socket(const std::string& path, int type,
                                    int (*attach)(int, const sockaddr*, socklen_t));
/// Replaces what is at `path`. Only this user may connect.
Result<Descriptor> listen_for_descriptors(const std::string& path, int type);

/// `name` is not empty, while `file` may be.
bool send_descriptor(const Descriptor& connection, std::string name, const Descriptor& file);
NamedDescriptor receive_descriptor(const Descriptor& connection);

}  // namespace tripod::boards
