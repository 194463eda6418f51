#pragma once
// The data that a restore has replaced, and that a board keeps so that it can be undone. Each has a
// record DATA_DIR/replaced/ID.json. Pure.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "platform/json/fields.h"

namespace tripod::protocol {

inline constexpr std::chrono::days replaced_data_lifetime{7};
inline constexpr const char* replaced_data_folder = "/replaced";
/// A download is beside the folder of its claim.
inline constexpr std::string_view download_suffix = ".restoring";
inline constexpr std::size_t replaced_record_bytes_max = 16 << 10;

struct ReplacedData {
  std::string id = {};
  std::string claim = {};
  std::string volume = {};
  std::string path = {};  // of a folder, or of the copy of a replicated volume
  std::uint64_t bytes = 0;
  std::uint64_t disk_bytes = 0;  // the size of their disk, by which disks are told apart
  std::string time = {};         // at which they were replaced, in RFC 3339
  std::string expires = {};
  /// They are the files of a backup that have yet to be swapped in, and nothing lists them.
  bool is_download = false;

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("claim", self.claim);
    visit("volume", self.volume);
    visit("path", self.path);
    visit("bytes", self.bytes);
    visit("diskBytes", self.disk_bytes);
    visit("time", self.time);
    visit("expires", self.expires);
    visit("download", self.is_download, json::Empty::omitted);
  }
};

/// The oldest ones on that disk that free `lacking_bytes` together. None if all would not.
inline std::vector<ReplacedData> choose_to_give_way(std::vector<ReplacedData> all,
                                                    std::uint64_t disk_bytes,
                                                    std::int64_t lacking_bytes) {
  std::ranges::stable_sort(all, {}, &ReplacedData::time);
  std::vector<ReplacedData> chosen;
  for (ReplacedData& each : all) {
    if (lacking_bytes <= 0 || each.disk_bytes != disk_bytes) continue;
    lacking_bytes -= static_cast<std::int64_t>(each.bytes);
    chosen.push_back(std::move(each));
  }
  if (lacking_bytes > 0) chosen.clear();
  return chosen;
}

}  // namespace tripod::protocol
