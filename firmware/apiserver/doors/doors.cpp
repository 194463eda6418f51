#include "firmware/apiserver/doors/doors.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/webhooks/places.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

namespace {

bool is_stream(const RequestInfo& info) {
  return info.subresource == "exec" || info.subresource == "attach" ||
         info.subresource == "portforward";
}

}  // namespace

bool Doors::leads(const RequestInfo& info) {
  if (!info.is_resource || !info.group.empty() || info.version != "v1" || info.name.empty())
    return false;
  if (info.subresource == "proxy")
    return info.resource == "pods" || info.resource == "nodes" || info.resource == "services";
  return info.resource == "pods" && (info.subresource == "log" || is_stream(info));
}

std::string_view Doors::further_verb(const RequestInfo& info) {
  return leads(info) && is_stream(info) && info.verb == "get" ? "create" : "";
}

Task<kube::Outcome<json::Value>> Doors::read(std::string_view plural, std::string name_space,
                                             std::string name) {
  auto stored = CO_TRY(co_await store_.read(&catalog_->must_find("", "v1", plural),
                                            std::move(name_space), std::move(name)));
  co_return std::move(stored.object);
}

Task<Doors::Found> Doors::to_container(const RequestInfo* info) {
  const bool log = info->subresource == "log";
  ProxyRequest proxied{.manner = log ? ProxyRequest::Manner::log : ProxyRequest::Manner::stream,
                       .target = {},
                       .name = info->name,
                       .prefix = {}};
  std::string query = log ? CO_TRY(log_query(info->query, info->name)) : stream_query(info->query);
  const json::Value pod = CO_TRY(co_await read("pods", info->name_space, info->name));
  std::string path = std::format("/{}/{}", info->name_space, info->name);
  if (info->subresource != "portforward")
    path += "/" + CO_TRY(container_of(pod, info->query.get("container")));
  const std::string node(json::get_string(pod, "spec", "nodeName"));
  if (node.empty() && log) co_return proxied;
  if (node.empty()) {
    co_return std::unexpected(
        kube::errors::bad_request(std::format("pod {} does not have a host assigned", info->name)));
  }
  const json::Value host = CO_TRY(co_await read("nodes", {}, node));
  proxied.target = CO_TRY(kubelet_of(host));
  std::string_view kubelets_name = info->subresource;
  if (log) kubelets_name = "containerLogs";
  if (info->subresource == "portforward") kubelets_name = "portForward";
  proxied.target.path = std::format("/{}{}", kubelets_name, path);
  proxied.target.query = std::move(query);
  co_return proxied;
}

/// One of the pods behind the service.
Task<kube::Outcome<Target>> Doors::to_service(const PlaceName* place, std::string name_space) {
  std::string port = place->port;
  if (is_number(port)) {
    const json::Value service = CO_TRY(co_await read("services", name_space, place->name));
    port = CO_TRY(name_of_port(*place, service));
  }
  const json::Value endpoints = CO_TRY(co_await read("endpoints", name_space, place->name));
  const std::vector<PodAddress> pods = pods_behind(endpoints, port);
  const std::uint64_t first = outside_.world.entropy.next();
  for (std::size_t i = 0; i < pods.size(); ++i) {
    const PodAddress& one = pods[(first + i) % pods.size()];
    auto pod = co_await read("pods", name_space, one.pod);
    // Whoever writes endpoints does not choose where the API server goes.
    if (pod && pod_ip_of(*pod) == one.ip && may_be_reached(one.ip)) {
      co_return Target{
          .host = one.ip,
          .port = one.port,
          .security = place->scheme == "https" ? Target::Security::tls : Target::Security::none,
          .path = {},
          .query = {}};
    }
  }
  co_return std::unexpected(kube::errors::service_unavailable(
      std::format("no endpoints available for service {}", kube::go_quote(place->name))));
}

Task<Doors::Found> Doors::to_proxied(const http::Exchange* exchange, const ParsedRequest* request) {
  const RequestInfo* info = &request->info;
  ProxyRequest proxied{
      .manner = ProxyRequest::Manner::proxy, .target = {}, .name = info->name, .prefix = {}};
  const std::string what = info->resource.substr(0, info->resource.size() - 1);
  const PlaceName place = CO_TRY(parse_place(info->name, what));
  if (what == "service") {
    proxied.target = CO_TRY(co_await to_service(&place, info->name_space));
  } else {
    const json::Value object =
        CO_TRY(co_await read(info->resource, what == "pod" ? info->name_space : "", place.name));
    proxied.target = CO_TRY(what == "pod" ? pod_target(place, object) : node_target(place, object));
  }
  proxied.target.path = request->rest;
  proxied.target.query = exchange->request().query;
  proxied.prefix = request->prefix;
  co_return proxied;
}

Task<std::optional<Reply>> Doors::pass(http::Exchange* exchange, const ParsedRequest* request) {
  const RequestInfo* info = &request->info;
  const bool proxy = info->subresource == "proxy";
  const http::RequestHead& asked = exchange->request();
  auto proxied = proxy ? co_await to_proxied(exchange, request) : co_await to_container(info);
  if (!proxied) co_return error_reply(proxied.error());
  const bool upgrades = asked.headers.has("upgrade");
  if (is_stream(*info) && !upgrades)
    co_return error_reply(kube::errors::bad_request("Upgrade request required"));
  if (proxied->target.host.empty()) {
    Reply reply;
    reply.status = 204;
    reply.content_type.clear();
    co_return reply;
  }
  if (proxy && proxied->target.path.empty() && !upgrades && info->verb == "get") {
    Reply reply = text_reply("", 301);
    reply.headers.emplace_back(
        "location",
        std::format("{}/{}{}", asked.path, asked.query.empty() ? "" : "?", asked.query));
    co_return reply;
  }
  if (proxied->target.path.empty()) proxied->target.path = "/";
  if (is_stream(*info)) {
    proxied->translation = translation_of(asked.headers, info->subresource == "portforward");
    proxied->asked = &info->query;
  }
  if (proxied->manner == ProxyRequest::Manner::log) {
    const auto translation = log_translation_of(asked.headers);
    if (!translation) co_return error_reply(translation.error());
    proxied->translation = *translation;
    proxied->asked = &info->query;
  }
  co_return co_await carry(&outside_, exchange, &*proxied);
}

}  // namespace tripod::apiserver
