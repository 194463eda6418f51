#include "platform/json/packed.h"

#include <limits>

#include "platform/base/check.h"
#include "platform/json/skim.h"

namespace tripod::json {

namespace {

Value read(BytesView text) {
  constexpr Limits any{.depth_max = 1000, .bytes_max = std::numeric_limits<std::size_t>::max()};
  auto document = parse(text, any);
  CHECK(document.has_value(), document ? "" : document.error().message);
  return std::move(*document);
}

}  // namespace

Value Packed::open() const {
  return read(*text_);
}

Value Packed::open_without(const Value& unwanted) const {
  const auto shorter = without(*text_, unwanted);
  return read(shorter ? *shorter : *text_);
}

}  // namespace tripod::json
