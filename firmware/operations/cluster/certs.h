#pragma once
// What `certs renew` and `certs rotate` share.

#include "firmware/admin/changes/authorities.h"

namespace tripod::operations {

/// admin.crt and etcd-client.crt in the folder of `tripod init`.
Result<> renew_client_files(const Context& context, const Authorities& authorities);

}  // namespace tripod::operations
