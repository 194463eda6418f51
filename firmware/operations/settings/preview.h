#pragma once
// What `config set` would do, for a form. It runs the same checks, and changes nothing.

#include "firmware/admin/context.h"

namespace tripod::operations {

/// The answer to POST /api/settings/preview. Wrong settings are its `errors`, and no failure.
/// It uses only the credentials and connections of `login`.
Task<Result<json::Value>> preview_settings(const Context* login, json::Value request);

}  // namespace tripod::operations
