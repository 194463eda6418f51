// A document against its schema: JSON types refused, unknown fields removed, values brought into
// their one form.

#include <format>

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/decode/forms.h"
#include "firmware/kube/structural/shape.h"
#include "firmware/kube/values/quantity.h"
#include "platform/base/time.h"
#include "platform/json/edit.h"

namespace tripod::kube {

namespace {

using schema::Container;
using schema::Field;
using schema::Kind;
using schema::Type;

std::string_view json_type_name(const json::Value& value) {
  switch (value.kind()) {
    case boost::json::kind::null: return "null";
    case boost::json::kind::bool_: return "bool";
    case boost::json::kind::int64:
    case boost::json::kind::uint64:
    case boost::json::kind::double_: return "number";
    case boost::json::kind::string: return "string";
    case boost::json::kind::array: return "array";
    case boost::json::kind::object: return "object";
  }
  return {};
}

/// As Go names the type: "v1.Container", "int32".
std::string go_name(const Field& field) {
  switch (field.kind) {
    case Kind::string:
      return field.extra && !field.extra->go_type.empty()
                 ? std::format("v1.{}", field.extra->go_type)
                 : "string";
    case Kind::int32: return "int32";
    case Kind::int64: return "int64";
    case Kind::boolean: return "bool";
    case Kind::number: return "float64";
    case Kind::bytes: return "[]uint8";
    case Kind::time: return "v1.Time";
    case Kind::micro_time: return "v1.MicroTime";
    case Kind::quantity: return "resource.Quantity";
    case Kind::int_or_string: return "intstr.IntOrString";
    case Kind::object:
    case Kind::choice: return std::format("{}.{}", field.type->package->version, field.type->name);
    case Kind::any: return "runtime.RawExtension";
  }
  return {};
}

std::string go_type(const Field& field) {
  const std::string name = go_name(field);
  switch (field.container) {
    case Container::single: return name;
    case Container::list: return "[]" + name;
    case Container::map:
      return field.kind == Kind::quantity ? "v1.ResourceList" : "map[string]" + name;
  }
  return name;
}

bool is_zero(const json::Value& value) {
  if (const auto* whole = value.if_int64()) return *whole == 0;
  if (const auto* real = value.if_double()) return *real == 0;
  if (const auto* truth = value.if_bool()) return !*truth;
  if (const auto* text = value.if_string()) return text->empty();
  if (const auto* array = value.if_array()) return array->empty();
  return false;
}

/// Whether Go's encoder would leave the value out.
bool is_omitted(const Field& field, const json::Value& value) {
  if (value.is_null()) return true;
  return omits_zero(field) && (field.is_map() ? value.get_object().empty() : is_zero(value));
}

class Conformer {
 public:
  /// Null: unknown fields stay.
  explicit Conformer(std::vector<std::string>* unknown) : unknown_(unknown) {}

  Result<> object(const Type& type, json::Value& value, const json::Trail& trail) {
    if (!value.is_object()) {
      return fail(ErrorCode::invalid,
                  std::format("json: cannot unmarshal {} into Go value of type v1.{}",
                              json_type_name(value), type.name));
    }
    Result<> done;
    json::erase_if(value.get_object(), [&](std::string_view name, json::Value& member) {
      if (!done) return false;
      const json::Trail here{.above = &trail, .key = name};
      const Field* field = type.field(name);
      if (!field && type.structure) return false;  // see below
      if (!field) {
        if (unknown_ && unknown_->size() < unknown_max)
          unknown_->push_back(std::format("unknown field {}", go_quote(here.text())));
        return unknown_ != nullptr;
      }
      if (!member.is_null()) done = contained({type, *field, here}, member);
      return done && is_omitted(*field, member);
    });
    if (!done || !type.structure) return done;
    const auto read_metadata = [this](json::Value& metadata, const json::Trail& where) {
      return object(schema::must_find_type("meta.k8s.io", "v1", "ObjectMeta"), metadata, where);
    };
    return structural::prune(*type.structure->root, value, unknown_, read_metadata);
  }

 private:
  static constexpr std::size_t unknown_max = 64;
  /// Of a request. Defaults make a kilobyte of memory out of the three bytes of an empty container.
  static constexpr std::size_t parts_max = 32 * 1024;

  struct Context {
    const Type& owner;
    const Field& field;
    const json::Trail& trail;
  };

  static std::unexpected<Error> mismatch(const Context& context, const json::Value& value,
                                         const std::string& wanted) {
    std::string found(json_type_name(value));
    if (value.is_number() && (wanted == "int32" || wanted == "int64"))
      found += " " + json::serialize(value);
    return fail(ErrorCode::invalid,
                std::format("json: cannot unmarshal {} into Go struct field {}.{} of type {}",
                            found, context.owner.name, context.trail.fields(), wanted));
  }

  Result<> contained(const Context& context, json::Value& value) {
    const Field& field = context.field;
    if (field.is_list()) {
      if (!value.is_array()) return mismatch(context, value, go_type(field));
      std::ptrdiff_t index = 0;
      for (json::Value& element : value.get_array()) {
        if (element.is_null()) element = zero_of(field.kind);
        const json::Trail here{.above = &context.trail, .index = index++};
        TRY(single({context.owner, field, here}, element));
      }
      return {};
    }
    if (field.is_map()) {
      if (!value.is_object()) return mismatch(context, value, go_type(field));
      for (auto& [key, element] : value.get_object()) {
        if (element.is_null()) element = zero_of(field.kind);
        const json::Trail here{.above = &context.trail, .key = key, .is_map_key = true};
        TRY(single({context.owner, field, here}, element));
      }
      return {};
    }
    return single(context, value);
  }

  Result<> single(const Context& context, json::Value& value) {
    const Field& field = context.field;
    switch (field.kind) {
      case Kind::string:
        if (!value.is_string()) return mismatch(context, value, go_name(field));
        return {};
      case Kind::boolean:
        if (!value.is_bool()) return mismatch(context, value, "bool");
        return {};
      case Kind::number:
        if (!value.is_number()) return mismatch(context, value, "float64");
        return {};
      case Kind::int32:
      case Kind::int64: return integer(context, value);
      case Kind::int_or_string: return value.is_string() ? Result<>() : integer(context, value);
      case Kind::bytes: return bytes(context, value);
      case Kind::time:
      case Kind::micro_time: return value.is_null() ? Result<>() : time(context, value);
      case Kind::quantity: return quantity(value);
      case Kind::object:
        if (!value.is_object()) return mismatch(context, value, go_name(field));
        if (unknown_ && !field.is_map() && ++parts_ > parts_max) {
          return fail(
              ErrorCode::too_large,
              std::format(
                  "it has more than {} parts such as {}, which is the most that are accepted",
                  parts_max, context.trail.fields()));
        }
        return object(*field.type, value, context.trail);
      case Kind::choice: return choice(context, value);
      case Kind::any: return {};
    }
    return {};
  }

  Result<> choice(const Context& context, json::Value& value) {
    if (value.is_null()) return {};
    for (const Field& member : context.field.type->fields) {
      const bool fits = member.is_list()     ? value.is_array()
                        : member.is_object() ? value.is_object()
                                             : value.is_bool();
      if (fits) return contained({context.owner, member, context.trail}, value);
    }
    return mismatch(context, value, go_name(context.field));
  }

  static Result<> integer(const Context& context, json::Value& value) {
    const bool narrow = context.field.kind != Kind::int64;
    const std::string wanted = narrow ? "int32" : "int64";
    if (!value.is_number()) return mismatch(context, value, wanted);
    const auto number = json::as_int(value);
    if (!number || (narrow && (*number > INT32_MAX || *number < INT32_MIN)))
      return mismatch(context, value, wanted);
    if (value.is_double()) value = *number;
    return {};
  }

  static Result<> bytes(const Context& context, json::Value& value) {
    if (!value.is_string()) return mismatch(context, value, "[]uint8");
    const std::size_t bad = illegal_base64(json::as_string(value));
    if (bad == std::string_view::npos) return {};
    return fail(ErrorCode::invalid, std::format("illegal base64 data at input byte {}", bad));
  }

  static Result<> time(const Context& context, json::Value& value) {
    if (!value.is_string()) return mismatch(context, value, "string");
    const std::string_view text = json::as_string(value);
    auto parsed = parse_rfc3339(text);
    const bool micro = context.field.kind == Kind::micro_time;
    if (!parsed) {
      return fail(
          ErrorCode::invalid,
          std::format(
              "parsing time {} as \"2006-01-02T15:04:05{}Z07:00\": cannot parse {} as \"2006\"",
              go_quote(text), micro ? ".000000" : "", go_quote(text)));
    }
    value = micro ? to_rfc3339_micro(*parsed) : to_rfc3339(*parsed);
    return {};
  }

  /// Whatever it is, its text is read.
  static Result<> quantity(json::Value& value) {
    value = TRY(Quantity::normalize(value.is_string() ? std::string(json::as_string(value))
                                                      : json::serialize(value)));
    return {};
  }

  std::vector<std::string>* unknown_;
  std::size_t parts_ = 0;
};

}  // namespace

bool omits_zero(const Field& field) {
  if (!field.omit_empty || field.pointer) return false;
  if (field.container != Container::single) return true;
  switch (field.kind) {
    case Kind::string:
    case Kind::int32:
    case Kind::int64:
    case Kind::boolean:
    case Kind::number:
    case Kind::bytes: return true;
    case Kind::time:
    case Kind::micro_time:
    case Kind::quantity:
    case Kind::int_or_string:
    case Kind::object:
    case Kind::choice:
    case Kind::any: return false;
  }
  return false;
}

std::size_t illegal_base64(std::string_view text) {
  std::size_t size = 0;
  std::size_t padding = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\n' || c == '\r') continue;
    const bool letter = (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
                        (c >= '0' && c <= '9') || c == '+' || c == '/';
    if (c == '=' ? size % 4 < 2 : !letter || padding > 0) return i;
    padding += c == '=' ? 1 : 0;
    ++size;
  }
  if (size % 4 == 0) return text.npos;
  return padding > 0 ? text.size() : text.size() - size % 4;
}

json::Value zero_of(Kind kind) {
  switch (kind) {
    case Kind::int32:
    case Kind::int64:
    case Kind::int_or_string: return 0;
    case Kind::number: return 0.0;
    case Kind::boolean: return false;
    case Kind::quantity: return "0";
    case Kind::object: return json::Object();
    case Kind::any:
    case Kind::choice:
    case Kind::time:
    case Kind::micro_time: return nullptr;
    case Kind::string:
    case Kind::bytes: return "";
  }
  return nullptr;
}

Result<> conform(const Type& type, json::Value& object, std::vector<std::string>& unknown) {
  return Conformer(&unknown).object(type, object, json::Trail{});
}

Result<> conform(const Type& type, json::Value& object) {
  if (type.structure && type.structure->conversion &&
      json::get_string(object, "apiVersion") != type.gvk().group_version().to_string()) {
    for (const Type* own : type.structure->versions) {
      if (json::get_string(object, "apiVersion") == own->gvk().group_version().to_string())
        return conform(*own, object);
    }
    json::Value* metadata = json::find(object, "metadata");
    if (!metadata) return {};
    return Conformer(nullptr).object(schema::must_find_type("meta.k8s.io", "v1", "ObjectMeta"),
                                     *metadata, json::Trail{.key = "metadata"});
  }
  TRY(Conformer(nullptr).object(type, object, json::Trail{}));
  if (!type.structure) return {};
  json::set(object, {"apiVersion"}, json::Value(type.gvk().group_version().to_string()));
  structural::fill_defaults(*type.structure->root, object);
  if (!type.structure->root->has_resources) return {};
  // A default of embedded metadata may name a field that ObjectMeta lacks.
  const auto prune_metadata = [](json::Value& metadata, const json::Trail& where) {
    std::vector<std::string> dropped;
    return Conformer(&dropped).object(schema::must_find_type("meta.k8s.io", "v1", "ObjectMeta"),
                                      metadata, where);
  };
  // A default that was added after the object was stored must not make it unreadable.
  std::ignore = structural::prune(*type.structure->root, object, nullptr, prune_metadata);
  return {};
}

void convert(const Type& type, json::Value& object) {
  // What fails is metadata inside of the object, which was judged when it was written.
  (void)Conformer(nullptr).object(type, object, json::Trail{});
  json::set(object, {"apiVersion"}, json::Value(type.gvk().group_version().to_string()));
}

}  // namespace tripod::kube
