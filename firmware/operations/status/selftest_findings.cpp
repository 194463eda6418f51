#include "firmware/operations/status/selftest_findings.h"

#include "firmware/health/thresholds.h"

namespace tripod::operations {
namespace {

using protocol::SelftestReport;
using Verdict = Finding::Verdict;

/// Each write to the cluster waits for one sync.
constexpr double slow_sync_ms = 25;
constexpr double unfit_sync_ms = 80;
/// etcd's default election timeout.
constexpr double unfit_single_sync_ms = 1000;
constexpr std::int64_t packets_per_error_min = 1000;
constexpr double warm_celsius = 75;

Finding judge_syncs(const SelftestReport& report) {
  if (report.sync_ms.empty())
    return {"disk", Verdict::unfit, "it cannot be written: " + report.disk_error};
  const double median = report.sync_ms[report.sync_ms.size() / 2];
  const double slowest = report.sync_ms.back();
  const std::string figures =
      std::format("a synced write takes {:.1f} ms, and the slowest of {} took {:.0f} ms", median,
                  report.sync_ms.size(), slowest);
  if (median > unfit_sync_ms || slowest > unfit_single_sync_ms)
    return {
        "disk", Verdict::unfit,
        figures +
            ". That is too slow for etcd, which may lose its leader; use a faster card or an SSD"};
  if (median > slow_sync_ms)
    return {"disk", Verdict::warning, figures + ". The cluster works, but databases will be slow"};
  return {"disk", Verdict::ok, figures};
}

Finding judge_flushes(const Board& board, const SelftestReport& report) {
  if (!board.status.disk.unflushed_usb_device.empty())
    return {"flushes",
            Verdict::warning,
            "the USB disk reports no write cache, and gets no flushes. If it has one, a power cut "
            "can lose "
            "synced writes",
            {remedy::show_status()}};
  if (report.write_cache.empty() || report.sync_ms.empty())
    return {"flushes", Verdict::not_tried, "the data directory is on no disk that reports them"};
  if (report.write_cache != "write back")
    return {"flushes", Verdict::ok, "the disk reports no write cache"};
  if (report.flushes == 0)
    return {"flushes", Verdict::unfit,
            "the disk has a write cache, but syncs do not flush it; a power cut can lose synced "
            "writes"};
  return {"flushes", Verdict::ok,
          std::format(
              "the disk got {} flushes for {} syncs; only a power cut shows whether it obeys them",
              report.flushes, report.sync_ms.size())};
}

Finding judge_link(const protocol::LinkReport& link) {
  const std::string figures =
      std::format("{} has {}, and {} errors in {} packets", link.name,
                  link.megabits > 0 ? std::format("{} Mbit/s", link.megabits) : "a link",
                  link.errors, link.packets);
  if (link.is_half_duplex || (link.megabits > 0 && link.megabits < 100) ||
      link.errors * packets_per_error_min > link.packets)
    return {
        "network", Verdict::unfit,
        figures + (link.is_half_duplex ? ", at half duplex" : "") + "; try another cable or port"};
  return {"network", Verdict::ok, figures};
}

Finding judge_peers(const Board& board) {
  if (board.status.stalls.count > 0)
    return {"network", Verdict::warning,
            std::format("its transmitter has stalled {} times, last at {}",
                        board.status.stalls.count, board.status.stalls.last_time)};
  if (!protocol::votes(board.role)) {
    if (board.is_ready()) return {"network", Verdict::ok, "it reaches the cluster"};
    return {"network", Verdict::warning, "its server is not ready", {remedy::show_status()}};
  }
  if (board.has_leader()) return {"network", Verdict::ok, "its etcd member has a leader"};
  return {"network", Verdict::warning, "its etcd member has no leader", {remedy::show_status()}};
}

Finding judge_clock(const Board& board, const SelftestReport& report) {
  const std::string figures =
      std::format("it differs from the tester's by {} s{}", board.clock_offset_s,
                  report.clock.empty() ? "" : "; " + report.clock);
  if (std::chrono::abs(std::chrono::seconds(board.clock_offset_s)) > health::clock_offset_max)
    return {"clock", Verdict::unfit,
            figures + ". Give the board a time server, or check that clock"};
  return {"clock", Verdict::ok, figures};
}

Finding judge_sensors(const protocol::Status& status) {
  if (!status.hardware_problem.empty())
    return {"sensors", Verdict::unfit,
            status.hardware_problem + "; check cooling and power supply"};
  if (!status.celsius)
    return {"sensors", Verdict::not_tried, "the board has no temperature sensor"};
  if (*status.celsius > warm_celsius)
    return {"sensors", Verdict::warning,
            std::format("it has {:.0f} C, and will slow down under load; add cooling",
                        *status.celsius)};
  return {"sensors", Verdict::ok, std::format("it has {:.0f} C", *status.celsius)};
}

}  // namespace

std::vector<Finding> judge_measurements(const Board& board, const SelftestReport& report) {
  std::vector<Finding> findings{judge_syncs(report), judge_flushes(board, report)};
  for (const protocol::LinkReport& link : report.links) findings.push_back(judge_link(link));
  findings.insert(findings.end(),
                  {judge_peers(board), judge_clock(board, report), judge_sensors(board.status)});
  return findings;
}

}  // namespace tripod::operations
