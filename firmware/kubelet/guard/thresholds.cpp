#include "firmware/kubelet/guard/thresholds.h"

#include <algorithm>
#include <format>
#include <ranges>
#include <set>

#include "firmware/kube/values/quantity.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

/// As it is written, and what it is measured by.
constexpr std::pair<std::string_view, std::string_view> eviction_signals[] = {
    {"memory.available", "memory.available"},    {"nodefs.available", "nodefs.available"},
    {"nodefs.inodesFree", "nodefs.inodesFree"},  {"imagefs.available", "nodefs.available"},
    {"imagefs.inodesFree", "nodefs.inodesFree"}, {"pid.available", "pid.available"}};

Result<Threshold> parse_threshold(std::string_view text) {
  const bool is_percent = text.ends_with('%');
  if (is_percent) text.remove_suffix(1);
  const auto amount = kube::Quantity::parse(text);
  if (!amount || amount->is_negative() ||
      (is_percent && text.find_first_not_of("0123456789.") != std::string_view::npos))
    return fail(ErrorCode::invalid, "expected an amount or a percentage, for example 2Gi or 5%");
  if (is_percent) {
    if (amount->milli_value() >= 100'000)
      return fail(ErrorCode::invalid, "expected less than 100%");
    return Threshold{.percent = static_cast<double>(amount->milli_value()) / 1000};
  }
  if (text.ends_with('m')) return fail(ErrorCode::invalid, "m is a thousandth; did you mean Mi?");
  return Threshold{.amount = static_cast<std::uint64_t>(amount->value())};
}

}  // namespace

std::uint64_t Threshold::of(std::uint64_t capacity) const {
  return amount + static_cast<std::uint64_t>(static_cast<double>(capacity) * percent / 100);
}

Result<Thresholds> parse_thresholds(const std::vector<std::string>& entries) {
  Thresholds thresholds;
  std::set<std::string_view> seen;
  for (const std::string& entry : entries) {
    const std::string quoted = std::format("\"{}\"", entry);
    const std::vector<std::string_view> parts = split(entry, '<');
    const std::string_view name = parts.size() == 2 ? trim(parts[0]) : "";
    const auto* signal =
        std::ranges::find(eviction_signals, name, [](const auto& each) { return each.first; });
    if (signal == std::end(eviction_signals)) {
      return fail(ErrorCode::invalid,
                  std::format("{}: expected SIGNAL<AMOUNT, where SIGNAL is one of {}", quoted,
                              join(eviction_signals | std::views::keys, ", ")));
    }
    if (!seen.insert(name).second)
      return fail(ErrorCode::invalid, std::format("{} is given twice", name));
    const Result<Threshold> threshold = parse_threshold(trim(parts[1]));
    if (!threshold) return wrap(quoted, threshold.error());
    thresholds.emplace(signal->second, *threshold);
  }
  return thresholds;
}

std::optional<std::uint64_t> given_disk_threshold(const Thresholds& thresholds,
                                                  std::uint64_t disk_bytes) {
  std::optional<std::uint64_t> bytes;
  for (const auto& [signal, threshold] : thresholds) {
    if (signal == "nodefs.available") bytes = std::max(bytes.value_or(0), threshold.of(disk_bytes));
  }
  return bytes;
}

}  // namespace tripod::kubelet
