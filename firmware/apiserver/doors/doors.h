#pragma once
// pods/log, exec, attach, portforward and proxy; nodes/proxy and services/proxy: finds the object,
// and has the request carried to the node or pod.

#include "firmware/apiserver/catalog/catalog.h"
#include "firmware/apiserver/doors/carry.h"
#include "firmware/apiserver/registry/store.h"
#include "firmware/apiserver/request/parsed_request.h"

namespace tripod::apiserver {

class Doors {
 public:
  Doors(os::World world, Store& store, const CatalogRef& catalog, SecureOutward secure)
      : outside_{world, std::move(secure)}, store_(store), catalog_(catalog) {}

  static bool leads(const RequestInfo& info);
  /// The verb that is to be allowed, too, beside the request's own; empty: none. Who may only read
  /// pods must not run programs in them by a WebSocket, which begins with GET.
  static std::string_view further_verb(const RequestInfo& info);

  /// Needs leads() and a route. Returns what to answer, or nothing once the exchange is answered.
  Task<std::optional<Reply>> pass(http::Exchange* exchange, const ParsedRequest* request);

 private:
  using Found = kube::Outcome<ProxyRequest>;

  Task<kube::Outcome<json::Value>> read(std::string_view plural, std::string name_space,
                                        std::string name);
  /// A request without a host: there is nothing to show yet.
  Task<Found> to_container(const RequestInfo* info);
  Task<Found> to_proxied(const http::Exchange* exchange, const ParsedRequest* request);
  Task<kube::Outcome<Target>> to_service(const PlaceName* place, std::string name_space);

  Outside outside_;
  Store& store_;
  const CatalogRef& catalog_;
};

}  // namespace tripod::apiserver
