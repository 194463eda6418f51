#pragma once
// A model of one board's side of a mirrored device: what platform/os/replicas.h promises, and no
// more. Writes are numbered, and a copy has the first so many.

#include <map>

#include "firmware/storage/decide.h"

namespace tripod::storage::sim {

struct File {
  int writes = 0;
  bool consistent = false;
  std::uint64_t bytes = 0;
};

struct Kernel {
  std::map<std::int64_t, File> files;  // by copy
  os::ReplicaState state;
  std::string peer;
  int connection = 0;  // the same on both sides, while it lasts

  File& file() { return files.at(state.attached_copy); }
  os::ReplicaState observe(std::int64_t copy) const;
  /// `unique` differs with each call.
  void run(Verb verb, const Record& record, const std::string& self, int unique);
  /// It has noticed that its connection is gone.
  void lose_peer();
  void reset() {
    state = {};
    connection = 0;
  }
};

/// One step of two sides that reach each other: a handshake, or the end of a resync.
void advance_link(Kernel& primary, Kernel& replica, int unique);

}  // namespace tripod::storage::sim
