#include "firmware/kube/field_error.h"

#include <format>
#include <set>

#include "firmware/kube/names.h"
#include "platform/base/concat.h"

namespace tripod::kube {

std::string_view reason_of(FieldErrorType type) {
  switch (type) {
    case FieldErrorType::required: return "FieldValueRequired";
    case FieldErrorType::invalid:
    case FieldErrorType::invalid_unsaid: return "FieldValueInvalid";
    case FieldErrorType::type_invalid: return "FieldValueTypeInvalid";
    case FieldErrorType::not_supported: return "FieldValueNotSupported";
    case FieldErrorType::duplicate: return "FieldValueDuplicate";
    case FieldErrorType::forbidden: return "FieldValueForbidden";
    case FieldErrorType::not_found: return "FieldValueNotFound";
    case FieldErrorType::too_long: return "FieldValueTooLong";
    case FieldErrorType::too_many: return "FieldValueTooMany";
    case FieldErrorType::too_few: return "FieldValueTooFew";
    case FieldErrorType::internal: return "InternalError";
  }
  return {};
}

namespace {

struct Wording {
  std::string_view text;
  bool shows_value;
};

Wording wording_of(FieldErrorType type) {
  switch (type) {
    case FieldErrorType::required: return {"Required value", false};
    case FieldErrorType::invalid: return {"Invalid value", true};
    case FieldErrorType::invalid_unsaid: return {"Invalid value", false};
    case FieldErrorType::type_invalid: return {"Invalid value", true};
    case FieldErrorType::not_supported: return {"Unsupported value", true};
    case FieldErrorType::duplicate: return {"Duplicate value", true};
    case FieldErrorType::forbidden: return {"Forbidden", false};
    case FieldErrorType::not_found: return {"Not found", true};
    case FieldErrorType::too_long: return {"Too long", false};
    case FieldErrorType::too_many: return {"Too many", true};
    case FieldErrorType::too_few: return {"Too few", true};
    case FieldErrorType::internal: return {"Internal error", false};
  }
  return {};
}

/// A response repeats each of up to 256 errors twice, and a value may be megabytes long.
std::string abbreviated(std::string text) {
  constexpr std::size_t bytes_max = 8192;
  const std::size_t size = text.size();
  if (size <= bytes_max) return text;
  std::size_t end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0U) == 0x80U) --end;  // UTF-8
  return std::format("{}... ({} more bytes)", std::string_view(text).substr(0, end), size - end);
}

}  // namespace

std::string FieldError::body() const {
  const Wording wording = wording_of(type);
  std::string text(wording.text);
  if (wording.shows_value) {
    text += ": ";
    text +=
        abbreviated(value.is_string() ? go_quote(json::as_string(value)) : json::serialize(value));
  }
  if (!detail.empty()) text += std::format(": {}", abbreviated(detail));
  return text;
}

std::string FieldError::to_string() const {
  return std::format("{}: {}", field, body());
}

FieldPath FieldPath::child(std::string_view name) const {
  if (text_.empty()) return FieldPath(name);
  FieldPath path;
  path.text_ = concat({text_, ".", name});
  return path;
}
FieldPath FieldPath::index(std::size_t index) const {
  return key(std::to_string(index));
}
FieldPath FieldPath::key(std::string_view key) const {
  FieldPath path;
  path.text_ = concat({text_, "[", key, "]"});
  return path;
}

FieldError required(const FieldPath& path, std::string_view detail) {
  return {FieldErrorType::required, path.text(), "", std::string(detail)};
}

FieldError invalid(const FieldPath& path, BadValue value, std::string_view detail) {
  return {FieldErrorType::invalid, path.text(), value.take(), std::string(detail)};
}

FieldError invalid(const FieldPath& path, std::string_view detail) {
  return {FieldErrorType::invalid_unsaid, path.text(), "", std::string(detail)};
}

FieldError not_supported(const FieldPath& path, BadValue value,
                         std::initializer_list<std::string_view> supported) {
  return not_supported(path, std::move(value), std::vector<std::string_view>(supported));
}

FieldError not_supported(const FieldPath& path, BadValue value,
                         const std::vector<std::string_view>& supported) {
  std::string detail;
  for (std::string_view one : supported) {
    detail += detail.empty() ? "supported values: " : ", ";
    detail += go_quote(one);
  }
  return {FieldErrorType::not_supported, path.text(), value.take(), std::move(detail)};
}

FieldError duplicate(const FieldPath& path, BadValue value) {
  return {FieldErrorType::duplicate, path.text(), value.take(), {}};
}

FieldError forbidden(const FieldPath& path, std::string_view detail) {
  return {FieldErrorType::forbidden, path.text(), "", std::string(detail)};
}

FieldError not_found(const FieldPath& path, BadValue value) {
  return {FieldErrorType::not_found, path.text(), value.take(), {}};
}

FieldError too_long(const FieldPath& path, std::size_t length_max) {
  return {FieldErrorType::too_long, path.text(), "<value omitted>",
          std::format("may not be more than {} byte{}", length_max, length_max == 1 ? "" : "s")};
}

FieldError too_many(const FieldPath& path, std::size_t actual, std::size_t count_max) {
  return {FieldErrorType::too_many, path.text(), actual,
          std::format("must have at most {} item{}", count_max, count_max == 1 ? "" : "s")};
}

std::string join(const FieldErrors& errors) {
  std::vector<std::string> texts;
  std::set<std::string> seen;
  for (const FieldError& error : errors) {
    std::string text = error.to_string();
    if (seen.insert(text).second) texts.push_back(std::move(text));
  }
  if (texts.empty()) return {};
  if (texts.size() == 1) return texts[0];
  std::string joined = "[";
  for (const std::string& text : texts) {
    if (joined.size() > 1) joined += ", ";
    joined += text;
  }
  return joined += ']';
}

}  // namespace tripod::kube
