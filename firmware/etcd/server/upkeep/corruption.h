#pragma once
// Whether members hold the same data, as etcd's corruption checks find out: by the hash of the key
// space at one revision, with the same compact revision.
//
// Pure: hashes arrive as arguments. comparison.h asks the others.

#include <optional>
#include <vector>

#include "firmware/etcd/mvcc/key_space/key_space.h"

namespace tripod::etcd {

/// What another member answered, asked for its hash at the revision of `first` below.
struct PeerHash {
  MemberId id = 0;
  KeySpaceHash hash;
  Revision revision = 0;  // of the member when it answered
  /// Its state came from another member, and no comparison has confirmed it since. It would repeat
  /// that member's faults, so it is no vote.
  bool is_copy = false;
};

/// A leader's own hash before it asked, and after the others had answered and a linearizable read
/// was confirmed; `revision` of the second is then at least what anybody had applied.
struct OwnHashes {
  KeySpaceHash first;
  KeySpaceHash second;
};

/// Members whose data cannot be what the log says: `self` when its own hash of one revision
/// changed, others when they are ahead of the leader in anything, or differ at the same revision.
std::vector<MemberId> find_corrupt(MemberId self, const OwnHashes& own,
                                   const std::vector<PeerHash>& peers);

/// Those that differ from a member that starts, at its own revision.
std::vector<MemberId> find_different(const KeySpaceHash& own, const std::vector<PeerHash>& peers);

enum class Agreement : std::uint8_t {
  unknown,    // no answer can be compared
  agrees,     // with all that can be compared
  confirmed,  // by all members, or by the votes of a majority
  outvoted,   // the votes of a majority are for one other hash
  undecided,  // some differ, and no hash has such a majority
};
/// How a member's hash stands among those of all `members`.
Agreement agreement_of(const PeerHash& own, const std::vector<PeerHash>& peers,
                       std::size_t members);

/// How many of `all` have the hash of `one`, without copies.
std::size_t votes_for(const PeerHash& one, const std::vector<PeerHash>& all);
/// Whether any two have different hashes of the same revision.
bool any_differ(const std::vector<PeerHash>& peers);
/// Those that have more votes than each one that differs from them. Empty if none differ.
std::vector<MemberId> find_most_voted(const std::vector<PeerHash>& peers);

}  // namespace tripod::etcd
