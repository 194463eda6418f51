#pragma once
// What the measurements of `tripod selftest` mean. Pure.

#include "firmware/admin/boards/board.h"
#include "firmware/protocol/selftest_report.h"

namespace tripod::operations {

struct Finding {
  enum class Verdict : std::uint8_t { ok, not_tried, warning, unfit };

  std::string test;
  Verdict verdict = Verdict::ok;
  std::string message;
  std::vector<Remedy> remedies = {};

  static void fields(auto& self, auto visit) {
    visit("test", self.test);
    visit("verdict", self.verdict);
    visit("message", self.message);
  }
};
constexpr std::array<std::string_view, 4> names_of(Finding::Verdict) {
  return {"ok", "not tried", "warning", "UNFIT"};
}

/// Of disk, network, clock and sensors.
std::vector<Finding> judge_measurements(const Board& board, const protocol::SelftestReport& report);

}  // namespace tripod::operations
