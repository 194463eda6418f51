#include "firmware/etcd/server/upkeep/corruption.h"

#include <algorithm>

namespace tripod::etcd {
namespace {

bool are_comparable(const PeerHash& one, const PeerHash& other) {
  return one.hash.revision == other.hash.revision &&
         one.hash.compact_revision == other.hash.compact_revision;
}

bool differ(const PeerHash& one, const PeerHash& other) {
  return are_comparable(one, other) && one.hash.hash != other.hash.hash;
}

}  // namespace

std::size_t votes_for(const PeerHash& one, const std::vector<PeerHash>& all) {
  return static_cast<std::size_t>(std::ranges::count_if(all, [&](const PeerHash& each) {
    return !each.is_copy && are_comparable(one, each) && !differ(one, each);
  }));
}

std::vector<MemberId> find_corrupt(MemberId self, const OwnHashes& own,
                                   const std::vector<PeerHash>& peers) {
  std::vector<MemberId> corrupt;
  const KeySpaceHash& first = own.first;
  const KeySpaceHash& second = own.second;
  if (first.revision == second.revision && first.compact_revision == second.compact_revision &&
      first.hash != second.hash) {
    corrupt.push_back(self);
  }
  for (const PeerHash& peer : peers) {
    const bool ahead =
        peer.revision > second.revision || peer.hash.compact_revision > second.compact_revision;
    const bool differs = peer.hash.revision == first.revision &&
                         peer.hash.compact_revision == first.compact_revision &&
                         peer.hash.hash != first.hash;
    if (ahead || differs) corrupt.push_back(peer.id);
  }
  return corrupt;
}

std::vector<MemberId> find_different(const KeySpaceHash& own, const std::vector<PeerHash>& peers) {
  std::vector<MemberId> different;
  for (const PeerHash& peer : peers) {
    if (peer.hash.revision == own.revision && peer.hash.compact_revision == own.compact_revision &&
        peer.hash.hash != own.hash) {
      different.push_back(peer.id);
    }
  }
  return different;
}

Agreement agreement_of(const PeerHash& own, const std::vector<PeerHash>& peers,
                       std::size_t members) {
  std::vector<PeerHash> all = {own};
  std::ranges::copy_if(peers, std::back_inserter(all), std::bind_front(are_comparable, own));
  for (const PeerHash& each : all) {
    if (2 * votes_for(each, all) > members)
      return differ(own, each) ? Agreement::outvoted : Agreement::confirmed;
  }
  if (any_differ(all)) return Agreement::undecided;
  if (all.size() == members) return Agreement::confirmed;
  return all.size() > 1 ? Agreement::agrees : Agreement::unknown;
}

bool any_differ(const std::vector<PeerHash>& peers) {
  return std::ranges::any_of(peers, [&](const PeerHash& one) {
    return std::ranges::any_of(peers, std::bind_front(differ, one));
  });
}

std::vector<MemberId> find_most_voted(const std::vector<PeerHash>& peers) {
  std::vector<MemberId> most_voted;
  for (const PeerHash& one : peers) {
    std::optional<std::size_t> rival_votes;
    for (const PeerHash& other : peers)
      if (differ(one, other))
        rival_votes = std::max(rival_votes.value_or(0), votes_for(other, peers));
    if (rival_votes && votes_for(one, peers) > *rival_votes) most_voted.push_back(one.id);
  }
  return most_voted;
}

}  // namespace tripod::etcd
