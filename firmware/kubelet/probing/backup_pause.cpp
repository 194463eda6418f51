#include "firmware/kubelet/probing/backup_pause.h"

#include "firmware/kubelet/commons.h"
#include "platform/async/sync.h"

namespace tripod::kubelet {
namespace {

constexpr Duration thaw_poll_period = std::chrono::milliseconds(50);
constexpr std::size_t pause_record_bytes_max = 1 << 20;

bool pause_record_names(const Commons& commons, std::string_view record, std::string_view id) {
  const auto piece = commons.ground.read_piece(commons.options.run_folder + std::string(record), 0,
                                               pause_record_bytes_max);
  return piece && piece->bytes.contains(id);
}

std::uint64_t mark_of_last_pause(const Commons& commons) {
  return commons.ground.stamp_of(commons.options.run_folder + std::string(thawed_record));
}

}  // namespace

Task<Result<std::uint64_t>> wait_until_thawed(const Commons* commons, std::string id) {
  while (pause_record_names(*commons, frozen_record, id))
    CO_TRY(co_await async::sleep_for(commons->world.clock, thaw_poll_period));
  co_return mark_of_last_pause(*commons);
}

bool was_frozen_since(const Commons& commons, std::string_view id, std::uint64_t mark) {
  return pause_record_names(commons, frozen_record, id) ||
         (mark_of_last_pause(commons) != mark && pause_record_names(commons, thawed_record, id));
}

void forbid_freezing(const Commons& commons, std::string_view id) {
  std::ignore = commons.ground.write_file(
      commons.container_folder(id) + std::string(stopping_marker), "", 0600, {});
}

}  // namespace tripod::kubelet
