#include <yaml.h>

#include <algorithm>
#include <format>
#include <map>
#include <optional>
#include <utility>

#include "platform/base/check.h"
#include "platform/yaml/resolve.h"
#include "platform/yaml/yaml.h"

namespace tripod::yaml {

namespace {

constexpr std::size_t duplicates_max = 16;
constexpr std::string_view core_tags = "tag:yaml.org,2002:";

std::unexpected<Error> wrong(std::size_t line, std::string_view why) {
  return fail(ErrorCode::invalid, std::format("yaml: line {}: {}", line, why));
}

std::string_view text_of(const yaml_char_t* text) {
  return text ? std::string_view(reinterpret_cast<const char*>(text)) : std::string_view();
}

struct Event {
  yaml_event_t raw{};

  Event() = default;
  Event(const Event&) = delete;
  Event& operator=(const Event&) = delete;
  ~Event() { yaml_event_delete(&raw); }

  std::size_t line() const { return raw.start_mark.line + 1; }
  std::string_view anchor() const {
    if (raw.type == YAML_ALIAS_EVENT) return text_of(raw.data.alias.anchor);
    if (raw.type == YAML_SCALAR_EVENT) return text_of(raw.data.scalar.anchor);
    if (raw.type == YAML_SEQUENCE_START_EVENT) return text_of(raw.data.sequence_start.anchor);
    if (raw.type == YAML_MAPPING_START_EVENT) return text_of(raw.data.mapping_start.anchor);
    return {};
  }
  std::string_view scalar() const {
    return {reinterpret_cast<const char*>(raw.data.scalar.value), raw.data.scalar.length};
  }
};

/// A value with what it costs to repeat it.
struct Node {
  json::Value value;
  std::size_t values = 1;
  std::size_t height = 1;
};

class Reader {
 public:
  Reader(BytesView text, const Limits& limits, Scalars scalars)
      : limits_(limits), scalars_(scalars) {
    CHECK(yaml_parser_initialize(&parser_) == 1);
    if (text.empty()) text = "";  // libyaml aborts on a null pointer
    // No encoding is set: libyaml takes it from the byte order mark.
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  }
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader() { yaml_parser_delete(&parser_); }

  /// Without a value at the end of the text.
  Result<std::optional<Document>> document() {
    for (;;) {  // the starts of the stream and of the document, and the end of the one before
      Event event;
      TRY(next(event));
      if (event.raw.type == YAML_STREAM_END_EVENT) return std::nullopt;
      if (event.raw.type != YAML_STREAM_START_EVENT &&
          event.raw.type != YAML_DOCUMENT_START_EVENT &&
          event.raw.type != YAML_DOCUMENT_END_EVENT) {
        anchors_.clear();
        duplicate_count_ = 0;
        auto root = TRY(node(event, 1));
        return Document{std::move(root.value), std::exchange(duplicates_, {})};
      }
    }
  }

 private:
  Result<> next(Event& event) {
    if (yaml_parser_parse(&parser_, &event.raw) == 1) return {};
    const std::string_view problem = parser_.problem ? parser_.problem : "unknown problem";
    std::size_t line = parser_.problem_mark.line;
    if (line > 0 && parser_.error == YAML_SCANNER_ERROR) ++line;
    if (line == 0) line = parser_.context_mark.line;
    if (line > 0) return wrong(line, problem);
    return fail(ErrorCode::invalid, std::format("yaml: {}", problem));
  }

  Result<Node> node(const Event& event, std::size_t depth) {
    if (event.raw.type == YAML_ALIAS_EVENT) return repeated(event, depth);
    if (depth > limits_.depth_max)
      return fail(ErrorCode::exhausted,
                  std::format("yaml: deeper than {} levels", limits_.depth_max));
    TRY(count(1));
    const std::size_t before = values_;
    Node made;
    Result<> done = event.raw.type == YAML_SCALAR_EVENT           ? scalar(event, made)
                    : event.raw.type == YAML_SEQUENCE_START_EVENT ? sequence(made, depth)
                                                                  : mapping(made, depth);
    if (!done) return std::unexpected(done.error());
    made.values = values_ - before + 1;
    if (!event.anchor().empty()) {
      TRY(count(made.values));
      anchors_.insert_or_assign(std::string(event.anchor()), made);
    }
    return made;
  }

  Result<> count(std::size_t values) {
    values_ += values;
    if (values_ <= limits_.values_max) return {};
    return fail(
        ErrorCode::exhausted,
        std::format("yaml: more than {} values, or excessive aliasing", limits_.values_max));
  }

  Result<Node> repeated(const Event& event, std::size_t depth) {
    const auto found = anchors_.find(event.anchor());
    if (found == anchors_.end()) {
      return fail(ErrorCode::invalid,
                  std::format("yaml: unknown anchor '{}' referenced", event.anchor()));
    }
    if (depth + found->second.height > limits_.depth_max + 1)
      return fail(ErrorCode::exhausted,
                  std::format("yaml: deeper than {} levels", limits_.depth_max));
    TRY(count(found->second.values));
    return found->second;
  }

  Result<> scalar(const Event& event, Node& made) {
    const auto& raw = event.raw.data.scalar;
    const std::string_view text = event.scalar();
    std::string_view tag = text_of(raw.tag);
    const bool is_core = tag.starts_with(core_tags);
    if (is_core) tag.remove_prefix(core_tags.size());
    const bool is_text = tag.empty() ? !raw.plain_implicit : !is_core || tag == "str";
    if (is_text) {
      made.value = text;
      return {};
    }
    if (tag == "binary") return wrong(event.line(), "!!binary is not supported");
    made.value = resolve(text);
    if (scalars_ == Scalars::text && !made.value.is_null()) {
      made.value = text;
      return {};
    }
    const double* real = made.value.if_double();
    if (real && *real - *real != 0)
      return wrong(event.line(), std::format("`{}` is not a number that JSON has", text));
    const bool fits = tag.empty() || tag == "timestamp" ||
                      (tag == "null" && made.value.is_null()) ||
                      (tag == "bool" && made.value.is_bool()) ||
                      (tag == "int" && made.value.is_number() && !real) ||
                      (tag == "float" && made.value.is_number());
    return fits ? Result<>()
                : wrong(event.line(), std::format("cannot decode `{}` as a !!{}", text, tag));
  }

  Result<> sequence(Node& made, std::size_t depth) {
    json::Array& list = made.value.emplace_array();
    for (;;) {
      Event event;
      TRY(next(event));
      if (event.raw.type == YAML_SEQUENCE_END_EVENT) return {};
      auto element = TRY(node(event, depth + 1));
      made.height = std::max(made.height, element.height + 1);
      list.push_back(std::move(element.value));
    }
  }

  Result<> mapping(Node& made, std::size_t depth) {
    json::Object& object = made.value.emplace_object();
    for (;;) {
      Event key_event;
      TRY(next(key_event));
      if (key_event.raw.type == YAML_MAPPING_END_EVENT) return {};
      const bool merges = key_event.raw.type == YAML_SCALAR_EVENT &&
                          key_event.raw.data.scalar.plain_implicit && key_event.scalar() == "<<";
      auto key = TRY(node(key_event, depth + 1));
      Event event;
      TRY(next(event));
      auto value = TRY(node(event, depth + 1));
      made.height = std::max(made.height, value.height + 1);
      TRY(merges ? merge(object, std::move(value.value), event.line())
                 : put(object, key.value, std::move(value.value), event.line()));
    }
  }

  Result<> put(json::Object& object, const json::Value& key, json::Value value, std::size_t line) {
    if (key.is_null() || key.is_structured()) return wrong(line, "invalid map key");
    const std::string name =
        key.is_string() ? std::string(json::as_string(key)) : json::serialize(key);
    if (object.contains(name)) {
      std::string quoted;
      json::serialize_string_to(quoted, name);
      if (duplicate_count_++ < duplicates_max) {
        duplicates_ += duplicates_.empty() ? "yaml: unmarshal errors:" : "";
        duplicates_ += std::format("\n  line {}: key {} already set in map", line, quoted);
      }
    }
    object[name] = std::move(value);
    return {};
  }

  /// <<: one mapping or a list of them.
  Result<> merge(json::Object& into, json::Value value, std::size_t line) {
    if (json::Object* from = value.if_object()) {
      for (auto& [key, member] : *from) into[key] = std::move(member);
      return {};
    }
    json::Array* list = value.if_array();
    if (!list) return wrong(line, "map merge requires map or sequence of maps as the value");
    for (std::size_t i = list->size(); i > 0; --i) {  // the first one wins
      if (!(*list)[i - 1].is_object())
        return wrong(line, "map merge requires map or sequence of maps as the value");
      TRY(merge(into, std::move((*list)[i - 1]), line));
    }
    return {};
  }

  const Limits& limits_;
  Scalars scalars_;
  yaml_parser_t parser_{};
  std::size_t values_ = 0;
  std::map<std::string, Node, std::less<>> anchors_;
  std::string duplicates_;
  std::size_t duplicate_count_ = 0;
};

}  // namespace

Result<Document> parse(BytesView text, const Limits& limits, Scalars scalars) {
  if (text.size() > limits.bytes_max)
    return fail(ErrorCode::too_large, std::format("limit is {}", limits.bytes_max));
  std::optional<Document> first = TRY(Reader(text, limits, scalars).document());
  return std::move(first).value_or(Document());
}

Result<std::vector<Document>> parse_all(BytesView text, const Limits& limits) {
  if (text.size() > limits.bytes_max)
    return fail(ErrorCode::too_large, std::format("limit is {}", limits.bytes_max));
  Reader reader(text, limits, Scalars::typed);
  std::vector<Document> documents;
  for (;;) {
    std::optional<Document> document = TRY(reader.document());
    if (!document) return documents;
    documents.push_back(std::move(*document));
  }
}

}  // namespace tripod::yaml
