#include "tests/sim/failover/kernel.h"

#include <algorithm>

namespace tripod::storage::sim {

using Link = os::ReplicaState::Link;

os::ReplicaState Kernel::observe(std::int64_t copy) const {
  os::ReplicaState seen = state;
  seen.spare_bytes = 1000;
  for (const auto& [id, each] : files) {
    (id == copy ? seen.reserved_bytes : seen.other_bytes) += each.bytes;
    if (id == state.attached_copy) seen.consistent = each.consistent;
  }
  seen.exists = files.contains(copy);
  return seen;
}

void Kernel::lose_peer() {
  if (state.primary && state.link == Link::in_sync) state.suspended = true;
  state.link = std::min(state.link, Link::connecting);
  connection = 0;
}

void Kernel::run(Verb verb, const Record& record, const std::string& self, int unique) {
  const Copy* own = record.copy_of(self);
  const std::int64_t id = own == nullptr ? 0 : own->id;
  switch (verb) {
    case Verb::create_zeroed:
    case Verb::create_blank: files[id] = {0, verb == Verb::create_zeroed, record.size_bytes}; break;
    case Verb::reserve: files.at(id).bytes = record.requested_bytes; break;
    case Verb::prune:
      std::erase_if(files, [id](const auto& each) { return each.first != id; });
      break;
    case Verb::attach:
      state = {.active = true,
               .attached_copy = id,
               .attachment = std::to_string(unique),
               .mapped_bytes = record.size_bytes};
      break;
    case Verb::promote:
      lose_peer();
      state.link = Link::none;
      if (!file().consistent) break;
      state.primary = true;
      state.suspended = false;
      state.session = record.session;
      break;
    case Verb::connect:
      lose_peer();
      state.link = Link::connecting;
      state.session = record.session;
      peer = own == &record.primary ? record.replica.board : record.primary.board;
      break;
    case Verb::extend: state.mapped_bytes = record.size_bytes; break;
    case Verb::resize: state.device_bytes = state.mapped_bytes; break;
    case Verb::stop: reset(); break;
    case Verb::format:
      file().writes = 0;
      state.formatted = true;
      break;
    case Verb::mount: state.mounted = true; break;
    case Verb::unmount: state.mounted = false; break;
    case Verb::grow_file_system: state.file_system_bytes = state.device_bytes; break;
    case Verb::probe:
    case Verb::commit:
    case Verb::set_aside:
    case Verb::take_snapshot:
    case Verb::end_transfer: break;
  }
}

void advance_link(Kernel& primary, Kernel& replica, int unique) {
  Link& link = primary.state.link;
  if (link != replica.state.link || primary.state.session != replica.state.session ||
      primary.connection != replica.connection)
    return;
  if (link == Link::connecting) {
    // DRBD resumes by itself, also for a peer that has missed writes.
    const bool is_equal = std::exchange(primary.state.suspended, false) &&
                          replica.file().consistent &&
                          replica.file().writes == primary.file().writes;
    primary.connection = replica.connection = unique;
    replica.file().consistent = is_equal;
    link = replica.state.link = is_equal ? Link::in_sync : Link::syncing;
  } else if (link == Link::syncing) {
    replica.file().writes = primary.file().writes;
    replica.file().consistent = true;
    link = replica.state.link = Link::in_sync;
  }
}

}  // namespace tripod::storage::sim
