#include "firmware/network/services/health_checks.h"

#include "firmware/kube/client/objects.h"
#include "platform/http/server.h"

namespace tripod::network {
namespace {

constexpr Duration retry_pause = std::chrono::seconds(10);

}  // namespace

class HealthChecks::Port final : public http::Handler {
 public:
  Port(HealthChecks& all, std::string service, std::uint16_t port)
      : number(port),
        server(all.world_.executor, all.world_.clock, *this, http::Limits{}, all.log_),
        all_(all),
        service_(std::move(service)) {}

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    const auto wanted = all_.wanted_.find(service_);
    const std::size_t count = wanted == all_.wanted_.end() ? 0 : wanted->second.local_endpoints;
    const auto [name_space, name] = kube::split_key(service_);
    const json::Object body{{"service", json::Object{{"namespace", name_space}, {"name", name}}},
                            {"localEndpoints", count},
                            {"serviceProxyHealthy", true}};
    http::ResponseHead head{
        .status = count == 0 ? 503 : 200,
        .headers = {{"content-type", "application/json"},
                    {"x-load-balancing-endpoint-weight", std::to_string(count)}}};
    co_await http::send(*exchange, std::move(head), share(json::serialize(body)));
  }

  const std::uint16_t number;
  http::Server server;

 private:
  HealthChecks& all_;
  std::string service_;
};

HealthChecks::HealthChecks(os::World world, std::vector<std::string> node_ips, Logger log)
    : world_(world), node_ips_(std::move(node_ips)), log_(std::move(log)) {}

HealthChecks::~HealthChecks() = default;

void HealthChecks::set(const std::string& service, std::uint16_t port,
                       std::size_t local_endpoints) {
  if (port != 0) {
    wanted_[service] = {port, local_endpoints};
  } else if (wanted_.erase(service) == 0) {
    return;
  }
  changed_.notify();
}

Task<bool> HealthChecks::open_and_close() {
  std::vector<std::unique_ptr<Port>> closing;
  std::erase_if(open_, [&](auto& entry) {
    const auto wanted = wanted_.find(entry.first);
    if (wanted != wanted_.end() && wanted->second.port == entry.second->number) return false;
    closing.push_back(std::move(entry.second));
    return true;
  });
  for (const auto& port : closing) co_await port->server.drain(world_.clock.now());
  closing.clear();
  for (const auto& [service, wanted] : wanted_) {
    if (open_.contains(service)) continue;
    auto port = std::make_unique<Port>(*this, service, wanted.port);
    Result<os::Address> bound;
    for (const std::string& ip : node_ips_)
      if (bound) bound = port->server.listen(world_.network, {ip, wanted.port});
    if (bound) {
      open_[service] = std::move(port);
      continue;
    }
    log_.warn("cannot open a health check port", LogField("service", service),
              LogField("error", bound.error().message));
    closing.push_back(std::move(port));
  }
  for (const auto& port : closing) co_await port->server.drain(world_.clock.now());
  co_return closing.empty();
}

Task<void> HealthChecks::run() {
  std::unique_ptr<os::Operation> retry;
  while (co_await changed_.wait()) {
    if (!co_await open_and_close())
      retry = world_.clock.call_at(world_.clock.now() + retry_pause, [this] { changed_.notify(); });
  }
  wanted_.clear();
  co_await open_and_close();
}

}  // namespace tripod::network
