#include "firmware/management/releases/channel_poller.h"

#include "firmware/management/commit.h"
#include "firmware/management/profile.h"
#include "firmware/management/releases/channel.h"
#include "firmware/management/version.h"
#include "firmware/node/config/update_channel.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/hash/sha256.h"

namespace tripod::management {
namespace {

constexpr std::string_view channel_record_name = "channel.json";
constexpr Duration channel_retry_delay_min = std::chrono::seconds(10);
/// Also how often the settings are read without a reload.
constexpr Duration channel_retry_delay_max = std::chrono::hours(1);

struct ChannelSettings {
  std::optional<node::Config> config;
  Bytes digest;
  protocol::ChannelRecord record;
};

/// Sequence numbers count for one channel and key, so a new key also ends those of a stolen one.
/// Blocks.
ChannelSettings read_channel_settings(os::Storage& storage, const Layout& layout) {
  const Bytes text = storage.read_file(layout.settings_file, ini::file_bytes_max).value_or("");
  auto config = node::load_config(text, layout.settings_file, {});
  if (!config) return {};
  const node::UpdateSection& update = config->update;
  const std::string key_file(update.key_file.empty() ? node::shipped_release_key_file
                                                     : update.key_file);
  protocol::ChannelRecord record{.channel = node::parse_channel_url(update.channel).value_or(""),
                                 .key = read_release_key(storage, key_file).value_or("")};
  protocol::ChannelRecord stored;
  json::read_fields(read_record(storage, layout.state(channel_record_name)), stored);
  if (stored.channel == record.channel && stored.key == record.key) record = stored;
  if (record.channel.empty() && !stored.channel.empty())
    std::ignore = storage.remove_file(layout.state(channel_record_name));
  const Bytes authorities =
      storage.read_file(config->outgoing_ca_file, profile_file_bytes_max).value_or("");
  return {std::move(*config), sha256(text + record.key + authorities), record};
}

std::string_view failure_kind_of(const Error& error) {
  if (error == ErrorCode::denied) return protocol::ReleaseReport::wrong_signature;
  return error == ErrorCode::conflict ? protocol::ReleaseReport::stale_index : "";
}

protocol::ReleaseFolder required_release(const protocol::ChannelRecord& record) {
  const std::string minor = boards::required_minor_version(version, record.version);
  const auto found = std::ranges::find_if(record.earlier, [&](const protocol::ReleaseFolder& each) {
    return each.version.starts_with(minor + ".");
  });
  return found == record.earlier.end() ? protocol::ReleaseFolder{.version = minor} : *found;
}

}  // namespace

Task<void> ChannelPoller::run() {
  const async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    has_reloaded_ = false;
    co_await poll();
    const Duration pause =
        std::clamp<Duration>(due_ - world_.clock.now(), Duration::zero(), channel_retry_delay_max);
    if (!has_reloaded_)
      std::ignore = co_await async::with_timeout(world_.clock, pause, wake_.wait());
  }
}

Task<void> ChannelPoller::poll() {
  const ChannelSettings settings = co_await async::run_on(
      world_.storage_lane, [this] { return read_channel_settings(world_.storage, layout_); });
  if (std::exchange(settings_digest_, settings.digest) != settings.digest) {
    report_ = {.offered = settings.record};
    due_ = world_.clock.now();
    retry_delay_ = {};
  }
  if (!settings.config || report_.offered.channel.empty())
    due_ = world_.clock.now() + channel_retry_delay_max;
  if (!settings.config || world_.clock.now() < due_) co_return;
  const Result<> checked = co_await check(&*settings.config);
  report_.checked = to_rfc3339(world_.clock.wall_now());
  report_.failure = checked ? "" : to_utf8(checked.error().message);
  const Duration interval = settings.config->update.check_interval;
  retry_delay_ =
      checked ? Duration::zero()
              : std::clamp(2 * retry_delay_, channel_retry_delay_min, channel_retry_delay_max);
  due_ = world_.clock.now() + (checked ? interval : std::min(interval, retry_delay_));
}

Task<Result<>> ChannelPoller::check(const node::Config* config) {
  protocol::ChannelRecord& record = report_.offered;
  if (record.key.empty()) co_return fail(ErrorCode::not_found, "the board has no release key");
  const Channel channel{record.channel, config->outgoing, {record.key}, record.sequence};
  auto fetched = co_await fetch_release_index(world_, &channel);
  report_.failure_kind = fetched ? "" : failure_kind_of(fetched.error());
  const boards::ReleaseIndex index = CO_TRY(std::move(fetched));
  CHECK(index.sequence >= record.sequence);
  record.sequence = index.sequence;
  record.version = index.version;
  record.build = index.build;
  record.earlier.clear();
  for (const boards::IndexedRelease& each : index.earlier)
    record.earlier.push_back({each.version, to_utf8(each.url)});
  const std::string text = json::serialize(json::write_fields(record));
  co_return co_await async::run_on(world_.storage_lane, [&] {
    return write_private(world_.storage, layout_.state(channel_record_name), text);
  });
}

protocol::ReleaseReport ChannelPoller::report(WallTime built) const {
  const std::int64_t build =
      std::chrono::floor<std::chrono::seconds>(built.time_since_epoch()).count();
  protocol::ReleaseReport report = report_;
  report.built = to_rfc3339(build != 0 ? built : WallTime(std::chrono::seconds(source_time_s())));
  report.is_newer_offered = std::is_gt(
      boards::compare_releases(report.offered.version, report.offered.build, version, build));
  report.required = required_release(report.offered);
  return report;
}

}  // namespace tripod::management
