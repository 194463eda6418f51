#pragma once
// What the management API and its clients share.

#include <cstdint>
#include <string_view>
#include <utility>

#include "platform/base/result.h"

namespace tripod::management {

inline constexpr std::uint16_t port = 6445;
inline constexpr std::string_view service_type = "_tripod._tcp.local";
inline constexpr std::string_view administrators = "system:masters";
inline constexpr std::size_t message_bytes_max = 3 << 20;
/// In the settings of the survivor, while `tripod recover` has boards to bring back.
inline constexpr std::string_view recovery_mark = "\n# tripod recover is under way\n";

/// Other errors are 500.
inline constexpr std::pair<ErrorCode, int> http_statuses[] = {
    {ErrorCode::invalid, 400},     {ErrorCode::denied, 403},    {ErrorCode::not_found, 404},
    {ErrorCode::conflict, 409},    {ErrorCode::too_large, 413}, {ErrorCode::unsupported, 501},
    {ErrorCode::unavailable, 503}, {ErrorCode::no_space, 507}};

}  // namespace tripod::management
