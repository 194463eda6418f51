#include "firmware/network/node_network.h"

#include <algorithm>
#include <format>

#include "firmware/kube/client/quarantine.h"
#include "firmware/network/filter/dns_rules.h"
#include "firmware/network/services/slices.h"
#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"

namespace tripod::network {
namespace {

using kube::resources::service_cidrs;
constexpr std::string_view by_node = "node";  // EndpointSlices, by the nodes of their endpoints

constexpr Duration batch_pause = std::chrono::milliseconds(10);  // between two transactions
constexpr Duration failure_pause = std::chrono::seconds(1);
/// So often routes and tables are compared with the kernel's: others may have removed them.
constexpr Duration check_period = std::chrono::seconds(10);
constexpr Duration settle_timeout = std::chrono::seconds(20);
constexpr std::size_t services_per_turn = 50;
constexpr std::uint64_t large_service_steps = 1024;  // such a Service has a turn of its own
constexpr std::size_t documents_open_max = 64;
/// A pod's start asks once; a node may start all its pods at a time.
constexpr int requests_burst = 1000;

std::string host_port_owner(std::string_view uid) {
  return std::format("pod {}", uid);
}

/// A hostIP that is not this machine's would take what the node and its pods send there.
void keep_own_host_ports(std::map<std::string, std::vector<Frontend>>& host_ports,
                         std::span<const Bytes> own) {
  for (auto& [owner, frontends] : host_ports) {
    std::erase_if(frontends, [own](const Frontend& one) {
      const Bytes& address = one.key.address;
      const bool loopback = address.size() == 4 && address.front() == 127;
      return !address.empty() && !loopback && !std::ranges::contains(own, address);
    });
  }
}

DnsServer::Options dns_options(const Options& options) {
  auto zones = kube::ForwardZones::parse(options.dns_forward_zones, options.cluster_domain);
  auto hosts = kube::FixedHosts::parse(options.dns_hosts, options.cluster_domain);
  CHECK(zones && hosts);  // the configuration was checked before the start
  const auto ipv4 = std::ranges::find_if(options.node_ips,
                                         [](const std::string& ip) { return !ip.contains(':'); });
  return {options.cluster_domain, options.resolv_conf, options.dns_queries_per_second,
          std::move(*zones),      std::move(*hosts),   ipv4 == options.node_ips.end() ? "" : *ipv4};
}

Task<Result<>> wait_for(async::Oneshot<void> done) {
  co_return co_await done;
}

}  // namespace

NodeNetwork::NodeNetwork(http::Transport& api, http::Transport& node_api, os::World world,
                         NetworkMachine machine, Options options, kube::SharedTexts texts,
                         metrics::Registry& metrics)
    : options_(std::move(options)),
      world_(world),
      machine_(machine),
      log_(world.log, "network"),
      api_(api, world.clock,
           {.user_agent = "tripod/network",
            .burst = requests_burst,
            .may_write = {},
            .texts = std::move(texts),
            .quarantine = options_.quarantine}),
      nodes_(api_, world.entropy, log_, kube::resources::nodes, {.documents_max = 1}),
      services_(api_, world.entropy, log_, kube::resources::services,
                {.documents_max = documents_open_max}),
      slices_(api_, world.entropy, log_, kube::resources::endpoint_slices,
              {.documents_max = documents_open_max}),
      service_ranges_(api_, world.entropy, log_, service_cidrs, {}),
      namespaces_(api_, world.entropy, log_, kube::resources::namespaces, {.documents_max = 1}),
      dns_(dns_options(options_),
           {services_.store(), slices_.store(), namespaces_.store(),
            [this] { return has_saved_view_ || (is_synced_ && namespaces_.has_synced()); }},
           world, machine.datagrams, metrics),
      node_api_(node_api, world.clock, {.user_agent = "tripod/load-balancer", .may_write = {}}),
      events_api_(node_api, world.clock, {.user_agent = "tripod/network", .may_write = {}}),
      events_(events_api_, log_.named("events"), "node-network", options_.node_name),
      address_holder_({options_.node_name, {options_.node_ips.front(), options_.kubelet_port}},
                      {node_api_, services_.store(), slices_.store(), nodes_.store(),
                       [this] { return is_synced_; }},
                      world, machine.addresses, machine.datagrams, metrics),
      local_names_({api_, events_, services_.store(), machine.names,
                    [this] { touch(&Pending::node_rules); }},
                   world),
      view_(options_.view_file, {services_.store(), slices_.store(), namespaces_.store()}, world,
            log_),
      policies_(api_, world.entropy, log_, [this] { touch(&Pending::policies); }),
      peers_(world.clock, machine.links, log_),
      health_checks_(world, options_.node_ips, log_),
      cni_(options_, world, machine.links, machine.lane),
      tables_(machine.filter),
      sync_seconds_(
          metrics.histogram("tripod_network_sync_duration_seconds",
                            "Time to bring one batch of changes into the packet filter.",
                            {0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 2})),
      sync_failures_(metrics.counter("tripod_network_sync_failures_total",
                                     "Times that the kernel refused routes or rules.")),
      silent_nodes_(
          metrics.gauge("tripod_network_silent_nodes", "Other nodes that do not answer pings.")) {
  watch();
}

// What the API says

void NodeNetwork::watch() {
  slices_.store().add_index(std::string(by_service), index_by_service);
  slices_.store().add_index(std::string(by_node),
                            [](const json::Value& slice, std::vector<std::string>& out) {
                              for (const json::Value& endpoint : items_of(slice, "endpoints"))
                                out.emplace_back(json::get_string(endpoint, "nodeName"));
                              std::ranges::sort(out);
                              out.erase(std::unique(out.begin(), out.end()), out.end());
                            });
  nodes_.store().add_handler([this](const kube::Change& change) { on_node(change); });
  peers_.observe([this](const std::string& node) { on_peer(node); });
  address_holder_.observe(
      [this](const std::string& ip, bool is_held) { local_names_.set_held(ip, is_held); });
  dns_.set_local_hosts(local_names_.table());
  dns_.set_durable_listeners(machine_.listeners);
  for (kube::Informer* informer : {&services_, &slices_}) {
    informer->store().add_handler([this](const kube::Change& change) {
      if (kube::key_of(change.latest()) == api_service_key) touch(&Pending::policies);
    });
  }
  if (!options_.services) return;
  services_.store().add_handler(
      [this](const kube::Change& change) { touch_service(kube::key_of(change.latest())); });
  slices_.store().add_handler([this](const kube::Change& change) {
    for (const kube::ObjectPtr& slice : {change.before, change.now})
      if (slice) touch_service(service_key_of(*slice));
  });
  service_ranges_.store().add_handler([this](const kube::Change&) { touch(&Pending::routes); });
}

/// The kernel still has the rules of the process that saved it.
void NodeNetwork::load_view() {
  std::optional<SavedView::Header> saved = view_.load();
  if (!saved) return;
  has_saved_view_ = true;
  local_names_.restore(std::move(saved->local_hosts));
  dns_.set_clients(std::move(saved->dns_clients));
  if (options_.dns) dns_.listen_at(std::move(saved->dns_addresses), saved->dns_port);
  if (saved->may_hold_addresses) address_holder_.resume();
}

void NodeNetwork::set_virtual_ips(std::vector<std::string> addresses) {
  virtual_ips_ = std::move(addresses);
  touch(&Pending::policies);
}

void NodeNetwork::touch(bool Pending::* what) {
  pending_.*what = true;
  changed_.notify();
}

void NodeNetwork::touch_service(std::string key) {
  if (!options_.services) return;
  pending_.services.insert(std::move(key));
  changed_.notify();
}

void NodeNetwork::on_node(const kube::Change& change) {
  const std::string name(kube::name_of(change.latest()));
  const NodeRecord record = change.now ? node_record(*change.now) : NodeRecord();
  NodeRecord& known = node_records_[name];
  if (change.now && known == record) return;
  if (name == options_.node_name) {
    // Its pods keep their addresses while somebody has deleted the Node.
    if (!change.now) return;
    for (auto& [key, count] : slices_.store().count_index(by_service)) touch_service(key);
  }
  known = record;
  if (!change.now) node_records_.erase(name);
  touch(&Pending::routes);
}

void NodeNetwork::on_peer(const std::string& node) {
  silent_nodes_.set(static_cast<double>(peers_.silent_count()));
  pending_.peers.insert(node);
  changed_.notify();
}

std::vector<kube::Cidr> NodeNetwork::own_ranges() const {
  const auto self = node_records_.find(options_.node_name);
  return by_plugins_ || self == node_records_.end() ? std::vector<kube::Cidr>()
                                                    : self->second.ranges;
}

std::vector<kube::Cidr> NodeNetwork::service_ranges() const {
  std::vector<kube::Cidr> ranges;
  for (const kube::ObjectPtr& object : service_ranges_.store().list()) {
    for (const json::Value& text : items_of(*object, "spec", "cidrs"))
      if (const auto range = kube::parse_cidr(json::as_string(text))) ranges.push_back(*range);
  }
  return ranges;
}

std::vector<kube::Cidr> NodeNetwork::dns_addresses() const {
  std::vector<kube::Cidr> addresses;
  if (!options_.dns) return addresses;
  for (const kube::Cidr& range : own_ranges()) addresses.push_back(gateway_of(range));
  if (!addresses.empty()) return addresses;
  for (const std::string& ip : options_.node_ips) addresses.push_back(*kube::parse_ip(ip));
  return addresses;
}

/// At a gateway the packet filter leads port 53 to another one, so that a pod with hostNetwork can
/// listen on port 53 of all addresses.
std::uint16_t NodeNetwork::dns_listen_port() const {
  return own_ranges().empty() ? dns::port : gateway_dns_port;
}

// What the kubelet says

Task<Result<std::vector<std::string>>> NodeNetwork::name_servers() {
  if (!is_synced_) CO_TRY(co_await settle());
  std::vector<std::string> servers;
  if (const kube::ObjectPtr service = services_.store().get("kube-system/kube-dns");
      service && (own_ranges().empty() || !options_.dns)) {
    for (const json::Value& ip : items_of(*service, "spec", "clusterIPs"))
      if (kube::parse_ip(json::as_string(ip))) servers.emplace_back(json::as_string(ip));
    if (!servers.empty()) co_return servers;
  }
  for (const kube::Cidr& address : dns_addresses()) servers.push_back(kube::address_text(address));
  co_return servers;
}

void NodeNetwork::place(const json::Value& pod, const std::vector<kube::Cidr>& ips) {
  const std::string uid(kube::uid_of(pod));
  pods_[uid] = policy_pod(pod, ips);
  budget_.set(kube::namespace_of(pod), host_port_owner(uid), host_port_units(pod));
  pending_.host_ports[host_port_owner(uid)] =
      host_ports_of(pod, ips, options_.reserved_ports).value_or(std::vector<Frontend>());
  pending_.node_rules = true;
  touch(&Pending::policies);
}

void NodeNetwork::restore(kube::ObjectPtr pod, const std::vector<std::string>& ips) {
  std::vector<kube::Cidr> addresses;
  for (const std::string& text : ips)
    if (const auto ip = kube::parse_ip(text)) addresses.push_back(*ip);
  place(*pod, addresses);
}

void NodeNetwork::update(const kube::ObjectPtr& pod) {
  const auto known = pods_.find(std::string(kube::uid_of(*pod)));
  if (known == pods_.end()) return;
  known->second = policy_pod(*pod, known->second->ips);
  touch(&Pending::policies);
}

Result<> NodeNetwork::check_host_ports(const json::Value& pod) const {
  const std::uint64_t units = host_port_units(pod);
  const std::uint64_t allowance =
      budget_.allowance(kube::namespace_of(pod), host_port_owner(kube::uid_of(pod)));
  if (units <= allowance) return {};
  return fail(ErrorCode::too_large,
              std::format("the pod has too many hostPorts: they need {} units of the node's packet "
                          "filter, and {} are available",
                          units, allowance));
}

Task<Result<>> NodeNetwork::wire(kube::ObjectPtr pod, std::string namespace_file) {
  const std::vector<kube::Cidr> ranges = own_ranges();
  if (ranges.empty())
    co_return fail(ErrorCode::unavailable,
                   "the node has no range of addresses for pods (spec.podCIDR) yet");
  const std::vector<kube::Cidr> ips =
      CO_TRY(addresses_.choose(ranges, [this](const kube::Cidr& ip) {
        return policies_.belongs_to_a_peer(ip) ||
               std::ranges::any_of(pods_, [&ip](const auto& other) {
                 return std::ranges::contains(other.second->ips, ip);
               });
      }));
  place(*pod, ips);
  os::PodWire wanted{.namespace_file = std::move(namespace_file),
                     .mtu = mtu_of(options_, networks_)};
  for (const kube::Cidr& ip : ips) wanted.addresses.push_back(kube::address_text(ip));
  for (const kube::Cidr& range : ranges)
    wanted.gateways.push_back(kube::address_text(gateway_of(range)));
  co_return co_await async::run_on(machine_.lane, [&] { return machine_.links.add_wire(wanted); });
}

Task<Result<std::vector<std::string>>> NodeNetwork::attach(kube::ObjectPtr pod,
                                                           std::string namespace_file) {
  const std::string uid(kube::uid_of(*pod));
  CO_TRY(host_ports_of(*pod, {}, options_.reserved_ports));
  CO_TRY(co_await detach(uid, namespace_file));  // what an earlier attempt has left
  json::Value plugins = CO_TRY(co_await async::run_on(
      machine_.lane, [this] { return read_cni_network(world_.storage, options_.cni_conf_dir); }));
  if (plugins.is_null() == by_plugins_ || !is_synced_) {
    touch(&Pending::routes);
    CO_TRY(co_await settle());
  }
  CO_TRY(check_host_ports(*pod));
  if (plugins.is_null()) {
    CO_TRY(co_await wire(pod, namespace_file));
  } else {
    const std::vector<kube::Cidr> ips =
        CO_TRY(co_await cni_.add(std::move(plugins), pod, namespace_file));
    place(*pod, ips);
  }
  if (options_.policies) CO_TRY(co_await policies_.catch_up(std::string(kube::namespace_of(*pod))));
  for (const kube::Cidr& ip : pods_.at(uid)->ips) pending_.new_addresses.insert(bytes_of(ip));
  CO_TRY(co_await settle());
  std::vector<std::string> ips;
  for (const kube::Cidr& ip : pods_.at(uid)->ips) ips.push_back(kube::address_text(ip));
  co_return ips;
}

Task<Result<>> NodeNetwork::detach(std::string uid, std::string namespace_file) {
  CO_TRY(co_await cni_.remove(uid));
  CO_TRY(co_await async::run_on(machine_.lane,
                                [&] { return machine_.links.remove_wire(namespace_file); }));
  const auto gone = pods_.extract(uid);
  if (!gone) co_return Result<>();
  budget_.set(gone.mapped()->name_space, host_port_owner(uid), 0);
  pending_.host_ports[host_port_owner(uid)].clear();
  pending_.node_rules = true;
  touch(&Pending::policies);
  co_return Result<>();
}

// What the kernel is told

Task<Result<>> NodeNetwork::settle() {
  const async::Oneshot<void> done;
  pending_.waiting.push_back(done);
  changed_.notify();
  const Result<> outcome =
      co_await async::with_timeout(world_.clock, settle_timeout, wait_for(done));
  if (outcome || outcome.error() != ErrorCode::timeout) co_return outcome;
  co_return fail(ErrorCode::timeout,
                 "the node has not read the cluster's Nodes, Services and NetworkPolicies yet; "
                 "expected an API "
                 "server that answers, and the ClusterRole tripod:node-network for this node");
}

void NodeNetwork::report(std::string_view what, const Result<>& outcome, std::string& last) {
  if (!outcome) sync_failures_.add();
  const std::string now = outcome ? "" : outcome.error().message;
  if (std::exchange(last, now) == now) return;
  log_.set_fault(protocol::faults::pod_network, now, what);
  if (outcome) return log_.info(std::format("{} work again", what));
  log_.error(std::format("{} cannot be set", what), LogField("error", now));
}

Task<void> NodeNetwork::sync_routes() {
  bool by_plugins = false;
  networks_ = co_await async::run_on(machine_.lane, [&] {
    // A file that cannot be read is somebody's, too. Pods say what is wrong with it.
    by_plugins = !read_cni_network(world_.storage, options_.cni_conf_dir).value_or(true).is_null();
    return machine_.links.networks();
  });
  if (std::exchange(by_plugins_, by_plugins) != by_plugins) {
    log_.info(by_plugins ? "CNI plugins connect new pods" : "this node connects new pods itself",
              LogField("folder", options_.cni_conf_dir));
  }
  peers_.set(node_records_, options_.node_name);
  os::PodRouting routing =
      by_plugins ? os::PodRouting() : plan_routing(options_, node_records_, networks_);
  for (const kube::Cidr& range : service_ranges())
    routing.virtual_ranges.push_back(range_text(range));
  const Result<> outcome =
      co_await async::run_on(machine_.lane, [&] { return machine_.links.set_routing(routing); });
  report("routes of pods", outcome, routes_failure_);
  if (routing.gateways != routing_.gateways) touch_service("kube-system/kube-dns");
  routing_ = std::move(routing);
}

NodeRulesInput NodeNetwork::node_rules_input() const {
  NodeRulesInput input{.nodes = node_records_,
                       .own_ranges = own_ranges(),
                       .service_ranges = service_ranges(),
                       .tunnel = std::ranges::any_of(routing_.routes, &os::PodRoute::tunneled),
                       .on_loopback = options_.node_ips.front().starts_with("127.")};
  for (const auto& [uid, pod] : pods_)
    std::ranges::copy(pod->ips, std::back_inserter(input.pod_ips));
  if (may_set_ports_ && dns_listen_port() == gateway_dns_port) input.dns_gateways = dns_addresses();
  return input;
}

ServiceFrontends NodeNetwork::fit_service(const std::string& key, const NodeView& view) {
  const std::string_view name_space = kube::split_key(key).first;
  const std::uint64_t allowance = budget_.allowance(name_space, key);
  const kube::ObjectPtr service = services_.store().get(key);
  ServiceFrontends found;
  const auto rules = kube::Work::on("service proxy", kube::resources::services, key);
  if (kube::is_quarantined(options_.quarantine, rules)) {
    pending_.services.insert(key);  // for the next sync, at most check_period from now
  } else if (service) {
    const kube::RecordedWork recorded(options_.quarantine, rules);
    found = frontends_of(*service, slices_.store().by_index(by_service, key), view, allowance);
  }
  budget_.set(name_space, key, found.units);
  if (found.left_out.empty()) {
    limited_services_.erase(key);
  } else if (std::exchange(limited_services_[key], {allowance, found.left_out}).left_out !=
             found.left_out) {
    events_.record(
        kube::resources::services, *service, kube::EventType::warning, "ServiceTooLarge",
        std::format("Node {} leaves out {}: ports times addresses times endpoints need more than "
                    "the {} units of its packet filter that are available to this Service",
                    options_.node_name, found.left_out, allowance));
  }
  return found;
}

void NodeNetwork::report_large_policies(const std::vector<kube::ObjectPtr>& policies) {
  const std::set<std::string> before = std::exchange(large_policies_, {});
  for (const kube::ObjectPtr& policy : policies) {
    const std::string version =
        std::format("{}/{}", kube::uid_of(*policy), kube::generation_of(*policy));
    if (!large_policies_.insert(version).second || before.contains(version)) continue;
    events_.record(
        network_policies, *policy, kube::EventType::warning, "PolicyTooLarge",
        std::format(
            "On node {} this policy isolates its pods but does not allow what it lists: its "
            "rules, or its peers times the pods, exceed what a policy or a namespace may "
            "take of the packet filter",
            options_.node_name));
  }
}

Task<void> NodeNetwork::add_services(Pending* work, Tables::Update* update) {
  if (work->check) {
    for (const auto& [key, limited] : limited_services_)
      if (budget_.allowance(kube::split_key(key).first, key) > limited.allowance)
        work->services.insert(key);
  }
  for (const std::string& node : work->peers) {
    update->retry_unanswered = update->retry_unanswered || !peers_.alive(node);
    if (!options_.services) continue;
    for (const kube::ObjectPtr& slice : slices_.store().by_index(by_node, node))
      work->services.insert(service_key_of(*slice));
  }
  NodeView view{.name = options_.node_name,
                .is_alive = [this](std::string_view node) { return peers_.alive(node); },
                .reserved_ports = options_.reserved_ports};
  if (const auto self = node_records_.find(view.name); self != node_records_.end())
    view.zone = self->second.zone;
  view.name_servers = dns_addresses();
  view.name_server_port = dns_listen_port();
  std::size_t count = 0;
  for (const std::string& key : work->services) {
    ServiceFrontends found = fit_service(key, view);
    health_checks_.set(key, found.health_check_port, found.local_endpoints);
    update->frontends[key] = std::move(found.frontends);
    if (++count % services_per_turn == 0 || found.steps + found.units > large_service_steps)
      std::ignore = co_await async::sleep_for(world_.clock, Duration(1));
  }
}

void NodeNetwork::sync_dns(const NodeRulesInput& node, Tables::Update& update) {
  std::vector<kube::Cidr> clients = node.own_ranges;
  // A CNI plugin may give pods addresses outside the node's ranges.
  clients.insert(clients.end(), node.pod_ips.begin(), node.pod_ips.end());
  for (const std::string& ip : options_.node_ips) clients.push_back(*kube::parse_ip(ip));
  // The node's own queries are masqueraded, and the kernel may take any interface's address.
  for (const os::LocalNetwork& network : networks_) {
    if (const auto ip = kube::parse_ip(network.address.substr(0, network.address.find('/'))))
      clients.push_back(*ip);
  }
  dns_.set_clients(clients);
  std::vector<std::string> addresses;
  // A pod's hostPort 53 takes that port on all addresses of the node, except for these.
  std::vector<Frontend>& kept = update.frontends["dns"];
  for (const kube::Cidr& address : dns_addresses()) {
    addresses.push_back(kube::address_text(address));
    if (node.own_ranges.empty()) continue;
    for (const std::uint8_t protocol : {tcp, udp}) {
      kept.push_back({{family_of(address), Clients::all, bytes_of(address), protocol, dns::port},
                      {.endpoints = {{bytes_of(address), dns_listen_port()}}}});
    }
  }
  // A range that arrived during this sync has no gateway address yet. The next sync adds that.
  const bool has_gateways = std::ranges::all_of(node.own_ranges, [this](const kube::Cidr& range) {
    return std::ranges::contains(routing_.gateways, range_text(gateway_of(range)));
  });
  if (!has_gateways) return;
  if (!options_.dns || namespaces_.has_synced())
    view_.set_header({addresses, dns_listen_port(), clients, address_holder_.may_hold(),
                      local_names_.config_map()});
  dns_.listen_at(std::move(addresses), dns_listen_port());
}

/// As at a gateway, port 53 is translated and not bound.
void NodeNetwork::sync_lan_dns(Tables::Update& update) {
  std::vector<Frontend>& frontends = update.frontends["local names"];
  for (const std::string& text : local_names_.held_addresses()) {
    const auto ip = kube::parse_ip(text);
    if (!ip) continue;
    for (const std::uint8_t protocol : {tcp, udp}) {
      frontends.push_back({{family_of(*ip), Clients::all, bytes_of(*ip), protocol, dns::port},
                           {.endpoints = {{bytes_of(*ip), gateway_dns_port}}},
                           Origin::local_names});
    }
  }
  dns_.listen_for_lan(local_names_.held_addresses(), gateway_dns_port);
}

Task<Result<>> NodeNetwork::sync(Pending* work) {
  if (work->routes || work->check) co_await sync_routes();
  // Half of the policies' peers would cut connections that the kernel's rules allow now.
  if (options_.policies) CO_TRY(co_await policies_.wait_for_sync());
  const MonotonicTime began = world_.clock.now();
  Tables::Update update{.frontends = std::move(work->host_ports),
                        .check = work->check,
                        .new_addresses = std::move(work->new_addresses)};
  if (work->policies && options_.policies) {
    update.policies = policies_.input(pods_);
    update.policies->api = api_addresses(services_.store().get(api_service_key).get(),
                                         slices_.store().get(api_service_key).get(), virtual_ips_);
  }
  if (update.policies && update.policies->has_quarantined) pending_.policies = true;
  if (work->routes || work->check || work->node_rules) {
    update.node = node_rules_input();
    for (const auto* addresses :
         {&update.node->own_ranges, &update.node->pod_ips, &update.node->service_ranges})
      for (const kube::Cidr& address : *addresses) update.families.insert(family_of(address));
  }
  std::vector<Bytes> own;
  for (const os::LocalNetwork& network : networks_)
    if (const auto address = kube::parse_cidr(network.address)) own.push_back(bytes_of(*address));
  keep_own_host_ports(update.frontends, own);
  if (update.node) sync_dns(*update.node, update);
  if (update.node) sync_lan_dns(update);
  co_await add_services(work, &update);
  std::vector<kube::ObjectPtr> large_policies;
  const Result<> applied = co_await async::run_on(machine_.lane, [&] {
    Result<> outcome = tables_.apply(update);
    large_policies = tables_.take_large_policies();
    return outcome;
  });
  if (update.policies) report_large_policies(large_policies);
  if (!work->check)
    sync_seconds_.observe(std::chrono::duration<double>(world_.clock.now() - began).count());
  if (!applied && applied.error() == ErrorCode::denied && may_set_ports_) {
    log_.info("trying without the rules that show port 53 to a firewall",
              LogField("dns-port", gateway_dns_port));
    may_set_ports_ = false;
    pending_.node_rules = true;
  }
  report("rules of the packet filter", applied, rules_failure_);
  report("flows of UDP",
         co_await async::run_on(machine_.lane, [&] { return tables_.move_flows(update, own); }),
         flows_failure_);
  co_return applied;
}

/// After a power cut, plugins still hold the addresses of pods that are gone.
Task<void> NodeNetwork::sweep_plugins() {
  const auto uids = co_await cni_.uids();
  if (!uids) {
    log_.warn("CNI plugins may keep pods that are gone", LogField("error", uids.error().message));
    co_return;
  }
  for (const std::string& uid : *uids) {
    if (pods_.contains(uid)) continue;
    if (const Result<> removed = co_await cni_.remove(uid); !removed)
      log_.warn("a CNI plugin keeps a pod that is gone", LogField("uid", uid),
                LogField("error", removed.error().message));
  }
}

Task<Result<>> NodeNetwork::begin() {
  CO_TRY(co_await resumed_.wait());
  co_await sweep_plugins();
  for (kube::Informer* informer : {&nodes_, &services_, &slices_})
    CO_TRY(co_await informer->wait_for_sync());
  if (options_.services) CO_TRY(co_await service_ranges_.wait_for_sync());
  if (options_.policies) CO_TRY(co_await policies_.wait_for_sync());
  for (const auto& [uid, pod] : pods_)
    for (const kube::Cidr& ip : pod->ips) addresses_.pass(own_ranges(), ip);
  pending_.routes = pending_.policies = true;
  is_synced_ = true;
  co_return Result<>();
}

Task<void> NodeNetwork::keep_kernel() {
  if (!co_await begin()) co_return;
  std::unique_ptr<os::Operation> next_check;
  do {
    Pending work = std::exchange(pending_, {});
    if (work.check || !next_check)
      next_check = world_.clock.call_at(world_.clock.now() + check_period,
                                        [this] { touch(&Pending::check); });
    const Result<> outcome = co_await sync(&work);
    for (async::Oneshot<void>& waiter : work.waiting) waiter.set(outcome);
    if (!outcome) changed_.notify();
    if (work.check) {
      for (kube::Informer* informer : {&services_, &slices_}) informer->store().close_unused();
    }
    if (!co_await async::sleep_for(world_.clock, outcome ? batch_pause : failure_pause)) break;
  } while (co_await changed_.wait());
}

Task<void> NodeNetwork::run() {
  async::ChildScope scope(co_await async::current_scope());
  load_view();
  scope.spawn(view_.run());
  for (kube::Informer* informer : {&nodes_, &services_, &slices_}) scope.spawn(informer->run());
  if (options_.services) scope.spawn(service_ranges_.run());
  if (options_.policies) scope.spawn(policies_.run());
  if (options_.dns) scope.spawn(namespaces_.run());
  scope.spawn(events_.run());
  scope.spawn(dns_.run());
  scope.spawn(address_holder_.run());
  scope.spawn(local_names_.run());
  scope.spawn(peers_.run());
  scope.spawn(health_checks_.run());
  scope.spawn(keep_kernel());
  co_await scope.join();
}

}  // namespace tripod::network
