#pragma once
// A few fields of pods, events and nodes, for the status, the pages and the support archive.

#include "firmware/admin/api/session.h"

namespace tripod::operations {

/// `kind`: pods, events or nodes. It has nothing of a pod's spec but its node.
json::Object summarize_item(std::string_view kind, const json::Value& item);
Task<Result<json::Value>> summarize(Session session, std::string kind);

}  // namespace tripod::operations
