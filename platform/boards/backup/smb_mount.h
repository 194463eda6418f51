#pragma once
// Mounts a folder of an SMB server by the kernel's client, without mount.cifs. Calls block.

#include <cstdint>
#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// fsconfig(2) takes no longer path, name or password.
inline constexpr std::size_t smb_value_bytes_max = 255;

struct SmbFolder {
  std::string server = {};
  std::uint16_t port = 0;
  std::string share = {};
  std::string path = {};  // within the share: "/a/b", or empty

  std::string unc_path() const { return "//" + server + "/" + share + path; }
};

struct SmbLogin {
  std::string user = {};  // empty for a guest
  std::string password = {};
  std::string domain = {};
};

/// Fails unless the kernel has the client, and lets this process use it.
Result<> check_smb_client();

/// The kernel resolves no names, so `ip` is the server's address. Every read of the mount goes to
/// the server, and fails when that is gone. Fails with `denied` if the server refuses the login.
/// No error has the password.
Result<> mount_smb(const SmbFolder& folder, const std::string& ip, const SmbLogin& login,
                   const std::string& point);

}  // namespace tripod::boards
