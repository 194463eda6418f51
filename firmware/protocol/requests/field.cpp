#include "firmware/protocol/requests/field.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/ini/schema.h"

namespace tripod::protocol {
namespace {

constexpr std::array<std::string_view, 3> snapshot_format_names = {"simple", "json", "table"};

struct ValueParser {
  const RequestField& field;
  const std::string& text;

  std::unexpected<Error> expected(std::string_view what) const {
    return fail(ErrorCode::invalid,
                std::format("--{} \"{}\": expected {}", field.name, text, what));
  }

  Result<> operator()(bool* value) const {
    if (text != "true" && text != "false") return expected("true or false");
    *value = text == "true";
    return {};
  }
  Result<> operator()(Drain* value) const {
    bool skips = false;
    TRY((*this)(&skips));
    *value = skips ? Drain::skip : Drain::evict;
    return {};
  }
  Result<> operator()(std::string* value) const {
    *value = text;
    return {};
  }
  Result<> operator()(TextList* value) const {
    if (field.is_argument() || field.has(trait::keeps_commas)) {
      value->push_back(text);
    } else {
      std::ranges::move(ini::split_list(text), std::back_inserter(*value));
    }
    return {};
  }
  Result<> operator()(std::int64_t* value) const {
    *value = to_number<std::int64_t>(text).value_or(-1);
    if (*value < 0) return expected("a number that is whole and not negative");
    return {};
  }
  Result<> operator()(Milliseconds* value) const {
    const auto duration = ini::parse_duration(text);
    if (!duration) return expected(std::format("a duration, for example {}", field.placeholder));
    *value = *duration;
    return {};
  }
  Result<> operator()(BoardRole* value) const {
    const auto names = names_of(*value);
    const auto found = std::ranges::find(names, text);
    if (found == names.end()) return expected("one of " + join(names, ", "));
    *value = static_cast<BoardRole>(found - names.begin());
    return {};
  }
  Result<> operator()(OutputFormat* value) const {
    if (text != "json") return expected("json");
    *value = OutputFormat::json;
    return {};
  }
  Result<> operator()(SnapshotFormat* value) const {
    const auto found = std::ranges::find(snapshot_format_names, text);
    if (found == snapshot_format_names.end()) return expected("simple, json or table");
    *value = static_cast<SnapshotFormat>(found - snapshot_format_names.begin());
    return {};
  }
  template <class T>
  Result<> operator()(std::optional<T>* value) const {
    if (!*value) value->emplace();
    return (*this)(&**value);
  }
};

struct ValuePrinter {
  const RequestField& field;

  static TextList only_if(bool is_set, std::string_view text) {
    return is_set ? TextList{std::string(text)} : TextList();
  }

  TextList operator()(const bool* value) const { return only_if(*value, "true"); }
  TextList operator()(const Drain* value) const { return only_if(*value == Drain::skip, "true"); }
  TextList operator()(const std::string* value) const { return only_if(!value->empty(), *value); }
  TextList operator()(const TextList* value) const {
    if (field.is_argument() || field.has(trait::keeps_commas)) return *value;
    return only_if(!value->empty(), join(*value, ","));
  }
  TextList operator()(const std::int64_t* value) const { return {std::to_string(*value)}; }
  TextList operator()(const Milliseconds* value) const {
    for (const auto& [unit, unit_ms] :
         {std::pair("h", 3'600'000), std::pair("m", 60'000), std::pair("s", 1000)}) {
      if (value->count() % unit_ms == 0) return {std::to_string(value->count() / unit_ms) + unit};
    }
    return {std::to_string(value->count()) + "ms"};
  }
  TextList operator()(const BoardRole* value) const { return {std::string(name_of_role(*value))}; }
  TextList operator()(const OutputFormat* value) const {
    return only_if(*value == OutputFormat::json, "json");
  }
  TextList operator()(const SnapshotFormat* value) const {
    return only_if(*value != SnapshotFormat::simple,
                   snapshot_format_names.at(std::to_underlying(*value)));
  }
  template <class T>
  TextList operator()(const std::optional<T>* value) const {
    if (!*value) return {};
    TextList texts = (*this)(&**value);
    if (texts.empty()) texts.emplace_back();  // given, but empty
    return texts;
  }
};

}  // namespace

bool RequestField::is_list() const {
  return std::holds_alternative<TextList*>(pointer) ||
         std::holds_alternative<std::optional<TextList>*>(pointer);
}

bool RequestField::is_required() const {
  if (has(trait::optional)) return false;
  return has(trait::required) || (is_argument() && std::holds_alternative<std::string*>(pointer));
}

Result<> RequestField::parse(const std::string& text) const {
  return std::visit(ValueParser{*this, text}, pointer);
}

TextList RequestField::texts() const {
  return std::visit(ValuePrinter{*this}, pointer);
}

const RequestField* find_flag(const RequestFields& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &RequestField::name);
  return name.empty() || found == fields.end() ? nullptr : &*found;
}

const RequestField* find_argument(const RequestFields& fields, std::size_t index) {
  for (const RequestField& field : fields) {
    if (!field.is_argument()) continue;
    if (index == 0 || field.is_list()) return &field;
    --index;
  }
  return nullptr;
}

void FieldVisitor::argument(const char* placeholder, FieldPointer pointer, const char* help,
                            unsigned traits) const {
  CHECK(fields_->empty() || (fields_->back().is_argument() && !fields_->back().is_list()));
  flag("", placeholder, pointer, help, traits);
}

void FieldVisitor::flag(const char* name, const char* placeholder, FieldPointer pointer,
                        const char* help, unsigned traits) const {
  CHECK(find_flag(*fields_, name) == nullptr, name);
  fields_->push_back({name, placeholder, pointer, help, traits});
}

void FieldVisitor::flag(const char* name, FieldPointer pointer, const char* help,
                        unsigned traits) const {
  CHECK(std::holds_alternative<bool*>(pointer) || std::holds_alternative<Drain*>(pointer), name);
  flag(name, "", pointer, help, traits);
}

}  // namespace tripod::protocol
