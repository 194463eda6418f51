#pragma once
// The address that other machines know this one by.

#include <string>

namespace tripod::boards {

/// The source address of the IPv4 default route; empty without one. It sends no packet.
std::string default_source_address();

}  // namespace tripod::boards
