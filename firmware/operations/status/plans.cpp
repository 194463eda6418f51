#include "firmware/operations/status/plans.h"

#include "firmware/management/diagnostics/disk.h"

namespace tripod::operations {

Result<Plan> plan_disk_removal(const Board& board, const std::string& path, const Plan& claims) {
  TRY(explain({.field = "PATH", .remedies = {remedy::show_disk(board.label())}},
              management::check_removable(path.substr(0, path.find_last_not_of('/') + 1))));
  Plan plan{.action = std::format("This deletes {} on {} for good.", path, board.label()),
            .losses = {{.kind = LossKind::files,
                        .subject = path,
                        .board = board.name,
                        .text = "all files at that path"}}};
  plan.add(claims);
  return plan;
}

Plan plan_overwrite(const std::string& file) {
  return {.action = std::format("This overwrites {}.", file),
          .losses = {
              {.kind = LossKind::files, .subject = file, .text = "what is in " + file + " now"}}};
}

Result<Plan> plan_resets(const Cluster& cluster, const Board& board,
                         const protocol::RunSelftest& request) {
  if (!board.is_card()) return refuse("its own operating system is in charge of that");
  if (request.no_reboot) return refuse("you chose not to reset the board");
  TRY(cluster.check_spare_vote(board.name, request.overrides));
  return Plan{.action = std::format(
                  "The tests of watchdog and fallback drain {} and reset it twice.", board.label()),
              .pauses = {{.kind = PauseKind::board,
                          .subject = board.name,
                          .text = board.label() + ", until it has started again"}},
              .notes = {"If one fails, you may have to switch the board off and on."}};
}

}  // namespace tripod::operations
