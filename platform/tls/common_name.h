#pragma once
// The fault for servers that are accepted by their common name (CaBundle::allows_common_name).
// Loop thread only.

#include "platform/base/log.h"

namespace tripod::tls {

/// Its item is the server's name.
inline constexpr FaultId common_name_fault{"CommonNameAccepted"};

/// Opens or ends that fault for one server.
void report_common_name(LogSink& log, const std::string& server, bool is_by_common_name);

}  // namespace tripod::tls
