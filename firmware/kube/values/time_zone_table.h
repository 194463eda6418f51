#pragma once
// The zones of the IANA database. The build generates the table from the sysroot's tzdata, with
// tools/lib/time_zone_table.py.

#include <cstdint>
#include <span>
#include <string_view>

namespace tripod::kube {

struct ZoneRow {
  std::string_view name;
  std::string_view rule;  // in POSIX form; holds from the last transition on
  std::int32_t initial_offset_seconds = 0;
  std::uint32_t first_transition = 0;  // an index into the two lists of ZoneTable
  std::uint32_t transition_count = 0;
};

struct ZoneTable {
  std::span<const ZoneRow> rows;                     // sorted by name
  std::span<const std::int64_t> transition_times;    // seconds since 1970, ascending in each zone
  std::span<const std::int32_t> transition_offsets;  // seconds ahead of UTC from that time on
};

extern const ZoneTable zone_table;

}  // namespace tripod::kube
