#include "tests/sim/boards/cluster.h"

#include <cstdlib>
#include <format>
#include <print>

#include "firmware/node/node.h"
#include "platform/sim/relay.h"
#include "tests/sim/boards/virtual_ip_network.h"
#include "tests/sim/process_network.h"

namespace tripod::node::sim {
namespace {

using tripod::sim::SimBoard;

constexpr std::size_t boards_max = 5;
constexpr std::uint64_t memory_bytes = std::uint64_t{1} << 30U;
constexpr std::string_view client_ip = "10.0.0.99";

constexpr std::string_view configuration_template = R"(
[node]
name = board-{0}
data-dir = /data
roles = etcd, apiserver, controller-manager, scheduler, balancer
[etcd]
name = board-{0}
listen-client-urls = http://{1}:2379
advertise-client-urls = http://{1}:2379
listen-peer-urls = http://{1}:2380
initial-advertise-peer-urls = http://{1}:2380
initial-cluster = {2}
heartbeat-interval = {3}
election-timeout = {4}
quota-backend-bytes = {5}
[apiserver]
bind-address = {1}
tls-cert-file = /pki/server.crt
tls-private-key-file = /pki/server.key
client-ca-file = /pki/ca.crt
[balancer]
listen = {1}:6443
virtual-ip = {6}
virtual-ip-preferred = {7}
health-check-ca-file = /pki/ca.crt
health-check-cert-file = /pki/admin.crt
health-check-key-file = /pki/admin.key
)";

template <typename T>
T must(Result<T> result) {
  CHECK(result.has_value(), result ? "" : result.error().to_string());
  return std::move(*result);
}

Certificates make_certificates() {
  tripod::sim::Simulation simulation(1);
  tripod::sim::BoardQueue queue(simulation);
  tripod::sim::SimEntropy entropy(simulation.random());
  const WallTime now = tripod::sim::DriftingClock(queue).wall_now();
  const auto authority = must(pki::Authority::create("ca", std::chrono::days(3650), now, entropy));
  pki::CertificateRequest server{
      .common_name = "kube-apiserver", .names = {std::string(virtual_ip)}, .server = true};
  for (std::size_t board = 0; board < boards_max; ++board)
    server.names.push_back(Cluster::ip_of(board));
  const pki::CertificateRequest admin{
      .common_name = "admin", .organization = "system:masters", .client = true};
  return {authority.pair(), must(authority.issue(server, now, entropy)),
          must(authority.issue(admin, now, entropy))};
}

void write_certificates(os::Storage& storage) {
  const Certificates& all = certificates();
  for (const auto& [name, pair] :
       {std::pair("ca", &all.authority), std::pair("server", &all.server),
        std::pair("admin", &all.admin)}) {
    CHECK(storage.replace_file(std::format("/pki/{}.crt", name), pair->certificate_pem, 0600)
              .has_value());
    CHECK(storage.replace_file(std::format("/pki/{}.key", name), pair->key_pem, 0600).has_value());
  }
}

Task<void> start_node(Node* node) {
  const Result<> started = co_await node->start();
  CHECK(started.has_value(), started ? "" : started.error().to_string());
}

}  // namespace

std::string_view name_of(Duty duty) {
  constexpr std::string_view names[] = {"etcd leader", "address", "controller manager",
                                        "scheduler"};
  return names[std::to_underlying(duty)];
}

const Certificates& certificates() {
  static const Certificates all = make_certificates();
  return all;
}

struct Cluster::Process {
  Process(SimBoard& board, tripod::sim::SimSegment& segment, const std::string& ip)
      : routes(board.world().network, segment, ip),
        network(routes),
        addresses(segment, board.clock(), ip),
        relay(network, board.queue(), board.clock()),
        starting(board.queue()) {}

  VirtualIpNetwork routes;
  test::ProcessNetwork network;
  tripod::sim::SimAddresses addresses;
  tripod::sim::CopyingRelay relay;
  Scope starting;
  std::unique_ptr<Node> node;
  std::set<Duty> leases;
};

struct Cluster::Board {
  SimBoard hardware;
  std::shared_ptr<Process> process = nullptr;
};

Cluster::Cluster(std::uint64_t seed, const Settings& settings)
    : settings_(settings), simulation_(seed) {
  CHECK(settings.boards <= boards_max);
  segment_.lateness_max = Milliseconds(300);
  const bool prints = std::getenv("TRIPOD_TRACE") != nullptr;
  simulation_.set_trace_observer([this, prints](MonotonicTime when, std::string_view line) {
    on_log_line(line);
    const std::chrono::duration<double> time = when.time_since_epoch();
    if (prints) std::println(stderr, "{:10.3f} {}", time.count(), line);
  });
  for (std::size_t board = 0; board < settings.boards; ++board) {
    boards_.push_back(
        new Board{{simulation_, fabric_, std::format("board-{}", board + 1), ip_of(board)}});
    write_certificates(hardware(board).world().storage);
  }
}

std::string Cluster::ip_of(std::size_t board) {
  return std::format("10.0.0.{}", board + 1);
}

Duration Cluster::election_timeout() const {
  return std::chrono::seconds(settings_.slow_card_timing ? 5 : 1);
}

SimBoard& Cluster::hardware(std::size_t board) {
  return boards_.at(board)->hardware;
}

std::string Cluster::configuration(std::size_t board) const {
  std::string members;
  for (std::size_t other = 0; other < size(); ++other)
    members +=
        std::format("{}board-{}=http://{}:2380", other > 0 ? "," : "", other + 1, ip_of(other));
  const auto timeout_ms = election_timeout() / Milliseconds(1);
  return std::format(configuration_template, board + 1, ip_of(board), members, timeout_ms / 10,
                     timeout_ms, settings_.quota_bytes, virtual_prefix, board == 0);
}

void Cluster::start(std::size_t board) {
  if (runs(board)) return;
  simulation_.trace(std::format("start board-{}", board + 1));
  hardware(board).power_on();
  update_links();
  auto process = std::make_shared<Process>(hardware(board), segment_, ip_of(board));
  boards_[board]->process = process;
  const os::World own = hardware(board).world();
  const os::World world{own.executor,     own.clock,    process->network, own.storage,
                        own.storage_lane, own.log_lane, own.crypto_lane,  own.entropy,
                        own.board,        own.log};
  Config config = must(load_config(configuration(board), "tripod.ini", {}));
  process->node = must(Node::create(world, std::move(config), memory_bytes));
  process->node->use_addresses(process->addresses);
  process->node->use_relay(process->relay);
  process->starting.spawn(start_node(process->node.get()));
}

void Cluster::kill(std::size_t board) {
  if (!runs(board)) return;
  simulation_.trace(std::format("kill board-{}", board + 1));
  std::shared_ptr<Process> process = std::exchange(boards_[board]->process, nullptr);
  process->addresses.end(false);
  process->network.close_all();
  test::leak(std::move(process));
  hardware(board).restart_processes();
}

void Cluster::cut_power(std::size_t board) {
  simulation_.trace(std::format("cut the power of board-{}", board + 1));
  hardware(board).power_off();
  update_links();  // first, so that no reset leaves the board
  tripod::sim::SimAddresses(segment_, hardware(board).clock(), ip_of(board)).end(true);
  if (!runs(board)) return;
  std::shared_ptr<Process> process = std::exchange(boards_[board]->process, nullptr);
  process->network.close_all();
  test::leak(std::move(process));
}

bool Cluster::runs(std::size_t board) const {
  return boards_.at(board)->process != nullptr;
}

void Cluster::block(std::size_t from, std::size_t to) {
  blocked_.emplace(from, to);
  update_links();
}

void Cluster::unblock(std::size_t from, std::size_t to) {
  blocked_.erase({from, to});
  update_links();
}

void Cluster::update_links() {
  links_.heal();
  for (const auto& [from, to] : blocked_) links_.cut(ip_of(from), ip_of(to));
  for (std::size_t board = 0; board < size(); ++board) {
    if (hardware(board).queue().powered()) continue;
    for (std::size_t other = 0; other <= size(); ++other) {
      const std::string ip = other < size() ? ip_of(other) : std::string(client_ip);
      links_.cut(ip_of(board), ip);
      links_.cut(ip, ip_of(board));
    }
  }
}

std::set<std::size_t> Cluster::holders(Duty duty) const {
  const std::vector<std::string> answering = segment_.holders(std::string(virtual_prefix));
  std::set<std::size_t> found;
  for (std::size_t board = 0; board < size(); ++board) {
    if (!runs(board)) continue;
    const Process& process = *boards_[board]->process;
    bool holds = process.leases.contains(duty);
    if (duty == Duty::address) holds = std::ranges::contains(answering, ip_of(board));
    if (duty == Duty::etcd_leader) holds = process.node->health().text.contains("leads etcd");
    if (holds) found.insert(board);
  }
  return found;
}

bool Cluster::reports_quorum(std::size_t board) const {
  const boards::Heartbeat health = boards_.at(board)->process->node->health();
  return health.health == boards::Health::ready || health.health == boards::Health::sick;
}

void Cluster::on_log_line(std::string_view line) {
  constexpr std::string_view prefix = "board-";
  if (!line.starts_with(prefix)) return;
  const auto board = static_cast<std::size_t>(line[prefix.size()] - '1');
  Process* process = boards_.at(board)->process.get();
  Duty duty = line.contains("kube-scheduler") ? Duty::scheduler : Duty::controller_manager;
  if (line.contains("became leader")) {
    process->leases.insert(duty);
  } else if (line.contains("stopped leading")) {
    process->leases.erase(duty);
  } else if (line.contains("this member leads")) {
    duty = Duty::etcd_leader;
  } else if (line.contains("this board takes the address")) {
    duty = Duty::address;
  } else {
    return;
  }
  changes_.push_back({simulation_.now(), board, duty, std::string(line)});
}

}  // namespace tripod::node::sim
