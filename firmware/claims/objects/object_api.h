#pragma once
// Reads and writes objects of any kind over one connection. Loop thread only.

#include "firmware/admin/api/connection.h"
#include "firmware/admin/context.h"
#include "firmware/claims/objects/plan.h"

namespace tripod::operations::objects {

/// Without a name, it is the path of the collection.
std::string object_path(const ServedKind& kind, std::string_view name_space,
                        std::string_view name = {});
std::string object_path(const PlannedObject& planned);

/// close() must be awaited before it dies.
class ObjectApi {
 public:
  ObjectApi(const Context& context, const Session& session)
      : context_(context), connection_(session) {}

  /// `request`: "GET /api/v1/nodes". Fails with `unavailable` if the server or a webhook has given
  /// no verdict. A PATCH is a server-side apply.
  Task<Result<json::Value>> send_once(std::string request, json::Value body = nullptr);
  /// Repeats it in that case, for at most the context's timeout.
  Task<Result<json::Value>> send(std::string request, json::Value body = nullptr);
  /// Null if there is no such object.
  Task<Result<json::Value>> find(std::string path);
  Task<Result<std::vector<json::Value>>> list(std::string path);
  /// Reads, changes and writes the object, and again after a conflict. Returns it as it is stored.
  Task<Result<json::Value>> update(std::string path, std::function<void(json::Value&)> change);
  /// Under which version an object with that apiVersion and kind can be created without conversion.
  Task<Result<std::optional<ServedKind>>> find_kind(json::Value type);
  /// Leaves the pool of load balancers empty, because the API does not show it.
  Task<Result<Destination>> read_destination(const std::vector<json::Value>* saved);
  /// After that, find_kind() sees new definitions.
  void forget_kinds() { discovery_.clear(); }

  /// Those of the last answer.
  const std::vector<std::string>& warnings() const { return warnings_; }
  Task<void> close() { return connection_.close(); }

 private:
  Task<Result<std::optional<ServedKind>>> discover(std::string api_version, std::string kind);

  const Context& context_;
  Connection connection_;
  std::map<std::string, json::Value> discovery_;  // by apiVersion
  std::vector<std::string> warnings_;
};

}  // namespace tripod::operations::objects
