#pragma once
// Whether the values of an object are what its schema allows, in the words of kube-apiserver:
//   spec.replicas: Invalid value: "string": spec.replicas in body must be of type integer: "string"

#include "firmware/kube/field_error.h"
#include "firmware/kube/structural/budget.h"
#include "firmware/kube/structural/schema.h"

namespace tripod::kube::structural {

/// `old` is the stored value, null when there is none: what has not changed is not refused, so that
/// a schema may become stricter than the objects that are there. `prefix` is where the value lies:
/// "status", or nothing.
void check_values(const Schema& schema, const json::Value& value, const json::Value* old,
                  std::string_view prefix, FieldErrors& errors);
/// The same within a budget of the caller's. A value that exceeds the budget is refused.
void check_values(const Schema& schema, const json::Value& value, const json::Value* old,
                  std::string_view prefix, FieldErrors& errors, Budget& budget);

/// Refuses what occurs twice in lists of type set and map, unless the stored object does that, too.
void check_lists(const Schema& root, const json::Value& object, const json::Value* old,
                 FieldErrors& errors);

}  // namespace tripod::kube::structural
