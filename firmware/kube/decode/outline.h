#pragma once
// Most stored objects are already what conform() and serialize() would make of them, for that is
// how they were written. One pass over the text finds that out, and where its upper members stand:
// whoever only keeps the text needs no document.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/kube/schema/schema.h"
#include "platform/base/bytes.h"

namespace tripod::kube {

/// Borrows from the text.
class Outline {
 public:
  /// Nothing: `text` has to be parsed. It may be no object of `type`, or not in its one form, or
  /// only unusual, as all objects of custom kinds are.
  static std::optional<Outline> of(const schema::Type& type, BytesView text);

  /// The JSON text at "kind" or "metadata.name"; empty when there is none. At most two steps, the
  /// first of two to a field of the type that is an object.
  BytesView at(std::string_view dotted_path) const;
  /// Empty when there is no string.
  std::string string_at(std::string_view dotted_path) const;

 private:
  class Reader;
  struct Member {
    std::string_view above;  // empty: of the object itself
    std::string_view key;
    BytesView value;
  };
  std::vector<Member> members_;
};

}  // namespace tripod::kube
