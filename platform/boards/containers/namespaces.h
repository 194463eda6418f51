#pragma once
// Linux namespaces that no process has to stay for. Calls are about the thread that makes them.

#include <string>

#include "platform/boards/system/files.h"

namespace tripod::boards {

/// Enters a namespace until destroyed.
class Inside {
 public:
  /// `kind`: "net", "ipc" or "uts"; `path`: a namespace's file.
  static Result<Inside> enter(const char* kind, const std::string& path);
  Inside(Inside&&) = default;
  Inside& operator=(Inside&&) = delete;
  ~Inside();

 private:
  explicit Inside(Descriptor before) : before_(std::move(before)) {}
  Descriptor before_;
};

/// Makes a namespace and keeps it as the file `path`.
Result<> make_namespace(const char* kind, const std::string& path);
/// Makes a user namespace with `count` users and groups from `first` on, and network, IPC and UTS
/// namespaces that it owns. They are kept as `folder`/user, /net, /ipc and /uts.
Result<> make_user_namespaces(const std::string& folder, std::uint32_t first, std::uint32_t count);
/// As process 1 of a process namespace: keeps it, and reaps the orphans in it.
[[noreturn]] void hold_process_namespace();
/// It goes with its last process. No error when there is none.
void drop_namespace(const std::string& path);

}  // namespace tripod::boards
