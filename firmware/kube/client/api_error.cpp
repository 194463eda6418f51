#include "firmware/kube/client/api_error.h"

#include "platform/base/text.h"

namespace tripod::kube {
namespace {

constexpr std::size_t message_bytes_max = 1024;

std::optional<std::chrono::seconds> parse_seconds(std::string_view text) {
  const auto value = to_number<int>(text);
  if (!value || *value < 0) return std::nullopt;
  return std::chrono::seconds(std::min(*value, 3600));
}

ErrorCode error_code_of(const ApiError& error) {
  if (error.is_cancelled()) return ErrorCode::cancelled;
  if (error.no_answer() && error.reason == name_of(ErrorCode::too_large))
    return ErrorCode::too_large;
  switch (error.code) {
    case 400:
    case 422: return ErrorCode::invalid;
    case 401:
    case 403: return ErrorCode::denied;
    case 404: return ErrorCode::not_found;
    case 409: return ErrorCode::conflict;
    case 413: return ErrorCode::too_large;
    case 501: return ErrorCode::unsupported;
    case 507: return ErrorCode::no_space;
    default: break;
  }
  const bool has_no_verdict = error.no_answer() || error.code == 429 || error.code >= 500;
  return has_no_verdict ? ErrorCode::unavailable : ErrorCode::io;
}

}  // namespace

std::string ApiError::to_string() const {
  return code == 0 ? std::format("{}: {}", reason, message)
                   : std::format("{} {}: {}", code, reason, message);
}

ApiError::operator Error() const {
  std::string text = message.empty() ? std::format("HTTP status {}", code) : message;
  return {error_code_of(*this), std::move(text)};
}

ApiError from_transport(const Error& error) {
  return {.code = 0,
          .reason = std::string(name_of(error.code)),
          .message = error.message,
          .retry_after = {}};
}

ApiError from_status(const json::Value& status) {
  ApiError error{.code = static_cast<int>(json::get_int(status, "code").value_or(500)),
                 .reason = std::string(json::get_string(status, "reason")),
                 .message = std::string(json::get_string(status, "message")),
                 .retry_after = {}};
  if (auto after = json::get_int(status, "details", "retryAfterSeconds"); after && *after > 0) {
    error.retry_after = std::chrono::seconds(std::min<std::int64_t>(*after, 3600));
  }
  return error;
}

ApiError from_response(int code, std::string_view retry_after, std::string_view body) {
  ApiError error;
  auto status = json::parse(body);
  if (status && json::get_string(*status, "kind") == "Status") {
    error = from_status(*status);
  } else {
    error.message = std::string(body.substr(0, message_bytes_max));
  }
  error.code = code;
  if (auto after = parse_seconds(retry_after)) error.retry_after = after;
  return error;
}

}  // namespace tripod::kube
