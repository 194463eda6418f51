#include "firmware/node/balancing/balancing.h"

#include <algorithm>

#include "firmware/node/provisioning/requests.h"
#include "firmware/node/shares.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"

namespace tripod::node {
namespace {

constexpr Duration look_interval = std::chrono::seconds(5);
constexpr Duration first_look_interval = std::chrono::seconds(1);  // until somebody knows others
constexpr Duration lead_interval = std::chrono::seconds(1);
constexpr Duration lead_again_interval = std::chrono::minutes(1);
constexpr Duration read_patience = std::chrono::seconds(2);
constexpr Duration read_again_interval = std::chrono::minutes(1);  // should a change get lost

/// A board without the role listens at the shared address alone.
balancer::Options options_of(const Config& config) {
  balancer::Options options = config.balancer.options;
  if (!config.has(Role::balancer)) options.listen.ip.clear();
  return options;
}

}  // namespace

Balancing::Balancing(const Config& config, Credentials::Context context, os::World world,
                     os::Relay& relay, metrics::Registry& metrics, quota::Ledger& ledger,
                     quota::Rates& rates)
    : config_(config),
      world_(world),
      metrics_(metrics),
      ledger_(ledger),
      rates_(rates),
      probes_(world, std::move(context), config.balancer.health_check_path),
      balancer_(
          options_of(config),
          [this](os::Address backend) { return probes_.probe(std::move(backend)); }, world, relay,
          metrics, ledger),
      following_(world.executor),
      sharing_(world.executor) {}

os::Address Balancing::own_server() const {
  const apiserver::Options& server = config_.apiserver.options;
  return {server.advertise_address, server.secure_port};
}

Result<> Balancing::start(kube::Client* api) {
  api_ = api;
  return config_.has(Role::balancer) ? begin() : Result<>();
}

Result<> Balancing::begin() {
  if (std::exchange(begun_, true)) return {};
  TRY(balancer_.start());
  if (config_.balancer.options.backends.empty() && api_ != nullptr) {
    balancer_.follow({own_server()});
    following_.spawn(follow_servers(api_));
  }
  return {};
}

/// Those that the service `kubernetes` has.
Task<void> Balancing::follow_servers(kube::Client* api) {
  Duration pause = first_look_interval;
  std::vector<std::string> known = shared_addresses(config_);
  do {
    std::vector<os::Address> servers{own_server()};
    for (const EtcdServer& server : co_await living_api_servers(api)) {
      os::Address address{server.host, server.port};
      if (!std::ranges::contains(servers, address)) servers.push_back(std::move(address));
    }
    if (servers.size() == 1) continue;  // nobody could be asked, or this board is alone
    balancer_.follow(servers);
    // A board that joined later may balance, too: all clients come from its address then.
    for (const os::Address& server : servers) {
      if (std::ranges::contains(known, server.ip)) continue;
      known.push_back(server.ip);
      ledger_.share_address(server.ip);
      rates_.share_address(server.ip);
    }
    pause = look_interval;
  } while (co_await async::sleep_for(world_.clock, pause));
}

void Balancing::share_address(Sharing sharing) {
  sharing_.spawn(follow_address(std::move(sharing)));
}

Task<void> Balancing::follow_address(Sharing sharing) {
  const Logger log(world_.log, "balancer.address");
  const std::vector<std::string>& configured = config_.balancer.virtual_ip;
  // As connections say where they came to: an IPv6 address has many forms.
  std::vector<std::string> of_file;
  for (const std::string& text : configured) {
    of_file.push_back(boards::parse_prefix(text)->to_string());
  }
  EtcdRecord wanted(sharing.store, address_key);
  async::Signal changed;
  wanted.observe([&changed] { changed.notify(); });
  std::optional<std::vector<std::string>> shared;
  while (!sharing_.cancelled()) {
    auto entry = co_await async::with_timeout(world_.clock, read_patience, wanted.read());
    auto now = shared;
    if (entry) now = entry->version == 0 ? of_file : ini::split_list(entry->text);
    if (now != shared) {
      co_await give_up();
      if (sharing_.cancelled()) break;
      if (*now != of_file && !of_file.empty()) {
        log.warn(
            std::format("{}: ignored, because the cluster has been given {}; expected the "
                        "same, or no such line",
                        config_.where(&configured), now->empty() ? "none" : join(*now, ", ")));
      }
      shared = now;
      sharing.use(*shared);
      if (!shared->empty()) keep(sharing, *shared);
    }
    const Duration pause = entry ? read_again_interval : first_look_interval;
    std::ignore = co_await async::with_timeout(world_.clock, pause, changed.wait());
  }
}

void Balancing::keep(const Sharing& sharing, std::vector<std::string> addresses) {
  if (auto begun = begin(); !begun) return;  // only at an address of this board's own, at its start
  record_ = std::make_unique<EtcdRecord>(sharing.store, holder_key);
  keeper_ = std::make_unique<balancer::Keeper>(
      balancer::Keeper::Options{.addresses = std::move(addresses),
                                .port = config_.balancer.options.listen.port,
                                .self = {.board = config_.name,
                                         .server = own_server().to_string(),
                                         .tenure = world_.entropy.next() >> 1},
                                .preferred = config_.balancer.virtual_ip_preferred},
      balancer::Keeper::Means{
          .record = *record_,
          .addresses = sharing.addresses,
          .front = balancer_,
          .is_well = sharing.is_well,
          .ask = [this](os::Address server) { return ask(std::move(server)); },
          .leads = [member = sharing.member] { return member != nullptr && member->is_leader(); }},
      world_, metrics_);
  keeper_->start();
  if (sharing.member != nullptr && !std::exchange(leads_elsewhere_, true)) {
    following_.spawn(lead_elsewhere(sharing.member));
  }
}

/// The board that has the address is asked more often than the others, so the balancer listens:
/// the next holder shall not send clients to one that stands still.
Task<Result<>> Balancing::ask(os::Address server) {
  auto answered = co_await probes_.probe(server);
  const bool late = !answered && answered.error() == ErrorCode::cancelled;
  balancer_.heard(server, late ? fail(ErrorCode::timeout, "timed out") : answered);
  co_return answered;
}

/// The board that has the address does not lead the store. Else a board that dies takes both along,
/// and the address waits for a new leader before it can move.
Task<void> Balancing::lead_elsewhere(etcd::Member* member) {
  Duration pause = lead_interval;
  while (co_await async::sleep_for(world_.clock, pause)) {
    pause = lead_interval;
    if (!keeper_ || !keeper_->answers() || !member->is_leader()) continue;
    // One that has just given the address up may be about to stop: it comes last. (Where somebody
    // gave a board's member another name, the order is any.)
    std::vector<etcd::Member::Neighbour> others = member->neighbours();
    std::ranges::stable_partition(others, [&](const etcd::Member::Neighbour& other) {
      return other.name != keeper_->former_holder();
    });
    for (const etcd::Member::Neighbour& other : others) {
      if (!other.connected || !member->is_leader()) continue;
      std::ignore = co_await member->move_leader({.target_id = other.id});
    }
    // Writes wait for as long as the others are behind.
    if (member->is_leader()) pause = lead_again_interval;
  }
}

Task<void> Balancing::hand_over() {
  sharing_.cancel();
  co_await sharing_.join();
  co_await give_up();
}

Task<void> Balancing::give_up() {
  if (keeper_) co_await keeper_->stop();
  keeper_.reset();
  record_.reset();
}

Task<void> Balancing::stop() {
  following_.cancel();
  co_await following_.join();
  co_await balancer_.stop();
  co_await probes_.drain();
}

}  // namespace tripod::node
