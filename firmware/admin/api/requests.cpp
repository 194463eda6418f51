#include "firmware/admin/api/requests.h"

#include "firmware/admin/api/connection.h"
#include "firmware/kube/client/pager.h"
#include "platform/json/items.h"

namespace tripod::operations {

Task<Result<json::Value>> find_object(kube::Client client, kube::Resource resource, std::string ns,
                                      std::string name) {
  auto found = co_await client.get(resource, std::move(ns), std::move(name));
  if (!found && found.error().is_not_found()) co_return json::Value();
  co_return found;
}

Task<Result<json::Array>> list_objects(kube::Client client, kube::Resource resource, std::string ns,
                                       kube::ListOptions options) {
  // Items of built-in kinds lack their type.
  const json::Value type =
      json::Object{{"apiVersion", resource.api_version()}, {"kind", resource.kind}};
  json::Array objects;
  kube::Pager pager(client, resource, std::move(ns), std::move(options));
  while (CO_TRY(co_await pager.next())) {
    for (const json::Value& item : pager.items())
      json::merge_missing(objects.emplace_back(item), type);
  }
  co_return objects;
}

Task<Result<json::Value>> modify_object(kube::Client client, kube::Resource resource,
                                        std::string ns, std::string name, ObjectEdit edit,
                                        std::string subresource) {
  constexpr int attempts_max = 20;
  for (int attempt = 1;; ++attempt) {
    json::Value stored = CO_TRY(co_await client.get(resource, ns, name));
    json::Value edited = stored;
    CO_TRY(edit(edited));
    if (json::equal(edited, stored)) co_return stored;
    auto written = co_await client.update(resource, std::move(edited), subresource);
    if (written || !written.error().is_conflict() || attempt == attempts_max) co_return written;
  }
}

Task<Result<json::Value>> call_service(Session session, kube::BoardService service,
                                       json::Value body, std::string board) {
  const std::string path = board.empty() ? std::string(service.path) : service.path_for(board);
  http::RequestHead head = request_head(std::format("{} {}", service.method, path));
  if (!body.is_null()) head.headers.add("content-type", "application/json");
  const auto response =
      co_await http::fetch(session.transport(), std::move(head),
                           body.is_null() ? Bytes() : json::serialize(body), response_bytes_max);
  co_return response.and_then(document_of);
}

}  // namespace tripod::operations
