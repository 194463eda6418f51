#pragma once
// What a node tells the others about its images, and what they conclude from it. Pure.

#include <optional>
#include <string>
#include <vector>

#include "firmware/kubelet/images/store/name_record.h"
#include "platform/os/file_trees.h"

namespace tripod::kubelet {

inline constexpr std::size_t catalog_names_max = 1024;
inline constexpr std::size_t catalog_bytes_max = 3 * 1024 * 1024;

/// One name in a catalog.
struct Offer {
  NameRecord record;
  std::uint64_t size_bytes = 0;
  bool can_copy = false;  // not for another architecture, or what an older release stored
  bool in_use = false;    // by a pod that would be rescheduled
  std::string node = {};

  /// Other nodes should have it before this one fails.
  bool is_wanted() const { return in_use || record.source == ImageSource::archive; }
  /// As a node stores it that has copied it.
  NameRecord copied_record() const;
};

/// Of too many names, the wanted ones are kept.
std::string encode_catalog(std::vector<Offer> offers);
/// Leaves out entries that are not valid.
Result<std::vector<Offer>> decode_catalog(BytesView text, const std::string& node);

enum class PrefetchAction : std::uint8_t { none, copy, pull };
/// `stored`: this node's record of the same name.
PrefetchAction plan_prefetch(const Offer& offer, const std::optional<NameRecord>& stored);

/// Whether at most `percent` of the disk is used after `bytes` more.
bool fits_on_disk(const os::DiskSpace& disk, std::uint64_t bytes, unsigned percent);

}  // namespace tripod::kubelet
