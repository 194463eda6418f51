#include "firmware/node/balancing/address_service.h"

#include <algorithm>
#include <format>

#include "firmware/balancer/address/record.h"
#include "firmware/kube/bootstrap/board_services.h"
#include "firmware/kube/status.h"
#include "firmware/node/balancing/etcd_record.h"
#include "firmware/node/config/contradictions.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::node {
namespace {

constexpr std::size_t addresses_max = 4;
constexpr Duration reach_patience = std::chrono::seconds(2);
/// Where nobody has an address, the network says so after three seconds.
constexpr Duration knock_patience = std::chrono::seconds(5);

json::Array listed(const std::vector<std::string>& addresses) {
  json::Array items;
  for (const std::string& address : addresses) items.emplace_back(json::String(address));
  return items;
}

apiserver::Extension::Answer refuse(kube::StatusError why) {
  return {.status = why.code, .document = std::move(why.status)};
}

bool is_loopback(std::string_view address) {
  return address.starts_with("127.");
}

/// Of one server, by its certificate.
Task<Result<>> names_all(os::World world, std::shared_ptr<const tls::Context> context,
                         os::Address server, std::vector<std::string> names) {
  auto lower = CO_TRY(co_await async::connect(world.network, server));
  auto session = CO_TRY(co_await tls::connect(world, context, std::move(lower), server.ip));
  const auto shown = CO_TRY(pki::describe(tls::peer_certificate(*session)));
  for (const std::string& name : names) {
    if (std::ranges::contains(shown.names, pki::comparable(name), pki::comparable)) continue;
    co_return fail(ErrorCode::unavailable,
                   std::format("its certificate does not name {} yet", name));
  }
  co_return Result<>{};
}

}  // namespace

AddressService::AddressService(const Config& config, Credentials::Context context,
                               etcd::Client& store, os::Addresses& addresses, kube::Client& api,
                               apiserver::Extension& next, os::World world)
    : config_(config),
      context_(std::move(context)),
      store_(store),
      addresses_(addresses),
      api_(api),
      next_(next),
      world_(world),
      log_(world.log, "balancer.address") {}

Task<apiserver::Extension::Answer> AddressService::answer(Request request) {
  if (request.path != kube::board_services::shared_address.path) {
    co_return co_await next_.answer(std::move(request));
  }
  if (!std::ranges::contains(request.groups, std::string("system:masters"))) {
    co_return refuse(kube::errors::generic(
        403, "Forbidden", "the address that all boards share is for administrators"));
  }
  if (request.method == kube::board_services::shared_address.method) co_return co_await describe();
  if (request.method != kube::board_services::share_address.method) {
    co_return refuse(kube::errors::method_not_allowed());
  }
  co_return co_await change(std::move(request.body));
}

Task<apiserver::Extension::Answer> AddressService::describe() {
  EtcdRecord record(store_, holder_key);
  auto holder = co_await record.read();
  if (!holder) co_return refuse(kube::errors::service_unavailable(holder.error().message));
  const std::vector<std::string> names = shared_names(config_);
  json::Object servers;
  for (const EtcdServer& server : co_await living_api_servers(&api_)) {
    auto good = co_await async::with_timeout(
        world_.clock, reach_patience,
        names_all(world_, context_->now, {server.host, server.port}, names));
    servers[url_of(server)] = good ? "" : good.error().message;
  }
  co_return Answer{
      .status = 200,
      .document = json::Object{{"addresses", listed(config_.balancer.virtual_ip)},
                               {"port", config_.balancer.options.listen.port},
                               {"holder", balancer::to_record(holder->text).holder.board},
                               {"servers", std::move(servers)}}};
}

/// With the length of its network. Fails when boards cannot have it.
Task<Result<std::string>> AddressService::accept(std::string address) {
  const std::string whole = CO_TRY(addresses_.complete(address));
  CO_TRY(check_shared_address(config_, whole));
  if (is_loopback(whole) != is_loopback(config_.apiserver.options.advertise_address)) {
    co_return fail(ErrorCode::invalid,
                   std::format("{}: expected an address of the network that boards are in", whole));
  }
  if (std::ranges::contains(config_.balancer.virtual_ip, whole)) co_return whole;
  const os::Address place{whole.substr(0, whole.find('/')), config_.balancer.options.listen.port};
  auto reached = co_await async::with_timeout(world_.clock, knock_patience,
                                              async::connect(world_.network, place));
  // On loopback every machine has all addresses.
  const bool nobody =
      !reached && (reached.error() == ErrorCode::unavailable ||
                   (reached.error() == ErrorCode::refused && is_loopback(place.ip)));
  if (nobody) co_return whole;
  co_return fail(ErrorCode::invalid,
                 std::format("another machine has {}, or had it a moment ago: expected an unused "
                             "address",
                             place.ip));
}

Task<apiserver::Extension::Answer> AddressService::change(Bytes body) {
  auto asked = json::parse(body);
  const json::Array* wanted = asked ? json::get_array(*asked, "addresses") : nullptr;
  if (wanted == nullptr || wanted->size() > addresses_max) {
    co_return refuse(kube::errors::bad_request(
        std::format("addresses: expected a list of at most {}", addresses_max)));
  }
  std::vector<std::string> addresses;
  for (const json::Value& each : *wanted) {
    auto accepted = co_await accept(std::string(json::as_string(each)));
    if (!accepted) co_return refuse(kube::errors::bad_request(accepted.error().message));
    addresses.push_back(std::move(*accepted));
  }
  EtcdRecord record(store_, address_key);
  auto before = co_await record.read();
  Result<std::int64_t> written = 0;
  if (before) written = co_await record.replace(before->version, join(addresses, ", "));
  if (!before || !written || *written == 0) {
    co_return refuse(
        kube::errors::service_unavailable(!before    ? before.error().message
                                          : !written ? written.error().message
                                                     : "it was changed concurrently; try again"));
  }
  log_.info("all boards are to share another address",
            LogField("address", addresses.empty() ? "none" : join(addresses, ", ")));
  co_return Answer{.status = 200, .document = json::Object{{"addresses", listed(addresses)}}};
}

}  // namespace tripod::node
