#pragma once
// Calls to an API server that are more than one method of kube::Client.

#include "firmware/admin/api/session.h"
#include "firmware/kube/bootstrap/board_services.h"

namespace tripod::operations {

namespace resources = kube::resources;

/// Null if there is no such object.
Task<Result<json::Value>> find_object(kube::Client client, kube::Resource resource, std::string ns,
                                      std::string name);
/// All pages. Each object has its apiVersion and kind.
Task<Result<json::Array>> list_objects(kube::Client client, kube::Resource resource,
                                       std::string ns = {}, kube::ListOptions options = {});

/// Edits the object in place, or refuses it.
using ObjectEdit = std::function<Result<>(json::Value&)>;
/// Reads, edits and writes the object, and again after a conflict. Writes nothing if the edit has
/// changed nothing. Returns the object as it is stored.
Task<Result<json::Value>> modify_object(kube::Client client, kube::Resource resource,
                                        std::string ns, std::string name, ObjectEdit edit,
                                        std::string subresource = {});

/// Calls one of tripod's own routes beside the Kubernetes API. `board` fills in its path.
Task<Result<json::Value>> call_service(Session session, kube::BoardService service,
                                       json::Value body = nullptr, std::string board = {});

}  // namespace tripod::operations
