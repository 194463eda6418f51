#pragma once
// Epochs: the random number that each leader writes into the first entry of its term. Two logs can
// have the same term at the same index and still differ, if a disk was wiped or rolled back; their
// epochs differ then.
//
// An epoch entry holds commands that do nothing, under reserved command ids. So the epoch is stored
// in the table of applied commands (mvcc/books/applied_once.h), which earlier releases replicate,
// snapshot and drop at a restore without knowing of epochs. README.md has the format.

#include <map>
#include <optional>

#include "firmware/etcd/mvcc/store.h"

namespace tripod::etcd {

struct Epoch {
  /// A `first` or `forced` epoch starts a history; its nonce is the history's id.
  enum class Kind : std::uint8_t { ordinary = 0, first = 1, forced = 2 };

  std::uint64_t term = 0;
  std::uint64_t index = 0;  // of the term's first entry
  std::uint64_t nonce = 0;
  Kind kind = Kind::ordinary;

  bool starts_history() const { return kind != Kind::ordinary; }
  friend bool operator==(const Epoch&, const Epoch&) = default;
};

using Epochs = std::map<std::uint64_t, Epoch>;  // by term

/// A state keeps this many ordinary epochs, and all that start a history.
inline constexpr std::size_t epochs_kept_max = 1024;

/// The data of a term's first entry. The entry at index 1 also records `base` (initial_state_id()).
/// Empty for a term or an index that the format has no room for.
Bytes encode_epoch_entry(const Epoch& epoch, std::uint64_t base);
/// Nothing for any other entry.
std::optional<Epoch> decode_epoch_entry(std::uint64_t term, BytesView data);

/// The epochs that `store` has applied. Deletes the oldest beyond epochs_kept_max.
Epochs load_epochs(Store& store);

/// Identifies the state that the log began with: 0 for an empty one, else a hash of the snapshot
/// that was restored. Nothing if an earlier release wrote the first entry.
std::optional<std::uint64_t> initial_state_id(Store& store);

}  // namespace tripod::etcd
