#include "tests/sim/boards/clients.h"

#include <format>

#include "platform/async/sync.h"

namespace tripod::node::sim {
namespace {

constexpr std::uint16_t balancer_port = 6443;
constexpr std::uint16_t api_port = 6444;
constexpr std::size_t ballast_bytes = std::size_t{100} * 1024;
constexpr Duration retry_pause = Milliseconds(500);

json::Value config_map(const std::string& name, const std::string& value) {
  return json::Object{{"apiVersion", "v1"},
                      {"kind", "ConfigMap"},
                      {"metadata", json::Object{{"name", name}}},
                      {"data", json::Object{{"value", value}}}};
}

std::string ballast_name(int number) {
  return std::format("ballast-{}", number);
}

Task<void> run_and_report(Task<void> task, std::shared_ptr<bool> done) {
  co_await std::move(task);
  *done = true;
}

}  // namespace

Clients::Clients(Cluster& cluster)
    : cluster_(cluster),
      machine_(cluster.simulation(), cluster.fabric(), "laptop", "10.0.0.99"),
      network_(machine_.world().network, cluster.segment(), "10.0.0.99"),
      scope_(machine_.queue()) {
  auto context = tls::Context::open(tls::Context::Side::client,
                                    {.certificate_pem = certificates().admin.certificate_pem,
                                     .key_pem = certificates().admin.key_pem,
                                     .authority_pem = certificates().authority.certificate_pem,
                                     .alpn = {"http/1.1"}},
                                    machine_.entropy());
  CHECK(context.has_value());
  tls_ = std::move(*context);
}

kube::Client& Clients::connect(std::string ip, std::uint16_t port) {
  http::NetworkOptions options{.host = ip, .port = port, .connections_max = 2};
  options.tls = [this, ip = std::move(ip)](std::unique_ptr<os::Stream> lower) {
    return tls::connect(machine_.world(), tls_, std::move(lower), ip);
  };
  auto& transport =
      transports_.emplace_back(machine_.queue(), machine_.clock(), network_, std::move(options));
  return clients_.emplace_back(transport, machine_.clock(), kube::Client::Options{});
}

/// A new holder resets the connections that were made to the old one.
kube::Client* Clients::at_virtual_ip(Session* session) {
  const std::string holder = cluster_.segment().neighbour(std::string(virtual_prefix));
  if (std::exchange(session->holder, holder) != holder || session->api == nullptr)
    session->api = &connect(std::string(virtual_ip), balancer_port);
  return session->api;
}

bool Clients::wait_for(Task<void> task, Duration timeout) {
  const auto done = std::make_shared<bool>(false);
  scope_.spawn(run_and_report(std::move(task), done));
  return cluster_.simulation().run_until([&done] { return *done; }, timeout);
}

void Clients::start_writes(Duration pause) {
  scope_.spawn(write(pause));
}

Task<void> Clients::write(Duration pause) {
  Session session;
  for (int number = 0; co_await async::sleep_for(machine_.clock(), pause); ++number) {
    kube::Client* api = at_virtual_ip(&session);
    json::Value patch = json::Object();
    json::set(patch, {"metadata", "annotations", "write"}, json::Value(std::to_string(number)));
    kube::ApiResult<json::Value> answer;
    if (is_full_) {
      answer = co_await api->get(kube::resources::namespaces, "", "default");
    } else {
      answer = co_await api->patch(kube::resources::namespaces, "", "default",
                                   kube::PatchType::merge, std::move(patch));
      has_written_ = has_written_ || answer.has_value();
    }
    if (answer) {
      last_success_ = cluster_.simulation().now();
    } else {
      cluster_.simulation().trace("laptop: " + answer.error().to_string());
    }
  }
}

void Clients::start_reads(std::size_t board, Duration interval) {
  scope_.spawn(read(&connect(Cluster::ip_of(board), api_port), interval));
}

Task<void> Clients::read(kube::Client* api, Duration interval) {
  while (co_await async::sleep_for(machine_.clock(), interval)) scope_.spawn(read_once(api));
}

Task<void> Clients::read_once(kube::Client* api) {
  std::ignore = co_await api->get(kube::resources::namespaces, "", "default");
}

bool Clients::fill_etcd(Duration timeout) {
  return wait_for(fill(), timeout);
}

Task<void> Clients::fill() {
  Session session;
  while (!is_full_) {
    kube::Client* api = at_virtual_ip(&session);
    const auto created = co_await api->create(
        kube::resources::config_maps, "default",
        config_map(ballast_name(ballast_count_++), std::string(ballast_bytes, 'x')));
    is_full_ = !created && created.error().message.contains("space exceeded");
  }
}

bool Clients::make_room(Duration timeout) {
  return wait_for(remove_ballast(), timeout);
}

Task<void> Clients::remove_ballast() {
  Session session;
  while (ballast_count_ > 0) {
    kube::Client* api = at_virtual_ip(&session);
    const auto removed = co_await api->remove(kube::resources::config_maps, "default",
                                              ballast_name(ballast_count_ - 1));
    if (removed || removed.error().is_not_found()) {
      --ballast_count_;
    } else if (!co_await async::sleep_for(machine_.clock(), retry_pause)) {
      co_return;
    }
  }
  is_full_ = false;
  has_written_ = false;
}

}  // namespace tripod::node::sim
