#pragma once
// Objects brought into the shape of their schema: unknown fields and nulls that stand for nothing
// go, defaults come.

#include <functional>
#include <string>
#include <vector>

#include "firmware/kube/structural/schema.h"
#include "platform/json/edit.h"

namespace tripod::kube::structural {

/// Brings the metadata of an object within an object into its shape.
using ReadMetadata = std::function<Result<>(json::Value& metadata, const json::Trail& trail)>;

/// Removes what `schema` does not know. `unknown`, if not null, receives it: unknown field
/// "spec.foo". apiVersion, kind and metadata of the root are not looked at.
Result<> prune(const Schema& schema, json::Value& object, std::vector<std::string>* unknown,
               const ReadMetadata& read_metadata);

/// An object that gets more is too large for etcd, whose default limit on a request is 1.5 MiB.
inline constexpr std::size_t defaults_bytes_max = std::size_t{2} * 1024 * 1024;

/// Stops, and returns false, when it has added more than defaults_bytes_max of JSON.
bool fill_defaults(const Schema& schema, json::Value& value);

}  // namespace tripod::kube::structural
