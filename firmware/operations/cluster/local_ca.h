#pragma once
// `tripod certs local-ca`.

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/keys.h"

namespace tripod::operations {

Command certs_local_ca(Context* context, protocol::ManageLocalCa request);

}  // namespace tripod::operations
