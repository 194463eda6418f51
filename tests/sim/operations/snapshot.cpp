#include "tests/sim/operations/snapshot.h"

#include <format>

namespace tripod::operations::sim {

std::optional<Snapshot> take_snapshot(Testbed& testbed) {
  Snapshot snapshot;
  for (const std::string& path : testbed.laptop.disk().paths())
    snapshot["the laptop's " + path] = testbed.laptop.read(path);
  for (BoardMachine* board : testbed.boards) {
    if (!board->is_on()) continue;
    if (board->has_open_change() ||
        (board->config() && board->config()->joins() && !board->is_ready()))
      return std::nullopt;
    for (const std::string& path : board->disk().paths()) {
      if (path == settings_file || path.contains("/pki/") || path.ends_with("/identity.json"))
        snapshot[board->ip() + path] = board->read(path);
    }
    snapshot["the boots and the etcd folder of " + board->ip()] =
        std::format("{} {}", board->boots(), board->files().version_of(path_on_board("etcd")));
  }
  // A board that heals is a new member.
  if (!testbed.has_damage()) testbed.refresh_roster();
  for (const Roster* roster : {&testbed.voters, &testbed.workers}) {
    for (const auto& [name, board] : *roster) snapshot["the member " + name] = board->ip();
  }
  return snapshot;
}

void check_unchanged(Testbed& testbed, const Snapshot& before, const std::string& refusal) {
  Snapshot changed;
  std::ranges::set_symmetric_difference(before, take_snapshot(testbed).value_or(Snapshot()),
                                        std::inserter(changed, changed.end()));
  if (!changed.empty())
    testbed.violate(std::format("a refusal has changed {}: {}", changed.begin()->first, refusal));
}

}  // namespace tripod::operations::sim
