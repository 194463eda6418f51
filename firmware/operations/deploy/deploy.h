#pragma once
// `tripod deploy`: applies or deletes a manifest's objects, once a dry run of each has passed.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/deploy.h"

namespace tripod::operations {

Command deploy(Context* context, protocol::Deploy request);

}  // namespace tripod::operations
