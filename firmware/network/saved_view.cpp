#include "firmware/network/saved_view.h"

#include "firmware/kube/address_leases.h"
#include "firmware/network/routes/routing.h"
#include "firmware/network/services/slices.h"
#include "firmware/protocol/faults.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::network {
namespace {

constexpr std::size_t file_bytes_max = 8 << 20;
constexpr std::size_t objects_per_turn = 50;
constexpr Duration save_delay_min = std::chrono::seconds(1);
/// A large cluster is saved less often, so that this takes a hundredth of the time at most.
constexpr int save_delay_factor = 100;

auto by_name(const SavedView::Stores& stores) {
  using Named = std::pair<std::string_view, kube::Store*>;
  return std::array{Named("service", &stores.services), Named("slice", &stores.slices),
                    Named("namespace", &stores.namespaces)};
}

}  // namespace

SavedView::SavedView(std::string path, Stores stores, os::World world, Logger log)
    : path_(std::move(path)), stores_(stores), world_(world), log_(std::move(log)) {
  for (kube::Store* store : {&stores_.services, &stores_.namespaces})
    store->add_handler([this](const kube::Change&) { changed_.notify(); });
  stores_.slices.add_handler([this](const kube::Change& change) {
    if (is_needed(change.latest())) changed_.notify();
  });
}

/// The name of a Service with a cluster IP needs no endpoints.
bool SavedView::is_needed(const json::Value& slice) const {
  const kube::ObjectPtr service = stores_.services.get(service_key_of(slice));
  return service && (kube::wants_pool_address(*service) ||
                     json::get_string(*service, "spec", "clusterIP") == "None");
}

std::optional<SavedView::Header> SavedView::load() {
  if (path_.empty()) return std::nullopt;
  const Bytes text = world_.storage.read_file(path_, file_bytes_max).value_or("");
  const std::vector<std::string_view> lines = split(text, '\n');
  const auto first = json::parse(lines.empty() ? "" : lines.front());
  if (!first) return std::nullopt;
  Header header{
      .dns_port = static_cast<std::uint16_t>(json::get_int(*first, "dnsPort").value_or(0)),
      .may_hold_addresses = json::get_bool(*first, "mayHoldAddresses")};
  if (const json::Value* hosts = json::find(*first, "localHosts")) header.local_hosts = *hosts;
  for (const json::Value& ip : json::items_of(*first, "dnsAddresses"))
    header.dns_addresses.emplace_back(json::as_string(ip));
  for (const json::Value& client : json::items_of(*first, "dnsClients"))
    if (const auto range = kube::parse_cidr(json::as_string(client)))
      header.dns_clients.push_back(*range);
  for (const std::string_view line : lines) {
    for (const auto& [name, store] : by_name(stores_)) {
      if (!line.starts_with(name)) continue;
      auto object = json::parse(line.substr(name.size()));
      if (!object) continue;
      // After a restore, the API has lower ones.
      json::erase(*object, {"metadata", "resourceVersion"});
      store->put(std::move(*object));
    }
  }
  return header;
}

void SavedView::set_header(const Header& header) {
  json::Value value = json::Object();
  json::set(value, {"dnsPort"}, json::Value(header.dns_port));
  json::set(value, {"mayHoldAddresses"}, json::Value(header.may_hold_addresses));
  json::set(value, {"localHosts"}, header.local_hosts);
  for (const std::string& ip : header.dns_addresses)
    json::ensure_array(value, {"dnsAddresses"}).emplace_back(ip);
  for (const kube::Cidr& range : header.dns_clients)
    json::ensure_array(value, {"dnsClients"}).emplace_back(range_text(range));
  const std::string text = json::serialize(value);
  if (std::exchange(header_, text) != text) changed_.notify();
}

Task<void> SavedView::run() {
  Duration delay = save_delay_min;
  while (co_await changed_.wait() && co_await async::sleep_for(world_.clock, delay)) {
    if (path_.empty() || header_.empty()) continue;
    const MonotonicTime began = world_.clock.now();
    const Result<> saved = co_await save();
    if (!saved && saved.error() == ErrorCode::cancelled) co_return;
    log_.set_fault(protocol::faults::pod_network, saved ? "" : saved.error().message,
                   "DNS after a restart without a quorum");
    delay = std::max(save_delay_min, save_delay_factor * (world_.clock.now() - began));
  }
}

Task<Result<>> SavedView::save() {
  Bytes text = header_;
  std::size_t count = 0;
  for (const auto& [name, store] : by_name(stores_)) {
    for (const std::string& key : store->keys()) {
      if (++count % objects_per_turn == 0) CO_TRY(co_await async::sleep_for(world_.clock, {}));
      const kube::ObjectPtr object = store->get(key);
      if (!object || text.size() > file_bytes_max) continue;
      if (store == &stores_.slices && !is_needed(*object)) continue;
      text.append("\n").append(name).append(" ");
      json::serialize_to(text, *object);
    }
  }
  co_return co_await async::run_on(world_.storage_lane, [&]() -> Result<> {
    if (text.size() <= file_bytes_max) {
      TRY(world_.storage.make_directories(path_.substr(0, path_.rfind('/')), 0700));
      return world_.storage.replace_file(path_, text, 0600);
    }
    std::ignore = world_.storage.remove_file(path_);
    return fail(ErrorCode::too_large, "the cluster's Services take more than 8 MiB");
  });
}

}  // namespace tripod::network
