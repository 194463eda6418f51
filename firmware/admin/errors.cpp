#include "firmware/admin/errors.h"

namespace tripod::operations {
namespace {

std::string why_unreached(std::string_view host, const Error& cause) {
  if (cause == ErrorCode::not_found)
    return std::format(
        "the name {} was not found; check its spelling, or enter the server's IP address", host);
  if (cause == ErrorCode::refused)
    return std::format(
        "the server {} refuses the connection; check the port, and that the service runs there",
        host);
  if (cause == ErrorCode::unavailable)
    return std::format(
        "{} cannot be found or reached; check the address, and that the server is switched on",
        host);
  if (cause == ErrorCode::timeout)
    return std::format(
        "the server {} does not answer; check the address, and that it is switched on", host);
  if (cause == ErrorCode::unsupported)
    return std::format(
        "the server {} does not speak HTTPS on that port; check the port, or use http://", host);
  return cause.message;
}

}  // namespace

ErrorDetails details_of(const Error& error) {
  return error.details ? *error.details : ErrorDetails();
}

std::unexpected<Error> explain(ErrorDetails details, Error error) {
  ErrorDetails merged = details_of(error);
  if (!details.field.empty()) merged.field = std::move(details.field);
  if (!details.override_flag.empty()) merged.override_flag = std::move(details.override_flag);
  if (!details.remedies.empty()) merged.remedies = std::move(details.remedies);
  error.details = std::make_shared<const ErrorDetails>(std::move(merged));
  return std::unexpected(std::move(error));
}

Error unreached_error(std::string_view host, const Error& cause, std::string address_field,
                      std::string ca_field) {
  if (cause != ErrorCode::denied || ca_field.empty())
    return explain({.field = std::move(address_field)}, {cause.code, why_unreached(host, cause)})
        .error();
  return explain({.field = std::move(ca_field)},
                 {cause.code, std::format("no trusted connection to {} was made: {}. If the server "
                                          "has a certificate of your own, add the certificate of "
                                          "its authority",
                                          host, cause.message)})
      .error();
}

}  // namespace tripod::operations
