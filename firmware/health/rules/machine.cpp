// A board's disk, hardware, clock and card.

#include "firmware/health/rules/rules.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

constexpr std::uint64_t disk_full_bytes = 64 << 20;
constexpr std::uint64_t default_eviction_percent = 10;
/// Images are collected at 15 %, so a healthy disk comes close to that.
constexpr std::uint64_t warning_margin_percent = 3;

void check_disk(const BoardFacts& board, Problems& found) {
  const protocol::DiskStatus& disk = board.status.disk;
  const std::uint64_t one_percent = disk.total_bytes / 100;
  const std::uint64_t wanted =
      disk.eviction_bytes.value_or(default_eviction_percent * one_percent) +
      warning_margin_percent * one_percent;
  if (disk.total_bytes > 0 && disk.free_bytes < std::max(wanted, disk_free_bytes_min)) {
    const std::string share =
        disk.free_bytes < wanted ? std::format(" of {} MiB", disk.total_bytes >> 20) : "";
    found.push_back({CheckId::disk_nearly_full,
                     {board.name},
                     std::format("the disk has {} MiB left{}", disk.free_bytes >> 20, share),
                     {remedy::show_disk(board.name)},
                     error_if(disk.free_bytes < disk_full_bytes)});
  }
  for (const std::string& path : disk.orphaned_copies) {
    found.push_back(
        with_cause({CheckId::data_without_claim,
                    {board.name},
                    "a copy of a volume belongs to no claim, and backups leave it out",
                    {remedy::remove_from_disk(board.name, path).after("if you do not need it")}},
                   path));
  }
  if (disk.unflushed_usb_device.empty()) return;
  const std::string quirk = "usb-storage.quirks=" + disk.unflushed_usb_device;
  found.push_back(
      {CheckId::disk_not_flushed,
       {board.name},
       "its USB disk reports no write cache and gets no flushes; if it has one, a power cut can "
       "lose synced writes",
       {board.is_card()
            ? remedy::choose_setting("board.kernel-arguments", quirk + ":uy",
                                     "turn flushes on for this disk", board.name)
                  .after("keep any other kernel arguments, and add this one")
            : remedy::advice("add " + quirk +
                             ":y to the kernel's command line, or use another USB adapter")}});
}

void check_clock(const ClusterFacts& facts, const BoardFacts& board, Problems& found) {
  std::vector<std::pair<std::int64_t, std::string>> offsets;
  for (const BoardFacts& each : facts.boards) {
    if (each.answers()) offsets.emplace_back(each.clock_offset_s, each.name);
  }
  std::ranges::sort(offsets);
  const auto& [median, median_board] = offsets.at(offsets.size() / 2);
  const std::int64_t offset = board.clock_offset_s - (facts.kubeconfig ? 0 : median);
  if (std::abs(offset) <= clock_offset_max.count()) return;
  found.push_back(
      {CheckId::clock_off,
       {board.name},
       std::format("its clock differs from {} by {} s",
                   facts.kubeconfig ? "yours" : "that of " + median_board, offset),
       {board.is_card()
            ? remedy::choose_setting("board.ntp-servers", "SERVER", "choose a time server")
            : remedy::external("timedatectl set-ntp true",
                               "turn on time synchronization in the machine's own system")}});
}

/// A record of damage says BOARD, because the damage may have hit the board's name.
std::string with_board_name(std::string text, std::string_view name) {
  constexpr std::string_view placeholder = "BOARD";
  for (std::size_t at = text.find(placeholder); at != std::string::npos;
       at = text.find(placeholder, at + name.size()))
    text.replace(at, placeholder.size(), name);
  return text;
}

Problem open_damage(const ClusterFacts& facts, const BoardFacts& board) {
  std::vector<std::string> parts;
  std::vector<Remedy> remedies;
  for (const protocol::DamageIncident& each : board.status.damage.incidents) {
    if (!each.is_open()) continue;
    parts.push_back(std::format("damage in {}{}{}", each.subject, each.detail.empty() ? "" : ": ",
                                each.detail));
    const std::string advice = with_board_name(each.remedy, board.name);
    if (!advice.empty() && !std::ranges::contains(remedies, advice, &Remedy::external_command))
      remedies.push_back(remedy::external(advice,
                                          "if the board does not heal it, it needs a new copy from "
                                          "the other boards or from a backup"));
  }
  if (remedies.empty()) {
    remedies.push_back(
        remedy::replace_board(board.name).after("wait for the board to heal it; if it does not"));
  } else if (facts.has_quorum && facts.voters.size() > 1) {
    remedies.push_back(remedy::replace_board(board.name));
  }
  if (!facts.has_quorum && protocol::votes(board.role) && !board.status.etcd)
    remedies.push_back(remedy::recover().after("if etcd's log is damaged on too many boards"));
  const bool has_ended_server =
      !board.is_ready() && board.status.last_exit != protocol::ExitReason::none;
  return with_cause({has_ended_server ? CheckId::data_damaged : CheckId::damage_open,
                     {board.name},
                     "its card or disk has damaged data",
                     std::move(remedies)},
                    join(parts, "; "));
}

void check_damage(const ClusterFacts& facts, const BoardFacts& board, WallTime now,
                  Problems& found) {
  const protocol::DamageReport& damage = board.status.damage;
  if (damage.has_open_incident()) found.push_back(open_damage(facts, board));
  if (const protocol::DamageIncident* healed = damage.last_healed()) {
    const WallTime time = parse_rfc3339(healed->healed_time).value_or(WallTime());
    if (now - time < healed_damage_shown_for) {
      found.push_back(with_cause(
          {CheckId::damage_healed,
           {board.name},
           "the board has restored data that its card or disk had damaged",
           {remedy::advice("nothing to do now; keep a spare card and a recent backup")}},
          std::format("damage in {} was healed at {}", healed->subject, to_rfc3339(time))));
    }
  }
  const std::int64_t occasions = damage.occasions_since(now - damage_window);
  if (occasions < repeated_occasions_min) return;
  found.push_back({CheckId::damage_repeated,
                   {board.name},
                   std::format("its disk has damaged data {} times in {} days", occasions,
                               damage_window.count()),
                   {remedy::replace_board(board.name).after("replace this card, then")}});
}

}  // namespace

void check_machine(const ClusterFacts& facts, const BoardFacts& board, WallTime now,
                   Problems& found) {
  const std::string& name = board.name;
  const protocol::Status& status = board.status;
  check_disk(board, found);
  check_clock(facts, board, found);
  check_damage(facts, board, now, found);
  if (!status.hardware_problem.empty())
    found.push_back({CheckId::hardware_problem,
                     {name},
                     status.hardware_problem,
                     {remedy::advice("check cooling and power supply")}});
  if (!status.update_rollback.empty())
    found.push_back({CheckId::update_undone,
                     {name},
                     "it went back from " + status.update_rollback,
                     {remedy::update()}});
  if (const auto time = parse_rfc3339(status.stalls.last_time);
      time && now - *time < stall_shown_for)
    found.push_back({CheckId::transmitter_stalled,
                     {name},
                     "its Ethernet transmitter stalled at " + to_rfc3339(*time),
                     {remedy::show_kernel_log(name)}});
  if (!status.unapplied_settings.empty())
    found.push_back(with_cause({CheckId::settings_not_applied,
                                {name},
                                "it could not apply some settings",
                                {remedy::edit_settings(name)}},
                               status.unapplied_settings));
  if (status.console && !status.console->problem.empty())
    found.push_back({CheckId::console_down,
                     {name},
                     "its console does not run: " + status.console->problem,
                     {remedy::advice("stop the program that uses the port")}});
}

}  // namespace tripod::health
