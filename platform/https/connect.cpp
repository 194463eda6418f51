#include "platform/https/connect.h"

#include "platform/base/text.h"
#include "platform/https/proxy.h"
#include "platform/os/text_file.h"
#include "platform/tls/stream.h"

namespace tripod::https {
namespace {

tls::CaBundle private_bundle(std::string pem) {
  return {.origin = "the CA bundle", .pem = std::move(pem), .allows_common_name = true};
}

Result<std::vector<tls::CaBundle>> read_ca_bundles(os::Storage& storage, const Outgoing& outgoing) {
  std::vector<tls::CaBundle> bundles;
  for (const std::string& file : outgoing.ca_files) {
    std::string pem = TRY(os::read_text_file(storage, file, ca_file_bytes_max));
    bundles.push_back({file, std::move(pem), /*allows_common_name=*/file != public_ca_file});
  }
  if (!outgoing.ca_pem.empty()) bundles.push_back(private_bundle(outgoing.ca_pem));
  if (outgoing.system_ca_file.empty()) return bundles;
  auto system = os::read_text_file(storage, outgoing.system_ca_file, ca_file_bytes_max);
  if (system) bundles.push_back({outgoing.system_ca_file, std::move(*system)});
  if (bundles.empty()) return wrap("reading the public CAs", system.error());
  return bundles;
}

struct TlsRoute {
  ClientContext context;
  std::string server_name;
  std::string target;  // host:port
  std::optional<Proxy> proxy;
};

Task<Result<std::unique_ptr<os::Stream>>> start_tls(os::World world, TlsRoute route,
                                                    std::unique_ptr<os::Stream> stream) {
  if (route.proxy) {
    stream =
        CO_TRY(co_await open_tunnel(std::move(stream), route.target, route.proxy->authorization));
  }
  auto session = co_await tls::connect(world, route.context, std::move(stream), route.server_name);
  if (!session && route.proxy) co_return wrap("in the tunnel to " + route.target, session.error());
  co_return std::move(session);
}

}  // namespace

Outgoing outgoing_from_environment(const os::Board& board, Outgoing outgoing) {
  const auto variable = [&](const std::string& name) {
    const std::string value = board.environment(name);
    return value.empty() ? board.environment(lower(name)) : value;
  };
  const auto proxy_of = [&](const std::string& name) {
    const std::string value = variable(name);
    return value.empty() || value.contains("://") ? value : "http://" + value;
  };
  const std::string for_https = proxy_of("HTTPS_PROXY");
  const std::string for_http = proxy_of("HTTP_PROXY");
  outgoing.plain_proxy = for_http.empty() ? outgoing.proxy : for_http;
  if (!for_https.empty()) outgoing.proxy = for_https;
  const std::string no_proxy = variable("NO_PROXY");
  for (const std::string_view entry : split(no_proxy, ',')) {
    if (!trim(entry).empty()) outgoing.no_proxy.emplace_back(trim(entry));
  }
  if (const std::string file = board.environment("SSL_CERT_FILE"); file != outgoing.system_ca_file)
    outgoing.trust_also(file);  // Go, too, still reads /etc/ssl/certs
  return outgoing;
}

Outgoing with_cluster_cas(os::Storage& storage, Outgoing outgoing) {
  for (const std::string& file : std::exchange(outgoing.cluster_ca_files, {}))
    outgoing.cluster_ca_pem +=
        os::read_text_file(storage, file, ca_file_bytes_max).value_or("") + "\n";
  return outgoing;
}

Result<ClientContext> open_context(os::World world, const Outgoing& outgoing, tls::Options own) {
  if (own.authority_pem.empty()) {
    own.ca_bundles = TRY(read_ca_bundles(world.storage, outgoing));
  } else {
    own.ca_bundles = {private_bundle(std::exchange(own.authority_pem, {}))};
  }
  own.cluster_ca_pem = with_cluster_cas(world.storage, outgoing).cluster_ca_pem;
  if (own.alpn.empty()) own.alpn = {"http/1.1"};
  own.extends_backdating = false;
  return tls::Context::open(tls::Context::Side::client, std::move(own), world.entropy);
}

Result<http::NetworkOptions> route_to(os::World world, const Outgoing& outgoing, const Url& url,
                                      ClientContext context, std::string server_name) {
  std::optional<Proxy> proxy;
  const std::string text = url.tls ? outgoing.proxy : outgoing.plain_proxy.value_or(outgoing.proxy);
  if (!text.empty() && !bypasses_proxy(outgoing.no_proxy, url)) {
    auto parsed = parse_proxy(text);
    if (!parsed) return wrap("the proxy", parsed.error());
    proxy = std::move(*parsed);
  }
  const Url& next_hop = proxy ? proxy->url : url;
  http::NetworkOptions options{
      .host = next_hop.host, .port = next_hop.port, .authority = host_header(url)};
  if (!url.tls) {
    if (proxy) options.proxy_authorization = proxy->authorization;
    return options;
  }
  CHECK(context != nullptr);
  if (server_name.empty()) server_name = url.host;
  const TlsRoute route{std::move(context), std::move(server_name),
                       os::Address{url.host, url.port}.to_string(), proxy};
  options.tls = [world, route](std::unique_ptr<os::Stream> lower) {
    return start_tls(world, route, std::move(lower));
  };
  return options;
}

Task<Result<http::NetworkOptions>> prepare_route(os::World world, Outgoing outgoing, Url url) {
  const auto load = [&] { return open_context(world, outgoing); };
  ClientContext context;
  if (url.tls) context = CO_TRY(co_await async::run_on(world.storage_lane, load));
  co_return route_to(world, outgoing, url, std::move(context));
}

}  // namespace tripod::https
