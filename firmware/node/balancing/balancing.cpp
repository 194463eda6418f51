#include "firmware/node/balancing/balancing.h"

#include <algorithm>

#include "firmware/node/balancing/leader_placement.h"
#include "firmware/node/provisioning/requests.h"
#include "firmware/node/shares.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"

namespace tripod::node {
namespace {

constexpr Duration look_interval = std::chrono::seconds(5);
constexpr Duration first_look_interval = std::chrono::seconds(1);  // until somebody knows others
constexpr Duration holder_probe_timeout = std::chrono::seconds(10);
constexpr Duration holder_answer_age_max = std::chrono::seconds(1);
constexpr Duration read_patience = std::chrono::seconds(2);
constexpr Duration read_again_interval = std::chrono::minutes(1);  // should a change get lost

/// A board without the role listens at the shared address alone.
balancer::Options options_of(const Config& config) {
  balancer::Options options = config.balancer.options;
  if (!config.has(Role::balancer)) options.listen.ip.clear();
  return options;
}

Task<Result<>> connect(os::Network* network, os::Address server) {
  CO_TRY(co_await async::connect(*network, std::move(server)));
  co_return Result<>{};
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

Result<> Balancing::start(kube::Client* api, std::function<bool()> is_api_ready) {
  api_ = api;
  is_api_ready_ = std::move(is_api_ready);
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
  // Until then, a restored state names the servers of the original cluster.
  while (!is_api_ready_()) {
    if (!co_await async::sleep_for(world_.clock, Milliseconds(100))) co_return;
  }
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
  // It fails only at an address of this board's own, at its start.
  if (!config_.witness && !begin()) return;
  balancer::Times times;
  if (sharing.member != nullptr)
    times = balancer::Times::for_election_timeout(sharing.member->options().election_timeout);
  if (times.extension > Duration{} && !lifetime_support_) {
    lifetime_support_.emplace(sharing.store, *sharing.member, *api_, own_server().ip);
    following_.spawn(lifetime_support_->run(!config_.on_trial));
  }
  if (config_.witness) return;  // it has registered above, because the others wait for all members
  record_ = std::make_unique<EtcdRecord>(sharing.store, holder_key);
  keeper_ = std::make_unique<balancer::Keeper>(
      balancer::Keeper::Options{
          .addresses = std::move(addresses),
          .port = config_.balancer.options.listen.port,
          .self = {.board = config_.name,
                   .server = own_server().to_string(),
                   .tenure = world_.entropy.next() % (balancer::Candidate::tenure_limit / 2)},
          .preferred = config_.balancer.virtual_ip_preferred,
          .times = times},
      balancer::Keeper::Means{
          .record = *record_,
          .addresses = sharing.addresses,
          .front = balancer_,
          .is_well = sharing.is_well,
          .ask = [this](os::Address server) { return ask(std::move(server)); },
          .leads = [member = sharing.member] { return member != nullptr && member->is_leader(); },
          .connect =
              [this](os::Address server) { return connect(&world_.network, std::move(server)); },
          .allows_extension =
              [this] { return lifetime_support_ && lifetime_support_->is_everywhere(); }},
      world_, metrics_);
  keeper_->start();
  if (sharing.member != nullptr && !std::exchange(leads_elsewhere_, true)) {
    following_.spawn(lead_elsewhere(sharing.member));
  }
}

/// The board that has the address is asked more often than the others, so the balancer listens:
/// the next holder shall not send clients to one that stands still.
///
/// A probe outlives a caller who stops waiting, and the next caller gets its answer. Otherwise each
/// late answer would cost a new TLS handshake, for which a slow holder has even less time.
Task<Result<>> Balancing::ask(os::Address server) {
  const bool is_current = holder_probe_ && holder_probe_->server == server &&
                          (!holder_probe_->answer ||
                           world_.clock.now() < holder_probe_->ended_at + holder_answer_age_max);
  if (!is_current) {
    holder_probe_ = std::make_shared<HolderProbe>(server);
    following_.spawn(probe_holder(holder_probe_));
  }
  const std::shared_ptr<HolderProbe> probe = holder_probe_;
  if (!probe->answer) std::ignore = co_await probe->ended.wait();
  if (probe->answer) holder_probe_.reset();
  Result<> answered = probe->answer.value_or(fail(ErrorCode::timeout, "timed out"));
  balancer_.heard(server, answered);
  co_return answered;
}

Task<void> Balancing::probe_holder(std::shared_ptr<HolderProbe> probe) {
  probe->answer = co_await async::with_timeout(world_.clock, holder_probe_timeout,
                                               probes_.probe(probe->server));
  probe->ended_at = world_.clock.now();
  probe->ended.notify();
}

Task<void> Balancing::lead_elsewhere(etcd::Member* member) {
  LeaderPlacement placement;
  while (co_await async::sleep_for(world_.clock, LeaderPlacement::round_period)) {
    LeaderPlacement::View view{.is_holder = keeper_ && keeper_->is_holder(),
                               .leads = member->is_leader()};
    if (view.is_holder && view.leads) {
      view.keeps_up = keeper_->answers() && member->keeps_up(member->id());
      for (const etcd::Member::Neighbour& other : member->neighbours()) {
        if (other.is_learner) continue;
        view.peers.push_back({other.id, other.connected, member->keeps_up(other.id),
                              other.name == keeper_->former_holder()});
      }
    }
    if (const auto target = placement.on_round(view))
      std::ignore = co_await member->move_leader({.target_id = *target});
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

bool Balancing::holds_shared_address() const {
  return keeper_ && metrics_.gauge("tripod_balancer_virtual_ip_held", "").value() > 0;
}

std::string Balancing::why_no_backend() const {
  for (balancer::Backends::Index i = 0; i < balancer_.backends().size(); ++i) {
    if (balancer_.backends().up(i)) return "";
  }
  return begun_ ? "all its health checks fail; the last one: " + balancer_.last_failure() : "";
}

Task<void> Balancing::stop() {
  following_.cancel();
  co_await following_.join();
  co_await balancer_.stop();
  co_await probes_.drain();
}

}  // namespace tripod::node
