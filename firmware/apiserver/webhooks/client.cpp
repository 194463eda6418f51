#include "firmware/apiserver/webhooks/client.h"

#include <format>

#include "firmware/apiserver/request/texts.h"
#include "firmware/apiserver/webhooks/places.h"
#include "platform/base/encoding/base64.h"

namespace tripod::apiserver::webhooks {

namespace {

constexpr std::size_t told_bytes_max = 1024;  // of what a webhook says of its failure

Result<https::Url> url_of(const json::Value& document) {
  const json::Value* service = json::find(document, "service");
  if (!service) return https::parse_url(json::get_string(document, "url"));
  std::string path(json::get_string(*service, "path"));
  if (!path.starts_with('/')) path.insert(0, 1, '/');
  return https::Url{.host = {}, .port = 0, .path = std::move(path)};
}

ClientConfig::Service service_of(const json::Value& document) {
  const json::Value* service = json::find(document, "service");
  if (!service) return {};
  return {.name_space = std::string(json::get_string(*service, "namespace")),
          .name = std::string(json::get_string(*service, "name")),
          .port = static_cast<std::uint16_t>(json::get_int(*service, "port").value_or(443))};
}

/// As Go's HTTP client says it.
std::string reason_of(const Error& error) {
  if (error == ErrorCode::timeout) return "context deadline exceeded";
  if (error == ErrorCode::refused) return "connect: connection refused";
  if (error == ErrorCode::denied) return "tls: failed to verify certificate: " + error.message;
  return error.message;
}

/// As client-go says it of an answer that is no Status.
std::string refusal_of(const http::Response& answer) {
  const int status = answer.head.status;
  if (status == 404) return "the server could not find the requested resource";
  if (status == 422) return "the server rejected our request due to an error in our request";
  if (status < 500) {
    return std::format(
        "the server responded with the status code {} but did not return more information", status);
  }
  return std::format("an error on the server ({}) has prevented the request from succeeding",
                     kube::go_quote(BytesView(answer.body).substr(0, told_bytes_max)));
}

}  // namespace

ClientConfig::ClientConfig(const json::Value& document)
    : service(service_of(document)),
      url(url_of(document)),
      authority_pem(from_base64(json::get_string(document, "caBundle")).value_or(Bytes())) {}

std::string ClientConfig::address(std::chrono::seconds timeout) const {
  std::string text = "https://";
  if (!service.name.empty()) {
    text += std::format("{}:{}", service.host(), service.port);
  } else if (url) {
    text += url->port == 443 ? url->host : std::format("{}:{}", url->host, url->port);
  }
  return text + std::format("{}?timeout={}s", url ? url->path : "", timeout.count());
}

std::string review_version(const json::Value& document, std::string_view key) {
  for (std::string& version : texts_at(document, {key})) {
    if (version == "v1" || version == "v1beta1") return std::move(version);
  }
  return "v1";
}

/// Null when there is none.
Task<Result<json::Value>> Client::look(const Resource* row, std::string name_space,
                                       std::string name) {
  const CacheRef cache = caches_.use(*catalog_, *row);
  ObjectRef object = cache->find(name_space, name);
  if (!object) {  // it may have been made a moment ago
    const auto current = co_await caches_.catch_up(cache);
    if (!current) co_return fail(ErrorCode::unavailable, std::string(current.error().message()));
    object = cache->find(name_space, name);
  }
  if (!object) co_return json::Value();
  co_return json::parse(*object->json.read());
}

Task<Result<https::Service>> Client::locate(const ClientConfig* to) {
  if (!to->url) co_return std::unexpected(to->url.error());
  https::Service found = https::service_at(*to->url, to->authority_pem);
  const ClientConfig::Service& wanted = to->service;
  if (wanted.name.empty()) co_return found;
  found.server_name = wanted.host();
  found.host_header = std::format("{}:{}", wanted.host(), wanted.port);
  found.is_in_cluster = true;
  const CatalogRef catalog = catalog_;
  const json::Value service = CO_TRY(
      co_await look(&catalog->must_find("", "v1", "services"), wanted.name_space, wanted.name));
  const json::Value endpoints = CO_TRY(
      co_await look(&catalog->must_find("", "v1", "endpoints"), wanted.name_space, wanted.name));
  const ServicePlaces places =
      places_behind(service.is_null() ? nullptr : &service,
                    endpoints.is_null() ? nullptr : &endpoints, wanted.port);
  using Lack = ServicePlaces::Lack;
  if (places.lack == Lack::service)
    co_return fail(ErrorCode::not_found, std::format("service \"{}\" not found", wanted.name));
  if (places.lack == Lack::port) {
    co_return fail(ErrorCode::not_found, std::format("no service port {} found for service \"{}\"",
                                                     wanted.port, wanted.name));
  }
  if (places.lack != Lack::none) {
    co_return fail(ErrorCode::unavailable,
                   std::format("no endpoints available for service \"{}\"", wanted.name));
  }
  const os::Address& one = places.found[world_.entropy.next() % places.found.size()];
  found.host = one.ip;
  found.port = one.port;
  co_return found;
}

Task<Result<http::Response>> Client::post(const ClientConfig* to, Bytes review,
                                          std::chrono::seconds timeout) {
  auto service = CO_TRY(co_await locate(to));
  http::RequestHead head{
      .method = "POST",
      .path = to->url->path,
      .query = std::format("timeout={}s", timeout.count()),
      .authority = {},
      .headers = {{"content-type", "application/json"}, {"accept", "application/json"}}};
  co_return co_await outward_.ask(std::move(service), std::move(head), std::move(review),
                                  {.deadline = timeout});
}

Task<Result<Bytes>> Client::ask(const ClientConfig* to, Bytes review,
                                std::chrono::seconds timeout) {
  auto answer =
      co_await async::with_timeout(world_.clock, timeout, post(to, std::move(review), timeout));
  if (!answer && answer.error() == ErrorCode::cancelled) co_return std::unexpected(answer.error());
  if (!answer) {
    co_return fail(answer.error().code,
                   std::format("Post {}: {}", kube::go_quote(to->address(timeout)),
                               reason_of(answer.error())));
  }
  if (answer->head.status < 200 || answer->head.status > 299)
    co_return fail(ErrorCode::unavailable, refusal_of(*answer));
  co_return std::move(answer->body);
}

}  // namespace tripod::apiserver::webhooks
