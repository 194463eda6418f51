#include "firmware/kubelet/devices/dra_health.h"

#include <format>

#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/plugins/rpc.h"

namespace tripod::kubelet {
namespace {

constexpr std::int64_t health_timeout_default_s = 30;
constexpr Duration health_reopen_delay = std::chrono::seconds(5);
constexpr std::size_t health_message_bytes_max = 1024;
constexpr std::size_t health_devices_max = 4096;  // of one driver

std::string shorten_health_message(std::string message) {
  if (message.size() <= health_message_bytes_max) return message;
  std::size_t end = health_message_bytes_max - 3;
  while (end > 0 && !begins_character(message[end])) --end;
  return message.substr(0, end) + "...";
}

}  // namespace

void DraHealth::watch(Scope& scope, const std::string& driver, const std::string& endpoint) {
  MonotonicTime& reopen_at = drivers_[driver].reopen_at;
  if (commons_.world.clock.now() < reopen_at) return;
  reopen_at = MonotonicTime::max();
  scope.spawn(read_stream(driver, endpoint));
}

Task<void> DraHealth::read_stream(std::string driver, std::string endpoint) {
  Driver& own = drivers_.at(driver);
  const OnPluginMessage handler = [&](BytesView bytes) { return on_message(own, bytes); };
  const Result<> ended = co_await stream_from_plugin(
      &commons_, std::move(endpoint), std::format("/{}/NodeWatchResources", service), handler);
  own.reopen_at = commons_.world.clock.now() + health_reopen_delay;
  if (own.devices.empty() || (co_await async::current_scope()).cancelled()) co_return;
  commons_.log.warn("a DRA driver no longer reports health", LogField("driver", driver),
                    LogField("why", ended ? std::string("it ended") : ended.error().message));
  own.devices.clear();
  on_change_();
}

Result<> DraHealth::on_message(Driver& driver, BytesView bytes) {
  const PluginMessage response = TRY(PluginMessage::parse(bytes));
  bool is_changed = false;
  for (const PluginMessage& device : TRY(response.messages(1))) {
    const PluginMessage id = TRY(PluginMessage::parse(device.field(1).bytes));
    const std::string key = std::format("{}/{}", id.text(1), id.text(2));
    if (driver.devices.size() >= health_devices_max && !driver.devices.contains(key)) continue;
    Report report{.message = shorten_health_message(device.text(5))};
    if (device.field(2).value == 1) report.health = "Healthy";
    if (device.field(2).value == 2) report.health = "Unhealthy";
    auto seconds = static_cast<std::int64_t>(device.field(4).value);
    seconds = seconds > 0 ? std::min<std::int64_t>(seconds, INT32_MAX) : health_timeout_default_s;
    Entry& entry = driver.devices[key];
    is_changed = is_changed || entry.report != report;
    entry = {std::move(report), commons_.world.clock.now() + std::chrono::seconds(seconds)};
  }
  if (is_changed) on_change_();
  return {};
}

void DraHealth::expire() {
  const MonotonicTime now = commons_.world.clock.now();
  std::size_t expired = 0;
  for (auto& [name, driver] : drivers_) {
    expired += std::erase_if(driver.devices,
                             [now](const auto& entry) { return entry.second.expires_at <= now; });
  }
  if (expired > 0) on_change_();
}

DraHealth::Report DraHealth::of(std::string_view driver, std::string_view pool,
                                std::string_view device) const {
  const auto known = drivers_.find(driver);
  if (known == drivers_.end()) return {};
  const auto entry = known->second.devices.find(std::format("{}/{}", pool, device));
  return entry == known->second.devices.end() ? Report() : entry->second.report;
}

}  // namespace tripod::kubelet
