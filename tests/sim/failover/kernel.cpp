#include "tests/sim/failover/kernel.h"

#include <algorithm>
#include <format>

namespace tripod::storage::sim {
namespace {

using Link = os::ReplicaState::Link;
using JobVerb = os::ReplicaJob::Verb;

Result<std::string> without_output(Result<> outcome) {
  return std::move(outcome).transform([] { return std::string(); });
}

}  // namespace

std::uint64_t Kernel::spare_bytes() const {
  std::set<const File*> files;
  for (const Files* list : {&card.files, &card.kept})
    for (const auto& [id, file] : *list) files.insert(file.get());
  std::uint64_t used = 0;
  for (const File* file : files) used += file->bytes;
  return capacity_bytes - std::min(used, capacity_bytes);
}

os::ReplicaState Kernel::observe(std::int64_t copy) const {
  os::ReplicaState seen = device.state;
  for (const auto& [id, file] : card.files) {
    (id == copy ? seen.reserved_bytes : seen.other_bytes) += file->bytes;
    seen.copies.insert(id);
  }
  for (const auto& [id, reason] : card.kept_reasons)
    seen.kept[id] = std::format("replicated-orphans/volume.{}.{}.img", id, reason);
  seen.exists = card.files.contains(copy);
  seen.spare_bytes = spare_bytes();
  seen.has_transfer = card.files.contains(os::staged_copy) || device.snapshot;
  seen.dropped_attachment = card.dropped_attachment;
  if (!seen.active) return seen;
  seen.failed = device.dropped || device.queueing;
  seen.consistent = device.file->header.consistent && !device.dropped;
  seen.out_of_sync_bytes = device.file->out_of_sync.count() << 12;
  return seen;
}

void Kernel::begin_generation() {
  os::CopyHeader& header = device.file->header;
  if (header.base != 0 || device.dropped) return;
  header.base = std::exchange(header.generation, static_cast<std::int64_t>(random.next() >> 1));
}

void Kernel::lose_peer() {
  os::ReplicaState& state = device.state;
  // sanitize_state(): a peer that is known to be inconsistent suspends nothing.
  if (state.primary && !device.dropped && (state.link == Link::in_sync || state.peer_dropped)) {
    state.suspended = true;
    device.owes_generation = true;
    if (bug == Bug::no_suspension) resume();
  }
  if (state.primary && device.dropped) state.suspended = true;
  state.link = std::min(state.link, Link::connecting);
  state.peer_dropped = state.verifying = false;
  device.connection = 0;
}

void Kernel::disconnect() {
  lose_peer();
  device.state.link = Link::none;
}

void Kernel::resume() {
  if (std::exchange(device.owes_generation, false)) begin_generation();
  device.state.suspended = false;
}

void Kernel::cut_power() {
  device = {};
  users.clear();
  drops_disk = disk_is_dead = false;
}

void Kernel::stop() {
  if (!device.state.active) return;
  disconnect();
  // Queued writes fail, so DRBD drops the disk and leaves its metadata as after a crash.
  if (device.queueing) device.dropped = true;
  if (device.state.mounted) resume();
  if (device.write) device.file->out_of_sync.set(device.write->block);
  if (!device.dropped) {
    device.file->is_primary = false;
    device.file->activity_log.reset();
  }
  device = {};
}

Result<> Kernel::create(const os::ReplicaJob& job) {
  if (job.copy == os::staged_copy) card.files.erase(job.copy);
  if (card.files.contains(job.copy)) return fail(ErrorCode::exists, "the file exists");
  const auto bytes = static_cast<std::uint64_t>(job.bytes);
  if (spare_bytes() < bytes) return fail(ErrorCode::no_space, "the disk is full");
  File file{.bytes = bytes};
  if (job.verb == JobVerb::create_zeroed) file.header = {job.generation >> 1, 0, true};
  card.files[job.copy] = std::make_shared<File>(std::move(file));
  return {};
}

Result<> Kernel::attach(const os::ReplicaJob& job) {
  CHECK(!device.state.active && card.files.contains(job.copy));
  const auto bytes = static_cast<std::uint64_t>(job.bytes);
  device.file = card.files.at(job.copy);
  File& file = *device.file;
  file.bytes = std::max(file.bytes, bytes);
  if (std::exchange(file.is_primary, false)) file.crashed = true;
  file.out_of_sync |= std::exchange(file.activity_log, {});
  device.state = {.active = true,
                  .attached_copy = job.copy,
                  .attachment = std::format("{:08x}", random.next() >> 32),
                  .mapped_bytes = bytes,
                  .device_bytes = bytes};
  return {};
}

Result<> Kernel::promote(std::int64_t session) {
  if (device.state.session >= session) return fail(ErrorCode::conflict, "not a new session");
  disconnect();
  if (!device.file->header.consistent || device.dropped)
    return fail(ErrorCode::io, "not up to date");
  if (!device.state.primary) {
    if (device.queueing) return fail(ErrorCode::timeout, "the disk does not answer");
    device.state.primary = device.file->is_primary = true;
    begin_generation();
  }
  resume();
  device.state.session = session;
  return {};
}

Result<> Kernel::change_files(const os::ReplicaJob& job) {
  const auto found = card.files.find(job.verb == JobVerb::commit ? os::staged_copy : job.copy);
  if (job.verb == JobVerb::commit && card.files.contains(job.copy)) return {};
  if (found == card.files.end()) return fail(ErrorCode::not_found, "no such file");
  const std::shared_ptr<File> file = found->second;
  if (job.verb == JobVerb::commit) {
    card.files.erase(found);
    card.files[job.copy] = file;
    file->owner_chose_it = true;
  } else if (job.verb == JobVerb::keep) {
    card.kept[job.copy] = file;
    card.kept_reasons[job.copy] = job.source;
  } else {
    const auto bytes = static_cast<std::uint64_t>(job.bytes);
    if (bytes > file->bytes + spare_bytes()) return fail(ErrorCode::no_space, "the disk is full");
    file->bytes = std::max(file->bytes, bytes);
    if (job.verb == JobVerb::extend) device.state.mapped_bytes = bytes;
  }
  return {};
}

Result<std::string> Kernel::run(const os::ReplicaJob& job) {
  os::ReplicaState& state = device.state;
  const JobVerb verb = job.verb;
  if (verb == JobVerb::create_zeroed || verb == JobVerb::create_blank)
    return without_output(create(job));
  if (verb == JobVerb::commit || verb == JobVerb::keep || verb == JobVerb::reserve ||
      verb == JobVerb::extend)
    return without_output(change_files(job));
  if (verb == JobVerb::attach) return without_output(attach(job));
  if (verb == JobVerb::promote) return without_output(promote(job.session));
  if (verb == JobVerb::inspect) {
    if (!card.files.contains(job.copy)) return fail(ErrorCode::not_found, "no such file");
    const os::CopyHeader& header = card.files.at(job.copy)->header;
    return std::format("{} {} {:d}", header.generation, bug == Bug::no_evidence ? 1 : header.base,
                       header.consistent);
  }
  if (verb == JobVerb::connect) {
    disconnect();
    state.link = Link::connecting;
    state.session = job.session;
    device.peer = job.peer_ip;
  } else if (verb == JobVerb::verify) {
    if (state.link != Link::in_sync) return fail(ErrorCode::io, "not connected");
    state.verifying = true;
    device.verified_blocks = 0;
  } else if (verb == JobVerb::take_snapshot) {
    if (!state.active) return fail(ErrorCode::unavailable, "the volume is not attached");
    device.snapshot = device.file->blocks;
  } else if (verb == JobVerb::end_transfer) {
    device.snapshot.reset();
    card.files.erase(os::staged_copy);
  } else if (verb == JobVerb::prune) {
    std::erase_if(card.files, [&](const auto& each) { return each.first != job.copy; });
  } else if (verb == JobVerb::remove_kept) {
    card.kept.clear();
    card.kept_reasons.clear();
  } else if (verb == JobVerb::mark_dropped) {
    if (bug != Bug::no_evidence) card.dropped_attachment = job.source;
  } else if (verb == JobVerb::resize) {
    state.device_bytes = state.mapped_bytes;
  } else if (verb == JobVerb::set_aside) {
    card.files.clear();
  } else {
    CHECK(verb == JobVerb::stop);
    stop();
  }
  return std::string();
}

}  // namespace tripod::storage::sim
