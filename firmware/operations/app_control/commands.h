#pragma once
// The commands that change an application, or delete its claim.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/apps.h"

namespace tripod::operations {

Command restart_app(Context* context, protocol::RestartApp request);
Command stop_app(Context* context, protocol::StopApp request);
Command start_app(Context* context, protocol::StartApp request);
Command change_tag(Context* context, protocol::ChangeTag request);
Command remove_app(Context* context, protocol::RemoveApp request);
Command delete_claim(Context* context, protocol::DeleteClaim request);

}  // namespace tripod::operations
