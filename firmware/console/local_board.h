#pragma once
// The board on which a process of the console runs.

#include "firmware/admin/context.h"
#include "firmware/management/console/console_state.h"

namespace tripod::console {

using management::ConsoleMode;
using operations::Context;
using operations::explain;
using operations::refuse;
using operations::text_at;

struct LocalBoard {
  /// `context` outlives this.
  LocalBoard(Context& context, management::Layout files, std::string own_run)
      : process(context),
        world(context.world),
        layout(std::move(files)),
        paths{layout.data_dir},
        run(std::move(own_run)) {
    // A busy board is slow at its handshakes with all the others, and must not take them for dead.
    process.connect_timeout = std::chrono::seconds(14);
    process.refuses_doubtful_input = true;
  }

  management::ConsoleState state() const {
    return management::read_console_state(world.storage, layout);
  }
  /// A line for the supervisor, which logs it unless it has one of its prefixes.
  void print(std::string line) const {
    std::ranges::replace(line, '\n', ' ');
    process.console.write(operations::printable(line) + "\n");
  }
  /// A line for `tripod logs --changes`.
  void audit(const std::string& text) const {
    print(std::string(management::console_audit_prefix) + text);
  }

  Context& process;
  os::World world;
  management::Layout layout;
  management::ConsolePaths paths;
  std::string run;
};

}  // namespace tripod::console
