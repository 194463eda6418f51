// hollow-node: N kubelets without containers, over the network with a client certificate.

#include <csignal>
#include <cstdio>

#include "firmware/kube/client/config/kubeconfig.h"
#include "platform/http/network_transport.h"
#include "platform/http/server.h"
#include "platform/linux/machine.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"
#include "tools/hollow-node/door.h"
#include "tools/hollow-node/options.h"

namespace tripod::hollow {
namespace {

// Each node has watches, and a connection has only so many streams.
constexpr std::size_t nodes_per_connection = 50;

Result<std::shared_ptr<const tls::Context>> client_context(os::World world,
                                                           const kube::Kubeconfig& config) {
  return tls::Context::open(tls::Context::Side::client,
                            {.certificate_pem = config.client_certificate_data,
                             .key_pem = config.client_key_data,
                             .authority_pem = config.certificate_authority_data,
                             .alpn = {"h2", "http/1.1"}},
                            world.entropy);
}

/// Kubelets sign for themselves, as real ones do at first; who may come in is the cluster's to say.
Result<std::shared_ptr<const tls::Context>> door_context(os::World world, std::string authority) {
  const WallTime now = world.clock.wall_now();
  auto own = TRY(pki::Authority::create("hollow-node", std::chrono::days(365), now, world.entropy));
  auto pair = TRY(own.issue({.common_name = "hollow-node", .server = true}, now, world.entropy));
  return tls::Context::open(tls::Context::Side::server,
                            {.certificate_pem = std::move(pair.certificate_pem),
                             .key_pem = std::move(pair.key_pem),
                             .authority_pem = std::move(authority),
                             .peers = tls::PeerCertificates::optional,
                             .alpn = {"http/1.1"}},
                            world.entropy);
}

struct HollowNode {
  HollowNode(http::Transport& transport, os::World world, NodeConfig config,
             const std::string& authority, Runtime& runtime)
      : client(transport, world.clock,
               {.user_agent = "kubelet/hollow-node",
                .authority = authority,
                .requests_per_second = 50,
                .burst = 100}),
        kubelet(client, world.entropy, Logger(world.log, "kubelet"), std::move(config), &runtime) {}

  kube::Client client;
  Kubelet kubelet;
};

/// With an address of its own, where the door listens.
Result<NodeConfig> make_config(const Options& options, int number, http::Server& door,
                               os::Network& network) {
  NodeConfig config = options.node;
  config.name = std::format("{}{}", options.name_prefix, number);
  config.number = number;
  config.kubelet_port = TRY(door.listen(network, {kubelet_ip_of(config), 0})).port;
  return config;
}

Result<> serve(linux_os::Machine& machine, const Options& options) {
  os::World world = machine.world();
  auto config =
      kube::Kubeconfig::load(world.storage, std::span(&options.kubeconfig, 1), options.context);
  if (!config) return wrap("--kubeconfig", config.error());
  auto context = client_context(world, *config);
  if (!context) return wrap("--kubeconfig " + options.kubeconfig, context.error());
  const std::string server_name =
      config->tls_server_name.empty() ? config->host : config->tls_server_name;
  const auto secure = [world, context = *context, server_name](std::unique_ptr<os::Stream> stream) {
    return tls::connect(world, context, std::move(stream), server_name);
  };
  std::vector<std::unique_ptr<http::NetworkTransport>> transports;
  const std::string authority = os::Address{config->host, config->port}.to_string();
  auto served = door_context(world, config->certificate_authority_data);
  if (!served) return wrap("the kubelets' certificate", served.error());
  Containers containers(machine.loop(), options.run_programs);
  Door handler(machine.loop(), world, containers);
  http::Server door(machine.loop(), machine.loop(), handler, {}, Logger(world.log, "door"),
                    [world, context = *served](std::unique_ptr<os::Stream> stream) {
                      return tls::accept(world, context, std::move(stream));
                    });
  std::vector<std::unique_ptr<HollowNode>> nodes;
  Scope scope(machine.loop());
  Scope closing(machine.loop());
  for (int number = 1; number <= options.nodes; ++number) {
    auto node = make_config(options, number, door, world.network);
    if (!node) return wrap("--nodes", node.error());
    handler.open(kubelet_ip_of(*node), node->name);
    if (nodes.size() % nodes_per_connection == 0) {
      transports.emplace_back(
          new http::NetworkTransport(machine.loop(), machine.loop(), world.network,
                                     {.host = config->host, .port = config->port, .tls = secure}));
    }
    nodes.push_back(std::make_unique<HollowNode>(*transports.back(), world, std::move(*node),
                                                 authority, containers));
    scope.spawn(nodes.back()->kubelet.run());
  }
  auto stop = [&] {
    if (scope.cancelled()) return;
    scope.cancel();
    scope.when_idle([&] {
      closing.spawn(door.drain(machine.loop().now()));
      for (const auto& transport : transports) closing.spawn(transport->drain());
      closing.when_idle([&] { machine.loop().stop(); });
    });
  };
  machine.loop().on_signal(SIGTERM, stop);
  machine.loop().on_signal(SIGINT, stop);
  machine.loop().run();
  return {};
}

}  // namespace
}  // namespace tripod::hollow

int main(int count, char** values) {
  using namespace tripod;
  auto options = hollow::parse_options(std::vector<std::string>(values + 1, values + count));
  if (!options) {
    std::fprintf(stderr, "hollow-node: %s\n%s", options.error().message.c_str(),
                 std::string(hollow::usage()).c_str());
    return 2;
  }
  if (options->help) {
    std::fputs(std::string(hollow::usage()).c_str(), stdout);
    return 0;
  }
  auto machine = linux_os::Machine::create(options->log_level);
  if (auto done = hollow::serve(*machine, *options); !done) {
    std::fprintf(stderr, "hollow-node: %s\n", done.error().to_string().c_str());
    return 1;
  }
  return 0;
}
