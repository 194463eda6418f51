#include "firmware/etcd/server/upkeep/state_pages.h"

#include "platform/async/sync.h"

namespace tripod::etcd {
namespace {

constexpr std::size_t pages_at_once = 32;

}  // namespace

Task<Result<std::size_t>> StatePages::check(Pace pace) {
  const os::OpenUncached& open = ground_.options.healing.hooks->open_uncached;
  const std::string path = ground_.state_path();
  std::size_t rewritten = 0;
  for (std::size_t page = 0; open; page += pages_at_once) {
    CO_TRY(co_await async::sleep_for(ground_.world.clock, pace.pause));
    if (ground_.stopping) co_return fail(ErrorCode::cancelled, "the member is stopping");
    // A snapshot pauses the housekeeper, and waits for the lane, before it replaces the file.
    if (housekeeper_.is_paused()) co_return fail(ErrorCode::unavailable, "a snapshot has arrived");
    if (opened_.expired()) file_ = CO_TRY(open(path));
    opened_ = ground_.store->db().scratch();
    const auto done = co_await async::run_on(
        ground_.world.storage_lane, [&, scratch = ground_.store->db().scratch().get()] {
          return scratch->scrub(*file_, page, pages_at_once, pace.rewrites);
        });
    if (!done) co_return wrap(path + " is damaged", done.error());
    rewritten += done->pages_rewritten;
    if (done->is_end) break;
  }
  co_return rewritten;
}

}  // namespace tripod::etcd
