// A Volume's observations, timeouts and failures: as the View that decisions see, and as warnings.

#include <algorithm>

#include "firmware/storage/placement.h"
#include "firmware/storage/volume.h"

namespace tripod::storage {
namespace {

using LinkState = os::ReplicaState::Link;

/// Each board's head start on the next one, when a replica is wanted.
constexpr Duration turn_length = std::chrono::seconds(4);
/// A replica that is up and takes longer to answer is of release 0.2.0, or cannot use its disk.
constexpr Duration replica_answer_timeout = std::chrono::seconds(60);
constexpr int resyncs_max = 2;
constexpr int disk_failures_max = 3;
constexpr Duration disk_failure_memory = std::chrono::hours(1);
constexpr int failed_handshakes_max = 10;

}  // namespace

View Volume::view_of(const Record& record, etcd::Revision version) {
  if (local_.session != record.session || local_.link >= LinkState::syncing) failed_handshakes_ = 0;
  if ((local_.link == LinkState::in_sync && !local_.failed) ||
      context_.world.clock.now() > disk_failed_at_ + disk_failure_memory)
    disk_failures_ = 0;
  const auto resyncs = std::ranges::count_if(context_.volumes, [this](const auto& entry) {
    return entry.first != name_ && entry.second->local().link == LinkState::syncing;
  });
  const bool wanted = !shuts_down_ && std::ranges::any_of(users_, [](const auto& user) {
    return user.second != Use::revoked;
  });
  const bool is_inspected = inspection_ && inspection_->version == version &&
                            inspection_->attachment == local_.attachment;
  return {.self = context_.options.board,
          .local = local_,
          .boards = context_.boards,
          .history = context_.history,
          .saved = saved_,
          .wanted = wanted,
          .transfers = transfers_,
          .has_turn = has_turn(record),
          // What is left to do for a consistent copy is usually little.
          .may_resync = resyncs < resyncs_max || local_.consistent || wanted,
          .keeps_failing = disk_failures_ >= disk_failures_max,
          .handshake_fails = failed_handshakes_ >= failed_handshakes_max,
          .header = is_inspected ? std::optional(inspection_->header) : std::nullopt,
          .replica_is_silent = replica_is_silent(record),
          .has_open_write = has_open_write_,
          .failed_copy = failed_copy_,
          .failed_again = failed_again_,
          .repairs = repair_.state == Repair::State::running && !shuts_down_,
          .damaged = damaged_,
          .verification = verification_of(record)};
}

std::vector<Warning> Volume::warnings(const Record& record) const {
  const bool cannot_grow = last_verb_ == Verb::reserve && failure_;
  return warnings_of(record, context_.boards, context_.options.board, local_,
                     {.repairs = repair_.state == Repair::State::running,
                      .growth_error = cannot_grow ? failure_->message : ""});
}

View::Verification Volume::verification_of(const Record& record) {
  if (verified_ != std::pair(record.session, record.verify_at) || local_.link != LinkState::in_sync)
    verified_.reset();
  const auto is_busy = [](const auto& entry) {
    const Volume& volume = *entry.second;
    return volume.transfers_ || volume.local_.verifying || volume.local_.link == LinkState::syncing;
  };
  const WallTime now = context_.world.clock.wall_now();
  return {.interval_s =
              std::chrono::ceil<std::chrono::seconds>(context_.options.verify_interval).count(),
          .now_s = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count(),
          .has_turn = context_.world.clock.now() >= verify_again_at_ &&
                      std::ranges::none_of(context_.volumes, is_busy),
          .has_begun = verified_.has_value()};
}

bool Volume::replica_is_silent(const Record& record) {
  std::vector<std::string> awaited = record.awaited_boards();
  if (record.primary_lost && record.has_successor())
    awaited.push_back((record.replica_current ? record.replica : record.previous).board);
  std::erase_if(awaited, [this](const std::string& board) {
    return context_.gone.contains(board) || !context_.boards.contains(board);
  });
  const auto is_up = [this](const std::string& board) {
    return presence_of(context_.boards, board) == Presence::up;
  };
  if (awaited.empty() || !std::ranges::all_of(awaited, is_up)) {
    replica_answer_due_.reset();
    return awaited.empty();
  }
  const MonotonicTime now = context_.world.clock.now();
  if (!replica_answer_due_) replica_answer_due_ = now + replica_answer_timeout;
  return now >= *replica_answer_due_;
}

bool Volume::has_turn(const Record& record) {
  if (!has_vacancy(record, context_.boards)) {
    vacant_since_.reset();
    return false;
  }
  const MonotonicTime now = context_.world.clock.now();
  if (!vacant_since_) vacant_since_ = now;
  const std::vector<std::string> boards = replica_candidates(context_, record);
  return now >= *vacant_since_ + turn_length * (std::ranges::find(boards, context_.options.board) -
                                                boards.begin());
}

}  // namespace tripod::storage
