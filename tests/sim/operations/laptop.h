#pragma once
// The owner's computer. It has the cluster's folder, and runs the product's commands.

#include "firmware/admin/context.h"
#include "firmware/health/diagnose.h"
#include "tests/sim/operations/machine.h"

namespace tripod::operations::sim {

inline constexpr const char* home_folder = "/owner/lab";
inline constexpr const char* kubeconfig_file = "/owner/lab/admin.conf";

/// The person at the terminal.
struct Reader {
  /// The answer to the question about a plan.
  std::function<bool(const Plan&)> accepts = [](const Plan&) { return true; };
  std::function<void(std::string_view)> on_line = [](std::string_view) {};
};

/// One run of a command.
struct Invocation {
  Process& process;
  bool has_shown_plan = false;
  bool has_begun = false;                     // a plan was accepted, or needed no answer
  std::optional<Result<Output>> result = {};  // none if the laptop has lost its power

  bool has_ended() const { return result || !process.is_alive; }
  bool has_succeeded() const { return result && *result && (*result)->exit_code == 0; }
  std::string failure() const;
};

struct Diagnosis {
  health::ClusterFacts facts;
  health::Problems problems;
};

class Laptop final : public Machine {
 public:
  using Machine::Machine;

  /// Finds the operation in the catalogue, and returns when it has ended.
  const Invocation& run(const protocol::CommandLine& line, Reader reader = {});
  /// What `tripod status` works out.
  Result<Diagnosis> diagnose();
  /// Ctrl-C.
  void interrupt();

 private:
  const Invocation& run(std::string name, protocol::CommonOptions options, Reader reader,
                        const std::function<Command(Context*)>& start);

  std::deque<Invocation> invocations_;
};

}  // namespace tripod::operations::sim
