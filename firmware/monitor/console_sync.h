#pragma once
// Keeps the consoles of a cluster alike, after each survey of the monitor. Every board
// takes over the shared facts, and the first one passes on the local CA and renews the shared
// certificate. Loop thread only.

#include "firmware/admin/boards/inventory.h"
#include "firmware/management/monitor/messages.h"

namespace tripod::operations {

/// What the supervisor takes over for its own console.
management::ConsoleFacts console_facts_of(const Cluster& cluster);

class ConsoleSync {
 public:
  explicit ConsoleSync(management::Layout layout) : layout_(std::move(layout)) {}

  Task<void> on_survey(const Context* context, const Cluster* cluster, std::string own_name);

 private:
  Task<Result<>> sync_consoles(const Context* context, const Cluster* cluster,
                               std::string own_name);
  Task<Result<>> check_certificate(Context context, const Cluster* cluster, bool boards_agree);

  management::Layout layout_;
  std::string checked_;  // all that the last good check has depended on
};

}  // namespace tripod::operations
