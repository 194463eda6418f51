#include "firmware/update/resyncs.h"

#include "platform/json/items.h"

namespace tripod::update {

Resyncs find_resyncs(const json::Value& list) {
  constexpr std::int64_t bytes_per_second_min = 1 << 20;
  Resyncs found;
  for (const json::Value& volume : json::items_of(list, "volumes")) {
    const std::string_view state = json::get_string(volume, "state");
    if (state == "Creating" || state == "Deleting" || state == "Lost") continue;
    int holders = 0;
    int current = 0;
    for (const json::Value& copy : json::items_of(volume, "copies")) {
      if (json::get_string(copy, "role") == "previous" || json::get_bool(copy, "removed")) continue;
      ++holders;
      if (json::get_bool(copy, "current")) ++current;
    }
    const bool is_settled = state == "Healthy" || (state == "Damaged" && current == 2);
    if (is_settled) continue;
    const bool is_single = holders < 2 && state != "Recovering";
    (is_single ? found.single : found.claims).emplace_back(json::get_string(volume, "claim"));
    if (is_single) continue;
    found.duration_max +=
        std::chrono::seconds(json::get_int(volume, "sizeBytes").value_or(0) / bytes_per_second_min);
  }
  return found;
}

}  // namespace tripod::update
