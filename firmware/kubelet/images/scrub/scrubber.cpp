#include "firmware/kubelet/images/scrub/scrubber.h"

#include <algorithm>

#include "firmware/kubelet/images/scrub/layer_check.h"
#include "platform/async/child_scope.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::kubelet {
namespace {

constexpr std::int64_t scrub_parts_max = 64;
constexpr Duration scrub_step_pause = std::chrono::milliseconds(32);  // at most 4 MiB/s
constexpr Duration early_check_pause_min = std::chrono::minutes(1);
constexpr Duration early_check_pause_max = std::chrono::days(1);
constexpr Duration repair_pause_min = std::chrono::seconds(10);
constexpr Duration repair_pause_max = std::chrono::hours(1);
/// After a new copy was damaged, too: more writes would only wear the card.
constexpr Duration rewrite_pause = std::chrono::days(1);
/// Then an unused image is removed: its registry may have dropped it, or needs a pod's secret.
constexpr Duration repair_timeout = std::chrono::days(7);

}  // namespace

Scrubber::Scrubber(os::World world, Images& images, ScrubOptions options)
    : world_(world),
      images_(images),
      store_(images.store()),
      options_(std::move(options)),
      log_(world.log, "images") {
  images_.set_heals(options_.heal);
}

Task<void> Scrubber::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(heal());
  scope.spawn(check_suspects());
  scope.spawn(scrub());
  co_await scope.join();
}

Task<void> Scrubber::scrub() {
  const auto marked = co_await on_lane([this] { return store_.damaged(); });
  if (!marked) log_.warn("damaged images are not known", LogField("why", marked.error().message));
  for (const StoreItem& item : marked.value_or(std::set<StoreItem>()))
    co_await check(item, Pace::fast);
  if (options_.interval <= Duration()) co_return;
  const std::int64_t parts =
      std::clamp<std::int64_t>(options_.interval / std::chrono::seconds(1), 1, scrub_parts_max);
  const Duration period = std::max<Duration>(options_.interval / parts, std::chrono::seconds(1));
  const auto part_of = [parts](std::uint64_t number) {
    return number % static_cast<std::uint64_t>(parts);
  };
  MonotonicTime due = world_.clock.now() + period;
  for (std::uint64_t part = part_of(world_.entropy.next());
       co_await async::sleep_until(world_.clock, due); part = part_of(part + 1)) {
    const auto items = co_await on_lane([this] { return store_.items(); });
    if (!items) log_.warn("images are not checked", LogField("why", items.error().message));
    for (const StoreItem& item : items.value_or(std::set<StoreItem>()))
      if (part_of(fnv1a(item.digest)) == part) co_await check(item, Pace::slow);
    due = std::max(due + period, world_.clock.now());
  }
}

Task<void> Scrubber::check_suspects() {
  while (true) {
    const auto suspect = co_await images_.next_suspect();
    if (!suspect) co_return;
    const auto items = co_await on_lane([&] {
      auto found = store_.items_of(*suspect);
      if (found.empty() && is_digest(*suspect)) found.insert({StoreItem::Kind::layer, *suspect});
      return found;
    });
    const MonotonicTime now = world_.clock.now();
    std::erase_if(early_checks_,
                  [&](const auto& each) { return each.second.at + early_check_pause_max < now; });
    for (const StoreItem& item : items) {
      Retry& retry = early_checks_[item];
      if (now < retry.at) continue;
      co_await check(item, Pace::fast);
      retry.pause = std::clamp(retry.pause * 4, early_check_pause_min, early_check_pause_max);
      retry.at = world_.clock.now() + retry.pause;
    }
  }
}

/// Fails with `corrupt` for damage. An item that has been removed meanwhile passes.
Task<Result<>> Scrubber::verify(StoreItem item, Pace pace) {
  const Duration pause = pace == Pace::slow ? scrub_step_pause : Duration();
  std::unique_ptr<LayerCheck> layer;
  Result<bool> ended = false;
  while (ended && !*ended) {
    CO_TRY(co_await async::sleep_for(world_.clock, pause));
    ended = co_await on_lane([&]() -> Result<bool> {
      if (!layer) layer = TRY(store_.check(item));
      return layer ? layer->step() : true;
    });
  }
  co_return co_await on_lane([&]() -> Result<> {
    layer.reset();  // closing it may block
    if (!ended && ended.error() == ErrorCode::exhausted) return std::unexpected(ended.error());
    if (ended || !TRY(store_.items()).contains(item)) return {};
    return fail(ErrorCode::corrupt, ended.error().message);
  });
}

Task<void> Scrubber::check(StoreItem item, Pace pace) {
  if (damage_.contains(item)) co_return;
  auto verified = co_await verify(item, pace);
  // The item may have been replaced while it was read slowly.
  if (!verified && pace == Pace::slow) verified = co_await verify(item, Pace::fast);
  if ((!verified && verified.error() != ErrorCode::corrupt) || damage_.contains(item)) co_return;
  const std::string image = co_await on_lane([&] {
    store_.set_damaged(item, !verified);
    std::vector<NameRecord> names;  // only for the report
    if (!verified) names = store_.names_with(item).value_or(std::vector<NameRecord>());
    std::ranges::stable_partition(names,
                                  [](const NameRecord& each) { return !each.name.contains('@'); });
    return names.empty() ? std::string() : names.front().name;
  });
  if (verified || damage_.contains(item)) co_return;
  const ImageDamage report{
      .item = item.label(), .image = image, .reason = to_utf8(verified.error().message)};
  damage_.emplace(item, Damage{report, world_.clock.now()});
  log_.error("image damaged", LogField("image", image), LogField("item", report.item),
             LogField("why", report.reason));
  if (options_.on_damage) options_.on_damage(report);
  found_.notify();
}

Task<void> Scrubber::heal() {
  const async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    const auto marked = co_await on_lane([this] { return store_.damaged(); });
    // A pull or an import removes the mark of what it has replaced.
    std::vector<StoreItem> due;
    for (const auto& [item, damage] : damage_)
      if (damage.retry.at <= world_.clock.now() || (marked && !marked->contains(item)))
        due.push_back(item);
    for (const StoreItem& item : due)
      if (!scope.cancelled()) co_await try_to_heal(item);
    std::ignore = co_await on_lane([this] { return store_.remove_replaced(); });
    std::ignore = co_await async::with_timeout(
        world_.clock, damage_.empty() ? repair_pause_max : repair_pause_min, found_.wait());
  }
}

Task<Result<>> Scrubber::repair(StoreItem item) {
  const auto is_settled = [&] {
    const auto lacks_item = [&](const auto& listed) { return listed && !listed->contains(item); };
    return lacks_item(store_.damaged()) || lacks_item(store_.items());
  };
  if (co_await on_lane(is_settled)) co_return Result<>();
  if (!options_.heal) co_return fail(ErrorCode::denied, "healing is turned off");
  auto repaired = co_await on_lane([&] { return store_.repair_locally(item); });
  if (repaired) co_return repaired;
  const auto names = CO_TRY(co_await on_lane([&] { return store_.names_with(item); }));
  std::set<std::string> ids;
  for (const NameRecord& name : names) ids.insert(name.id);
  for (const std::string& id : ids) {
    repaired = co_await images_.repair(id, {});
    if (co_await on_lane(is_settled)) co_return Result<>();
  }
  // No pod can ask for an image without a name.
  if (names.empty() || world_.clock.now() > damage_.at(item).found_at + repair_timeout) {
    CO_TRY(co_await on_lane([&] { return store_.remove_images_with(item); }));
    if (co_await on_lane(is_settled)) co_return Result<>();
  }
  co_return repaired;
}

Task<void> Scrubber::try_to_heal(StoreItem item) {
  Damage& damage = damage_.at(item);
  CHECK(damage.report.state == ImageDamage::State::found);
  damage.retry.pause = std::clamp(damage.retry.pause * 2, repair_pause_min, repair_pause_max);
  auto healed = co_await repair(item);
  if (healed) {
    healed = co_await verify(item, Pace::fast);
    if (!healed && healed.error() != ErrorCode::corrupt) co_return;
    damage.retry.pause = rewrite_pause;
    co_await on_lane([&] {
      store_.set_damaged(item, !healed);
      return true;
    });
  }
  ImageDamage report = damage.report;
  if (!healed) {
    damage.retry.at = world_.clock.now() + damage.retry.pause;
    log_.warn("image not healed", LogField("image", report.image), LogField("item", report.item),
              LogField("why", healed.error().message));
    co_return;
  }
  damage_.erase(item);
  report.state = ImageDamage::State::healed;
  log_.info("image healed", LogField("image", report.image), LogField("item", report.item));
  if (options_.on_damage) options_.on_damage(report);
}

}  // namespace tripod::kubelet
