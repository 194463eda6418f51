#pragma once
// Objects as apply sees them: the places that an object has, what differs between two of them, and
// objects with places merged in and taken out. Pure; `Shape` says what the places are.

#include "firmware/kube/fields/shape.h"

namespace tripod::kube::fields {

/// What upstream finds wrong with an object that somebody applies, in its words; empty: nothing.
std::string complaints(const Shape& shape, const json::Value& object);

/// All places that the object sets.
Set places_of(const Shape& shape, const json::Value& object);

/// About as many as places_of() has, without the memory for them.
std::size_t count_places(const Shape& shape, const json::Value& object);

struct Changes {
  Set added;
  Set modified;
  Set removed;
  /// Pieces that are the same, but in the old object, which alone was read as its type, Go has null
  /// for what they lack: they change when somebody writes them again.
  Set hidden = {};

  bool empty() const { return added.empty() && modified.empty() && removed.empty(); }
  Set set() const { return added | modified; }
};

/// Which of the two objects were read as their type, where an absent member may stand for its zero
/// value: a Deployment always has a spec.
enum class Typed : std::uint8_t { neither, old, both };

Changes compare(const Shape& shape, const json::Value& old, const json::Value& now, Typed typed);

/// `live` with all that `wanted` sets. Lists take the order of `wanted`.
json::Value merge(const Shape& shape, const json::Value& live, const json::Value& wanted);

/// Without these places and what is below them; null where nothing is left.
json::Value without(const Shape& shape, const json::Value& object, const Set& unwanted);

/// The object with the nulls that Go has in it when it was read as its type: they are places, too.
json::Value with_nulls(const Shape& shape, const json::Value& object);

/// With the declared fields on the way to each place, which are no places of their own.
Set with_parents(const Shape& shape, Set set);

}  // namespace tripod::kube::fields
