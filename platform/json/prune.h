#pragma once
// Removes the members of a document that its readers do not need. In test builds
// (platform/base/test_build.h) a pruned object remembers which members may still be read, and
// find() and get_*() of any other fail a CHECK, whether or not this document had that member.
//
// It remembers that in its first member, under a key that is not UTF-8, so no parsed document has
// it. serialize() leaves that member out. A loop over all members of a pruned object sees it.

#include <functional>
#include <initializer_list>
#include <string_view>

#include "platform/base/test_build.h"
#include "platform/json/json.h"

namespace tripod::json {

using FieldNames = std::initializer_list<std::string_view>;

/// Removes all members but `fields`. Does nothing if `object` is null or not an object.
void keep_fields(Value* object, FieldNames fields);
/// Removes the member `field`. Does nothing if `object` is null or not an object.
void drop_field(Value* object, std::string_view field);
/// Removes the elements that are not `wanted`. Test builds keep them, reduced to the `readable`
/// members by which readers pass over them. Does nothing if `array` is null or not an array.
void keep_elements(Value* array, const std::function<bool(const Value&)>& wanted,
                   FieldNames readable);

/// Whether `key` is the key of the marker member.
inline bool is_prune_marker(std::string_view key) {
  return key.size() == 1 && key[0] == '\xff' && is_test_build();
}
/// For find(): CHECKs that the absent member `key` was not pruned. `marker` is the marker's value.
void check_not_pruned(const Value& marker, std::string_view key);

}  // namespace tripod::json
