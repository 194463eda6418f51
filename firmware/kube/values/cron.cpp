#include "firmware/kube/values/cron.h"

#include <bit>
#include <format>
#include <span>
#include <vector>

#include "firmware/kube/names.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::kube {

namespace {

struct Bounds {
  std::int64_t low = 0;
  std::int64_t high = 0;
  std::span<const std::string_view> names;  // of low, low + 1, ...
};

constexpr std::string_view month_names[] = {"jan", "feb", "mar", "apr", "may", "jun",
                                            "jul", "aug", "sep", "oct", "nov", "dec"};
constexpr std::string_view day_names[] = {"sun", "mon", "tue", "wed", "thu", "fri", "sat"};
constexpr Bounds field_bounds[] = {
    {0, 59, {}}, {0, 23, {}}, {1, 31, {}}, {1, 12, month_names}, {0, 6, day_names}};

struct Descriptor {
  std::string_view name;
  std::string_view fields;
};
constexpr Descriptor descriptors[] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
};

std::vector<std::string_view> words_of(std::string_view text) {
  std::vector<std::string_view> words;
  constexpr std::string_view space = " \t\n\v\f\r";
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(space), text.size()));
    if (text.empty()) return words;
    words.push_back(text.substr(0, text.find_first_of(space)));
    text.remove_prefix(words.back().size());
  }
}

Result<std::int64_t> number_of(std::string_view text, const Bounds& bounds) {
  const auto name = std::ranges::find(bounds.names, lower(text));
  if (name != bounds.names.end()) return bounds.low + (name - bounds.names.begin());
  const auto number = to_number<std::int64_t>(text);
  if (!number) {
    return fail(ErrorCode::invalid,
                std::format("failed to parse int from {}: strconv.Atoi: parsing {}: invalid syntax",
                            text, go_quote(text)));
  }
  if (*number < 0)
    return fail(ErrorCode::invalid,
                std::format("negative number ({}) not allowed: {}", *number, text));
  return *number;
}

/// "*", "5", "1-5", "*/15", "3/10". "*" with more of a range behind it is "*".
Result<std::uint64_t> bits_of(std::string_view part, const Bounds& bounds) {
  const auto wrong = [part](std::string_view why) {
    return fail(ErrorCode::invalid, std::format("{}: {}", why, part));
  };
  const auto halves = split(part, '/');
  const auto ends = split(halves[0], '-');
  const bool is_any = ends[0] == "*" || ends[0] == "?";
  Result<std::int64_t> low = is_any ? bounds.low : number_of(ends[0], bounds);
  if (!low) return std::unexpected(low.error());
  if (!is_any && ends.size() > 2) return wrong("too many hyphens");
  Result<std::int64_t> high = is_any               ? bounds.high
                              : ends.size() == 2   ? number_of(ends[1], bounds)
                              : halves.size() == 2 ? bounds.high
                                                   : *low;
  if (!high) return std::unexpected(high.error());
  if (halves.size() > 2) return wrong("too many slashes");
  Result<std::int64_t> step = halves.size() == 2 ? number_of(halves[1], {}) : 1;
  if (!step) return std::unexpected(step.error());
  if (*low < bounds.low)
    return wrong(std::format("beginning of range ({}) below minimum ({})", *low, bounds.low));
  if (*high > bounds.high)
    return wrong(std::format("end of range ({}) above maximum ({})", *high, bounds.high));
  if (*low > *high)
    return wrong(std::format("beginning of range ({}) beyond end of range ({})", *low, *high));
  if (*step == 0) return wrong("step of range should be a positive number");
  std::uint64_t bits = is_any && *step == 1 ? CronSchedule::any : 0;
  for (std::int64_t at = *low; at <= *high; at += *step) {
    bits |= std::uint64_t{1} << static_cast<unsigned>(at);
    if (*step > bounds.high) break;
  }
  return bits;
}

struct DurationUnit {
  std::string_view name;
  double seconds;
};
constexpr DurationUnit duration_units[] = {{"ns", 1e-9},      {"us", 1e-6}, {"\u00b5s", 1e-6},
                                           {"\u03bcs", 1e-6}, {"ms", 1e-3}, {"s", 1},
                                           {"m", 60},         {"h", 3600}};
constexpr double duration_seconds_max = 9'223'372'036;  // what Go's has room for

/// Go's form of a duration: "1h30m", "1.5s". In whole seconds, at least one.
Result<std::int64_t> seconds_of(std::string_view text) {
  const auto wrong = [text](std::string_view why) {
    return fail(ErrorCode::invalid, std::format("failed to parse duration @every {}: time: {} {}",
                                                text, why, go_quote(text)));
  };
  std::string_view rest = text;
  const bool negative = rest.starts_with('-');
  if (negative || rest.starts_with('+')) rest.remove_prefix(1);
  if (rest == "0") return 1;
  if (rest.empty()) return wrong("invalid duration");
  double total = 0;
  while (!rest.empty()) {
    const std::size_t digits = std::min(rest.find_first_not_of("0123456789."), rest.size());
    const auto number = to_number<double>(rest.substr(0, digits));
    if (!number) return wrong("invalid duration");
    rest.remove_prefix(digits);
    const std::string_view name = rest.substr(0, rest.find_first_of("0123456789."));
    if (name.empty()) return wrong("missing unit in duration");
    const auto unit = std::ranges::find(duration_units, name, &DurationUnit::name);
    if (unit == std::end(duration_units))
      return wrong(std::format("unknown unit {} in duration", go_quote(name)));
    total += *number * unit->seconds;
    if (total > duration_seconds_max) return wrong("invalid duration");
    rest.remove_prefix(name.size());
  }
  return negative ? 1 : std::max<std::int64_t>(static_cast<std::int64_t>(total), 1);
}

bool fires(std::uint64_t field, std::int64_t at) {
  return (field >> static_cast<unsigned>(at) & 1) != 0;
}

bool fires_on(const CronSchedule& schedule, std::chrono::sys_days day) {
  const std::chrono::year_month_day date(day);
  if (!fires(schedule.months, unsigned(date.month()))) return false;
  const bool by_day = fires(schedule.days, unsigned(date.day()));
  const bool by_weekday = fires(schedule.weekdays, std::chrono::weekday(day).c_encoding());
  const bool both = ((schedule.days | schedule.weekdays) & CronSchedule::any) != 0;
  return both ? by_day && by_weekday : by_day || by_weekday;
}

/// The first day in [day, end] on which it fires.
std::optional<std::chrono::sys_days> first_day(const CronSchedule& schedule,
                                               std::chrono::sys_days day,
                                               std::chrono::sys_days end) {
  while (day <= end) {
    if (fires_on(schedule, day)) return day;
    const std::chrono::year_month_day date(day);
    if (!fires(schedule.months, unsigned(date.month())))
      day = date.year() / date.month() / std::chrono::last;
    day += std::chrono::days(1);
  }
  return std::nullopt;
}

}  // namespace

Result<CronSchedule> parse_cron(std::string_view text) {
  CronSchedule schedule;
  if (text.empty()) return fail(ErrorCode::invalid, "empty spec string");
  if (text.starts_with("@every ")) {
    auto seconds = TRY(seconds_of(text.substr(7)));
    schedule.every_seconds = seconds;
    return schedule;
  }
  if (text.starts_with('@')) {
    const auto known = std::ranges::find(descriptors, text, &Descriptor::name);
    if (known == std::end(descriptors))
      return fail(ErrorCode::invalid, std::format("unrecognized descriptor: {}", text));
    text = known->fields;
  }
  const auto words = words_of(text);
  if (words.size() != 5) {
    return fail(ErrorCode::invalid, std::format("expected exactly 5 fields, found {}: [{}]",
                                                words.size(), join(words, " ")));
  }
  std::uint64_t* const fields[] = {&schedule.minutes, &schedule.hours, &schedule.days,
                                   &schedule.months, &schedule.weekdays};
  for (std::size_t i = 0; i < words.size(); ++i) {
    for (std::string_view part : split(words[i], ',')) {
      if (part.empty()) continue;
      auto bits = TRY(bits_of(part, field_bounds[i]));
      *fields[i] |= bits;
    }
  }
  return schedule;
}

std::optional<WallTime> next_time(const CronSchedule& schedule, WallTime after,
                                  const TimeZone* zone) {
  using std::chrono::days;
  using std::chrono::minutes;
  constexpr int steps_max = 2000;  // about 50 for each day on which it may fire
  if (schedule.every_seconds != 0)
    return std::chrono::floor<std::chrono::seconds>(after) +
           std::chrono::seconds(schedule.every_seconds);
  const std::uint64_t minute_bits = schedule.minutes & ~CronSchedule::any;
  if (minute_bits == 0 || schedule.hours == 0) return std::nullopt;  // the field is ","
  WallTime at = std::chrono::floor<minutes>(after) + minutes(1);
  const WallTime end = at + std::chrono::years(5);
  for (int step = 0; at < end; ++step) {
    CHECK(step < steps_max);
    const WallTime local = at + (zone ? zone->offset_at(at) : std::chrono::seconds(0));
    const auto day = std::chrono::floor<days>(local);
    const std::int64_t minute = std::chrono::floor<minutes>(local - day).count();
    const std::int64_t next_hour = 60 - minute % 60;
    const auto wanted = first_day(schedule, day, std::chrono::floor<days>(end) + days(1));
    if (!wanted) return std::nullopt;
    const std::uint64_t later_minutes = minute_bits >> static_cast<unsigned>(minute % 60);
    if (*wanted != day) {
      // Not all the way to that day: clocks may change before it.
      const minutes distance = *wanted - day - minutes(minute);
      const minutes margin = std::chrono::hours(distance > days(2) ? 26 : 2);
      at += std::max(minutes(next_hour), distance - margin);
    } else if (!fires(schedule.hours, minute / 60) || later_minutes == 0) {
      at += minutes(next_hour);
    } else if (!fires(later_minutes, 0)) {
      at += minutes(std::countr_zero(later_minutes));
    } else {
      return at;
    }
  }
  return std::nullopt;
}

std::optional<WallTime> last_time(const CronSchedule& schedule, WallTime after, WallTime until,
                                  const TimeZone* zone) {
  std::optional<WallTime> last = next_time(schedule, after, zone);
  if (!last || *last > until) return std::nullopt;
  if (schedule.every_seconds != 0) {
    const std::chrono::seconds every(schedule.every_seconds);
    return *last + (until - *last) / every * every;
  }
  // Bisection. It does not fire in (quiet_from, until].
  for (WallTime quiet_from = until; *last < quiet_from;) {
    const WallTime middle = *last + (quiet_from - *last) / 2;
    const auto next = next_time(schedule, middle, zone);
    if (next && *next <= until) {
      last = next;
    } else {
      quiet_from = std::chrono::floor<std::chrono::minutes>(middle);
    }
  }
  return last;
}

}  // namespace tripod::kube
