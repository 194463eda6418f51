#include "firmware/kube/values/time_zone.h"

#include <algorithm>

#include "firmware/kube/values/time_zone_table.h"
#include "platform/base/text.h"

namespace tripod::kube {

/// Reads the POSIX form of a rule: "CET-1CEST,M3.5.0,M10.5.0/3". The text is a constant of ours.
class ZoneParser {
 public:
  explicit ZoneParser(std::string_view text) : rest_(text) {}

  TimeZone parse() {
    TimeZone zone;
    skip_name();
    zone.standard_ = -clock();
    zone.summer_ = zone.standard_ + std::chrono::hours(1);
    if (rest_.empty()) return zone;
    skip_name();
    if (rest_[0] != ',') zone.summer_ = -clock();
    zone.begins_ = change();
    zone.ends_ = change();
    return zone;
  }

 private:
  void skip_name() {
    const std::size_t end =
        rest_[0] == '<' ? rest_.find('>') + 1 : rest_.find_first_of("+-0123456789,");
    rest_.remove_prefix(std::min(end, rest_.size()));
  }
  bool take(char wanted) {
    if (rest_.empty() || rest_[0] != wanted) return false;
    rest_.remove_prefix(1);
    return true;
  }
  unsigned number() { return take_number<unsigned>(rest_).value_or(0); }
  std::chrono::seconds clock() {
    const bool negative = take('-');
    std::chrono::seconds value = std::chrono::hours(number());
    if (take(':')) value += std::chrono::minutes(number());
    return negative ? -value : value;
  }
  TimeZone::Change change() {
    TimeZone::Change change;
    take(',');
    take('M');
    change.month = number();
    take('.');
    change.week = number();
    take('.');
    change.weekday = number();
    if (take('/')) change.clock = clock();
    return change;
  }

  std::string_view rest_;
};

std::optional<TimeZone> TimeZone::find(std::string_view name) {
  const auto row = std::ranges::lower_bound(zone_table.rows, name, {}, &ZoneRow::name);
  if (row == zone_table.rows.end() || row->name != name) return std::nullopt;
  TimeZone zone = ZoneParser(row->rule).parse();
  zone.row_ = &*row;
  return zone;
}

std::chrono::sys_seconds TimeZone::Change::in(std::chrono::year year) const {
  const std::chrono::year_month when = year / std::chrono::month(month);
  const std::chrono::weekday day(weekday);
  const std::chrono::sys_days date = week == 5
                                         ? std::chrono::sys_days(when / day[std::chrono::last])
                                         : std::chrono::sys_days(when / day[week]);
  return date + clock;
}

std::chrono::seconds TimeZone::offset_at(WallTime time) const {
  if (row_ != nullptr) {
    const auto times =
        zone_table.transition_times.subspan(row_->first_transition, row_->transition_count);
    const std::int64_t second =
        std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
    const auto passed =
        static_cast<std::size_t>(std::ranges::upper_bound(times, second) - times.begin());
    if (passed < times.size()) {
      return std::chrono::seconds(
          passed == 0 ? row_->initial_offset_seconds
                      : zone_table.transition_offsets[row_->first_transition + passed - 1]);
    }
  }
  if (begins_.month == 0) return standard_;
  const std::chrono::year_month_day today(std::chrono::floor<std::chrono::days>(time + standard_));
  const auto begin = begins_.in(today.year()) - standard_;
  const auto end = ends_.in(today.year()) - summer_;
  const bool is_summer = begin < end ? time >= begin && time < end : time >= begin || time < end;
  return is_summer ? summer_ : standard_;
}

}  // namespace tripod::kube
