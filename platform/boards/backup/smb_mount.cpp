#include "platform/boards/backup/smb_mount.h"

#include <fcntl.h>
#include <sys/mount.h>

#include <cerrno>
#include <format>

#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr const char* smb_flags[] = {
    "soft",
    "nosharesock",  // Another mount of the share lends this one neither its session nor its cache.
    "nolease",      // A file is closed on the server when it is closed here.
    "nohandlecache",  // Listings show what other boards have just written.
    "noserverino",    // Some routers give inode numbers that are not unique or not stable.
};

/// Connects and logs in. Returns the file system's context, or an errno. Each option is passed on
/// its own, because the one text of mount(2) gives a meaning to the commas of a password.
std::expected<Descriptor, int> connect_smb(const SmbFolder& folder, const std::string& ip,
                                           const SmbLogin& login) {
  Descriptor context(::fsopen("cifs", FSOPEN_CLOEXEC));
  if (!context) return std::unexpected(errno);
  const std::pair<const char*, std::string> options[] = {
      {"source", folder.unc_path()},
      {"ip", ip},
      {"port", std::to_string(folder.port)},
      {"sec", login.user.empty() ? "none" : "ntlmssp"},
      {"username", login.user},
      {"password", login.password},
      {"domain", login.domain},
      {"iocharset", "utf8"},  // It applies to the password, too.
      {"cache", "none"}};
  for (const auto& [key, value] : options) {
    if (value.empty()) continue;
    if (::fsconfig(context.get(), FSCONFIG_SET_STRING, key, value.c_str(), 0) != 0)
      return std::unexpected(errno);
  }
  for (const char* flag : smb_flags) {
    if (::fsconfig(context.get(), FSCONFIG_SET_FLAG, flag, nullptr, 0) != 0)
      return std::unexpected(errno);
  }
  if (::fsconfig(context.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return std::unexpected(errno);
  return context;
}

/// `share_exists` tells apart two failures that have the same errno.
Error smb_error(int number, const SmbFolder& folder, bool share_exists) {
  if (share_exists || number == ENOTDIR) {
    return {ErrorCode::not_found,
            std::format("the share \"{}\" has no folder {}; make it on the server", folder.share,
                        folder.path)};
  }
  switch (number) {
    case ENOENT:
    case ENXIO:
      return {
          ErrorCode::not_found,
          std::format("the server has no share \"{}\"; expected the share's name, not its path on "
                      "the server",
                      folder.share)};
    case EACCES:
      return {ErrorCode::denied, std::format("the server refuses the login, or its access to {}{}",
                                             folder.share, folder.path)};
    case EKEYEXPIRED:
    case EKEYREVOKED:
      return {ErrorCode::denied, "the account is disabled, or it or its password has expired"};
    case EOPNOTSUPP:
    case EHOSTDOWN:
      return {ErrorCode::unsupported,
              "the server does not answer in SMB 2.1 or later; enable SMB 3 in its settings"};
    default: return {ErrorCode::io, os_error(number, "mounting " + folder.unc_path()).message};
  }
}

}  // namespace

Result<> check_smb_client() {
  if (Descriptor(::fsopen("cifs", FSOPEN_CLOEXEC))) return {};
  if (errno == EPERM) return fail(ErrorCode::denied, "mounting a share needs root; use sudo");
  if (errno != ENODEV && errno != ENOSYS) return os_failure("opening the kernel's SMB client");
  return fail(ErrorCode::unsupported,
              "the kernel of this machine has no SMB client; install one with the module cifs");
}

Result<> mount_smb(const SmbFolder& folder, const std::string& ip, const SmbLogin& login,
                   const std::string& point) {
  TRY(make_folders(point, 0755));
  // A command may open its target many times, and small servers allow few sessions.
  ::umount2(point.c_str(), MNT_DETACH);
  const auto context = connect_smb(folder, ip, login);
  if (!context) {
    const bool share_exists = context.error() == ENOENT && !folder.path.empty() &&
                              connect_smb({folder.server, folder.port, folder.share}, ip, login);
    return std::unexpected(smb_error(context.error(), folder, share_exists));
  }
  const Descriptor tree(::fsmount(context->get(), FSMOUNT_CLOEXEC,
                                  MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC));
  if (!tree || ::move_mount(tree.get(), "", AT_FDCWD, point.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0)
    return os_failure("mounting " + folder.unc_path());
  return {};
}

}  // namespace tripod::boards
