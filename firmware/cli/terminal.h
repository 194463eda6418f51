#pragma once
// The console of a command: standard input, output and error, and Ctrl-C. Loop thread only.

#include <cstdio>

#include "firmware/admin/console.h"
#include "firmware/protocol/requests/any_request.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

void put(std::FILE* to, std::string_view text);

class Terminal final : public operations::Console {
 public:
  /// After catch_interruptions(), each of the `signals` cancels scope().
  Terminal(linux_os::Machine& machine, const protocol::RequestType& type, std::vector<int> signals);

  /// For the operation.
  Scope& scope() { return *scope_; }

  void progress(std::string_view line) override;
  void warn(std::string_view text, const ErrorDetails& details) override;
  void catch_interruptions() override;
  void write(std::string_view bytes) override { put(stdout, bytes); }
  bool is_open() const override { return std::ferror(stdout) == 0; }
  bool is_interactive() const override;
  /// Ctrl-C counts as no, and cancels scope(), also before catch_interruptions().
  Task<bool> ask() override;

 private:
  linux_os::Machine& machine_;
  protocol::AnyRequest request_;  // a blank one, for its flags
  std::vector<int> signals_;      // those that are not caught yet
  std::shared_ptr<Scope> scope_;  // the loop keeps its callbacks for longer than this lives
};

}  // namespace tripod::cli
