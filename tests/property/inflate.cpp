#include "tests/property/inflate.h"

#include <format>
#include <limits>
#include <ranges>

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/validation/validation.h"
#include "platform/base/check.h"
#include "platform/json/items.h"

namespace tripod::property {
namespace {

using kube::schema::Field;
using kube::schema::Kind;
using kube::schema::Type;

bool is_listed(const json::Value& data, std::string_view list, std::string_view name) {
  return std::ranges::contains(json::items_of(data, list), name, json::as_string);
}

std::string qualified(const Type& owner, const Field& field) {
  return std::format("{}.{}", owner.name, field.name);
}

bool is_enum(const Field& field) {
  return field.extra != nullptr && !field.extra->enum_values.empty();
}

bool is_magnitude(Kind kind) {
  return kind == Kind::int32 || kind == Kind::int64 || kind == Kind::quantity ||
         kind == Kind::int_or_string || kind == Kind::time || kind == Kind::micro_time;
}

void replace_all(std::string& text, std::string_view from, std::string_view to) {
  for (std::size_t at = text.find(from); at != std::string::npos;
       at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
}

std::string repeated(std::string_view piece, std::int64_t count) {
  std::string text;
  for (std::int64_t i = 0; i < count; ++i) text += piece;
  return text;
}

enum class Mistake : std::uint8_t { none, repeated, malformed };

/// Makes values for the fields of one FieldChoice.
class Builder {
 public:
  Builder(const json::Value& data, std::size_t variant, Mistake mistake = Mistake::none)
      : data_(data), variant_(variant), mistake_(mistake) {}

  /// A sample with its placeholders filled in for the element at `index`.
  json::Value expand(const json::Value& value, std::size_t index) const {
    if (mistake_ == Mistake::repeated) index = 0;
    if (const json::Object* members = value.if_object()) {
      json::Object made;
      for (const auto& [key, member] : *members) made[numbered(key, index)] = expand(member, index);
      return made;
    }
    if (const json::Array* elements = value.if_array()) {
      json::Array made;
      for (const json::Value& element : *elements) made.push_back(expand(element, index));
      return made;
    }
    if (!value.is_string()) return value;
    const std::string_view text = json::as_string(value);
    if (text == "#port") return json::Value(static_cast<std::int64_t>(index % 65535 + 1));
    if (!text.starts_with('@')) return json::Value(numbered(text, index));
    const json::Value* referred = sample(text.substr(1));
    CHECK(referred != nullptr, text);
    return expand(*referred, index);
  }

  /// Gives the field at `path` the size or magnitude `count`.
  void set(const Type& type, json::Value& object, std::string_view path, std::int64_t count) const {
    const std::size_t dot = path.find('.');
    const Field* field = type.field(path.substr(0, dot));
    CHECK(field != nullptr, path);
    if (!object.get_object().contains(field->name)) leave_union(type, *field, object);
    json::Value& value = object.get_object()[field->name];
    if (dot == std::string_view::npos) return set_limit(type, *field, value, count);
    if (field->is_list() && json::items_of(value).empty())
      value = json::Array{element(type, *field, 0)};
    if (value.is_null()) value = element(type, *field, 0);
    set(*field->type, field->is_list() ? value.get_array()[0] : value, path.substr(dot + 1), count);
  }

  /// In a list or map of scalars, every fourth variant takes one element to its limit instead.
  bool grows_collection(const Field& field) const {
    if (!field.is_list() && !field.is_map()) return false;
    return field.kind == Kind::object || is_enum(field) || variant_ % 4 != 3;
  }

 private:
  std::string numbered(std::string_view pattern, std::size_t index) const {
    std::string text(pattern);
    if (!text.contains('#')) return text;
    replace_all(text, "#ip",
                std::format("11.{}.{}.{}", index >> 16U, index / 256 % 256, index % 256));
    replace_all(text, "#", (mistake_ == Mistake::malformed ? "! " : "") + std::to_string(index));
    return text;
  }

  const json::Value* sample(std::string_view name) const {
    const auto choices = json::items_of(data_, "samples", name);
    return choices.empty() ? nullptr : &choices[variant_ % choices.size()];
  }

  /// Of a union's members that are objects, only one may be set.
  void leave_union(const Type& type, const Field& field, json::Value& object) const {
    if (!field.is_object() || !is_listed(data_, "unions", type.name)) return;
    type.each_field([&](const Field& other) {
      if (other.is_object()) json::erase(object.get_object(), other.name);
    });
  }

  /// The value of a single field, or one element of a list.
  json::Value element(const Type& owner, const Field& field, std::size_t index) const {
    const json::Value* found = field.is_map() ? nullptr : sample(qualified(owner, field));
    if (found == nullptr && field.type != nullptr) found = sample(field.type->name);
    if (found != nullptr) return expand(*found, index);
    if (is_enum(field)) return json::Value(field.extra->enum_values.front());
    if (field.kind == Kind::string) return expand("k#", index);
    if (field.kind == Kind::boolean) return json::Value(false);
    if (field.kind != Kind::object) return scalar(field.kind, 1, 0);
    json::Object made;
    field.type->each_field([&](const Field& member) {
      if (!member.required || member.is_map()) return;
      json::Value one = element(*field.type, member, index);
      made[member.name] = member.is_list() ? json::Value(json::Array{std::move(one)}) : one;
    });
    return made;
  }

  /// An object with one entry of a map.
  json::Value entry(const Type& owner, const Field& field, std::size_t index) const {
    if (const json::Value* found = sample(qualified(owner, field))) return expand(*found, index);
    return json::Object{{numbered("k#", index), element(owner, field, index)}};
  }

  json::Value scalar(Kind kind, std::int64_t count, std::size_t form) const {
    const auto pick = [&](std::string_view list) {
      const auto choices = json::items_of(data_, list);
      return json::as_string(choices[form % choices.size()]);
    };
    if (kind == Kind::string) return json::Value(repeated(pick("stringPieces"), count) + "a");
    if (kind == Kind::bytes) return json::Value(repeated("QUFB", count));
    if (kind == Kind::quantity) return json::Value(std::format("{}{}", count, pick("suffixes")));
    if (kind == Kind::time) return json::Value(std::format("{}Z", pick("times")));
    if (kind == Kind::micro_time) return json::Value(std::format("{}.000000Z", pick("times")));
    if (kind == Kind::int_or_string && form % 2 == 1) return json::Value(std::format("{}%", count));
    if (kind == Kind::any) return json::Object{{"a", repeated("a", count)}};
    if (form % 4 == 2) return json::Value(-count);
    // Without overflow in milliseconds, but not in microseconds or nanoseconds.
    return json::Value(form % 4 == 1 ? std::min<std::int64_t>(count, 10'000'000'000'000) : count);
  }

  void set_limit(const Type& owner, const Field& field, json::Value& value,
                 std::int64_t count) const {
    const bool grows = grows_collection(field);
    const auto wanted = static_cast<std::size_t>(grows ? count : 1);
    json::Value* single = &value;
    if (field.is_list()) {
      json::Array& list = value.is_array() ? value.get_array() : value.emplace_array();
      for (std::size_t i = list.size(); i < wanted; ++i) list.push_back(element(owner, field, i));
      single = list.data();
    } else if (field.is_map()) {
      json::Object& map = value.is_object() ? value.get_object() : value.emplace_object();
      for (std::size_t i = 0; i < wanted; ++i) {
        const json::Value one = entry(owner, field, i);
        for (const auto& [key, member] : one.get_object()) single = &(map[key] = member);
      }
    }
    if (grows) return;
    const std::size_t form = single == &value ? variant_ : variant_ / 4;
    const auto patterns = json::items_of(data_, "patterns", qualified(owner, field));
    if (patterns.empty()) {
      *single = scalar(field.kind, count, form);
      return;
    }
    const auto part = [&](std::size_t i) {
      return json::as_string(patterns[form % patterns.size()].at(i));
    };
    *single = std::format("{}{}{}", part(0), repeated(part(1), count), part(2));
  }

  const json::Value& data_;
  std::size_t variant_;
  Mistake mistake_;
};

void collect_paths(const json::Value& data, const Type& type, const std::string& prefix,
                   std::vector<std::string>& paths) {
  type.each_field([&](const Field& field) {
    if (is_listed(data, "skipped", qualified(type, field))) return;
    if (type.is_kind &&
        (field.name == "status" || field.name == "kind" || field.name == "apiVersion"))
      return;
    const std::string path = prefix + std::string(field.name);
    const bool has_limit =
        field.kind != Kind::object && field.kind != Kind::boolean && !is_enum(field);
    if (field.is_list() || field.is_map() || has_limit) paths.push_back(path);
    if (field.kind == Kind::object && !field.is_map())
      collect_paths(data, *field.type, path + ".", paths);
  });
}

/// The size of the object with its defaults, or why the API refuses it.
Result<std::size_t> valid_size(const Type& type, json::Value object) {
  std::vector<std::string> unknown;
  TRY(kube::conform(type, object, unknown));
  CHECK(unknown.empty(), unknown.front());
  kube::apply_defaults(type, object);
  if (type.name == "Job") {
    json::set(object, {"metadata", "uid"}, "u");
    kube::generate_job_selector(object);
  }
  const kube::FieldErrors errors = kube::validate({.type = type, .object = object});
  if (!errors.empty()) return fail(ErrorCode::invalid, errors.front().to_string());
  return json::serialize(object).size();
}

/// The highest count up to `high` that is valid, given that 1 is.
template <typename IsValid>
std::int64_t highest_valid(std::int64_t high, const IsValid& is_valid) {
  std::int64_t low = 1;
  // Most limits are small, and small objects are quick to check.
  for (; low < std::min<std::int64_t>(high / 2, 1024); low *= 2) {
    if (!is_valid(low * 2)) high = low * 2 - 1;
    if (high < low * 2) break;
  }
  if (is_valid(high)) return high;
  while (high - low > 1) {
    const std::int64_t middle = low + (high - low) / 2;
    (is_valid(middle) ? low : high) = middle;
  }
  return low;
}

}  // namespace

std::vector<std::string> field_paths(const json::Value& data, const Type& type) {
  std::vector<std::string> paths;
  collect_paths(data, type, "", paths);
  return paths;
}

bool is_collection(const Type& type, std::string_view path) {
  return type.at(path)->is_list() || type.at(path)->is_map();
}

bool is_magnitude(const Type& type, std::string_view path) {
  return !is_collection(type, path) && is_magnitude(type.at(path)->kind);
}

json::Value instantiate(const json::Value& data, const json::Value& object, std::size_t variant) {
  return Builder(data, variant).expand(object, 0);
}

Result<Inflated> inflate(const json::Value& data, const Type& type, const json::Value& object,
                         const FieldChoice& field, std::size_t bytes_max) {
  const Field* leaf = type.at(field.path);
  if (leaf == nullptr) return fail(ErrorCode::not_found, "no such field");
  const auto with = [&](std::int64_t count, Mistake mistake = Mistake::none) {
    json::Value changed = object;
    Builder(data, field.variant, mistake).set(type, changed, field.path, count);
    return changed;
  };
  const bool grows = Builder(data, field.variant).grows_collection(*leaf);
  TRY(valid_size(type, with(grows ? 2 : 1)));  // the object may have one element already

  std::int64_t high = leaf->kind == Kind::int32 || leaf->kind == Kind::int_or_string
                          ? std::numeric_limits<std::int32_t>::max()
                          : std::numeric_limits<std::int64_t>::max();
  if (grows || !is_magnitude(leaf->kind)) {
    constexpr std::int64_t probe = 16;
    const auto size = [&](std::int64_t count) {
      json::Value changed = with(count);
      kube::apply_defaults(type, changed);
      return json::serialize(changed).size();
    };
    std::size_t each = std::max<std::size_t>((size(2 * probe) - size(probe)) / probe, 1);
    if (grows) each += 2;  // later indexes have more digits
    if (grows && leaf->list_type != kube::schema::ListType::atomic) each *= 2;  // managedFields
    high = static_cast<std::int64_t>(std::max<std::size_t>(bytes_max / each, 2));
  }
  const std::int64_t count = highest_valid(
      high, [&](std::int64_t one) { return valid_size(type, with(one)).has_value(); });
  const Mistake mistake = count < high             ? Mistake::none
                          : field.variant % 2 == 0 ? Mistake::repeated
                                                   : Mistake::malformed;
  return Inflated{.valid = with(count), .invalid = with(high, mistake), .count = count};
}

}  // namespace tripod::property
