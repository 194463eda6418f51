#pragma once
// What a management command works with: its arguments, the user's credentials, and the terminal.

#include "firmware/cli/commands/session.h"
#include "platform/linux/machine.h"

namespace tripod::cli::manage {

struct Context {
  linux_os::Machine& machine;
  os::World world;
  Flags flags;
  std::chrono::seconds timeout{300};  // of each wait for a board
  kube::Kubeconfig admin = {};        // empty until log_in()
  std::shared_ptr<const tls::Context> tls = {};

  Result<> log_in(kube::Kubeconfig config);
  /// With the kubeconfig that read_admin() finds.
  Result<> log_in();
  /// The folder of `tripod init` or `adopt`: --dir, else that of the kubeconfig.
  std::string home() const;
  /// The Kubernetes API of one board.
  Result<Session> session(const std::string& host, std::uint16_t port) const;
  /// Asks on the terminal, unless --yes was given.
  Result<> confirm(std::string_view what) const;
  Task<Result<>> pause() const;
};

struct Output {
  std::string text;
  json::Value json = nullptr;  // null: {"message": text}
  int exit_code = 0;
};
using Command = Task<Result<Output>>;

/// Without the control characters by which a text could command a terminal.
std::string printable(std::string_view text);
/// As it is, on standard output.
void write_output(std::string_view bytes);
/// One line on standard error.
void progress(std::string_view line);

using Table = std::vector<std::vector<std::string>>;
std::string format_table(const Table& rows);

template <typename... Keys>
std::string text_at(const json::Value& root, const Keys&... keys) {
  return std::string(json::get_string(root, keys...));
}

template <typename... Arguments>
std::unexpected<Error> refuse(std::format_string<Arguments...> form, Arguments&&... arguments) {
  return fail(ErrorCode::invalid, std::format(form, std::forward<Arguments>(arguments)...));
}

}  // namespace tripod::cli::manage
