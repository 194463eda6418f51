#include "firmware/kube/decode/outline.h"

#include "firmware/kube/decode/forms.h"
#include "firmware/kube/values/quantity.h"
#include "platform/base/check.h"
#include "platform/base/time.h"
#include "platform/json/skim.h"

namespace tripod::kube {

using schema::Field;
using schema::Kind;
using schema::Type;

/// Goes the way of conform.cpp, and gives up wherever that would change or refuse something.
class Outline::Reader {
 public:
  Reader(BytesView text, std::vector<Member>& members) : text_(text), members_(members) {}

  bool whole(const Type& type) { return object(type) && text_.at_end(); }

 private:
  bool object(const Type& type) {
    const bool is_noted = ++depth_ <= 2;
    const std::string_view above = depth_ == 1 ? std::string_view() : top_key_;
    const bool settled = text_.object([&](std::string_view key) {
      if (depth_ == 1) top_key_ = key;
      const char* begin = text_.place();
      const Field* field = type.field(key);
      if (!(field != nullptr ? contained(*field) : text_.any())) return false;
      if (is_noted) members_.push_back({above, key, text_.since(begin)});
      return field == nullptr || !omits_zero(*field) || !is_zero(text_.since(begin));
    });
    --depth_;
    return settled;
  }

  static bool is_zero(BytesView value) {
    return value == "0" || value == "false" || value == "\"\"" || value == "[]" || value == "{}";
  }

  bool contained(const Field& field) {
    if (field.container == schema::Container::single) return single(field);
    ++depth_;  // what lies in lists and maps is not noted
    const bool settled = field.is_list()
                             ? text_.array([&] { return single(field); })
                             : text_.object([&](std::string_view) { return single(field); });
    --depth_;
    return settled;
  }

  bool single(const Field& field) {
    switch (field.kind) {
      case Kind::string: return text_.string().has_value();
      case Kind::boolean: return text_.boolean();
      case Kind::number:
      case Kind::int64: return text_.integer().has_value();
      case Kind::int32: return int32();
      case Kind::int_or_string: return text_.next() == '"' ? text_.string().has_value() : int32();
      case Kind::bytes:
      case Kind::time:
      case Kind::micro_time:
      case Kind::quantity: {
        const auto text = text_.string();
        return text && !text->contains('\\') && has_its_form(field.kind, *text);
      }
      case Kind::object: return object(*field.type);
      case Kind::any: return text_.next() != 'n' && text_.any();
      case Kind::choice: return false;
    }
    return false;
  }

  bool int32() {
    const auto number = text_.integer();
    return number && std::in_range<std::int32_t>(*number);
  }

  static bool has_its_form(Kind kind, std::string_view text) {
    if (kind == Kind::bytes) return illegal_base64(text) == text.npos;
    if (kind == Kind::quantity) {
      const auto normal = Quantity::normalize(text);
      return normal && *normal == text;
    }
    const auto time = parse_rfc3339(text);
    return time && (kind == Kind::time ? to_rfc3339(*time) : to_rfc3339_micro(*time)) == text;
  }

  json::Skimmer text_;
  std::vector<Member>& members_;
  int depth_ = 0;
  std::string_view top_key_;  // of the member of the object itself that is being read
};

std::optional<Outline> Outline::of(const Type& type, BytesView text) {
  constexpr std::size_t usual_members = 40;
  if (type.structure) return std::nullopt;
  Outline outline;
  outline.members_.reserve(usual_members);
  if (!Reader(text, outline.members_).whole(type)) return std::nullopt;
  return outline;
}

BytesView Outline::at(std::string_view dotted_path) const {
  const std::size_t dot = dotted_path.find('.');
  const std::string_view above = dot == dotted_path.npos ? "" : dotted_path.substr(0, dot);
  const std::string_view key = dotted_path.substr(dot + 1);
  CHECK(!key.contains('.'), dotted_path);
  for (const Member& member : members_) {
    if (member.key == key && member.above == above) return member.value;
  }
  return {};
}

std::string Outline::string_at(std::string_view dotted_path) const {
  const BytesView value = at(dotted_path);
  return value.starts_with('"') ? json::unescaped(value.substr(1, value.size() - 2)) : "";
}

}  // namespace tripod::kube
