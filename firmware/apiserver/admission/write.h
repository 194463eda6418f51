#pragma once
// One write as an admission plugin sees it, and what the plugin may ask of the cluster.

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/apiserver/admission/options.h"
#include "firmware/apiserver/catalog/resource.h"
#include "firmware/kube/status.h"

namespace tripod::apiserver::admission {

class AccessChecks;

/// Other objects, as this server's caches know them. What a plugin misses there is read from etcd
/// when it has returned, and then it is called again: so it asks first, and changes its object
/// after that. What is handed out lives until it returns.
class Cluster {
 public:
  virtual ~Cluster() = default;
  /// Null when there is none.
  virtual const json::Value* find(const kube::GroupResource& resource, std::string_view name_space,
                                  std::string_view name) = 0;
  /// The same for what somebody is about to make: about a second is given to them.
  virtual const json::Value* expect(const kube::GroupResource& resource,
                                    std::string_view name_space, std::string_view name) = 0;
  /// The first `count_max` of a namespace, or of all, by name.
  virtual std::vector<const json::Value*> list(const kube::GroupResource& resource,
                                               std::string_view name_space,
                                               std::size_t count_max = SIZE_MAX) = 0;
  virtual std::size_t count(const kube::GroupResource& resource, std::string_view name_space) = 0;
  /// Null when nobody serves it.
  virtual const Resource* find_kind(const kube::GroupVersionKind& kind) = 0;
  /// Whether etcd has confirmed the object, without which nothing may be refused for its content.
  /// If not, that is done before the plugin is called again.
  virtual bool is_confirmed(const kube::GroupResource& resource, const json::Value& object) = 0;
  /// Writes that object, too, in the same transaction, if nobody else has changed it since.
  virtual void write_along(const kube::GroupResource& resource, json::Value object) = 0;
  /// Whether the caller may do that in the namespace; an empty one is the cluster scope. The
  /// resource may name a subresource: "resourceclaims/binding".
  virtual bool may_in(std::string_view name_space, std::string_view verb,
                      const kube::GroupResource& resource, std::string_view name) = 0;
  bool may(std::string_view verb, const kube::GroupResource& resource, std::string_view name) {
    return may_in({}, verb, resource, name);
  }
  /// Those of expressions. One that is pending counts as lacking.
  virtual AccessChecks& access_checks() = 0;
  /// `prefix` and five random characters.
  virtual std::string generate_name(std::string_view prefix) = 0;
  /// Some of what was asked for is yet to be read: the plugin will be called again.
  virtual bool lacks() const = 0;
};

class EventLimits;

enum class Operation : std::uint8_t { create, update, remove, connect };
/// CREATE, UPDATE, DELETE or CONNECT.
std::string_view name_of(Operation operation);

class Expressions;
class Place;

/// What policies that change a write remember from its first round for its second, which there is
/// when one of them, or a webhook, has changed something.
struct Replays {
  bool is_second = false;
  bool changed = false;
  json::Value left = {};             // the object after the first round
  std::set<std::string> asked = {};  // of those that want to be asked again
  std::set<std::string> due = {};    // for others have changed it since
};

using Remarks = std::map<std::string, std::string>;

/// What one request and those who are asked about it owe each other. It may write many objects,
/// each in several attempts.
struct Consultation {
  Place* place = nullptr;                  // null: the request has none
  std::vector<std::string> warnings = {};  // for the client
  Remarks remarks = {};                    // for the audit log

  /// Says it once. An answer's head has no room for many.
  void warn(std::string warning) {
    constexpr std::size_t count_max = 64;
    if (warnings.size() < count_max && !std::ranges::contains(warnings, warning))
      warnings.push_back(std::move(warning));
  }
};

struct Write {
  Operation operation;
  const Resource& row;
  const WriteContext& context;
  std::string_view name_space;  // of the object, or empty
  const json::Value* old;       // as it is stored; null: it is new
  json::Value& object;          // as it will be; nothing yet when the stored one is touched
  Cluster& cluster;
  EventLimits& event_limits;
  const Exemptions& exemptions;
  std::vector<std::string>& warnings;
  std::string_view name = {};       // of the object, where neither it nor the old one says it
  Consultation* request = nullptr;  // null: it is the server's own, and policies do not hear of it
  Expressions* expressions = nullptr;  // those of policies, compiled
  Replays* replays = nullptr;
  DefaultTolerations tolerations = {};
  bool has_local_names = false;

  /// It is about such an object as a whole, not about one of its subresources.
  bool is_of(const kube::GroupResource& resource) const {
    return context.subresource.empty() && row.group_resource() == resource;
  }
  bool creates(const kube::GroupResource& resource) const {
    return operation == Operation::create && is_of(resource);
  }
  std::string_view object_name() const;
  /// 403, in the words of upstream's plugins.
  std::unexpected<kube::StatusError> refuse(std::string_view why) const;
};

using Judge = kube::Outcome<> (*)(Write&);

inline constexpr kube::GroupResource pods{"", "pods"};
inline constexpr kube::GroupResource nodes{"", "nodes"};
inline constexpr kube::GroupResource namespaces{"", "namespaces"};
inline constexpr kube::GroupResource volume_claims{"", "persistentvolumeclaims"};
inline constexpr kube::GroupResource volumes{"", "persistentvolumes"};
inline constexpr kube::GroupResource pod_certificate_requests{"certificates.k8s.io",
                                                              "podcertificaterequests"};
inline constexpr kube::GroupResource storage_classes{"storage.k8s.io", "storageclasses"};

/// visit(json::Value& container) for all containers of a pod's spec.
template <typename Visit>
void each_container(json::Value& spec, const Visit& visit) {
  for (std::string_view list : {"initContainers", "containers", "ephemeralContainers"}) {
    json::Value* containers = json::find(spec, list);
    if (!containers || !containers->is_array()) continue;
    for (json::Value& container : containers->get_array()) visit(container);
  }
}

}  // namespace tripod::apiserver::admission
