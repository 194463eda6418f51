#include "firmware/kubelet/images/peers/peer_set.h"

#include <algorithm>
#include <array>

#include "firmware/kubelet/images/reference.h"
#include "platform/async/child_scope.h"

namespace tripod::kubelet {
namespace {

constexpr Duration catalog_retry_min = std::chrono::seconds(1);
constexpr Duration catalog_retry_max = std::chrono::minutes(1);
constexpr Duration silent_peer_pause = std::chrono::seconds(15);

void sort_newest_first(std::vector<Offer>& offers) {
  std::ranges::stable_sort(offers, std::greater(),
                           [](const Offer& offer) { return offer.record.time_us; });
}

/// A tag comes with the digests of its repository, which a container's status shows.
std::vector<NameRecord> names_to_copy(const Offer& offer, const std::vector<Offer>& catalog) {
  std::vector<NameRecord> names{offer.copied_record()};
  const auto reference = parse_reference(offer.record.name);
  for (const Offer& each : catalog) {
    if (reference && each.can_copy && each.record.id == offer.record.id &&
        each.record.name.starts_with(reference->with_digest("")))
      names.push_back(each.copied_record());
  }
  return names;
}

}  // namespace

PeerSet::PeerSet(PeerClient::Dependencies dependencies)
    : own_(std::move(dependencies)), log_(own_.world.log, "images") {
  renew_token();
}

void PeerSet::renew_token() {
  std::array<char, 32> random{};
  own_.world.entropy.fill(std::as_writable_bytes(std::span(random)));
  own_.token = to_hex(BytesView(random.data(), random.size()));
}

void PeerSet::update(const std::string& node, PeerEndpoint endpoint) {
  Peer& peer = peers_[node];
  if (peer.endpoint == endpoint) return;
  peer.endpoint = std::move(endpoint);
  peer.is_stale = true;
  peer.skip_until = {};
  stale_.notify();
}

void PeerSet::remove(const std::string& node) {
  if (peers_.erase(node) == 0) return;
  renew_token();
  changed_.notify();
}

bool PeerSet::accepts(std::string_view token) const {
  const std::string digest = digest_of(token);
  return !token.empty() && std::ranges::any_of(peers_, [&](const auto& each) {
    return each.second.endpoint.token_digest == digest;
  });
}

Task<void> PeerSet::run() {
  async::ScopeCore& scope = co_await async::current_scope();
  Duration pause = catalog_retry_min;
  while (!scope.cancelled()) {
    async::ChildScope fetches(scope);
    for (const auto& [node, peer] : peers_)
      if (peer.is_stale && peer.endpoint.is_up) fetches.spawn(fetch_catalog(node));
    co_await fetches.join();
    const auto woken = co_await async::with_timeout(own_.world.clock, pause, stale_.wait());
    pause = woken ? catalog_retry_min : std::min(pause * 2, catalog_retry_max);
  }
}

Task<void> PeerSet::fetch_catalog(std::string node) {
  auto peer = peers_.find(node);
  if (peer == peers_.end()) co_return;
  const PeerEndpoint endpoint = peer->second.endpoint;
  PeerClient client(own_, endpoint);
  const auto text = co_await client.catalog();
  co_await client.drain();
  auto catalog = text.and_then([&](const Bytes& body) { return decode_catalog(body, node); });
  if (!catalog) {
    log_.debug("no image catalog", LogField("node", node),
               LogField("why", catalog.error().message));
    co_return;
  }
  peer = peers_.find(node);
  if (peer == peers_.end()) co_return;
  peer->second.catalog = std::move(*catalog);
  peer->second.is_stale = peer->second.endpoint.catalog_digest != digest_of(*text);
  changed_.notify();
}

std::vector<Offer> PeerSet::offers(const std::string& name) const {
  std::vector<Offer> out;
  for (const auto& [node, peer] : peers_) {
    for (const Offer& offer : peer.catalog)
      if (offer.can_copy && offer.record.name == name) out.push_back(offer);
  }
  sort_newest_first(out);
  return out;
}

std::vector<Offer> PeerSet::wanted() const {
  std::vector<Offer> out;
  for (const auto& [node, peer] : peers_)
    std::ranges::copy_if(peer.catalog, std::back_inserter(out), &Offer::is_wanted);
  sort_newest_first(out);
  return out;
}

Task<Result<>> PeerSet::yield_to_pods(std::string id, Throttle throttle, std::uint64_t bytes) {
  if (waiting_.contains(id)) co_return Result<>();
  if (!waiting_.empty()) co_return fail(ErrorCode::conflict, "a pod waits for another image");
  co_return co_await throttle(bytes);
}

Task<Result<std::string>> PeerSet::copy(Offer offer, Throttle throttle) {
  const std::string& id = offer.record.id;
  const auto entry = waiting_.insert(id);
  const auto lock = co_await copying_.lock("");
  waiting_.erase(entry);
  if (!lock) co_return std::unexpected(lock.error());
  Throttle yielding;
  if (throttle) yielding = [&](std::uint64_t bytes) { return yield_to_pods(id, throttle, bytes); };
  std::vector<Offer> sources = offers(offer.record.name);
  // In a failover, the node that has failed is one that used the image.
  std::ranges::stable_partition(sources, [](const Offer& each) { return !each.in_use; });
  Error last{ErrorCode::not_found, "no node has it"};
  for (const Offer& source : sources) {
    if (source.record.id != id) continue;
    auto copied = co_await copy_from(source.node, offer, yielding);
    if (copied) co_return source.node;
    last = wrap(source.node, std::move(copied.error())).error();
    if (last == ErrorCode::cancelled || last == ErrorCode::conflict || last == ErrorCode::no_space)
      break;
  }
  co_return std::unexpected(std::move(last));
}

Task<Result<>> PeerSet::copy_from(std::string node, Offer offer, Throttle throttle) {
  os::Clock& clock = own_.world.clock;
  auto peer = peers_.find(node);
  if (peer == peers_.end() || !peer->second.endpoint.is_up || clock.now() < peer->second.skip_until)
    co_return fail(ErrorCode::unavailable, "the node does not answer");
  const std::string key = node + "/" + offer.record.id;
  if (const std::string* why = back_off_.waits_for(key, clock.now()))
    co_return fail(ErrorCode::unavailable, *why);
  PeerClient client(own_, peer->second.endpoint);
  auto copied = co_await client.copy(names_to_copy(offer, peer->second.catalog), throttle);
  co_await client.drain();
  if (copied || copied.error() == ErrorCode::cancelled || copied.error() == ErrorCode::conflict)
    co_return copied;
  log_.warn("image not copied", LogField("image", offer.record.name), LogField("node", node),
            LogField("why", copied.error().message));
  back_off_.failed(key, copied.error().message, clock.now());
  peer = peers_.find(node);
  if (peer != peers_.end() && copied.error() == ErrorCode::timeout)
    peer->second.skip_until = clock.now() + silent_peer_pause;
  co_return copied;
}

}  // namespace tripod::kubelet
