#include "firmware/network/load_balancer/address_holder.h"

#include "firmware/kube/address_leases.h"
#include "firmware/network/services/slices.h"
#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"
#include "platform/json/items.h"

namespace tripod::network {
namespace {

using balancer::Move;
using std::chrono::seconds;

/// Slower than those of the API's address, so that an idle node does little. Clients do not wait
/// for them, because a claimant announces early. Linux looks for addresses that have run out at
/// most once a second, hence the lateness.
constexpr balancer::Times times{.look_interval = Milliseconds(800),
                                .look_max = Milliseconds(400),
                                .lifetime = seconds(2),
                                .lateness_max = seconds(1),
                                .head_start = {}};
constexpr Duration ask_interval = ProvisionalHold::probe_interval;
/// A holder that is well writes a claim away at once. Until then its connections are left alone.
constexpr Duration objection_time = Milliseconds(200);
constexpr Duration write_patience = seconds(1);
constexpr Duration retry_pause = Milliseconds(100);
constexpr Duration outage_pause = seconds(1);  // between looks, once they have failed for long
constexpr Duration blind_max = seconds(4);     // without a look, it leaves the roll call unanswered
constexpr Duration complete_interval = seconds(5);
constexpr int announcements = 3;  // one a look

constexpr std::string_view record_annotation = "tripod.dev/holder";
constexpr std::string_view exclude_label =
    "node.kubernetes.io/exclude-from-external-load-balancers";
constexpr std::string_view by_lease = "address-lease";
constexpr std::string_view by_local_service = "ready-here";

kube::Informer::Options lease_options() {
  kube::Informer::Options options;
  options.ns = kube::address_lease_namespace;
  options.label_selector = kube::address_lease_label;
  return options;
}

bool has_ready_endpoint_on(const json::Value& slice, std::string_view node) {
  return std::ranges::any_of(json::items_of(slice, "endpoints"), [&](const json::Value& endpoint) {
    return json::get_string(endpoint, "nodeName") == node && is_ready(endpoint);
  });
}

}  // namespace

AddressHolder::AddressHolder(Options options, Cluster cluster, os::World world,
                             os::Addresses& addresses, os::Datagrams& datagrams,
                             metrics::Registry& metrics)
    : options_(std::move(options)),
      cluster_(std::move(cluster)),
      world_(world),
      addresses_(addresses),
      datagrams_(datagrams),
      logger_(world.log, "network.load-balancer"),
      held_(metrics.gauge("tripod_load_balancer_addresses_held",
                          "Addresses of LoadBalancer Services at which this node answers.")),
      leases_(cluster_.client, world.entropy, logger_, kube::resources::leases, lease_options()) {
  cluster_.services.add_index(std::string(by_lease), kube::index_by_address_lease);
  cluster_.slices.add_index(std::string(by_local_service), [this](const json::Value& slice,
                                                                  std::vector<std::string>& out) {
    if (!has_ready_endpoint_on(slice, options_.node_name)) return;
    out.push_back(service_key_of(slice).append(" ").append(json::get_string(slice, "addressType")));
  });
  const auto on_change = [this](bool matters) {
    cluster_changed_ = cluster_changed_ || matters;
    if (matters) changed_.notify();
  };
  leases_.store().add_handler([this](const kube::Change&) { changed_.notify(); });
  cluster_.services.add_handler([on_change](const kube::Change& change) {
    on_change(kube::wants_pool_address(change.latest()) ||
              (change.before && kube::wants_pool_address(*change.before)));
  });
  cluster_.slices.add_handler([this, on_change](const kube::Change& change) {
    if (places_.empty()) return;
    const kube::ObjectPtr service = cluster_.services.get(service_key_of(change.latest()));
    on_change(service && kube::wants_pool_address(*service));
  });
  cluster_.nodes.add_handler([this, on_change](const kube::Change& change) {
    on_change(kube::name_of(change.latest()) == options_.node_name);
  });
}

Task<void> AddressHolder::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(leases_.run());
  scope.spawn(call_the_roll());
  co_await take_turns();
  for (auto& [name, place] : places_) release(place);
  co_await scope.join();
  roll_call_.reset();
}

void AddressHolder::resume() {
  for (const auto& [name, count] : cluster_.services.count_index(by_lease)) {
    Place& place = places_.emplace(name, Place{{}, new_contest()}).first->second;
    check_eligibility(name, place);
    place.is_eligible = place.runs_pods && !place.address.empty();
  }
}

Task<void> AddressHolder::take_turns() {
  async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    if (places_.empty() && leases_.store().size() == 0) {
      std::ignore = co_await changed_.wait();
      continue;
    }
    bool succeeded = cluster_.has_synced() && co_await look();
    is_blind_ = !succeeded;
    for (auto& [name, place] : places_) {
      if (is_blind_ && cluster_changed_ && !place.lease.is_null()) check_eligibility(name, place);
      hold_or_release(place);
    }
    if (succeeded) {
      async::ChildScope moves(scope);
      for (auto& [name, place] : places_) moves.spawn(move(&place, &succeeded));
      co_await moves.join();
    }
    const MonotonicTime now = world_.clock.now();
    Duration pause = succeeded                      ? Duration(complete_interval)
                     : now < looked_at_ + blind_max ? retry_pause
                                                    : outage_pause;
    for (const auto& [name, place] : places_) {
      // A vacant address needs no watching by a node that cannot take it.
      if (succeeded && (place.is_eligible || place.contest.is_holder())) {
        pause = std::min(pause, place.contest.pause(now));
      }
    }
    std::ignore = co_await async::with_timeout(world_.clock, pause, changed_.wait());
  }
}

/// One linearizable list shows all records.
Task<bool> AddressHolder::look() {
  const auto list = [](kube::Client* client) -> Task<Result<json::Value>> {
    kube::ListOptions options;
    options.label_selector = kube::address_lease_label;
    auto leases = co_await client->list(kube::resources::leases,
                                        std::string(kube::address_lease_namespace), options);
    if (!leases) co_return fail(ErrorCode::unavailable, leases.error().message);
    co_return std::move(*leases);
  };
  const MonotonicTime began = world_.clock.now();
  auto listed = co_await async::with_timeout(world_.clock, times.look_max, list(&cluster_.client));
  if (!listed) co_return false;
  looked_at_ = world_.clock.now();
  const bool cluster_changed = std::exchange(cluster_changed_, false);
  auto gone = std::exchange(places_, {});
  for (json::Value& lease : json::ensure_array(*listed, {"items"})) {
    const std::string name(kube::name_of(lease));
    const auto known = gone.find(name);
    const bool is_resumed = known != gone.end() && known->second.lease.is_null();
    const bool is_new = known == gone.end() ||
                        (!is_resumed && kube::uid_of(known->second.lease) != kube::uid_of(lease));
    Place& place = is_new ? places_.emplace(name, Place{{}, new_contest()}).first->second
                          : places_.insert(gone.extract(known)).position->second;
    if (place.contest.has_left()) place.contest = new_contest();
    see(place, std::move(lease), began);
    if (is_new || cluster_changed || place.address.empty()) check_eligibility(name, place);
    place.contest.set_well(place.is_eligible, looked_at_);
    const bool takes_part =
        place.contest.is_holder() || place.contest.record().claimant.board == options_.node_name;
    if (takes_part && !place.is_eligible) place.contest.leave(looked_at_);
  }
  for (auto& [name, place] : gone) release(place);
  has_places_.notify();
  co_return true;
}

balancer::Contest AddressHolder::new_contest() {
  return {{.board = options_.node_name,
           .server = options_.server.to_string(),
           .tenure = world_.entropy.next() % (balancer::Candidate::tenure_limit / 2)},
          false,
          times};
}

void AddressHolder::see(Place& place, json::Value lease, MonotonicTime began) {
  // A Lease that no node has written yet may replace one that had a holder. Version 0 makes the
  // contest wait until that holder's time has run out.
  const bool is_written = json::find(lease, "metadata", "annotations", record_annotation);
  const auto version = static_cast<std::int64_t>(is_written ? kube::revision_of(lease) : 0);
  if (version != place.contest.version()) {
    place.changed_at = world_.clock.now();
    place.announcements = announcements;  // a claimant may have drawn the traffic to itself
  }
  place.contest.saw(version, balancer::to_record(kube::annotation(lease, record_annotation)), began,
                    world_.clock.now());
  place.lease = std::move(lease);
}

void AddressHolder::check_eligibility(const std::string& name, Place& place) {
  place.is_eligible = place.runs_pods = false;
  for (const kube::ObjectPtr& service : cluster_.services.by_index(by_lease, name)) {
    for (const std::string_view ip : kube::pool_addresses_of(*service)) {
      if (kube::address_lease_name(ip) != name) continue;
      place.ip = ip;
      const bool runs_pods = runs_pods_of(*service, ip);
      place.runs_pods = place.runs_pods || runs_pods;
      place.is_eligible = place.is_eligible || runs_pods ||
                          json::get_string(*service, "spec", "externalTrafficPolicy") != "Local";
    }
  }
  if (place.address.empty() && !place.ip.empty() && world_.clock.now() >= place.complete_at) {
    place.complete_at = world_.clock.now() + complete_interval;
    const auto address = addresses_.complete(place.ip);
    place.address = address.value_or("");
    say_trouble(place, address ? "" : address.error().message);
    // The process before this one may have left it on the interface.
    if (address) addresses_.release(*address);
  }
  place.is_eligible = place.is_eligible && !place.address.empty() && may_hold();
}

bool AddressHolder::may_hold() const {
  const kube::ObjectPtr node = cluster_.nodes.get(options_.node_name);
  return node && !json::find(*node, "metadata", "labels", exclude_label);
}

bool AddressHolder::runs_pods_of(const json::Value& service, std::string_view ip) const {
  const std::string key = kube::key_of(service) + (ip.contains(':') ? " IPv6" : " IPv4");
  return !cluster_.slices.by_index(by_local_service, key).empty();
}

Task<void> AddressHolder::move(Place* place, bool* succeeded) {
  balancer::Contest& contest = place->contest;
  Move next = contest.next(world_.clock.now());
  if (next.kind == Move::Kind::none) {
    // An earlier process of this node was the holder, and this one cannot be. It answers the roll
    // call, so nobody would claim the address.
    const bool is_stale = !place->is_eligible && !contest.is_holder() &&
                          contest.record().holder.board == options_.node_name;
    const bool is_released =
        !place->address.empty() || world_.clock.now() >= place->changed_at + times.claim();
    if (!is_stale || !is_released) co_return;
    next.record = {.holder = contest.record().claimant};
  }
  if (next.kind == Move::Kind::take_over && !co_await async::sleep_until(world_.clock, next.when)) {
    co_return;
  }
  if (next.kind == Move::Kind::give_up) {
    release(*place);
    contest.gave_up();
  }
  json::Value lease = place->lease;
  kube::set_annotation(lease, record_annotation, to_text(next.record));
  json::set(lease, {"spec", "holderIdentity"}, json::Value(next.record.holder.board));
  const auto update = [](kube::Client* client, json::Value object) -> Task<Result<json::Value>> {
    auto written = co_await client->update(kube::resources::leases, std::move(object));
    if (!written) co_return fail(ErrorCode::unavailable, written.error().message);
    co_return std::move(*written);
  };
  const MonotonicTime began = world_.clock.now();
  auto written = co_await async::with_timeout(world_.clock, write_patience,
                                              update(&cluster_.client, std::move(lease)));
  if (!written) {
    *succeeded = false;
    co_return;
  }
  see(*place, std::move(*written), began);
  hold_or_release(*place);
}

void AddressHolder::hold_or_release(Place& place) {
  const MonotonicTime now = world_.clock.now();
  if (!place.contest.may_answer(now) || place.address.empty()) {
    const bool has_run_out = place.held_until && now >= *place.held_until;
    const bool may_keep = place.contest.is_holder() || (place.provisional && place.is_eligible);
    if (has_run_out || !may_keep) release(place);
    return;
  }
  place.provisional.reset();
  if (!hold(place)) return place.contest.cannot(now);
  // This process may have stood still since it looked at the clock.
  if (!place.contest.may_answer(world_.clock.now())) return release(place);
  announce_if_due(place);
}

/// When the Leases can be read again, an address stays until the elected node answers there.
void AddressHolder::hold_provisionally(Place& place) {
  const bool has_claim = place.is_eligible && (place.contest.is_holder() || place.runs_pods);
  const bool goes_on = place.provisional && place.held_until && place.is_eligible;
  if (!goes_on && !(is_blind_ && has_claim)) return place.provisional.reset();
  if (!place.provisional) {
    auto probe = addresses_.open_probe(place.address);
    if (!probe && probe.error() != ErrorCode::unsupported)
      say_trouble(place, probe.error().message);
    if (!probe) return;
    place.provisional.emplace(std::move(*probe));
  }
  const Result<bool> is_answered = place.provisional->probe->ask();
  if (!is_answered) {
    say_trouble(place, is_answered.error().message);
    release(place);
    return place.provisional.reset();
  }
  const ProvisionalHold::Action action =
      place.provisional->hold.on_probe({.is_answered = *is_answered,
                                        .is_elected = place.contest.is_holder(),
                                        .runs_pods = place.runs_pods,
                                        .random = world_.entropy.next()},
                                       world_.clock.now());
  if (action == ProvisionalHold::Action::release) release(place);
  if (action == ProvisionalHold::Action::hold && hold(place)) announce_if_due(place);
}

Result<> AddressHolder::hold(Place& place) {
  const MonotonicTime now = world_.clock.now();
  Result<> held = addresses_.hold(place.address, times.lifetime);
  say_trouble(place, held ? "" : held.error().message);
  if (!held || std::exchange(place.held_until, now + times.lifetime)) return held;
  held_.add(1);
  if (observer_) observer_(place.ip, true);
  place.announcements = announcements;
  logger_.info("this node takes the address", LogField("address", place.ip),
               LogField("elected", !place.provisional));
  return held;
}

void AddressHolder::announce_if_due(Place& place) {
  if (place.announcements == 0) return;
  --place.announcements;
  addresses_.announce(place.address);
}

void AddressHolder::release(Place& place) {
  if (!std::exchange(place.held_until, std::nullopt)) return;
  addresses_.release(place.address);
  held_.add(-1);
  if (observer_) observer_(place.ip, false);
  logger_.info("this node has given the address up", LogField("address", place.ip));
}

void AddressHolder::say_trouble(Place& place, std::string trouble) {
  if (std::exchange(place.trouble, trouble) == trouble || trouble.empty()) return;
  logger_.warn("this node cannot hold the address", LogField("address", place.ip),
               LogField("why", trouble));
}

/// The record says nothing of a holder that has died.
Task<void> AddressHolder::call_the_roll() {
  do {
    while (places_.empty()) {
      roll_call_.reset();
      logger_.set_fault(protocol::faults::pod_network, "", "failover of addresses");
      if (!co_await has_places_.wait()) co_return;
    }
    for (auto& [name, place] : places_) hold_provisionally(place);
    open_roll_call();
    if (!roll_call_) continue;
    const MonotonicTime now = world_.clock.now();
    std::set<os::Address> holders;
    for (auto& [name, place] : places_) {
      const balancer::Candidate& holder = place.contest.record().holder;
      if (holder.nobody() || holder.board == options_.node_name || !place.is_eligible) continue;
      const auto server = os::parse_address(holder.server);
      if (server) holders.insert(*server);
      place.contest.heard(server && !roll_call_->is_silent(*server), now);
      const bool can_look = now < looked_at_ + blind_max + complete_interval;
      if (can_look && place.contest.next(now).kind != Move::Kind::none) changed_.notify();
      announce_if_claimed(place);
    }
    roll_call_->ask(holders);
  } while (co_await async::sleep_for(world_.clock, ask_interval));
}

void AddressHolder::open_roll_call() {
  if (roll_call_) return;
  auto opened = RollCall::open(datagrams_, options_.server,
                               [this] { return world_.clock.now() < looked_at_ + blind_max; });
  logger_.set_fault(protocol::faults::pod_network, opened ? "" : opened.error().message,
                    "failover of addresses");
  if (opened) roll_call_ = std::move(*opened);
  if (!std::exchange(roll_call_failed_, !opened) && !opened) {
    logger_.warn("this node cannot tell whether others still hold their addresses",
                 LogField("why", opened.error().message));
  }
}

/// Announcing is not holding: this node answers no ARP request for the address yet.
void AddressHolder::announce_if_claimed(Place& place) {
  const Duration claimed_for = world_.clock.now() - place.changed_at;
  if (place.contest.record().claimant.board == options_.node_name &&
      claimed_for >= objection_time && claimed_for < times.claim() + write_patience) {
    addresses_.announce(place.address);
  }
}

}  // namespace tripod::network
