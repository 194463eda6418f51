#include "platform/ini/schema.h"

#include <algorithm>
#include <format>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/ini/edit_distance.h"
#include "platform/ini/form.h"
#include "platform/ini/redact.h"

namespace tripod::ini {
namespace {

constexpr std::size_t problems_max = 20;

bool is_name(std::string_view text) {
  return !text.empty() && text.size() <= 253 && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.';
  });
}

std::string in_words(std::string_view choices) {
  std::string words;
  for (char c : choices) {
    if (c == '|') {
      words += ", ";
    } else {
      words += c;
    }
  }
  return words;
}

bool is_ip(std::string_view text) {
  std::string with_port =
      text.contains(':') ? std::format("[{}]:1", text) : std::format("{}:1", text);
  return os::parse_address(with_port).has_value();
}

bool is_cidr(std::string_view text) {
  std::size_t slash = text.find('/');
  if (slash == std::string_view::npos || !is_ip(text.substr(0, slash))) return false;
  const auto bits = to_number<unsigned>(text.substr(slash + 1));
  return bits && *bits <= (text.contains(':') ? 128U : 32U);
}

template <class T>
T& at(void* field) {
  return *static_cast<T*>(field);
}

/// The index of `text` among "a|b|c", in any case, or -1. Gives `text` the spelling of the choice.
int place_among(std::string_view choices, std::string& text) {
  int place = 0;
  for (const std::string_view choice : split(choices, '|')) {
    if (lower(choice) == lower(text)) {
      text = choice;
      return place;
    }
    ++place;
  }
  return -1;
}

bool put_text(const Setting& setting, std::string_view written, void* field) {
  std::string text(written);
  const int place = place_among(setting.accepts, text);
  if (!setting.accepts.empty() && place < 0) return false;
  if (setting.field.type == Type::choice) {
    at<std::uint8_t>(field) = static_cast<std::uint8_t>(place);
  } else {
    at<std::string>(field) = std::move(text);
  }
  return true;
}

bool put_if(bool good, std::string_view text, void* field) {
  if (good) at<std::string>(field) = text;
  return good;
}

bool put_boolean(std::string_view text, void* field) {
  const std::optional<bool> value = parse_boolean(text);
  at<bool>(field) = value.value_or(false);
  return value.has_value();
}

bool put_integer(const Setting& setting, std::string_view text, void* field) {
  const auto value = to_number<std::int64_t>(text);
  if (!value || *value < setting.min || *value > setting.max) return false;
  const std::int64_t number = *value;
  const Type type = setting.field.type;
  if (type == Type::integer_16) {
    at<std::uint16_t>(field) = static_cast<std::uint16_t>(number);
  } else if (type == Type::integer_32) {
    at<std::uint32_t>(field) = static_cast<std::uint32_t>(number);
  } else if (type == Type::integer_64) {
    at<std::uint64_t>(field) = static_cast<std::uint64_t>(number);
  } else if (type == Type::seconds) {
    at<std::chrono::seconds>(field) = std::chrono::seconds(number);
  } else if (type == Type::milliseconds) {
    at<std::chrono::milliseconds>(field) = std::chrono::milliseconds(number);
  } else {
    at<std::chrono::nanoseconds>(field) = std::chrono::nanoseconds(number);
  }
  return true;
}

bool put_decimal(const Setting& setting, std::string_view text, void* field) {
  constexpr std::size_t digits_max = 15;
  const std::size_t dot = std::min(text.find('.'), text.size());
  const std::string_view fraction = text.substr(std::min(dot + 1, text.size()));
  const auto digits = to_number<std::int64_t>(std::format("{}{}", text.substr(0, dot), fraction));
  if (text.size() > digits_max || !digits) return false;
  double number = static_cast<double>(*digits);
  for (std::size_t i = 0; i < fraction.size(); ++i) number /= 10;
  at<double>(field) = number;
  return number >= static_cast<double>(setting.min) && number <= static_cast<double>(setting.max);
}

bool put_duration(const Setting& setting, std::string_view text, void* field) {
  const auto duration = parse_duration(text);
  if (!duration || duration->count() < setting.min || duration->count() > setting.max) return false;
  if (setting.field.type == Type::seconds) {
    at<std::chrono::seconds>(field) = std::chrono::duration_cast<std::chrono::seconds>(*duration);
  } else if (setting.field.type == Type::milliseconds) {
    at<std::chrono::milliseconds>(field) = *duration;
  } else {
    at<std::chrono::nanoseconds>(field) = *duration;
  }
  return true;
}

bool put_address(std::string_view text, void* field) {
  auto address = os::parse_address(text);
  if (address) at<os::Address>(field) = std::move(*address);
  return address.has_value();
}

bool put_addresses(std::string_view text, void* field) {
  std::vector<os::Address> addresses;
  for (const std::string& item : split_list(text)) {
    if (!put_address(item, &addresses.emplace_back())) return false;
  }
  at<std::vector<os::Address>>(field) = std::move(addresses);
  return true;
}

bool put_list(const Setting& setting, std::string_view text, void* field) {
  std::vector<std::string> items = split_list(text);
  for (std::string& item : items) {
    if (setting.kind == Kind::urls) {
      const auto url = parse_url(item);
      if (!url) return false;
      item = url->to_string();
    } else if (!setting.accepts.empty() && place_among(setting.accepts, item) < 0) {
      return false;
    }
  }
  at<std::vector<std::string>>(field) = std::move(items);
  return true;
}

/// Puts the value into its field; false: it is not one that the row accepts.
bool put(const Setting& setting, std::string_view text, void* options) {
  void* field = static_cast<std::byte*>(options) + setting.field.offset;
  switch (setting.kind) {
    case Kind::secret:
    case Kind::text: return put_text(setting, text, field);
    case Kind::name: return put_if(is_name(text), text, field);
    case Kind::boolean: return put_boolean(text, field);
    case Kind::integer: return put_integer(setting, text, field);
    case Kind::decimal: return put_decimal(setting, text, field);
    case Kind::duration: return put_duration(setting, text, field);
    case Kind::address: return put_address(text, field);
    case Kind::ip: return put_if(is_ip(text), text, field);
    case Kind::cidr: return put_if(is_cidr(text), text, field);
    case Kind::path: return put_if(!text.empty(), text, field);
    case Kind::addresses: return put_addresses(text, field);
    case Kind::urls:
    case Kind::list: return put_list(setting, text, field);
  }
  return false;
}

/// In the largest unit that leaves no rest.
std::string duration_text(std::int64_t ms) {
  for (const auto& [unit, size] : {std::pair("h", 3'600'000), {"m", 60'000}, {"s", 1000}})
    if (ms != 0 && ms % size == 0) return std::format("{}{}", ms / size, unit);
  return std::format("{}ms", ms);
}

std::string bounds(const Setting& setting) {
  const auto text_of = [&](std::int64_t bound) {
    return setting.kind == Kind::duration ? duration_text(bound) : std::to_string(bound);
  };
  return setting.max == INT64_MAX
             ? std::format("at least {}", text_of(setting.min))
             : std::format("from {} to {}", text_of(setting.min), text_of(setting.max));
}

std::string expectation(const Setting& setting) {
  switch (setting.kind) {
    case Kind::secret:
    case Kind::text:
      return setting.accepts.empty() ? "text" : std::format("one of {}", in_words(setting.accepts));
    case Kind::name: return "a name of letters, digits, '-' and '.'";
    case Kind::boolean: return "true or false";
    case Kind::integer: return std::format("a whole number {}", bounds(setting));
    case Kind::decimal: return std::format("a number {}", bounds(setting));
    case Kind::duration:
      return std::format("a duration in h, m, s or ms, for example 10m, {}", bounds(setting));
    case Kind::address: return "IP:port, for example 127.0.0.1:6443";
    case Kind::ip: return "an IP address, for example 192.168.1.11";
    case Kind::cidr: return "an IP address and a prefix length, for example 10.96.0.0/16";
    case Kind::addresses: return "a list of IP:port, for example 127.0.0.11:6444, 127.0.0.12:6444";
    case Kind::urls:
      return "a list of URLs with hosts and ports, for example https://127.0.0.1:2379";
    case Kind::path: return "a path";
    case Kind::list:
      return setting.accepts.empty()
                 ? "a list, as a, b"
                 : std::format("a list of any of {}", in_words(setting.accepts));
  }
  return "something else";
}

bool has_section(std::span<const Setting> settings, std::string_view section) {
  return std::ranges::contains(settings, section, &Setting::section);
}

/// An empty default: nothing is set.
void clear(const Setting& setting, void* options) {
  void* field = static_cast<std::byte*>(options) + setting.field.offset;
  switch (setting.field.type) {
    case Type::text: at<std::string>(field).clear(); return;
    case Type::texts: at<std::vector<std::string>>(field).clear(); return;
    case Type::address: at<os::Address>(field) = {}; return;
    case Type::addresses: at<std::vector<os::Address>>(field).clear(); return;
    case Type::boolean:
    case Type::choice:
    case Type::integer_16:
    case Type::integer_32:
    case Type::integer_64:
    case Type::decimal:
    case Type::seconds:
    case Type::milliseconds:
    case Type::nanoseconds: CHECK(false, std::format("{} needs a default", setting.key));
  }
}

/// What an unknown section or key may have meant.
std::string suggestion(std::span<const Setting> settings, const Entry& entry) {
  const bool section_known = has_section(settings, entry.section);
  std::string_view best;
  std::size_t best_distance = 4;
  std::string sections;
  for (const Setting& setting : settings) {
    if (section_known && setting.section != entry.section) continue;
    const std::string_view candidate = section_known ? setting.key : setting.section;
    const std::size_t d = edit_distance(candidate, section_known ? entry.key : entry.section);
    if (d < best_distance) {
      best = candidate;
      best_distance = d;
    }
    if (!section_known && !sections.contains(std::format("[{}]", setting.section))) {
      sections += std::format("{}[{}]", sections.empty() ? "" : ", ", setting.section);
    }
  }
  if (!best.empty()) return std::format("; did you mean \"{}\"?", best);
  return section_known ? "" : std::format("; expected one of {}", sections);
}

}  // namespace

class Reader {
 public:
  Reader(std::span<const Setting> settings, void* options) : options_(options) {
    sources_.settings_ = settings;
    for (const Setting& setting : settings) {
      if (setting.fallback.empty()) {
        clear(setting, options);
      } else {
        CHECK(put(setting, setting.fallback, options), setting.key);
      }
    }
  }

  void take(const Entry& entry) {
    const std::span<const Setting> settings = sources_.settings_;
    const auto setting = std::ranges::find_if(settings, [&](const Setting& each) {
      return each.key == entry.key && each.section == entry.section;
    });
    if (setting == settings.end()) {
      problem(entry,
              std::format("unknown {}{}", has_section(settings, entry.section) ? "key" : "section",
                          suggestion(settings, entry)));
      return;
    }
    const Sources::Given* before = sources_.find(*setting);
    if (before != nullptr && before->entry.origin.file == entry.origin.file) {
      problem(entry, std::format("given twice, first at {}", before->entry.origin.to_string()));
    } else if (!put(*setting, entry.value, options_)) {
      const bool has_comment =
          !entry.delimited && entry.value.find_first_of("#;") != std::string::npos;
      problem(
          entry,
          std::format("expected {}{}", expectation(*setting),
                      has_comment ? "; a comment needs a blank before and after its # or ;" : ""),
          "expected " + describe_values(*setting));
    } else {
      sources_.given_.push_back({&*setting, entry});
    }
  }

  std::expected<Sources, Problems> finish() {
    if (problems_.any()) return std::unexpected(std::move(problems_));
    return std::move(sources_);
  }

 private:
  void problem(const Entry& entry, std::string_view what, std::string_view for_form = {}) {
    if (++count_ > problems_max) return;
    // The key of a secret may be misspelt or missing.
    const auto is_secret = [&](const Setting& each) {
      return each.kind == Kind::secret &&
             (each.key == entry.key ||
              (entry.key.starts_with("http") && entry.value.starts_with("//")) ||
              (each.section == entry.section && entry.value.contains("://")));
    };
    problems_.add(
        std::format("{}: [{}] {} = \"{}\": {}", entry.origin.to_string(), entry.section, entry.key,
                    std::ranges::any_of(sources_.settings_, is_secret)
                        ? "***"
                        : redact_passwords(entry.value),
                    what),
        {entry.section + "." + entry.key, std::string(for_form.empty() ? what : for_form)});
  }

  void* options_;
  Sources sources_;
  Problems problems_;
  std::size_t count_ = 0;
};

std::expected<Sources, Problems> read_with_problems(std::span<const Setting> settings,
                                                    std::span<const Entry> entries, void* options) {
  Reader reader(settings, options);
  for (const Entry& entry : entries) reader.take(entry);
  return reader.finish();
}

Result<Sources> read(std::span<const Setting> settings, std::span<const Entry> entries,
                     void* options) {
  auto sources = read_with_problems(settings, entries, options);
  if (!sources) return sources.error().error();
  return std::move(*sources);
}

std::string full_name(const Setting& setting) {
  return std::format("{}.{}", setting.section, setting.key);
}

std::string describe_values(const Setting& setting) {
  if (setting.kind != Kind::duration) return expectation(setting);
  return "a duration such as 30s, 10m, 6h or 1d, " + bounds(setting);
}

std::optional<bool> parse_boolean(std::string_view text) {
  std::string word(text);
  if (place_among("true|yes|on|1", word) >= 0) return true;
  if (place_among("false|no|off|0", word) >= 0) return false;
  return std::nullopt;
}

std::string days_as_hours(std::string_view duration) {
  std::string_view rest = duration;
  const auto days = take_number<std::uint16_t>(rest);
  if (!days || !rest.starts_with('d')) return std::string(duration);
  const auto total = parse_duration(std::format("{}h{}", *days * 24, rest.substr(1)));
  const std::string hours = total ? duration_text(total->count()) : "";
  return parse_duration(hours) ? hours : std::string(duration);
}

const std::string& text_field(const Setting& setting, const void* options) {
  CHECK(setting.field.type == Type::text, setting.key);
  const void* field = static_cast<const std::byte*>(options) + setting.field.offset;
  return *static_cast<const std::string*>(field);
}

const Setting& Sources::setting_of(const void* options, const void* field) const {
  const auto offset = static_cast<const std::byte*>(field) - static_cast<const std::byte*>(options);
  const auto found = std::ranges::find_if(settings_, [&](const Setting& setting) {
    return static_cast<std::ptrdiff_t>(setting.field.offset) == offset;
  });
  CHECK(found != settings_.end(), "the field has no row");
  return *found;
}

/// The last one counts.
const Sources::Given* Sources::find(const Setting& setting) const {
  const Given* last = nullptr;
  for (const Given& given : given_) {
    if (given.setting == &setting) last = &given;
  }
  return last;
}

bool Sources::is_set(const void* options, const void* field) const {
  return find(setting_of(options, field)) != nullptr;
}

const Entry* Sources::entry(const void* options, const void* field) const {
  const Given* given = find(setting_of(options, field));
  return given != nullptr ? &given->entry : nullptr;
}

bool Sources::has_section(std::string_view section) const {
  return std::ranges::any_of(given_,
                             [&](const Given& given) { return given.setting->section == section; });
}

std::string_view Sources::text(const void* options, const void* field) const {
  const Setting& setting = setting_of(options, field);
  const Given* given = find(setting);
  return given != nullptr ? given->entry.value : setting.fallback;
}

std::string Sources::where(const void* options, const void* field) const {
  const Setting& setting = setting_of(options, field);
  const Given* given = find(setting);
  return std::format("{}: [{}] {} = \"{}\"",
                     given != nullptr ? given->entry.origin.to_string() : "default",
                     setting.section, setting.key,
                     setting.kind == Kind::secret ? "***" : redact_passwords(text(options, field)));
}

std::string Url::to_string() const {
  return std::format("{}://{}", tls ? "https" : "http", address.to_string());
}

Result<std::chrono::milliseconds> parse_duration(std::string_view text) {
  auto wrong = [&] {
    return fail(ErrorCode::invalid,
                std::format("\"{}\" is not a duration; expected as 10s or 100ms", text));
  };
  if (text == "0") return std::chrono::milliseconds(0);
  std::chrono::milliseconds total{0};
  std::string_view rest = text;
  if (rest.empty()) return wrong();
  while (!rest.empty()) {
    const auto number = take_number<std::int64_t>(rest);
    if (!number || *number < 0 || *number > 1'000'000'000) return wrong();
    std::string_view unit = rest.substr(0, rest.find_first_of("0123456789"));
    rest.remove_prefix(unit.size());
    if (unit == "ms") {
      total += std::chrono::milliseconds(*number);
    } else if (unit == "s") {
      total += std::chrono::seconds(*number);
    } else if (unit == "m") {
      total += std::chrono::minutes(*number);
    } else if (unit == "h") {
      total += std::chrono::hours(*number);
    } else {
      return wrong();
    }
  }
  return total;
}

namespace {

/// The last label has a letter, so that no mistyped IPv4 address passes for a name.
bool is_host_name(std::string_view text) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_label = [&](std::string_view label) {
    return !label.empty() && std::ranges::all_of(label, [&](char c) {
      return is_letter(c) || (c >= '0' && c <= '9') || c == '-';
    });
  };
  if (text.ends_with('.')) text.remove_suffix(1);
  const std::vector<std::string_view> labels = split(text, '.');
  return !text.empty() && text.size() <= 253 && std::ranges::all_of(labels, is_label) &&
         std::ranges::any_of(labels.back(), is_letter);
}

}  // namespace

Result<Url> parse_url(std::string_view text) {
  std::string_view rest = text;
  Url url;
  if (rest.starts_with("https://")) {
    url.tls = true;
    rest.remove_prefix(8);
  } else if (rest.starts_with("http://")) {
    rest.remove_prefix(7);
  } else {
    return fail(ErrorCode::invalid, std::format("\"{}\": expected http:// or https://", text));
  }
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const std::string_view host = rest.substr(0, rest.find(':'));
  const auto port = to_number<std::uint16_t>(rest.substr(std::min(host.size() + 1, rest.size())));
  url.address = is_host_name(host) && port ? os::Address{std::string(host), *port}
                                           : TRY(os::parse_address(rest));
  return url;
}

std::vector<Url> parse_urls(std::span<const std::string> texts) {
  std::vector<Url> urls;
  for (const std::string& text : texts) urls.push_back(parse_url(text).value_or(Url{}));
  return urls;
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items;
  for (std::string_view item : split(text, ',')) {
    item = trim(item);
    if (!item.empty()) items.emplace_back(item);
  }
  return items;
}

}  // namespace tripod::ini
