#include "firmware/apiserver/aggregation/claim.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/webhooks/places.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"

namespace tripod::apiserver::aggregation {

namespace {

constexpr std::int64_t default_port = 443;

/// The part of `path` up to the next slash, which is taken from it.
std::string_view take_segment(std::string_view& path) {
  const std::size_t end = std::min(path.find('/'), path.size());
  const std::string_view segment = path.substr(0, end);
  path.remove_prefix(std::min(end + 1, path.size()));
  return segment;
}

bool fits_a_header(std::string_view text) {
  return std::ranges::none_of(
      text, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; });
}

}  // namespace

std::string Claim::server_name() const {
  return std::format("{}.{}.svc", service, name_space);
}

std::string Claim::path() const {
  return std::format("/apis/{}/{}", group, version);
}

std::optional<Claim> read_claim(const json::Value& api_service) {
  const json::Value* spec = json::find(api_service, "spec");
  if (!spec || !json::get_object(*spec, "service")) return std::nullopt;
  return Claim{.group = std::string(json::get_string(*spec, "group")),
               .version = std::string(json::get_string(*spec, "version")),
               .priority = {.group = json::get_int(*spec, "groupPriorityMinimum").value_or(0),
                            .version = json::get_int(*spec, "versionPriority").value_or(0)},
               .name_space = std::string(json::get_string(*spec, "service", "namespace")),
               .service = std::string(json::get_string(*spec, "service", "name")),
               .port = static_cast<std::uint16_t>(
                   json::get_int(*spec, "service", "port").value_or(default_port)),
               .authority_pem = from_base64(json::get_string(*spec, "caBundle")).value_or(Bytes()),
               .anybody = json::get_bool(*spec, "insecureSkipTLSVerify")};
}

std::string api_service_of(std::string_view path) {
  constexpr std::string_view documents = "/openapi/v3";
  constexpr std::string_view root = "/apis/";
  if (path.starts_with(documents)) path.remove_prefix(documents.size());
  if (!path.starts_with(root)) return "";
  path.remove_prefix(root.size());
  const std::string_view group = take_segment(path);
  const std::string_view version = take_segment(path);
  // With a dot in the version, the name would be that of another group than the authorized one.
  if (group.empty() || version.empty() || version.contains('.')) return "";
  return std::format("{}.{}", version, group);
}

Places places_of(const Claim& claim, const json::Value* service, const json::Value* endpoints) {
  using Lack = ServicePlaces::Lack;
  const std::string named =
      std::format("service/{} in {}", claim.service, kube::go_quote(claim.name_space));
  ServicePlaces places = places_behind(service, endpoints, claim.port);
  switch (places.lack) {
    case Lack::none: break;
    case Lack::service: return {{}, "ServiceNotFound", named + " is not present"};
    case Lack::port:
      return {
          {}, "ServicePortError", std::format("{} is not listening on port {}", named, claim.port)};
    case Lack::endpoints: return {{}, "EndpointsNotFound", "cannot find endpoints for " + named};
    case Lack::addresses:
      return {{},
              "MissingEndpoints",
              std::format("endpoints for {} have no addresses with port name {}", named,
                          kube::go_quote(places.port_name))};
  }
  return {std::move(places.found)};
}

kube::Outcome<http::Headers> headers_of(const Caller& caller) {
  http::Headers headers{{"x-remote-user", caller.user}};
  if (!caller.uid.empty()) headers.add("x-remote-uid", caller.uid);
  for (const std::string& group : caller.groups) headers.add("x-remote-group", group);
  for (const auto& [key, values] : caller.extra) {
    const std::string name = "x-remote-extra-" + lower(http::percent_encode(key));
    for (const std::string& value : values) headers.add(name, value);
  }
  for (const auto& [name, value] : headers) {
    if (!fits_a_header(value)) {
      return std::unexpected(kube::errors::bad_request(
          std::format("{} cannot be told to another server", kube::go_quote(value))));
    }
  }
  return headers;
}

}  // namespace tripod::apiserver::aggregation
