#pragma once
// A document that is kept for long and read now and then: as text, in a quarter of the memory.
// Others may share it.

#include "platform/json/json.h"

namespace tripod::json {

class Packed {
 public:
  Packed() = default;
  /// What parse() gave, or was made of such.
  explicit Packed(const Value& document) : text_(share(serialize(document))) {}
  /// What serialize() gave.
  explicit Packed(SharedBytes text) : text_(std::move(text)) {}

  /// The same document, read anew.
  Value open() const;
  /// The same, but what is `unwanted` (skim.h) may be left out unread.
  Value open_without(const Value& unwanted) const;

 private:
  SharedBytes text_;
};

}  // namespace tripod::json
