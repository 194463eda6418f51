#include "firmware/kube/structural/budget.h"

namespace tripod::kube::structural {

namespace {

constexpr std::size_t errors_max = 256;
constexpr std::size_t error_bytes_max = std::size_t{1024} * 1024;

std::unexpected<Error> spent() {
  return fail(ErrorCode::exhausted, "regular expressions take too long to compile or to match");
}

std::size_t bytes_of(const FieldError& error) {
  return error.field.size() + error.detail.size() + text_bytes_min(error.value);
}

}  // namespace

Result<const regex::Regex*> Budget::pattern_for(std::string_view pattern, std::string_view text) {
  if (!take_bytes(text.size() + pattern.size())) return spent();
  auto found = patterns_.find(pattern, regex::alphabet_of(text), steps_);
  if (!take(found ? (*found)->search_steps_max(text.size()) : 0)) return spent();
  return found;
}

std::size_t text_bytes_min(const json::Value& value) {
  if (const auto* text = value.if_string()) return text->size() + 2;
  std::size_t sum = 1;
  if (const json::Array* list = value.if_array()) {
    for (const json::Value& element : *list) sum += text_bytes_min(element) + 1;
    if (list->empty()) ++sum;
  } else if (const json::Object* members = value.if_object()) {
    for (const auto& [key, member] : *members) sum += key.size() + text_bytes_min(member) + 4;
    if (members->empty()) ++sum;
  }
  return sum;
}

std::size_t ErrorList::add(FieldError error) {
  const std::size_t bytes = bytes_of(error);
  if (is_full()) return bytes;
  bytes_ += bytes;
  errors_.push_back(std::move(error));
  return bytes;
}

void ErrorList::shorten(std::size_t size) {
  for (; errors_.size() > size; errors_.pop_back()) bytes_ -= bytes_of(errors_.back());
}

bool ErrorList::is_full() const {
  return errors_.size() >= errors_max || bytes_ >= error_bytes_max;
}

}  // namespace tripod::kube::structural
