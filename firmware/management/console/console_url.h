#pragma once
// The address of a board's web console.

#include "firmware/management/console/console_state.h"
#include "firmware/node/provisioning/requests.h"

namespace tripod::management {

inline std::string console_url(const std::string& host) {
  return node::url_of({true, host, console_port});
}

}  // namespace tripod::management
