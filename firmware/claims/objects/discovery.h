#pragma once
// Reads which kinds a cluster serves, and which objects of them it has. Loop thread only.

#include "firmware/admin/context.h"
#include "firmware/claims/objects/plan.h"

namespace tripod::operations::objects {

/// Asks the server once for each group and version, so it does not see later definitions.
class ServedKinds {
 public:
  explicit ServedKinds(kube::Client client) : client_(std::move(client)) {}

  /// Under which version an object with that apiVersion and kind can be created without conversion.
  Task<Result<std::optional<ServedKind>>> find(json::Value type);

 private:
  Task<Result<std::optional<ServedKind>>> find_exact(std::string api_version, std::string kind);

  kube::Client client_;
  std::map<std::string, json::Value> resources_;  // by apiVersion
};

/// The server's list of the resources of that apiVersion. Null if it does not serve that.
Task<Result<json::Value>> read_resource_list(kube::Client client, std::string api_version);

/// list_objects() for the planners. Kinds without a namespace ignore `ns`.
Task<Result<std::vector<json::Value>>> list_all(kube::Client client,
                                                std::span<const kube::Resource> kinds,
                                                std::string ns = {});
Task<Result<std::vector<json::Value>>> list_all(kube::Client client, kube::Resource kind,
                                                std::string ns = {});

/// The object of that kind with the namespace and name of `object`. Null if there is none.
Task<Result<json::Value>> find_stored(kube::Client client, ServedKind kind,
                                      const json::Value* object);

/// Leaves the pool of load balancers empty, because the API does not show it.
Task<Result<Destination>> read_destination(kube::Client client,
                                           const std::vector<json::Value>* saved);

}  // namespace tripod::operations::objects
