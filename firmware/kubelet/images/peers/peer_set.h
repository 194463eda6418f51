#pragma once
// The other nodes that share images, with their catalogs. These are kept in memory, so looking for
// an image never waits for a node. Loop thread only.

#include <map>
#include <set>

#include "firmware/kubelet/images/back_off.h"
#include "firmware/kubelet/images/keyed_mutex.h"
#include "firmware/kubelet/images/peers/peer_client.h"

namespace tripod::kubelet {

class PeerSet {
 public:
  explicit PeerSet(PeerClient::Dependencies dependencies);

  void update(const std::string& node, PeerEndpoint endpoint);
  /// Replaces this node's token, which the removed node knows.
  void remove(const std::string& node);
  bool accepts(std::string_view token) const;
  std::string token_digest() const { return digest_of(own_.token); }

  /// Fetches the catalogs that have changed, until its scope is cancelled.
  Task<void> run();
  /// Notified when a node or a catalog has changed.
  async::Signal& changed() { return changed_; }

  /// Those of a name that can be copied, the newest first.
  std::vector<Offer> offers(const std::string& name) const;
  /// The newest first; also of nodes that are down.
  std::vector<Offer> wanted() const;
  /// From any node that has the same image under that name; returns the node. One copy runs at a
  /// time. A throttled one fails with `conflict` as soon as a pod waits for another image.
  Task<Result<std::string>> copy(Offer offer, Throttle throttle);

 private:
  struct Peer {
    PeerEndpoint endpoint;
    std::vector<Offer> catalog;
    bool is_stale = true;
    MonotonicTime skip_until{};  // after a timeout
  };

  void renew_token();
  Task<void> fetch_catalog(std::string node);
  Task<Result<>> copy_from(std::string node, Offer offer, Throttle throttle);
  Task<Result<>> yield_to_pods(std::string id, Throttle throttle, std::uint64_t bytes);

  PeerClient::Dependencies own_;
  Logger log_;
  std::map<std::string, Peer> peers_;
  async::Signal stale_;
  async::Signal changed_;
  KeyedMutex copying_;
  std::multiset<std::string> waiting_;  // ids of the copies that wait for the running one
  BackOff back_off_;                    // by node and id
};

}  // namespace tripod::kubelet
