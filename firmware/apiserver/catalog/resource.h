#pragma once
// One resource in one version of the API as data: a row of the catalog. The engine (store,
// handlers, watch cache, discovery, printers) reads rows and never asks for a kind's name: what
// only one kind does is a flag, or a pointer to a function of kinds/. Adding a kind adds a row.
//
// Built-in rows are constants; a catalog (catalog.h) owns the others.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "firmware/apiserver/request/judge.h"
#include "firmware/etcd/api/messages.h"
#include "firmware/kube/names.h"
#include "firmware/kube/schema/schema.h"
#include "firmware/kube/status.h"
#include "platform/base/time.h"
#include "platform/json/json.h"

namespace tripod::apiserver {

/// How a column shows the value at its path.
enum class Show : std::uint8_t {
  value,     // as it is
  count,     // the number of entries of a list or map
  since,     // a time, as what has passed since
  duration,  // a number of seconds: "20m"
  list,      // texts, joined by commas
  labels,    // a map: "a=b,c=d"
  selector,  // a metav1.LabelSelector
  names,     // of the containers of a pod's spec
  images,    // of the containers of a pod's spec
  found,     // what a JSONPath leads to, as the column's type wants it
};

/// A column of the Table that kubectl prints. Priority 0 is always shown, others with -o wide.
struct Column {
  std::string_view name;
  std::string_view type;    // string, integer, boolean, date
  std::string_view format;  // "name" for the first, else empty
  std::int32_t priority = 0;
  std::string_view description;
  // Where the cell comes from, for kinds without a function for the whole row (Resource::cells).
  std::string_view path = {};  // dotted: "spec.holderIdentity"; of Show::found a JSONPath
  Show show = Show::value;
  std::string_view absent = {};  // what is shown without a value; empty: "", 0, false
  json::Value (*make)(const json::Value& object, WallTime now) = nullptr;  // instead of a path
};

/// A field that field selectors may name, besides metadata.name and metadata.namespace.
struct SelectableField {
  enum class Type : std::uint8_t {
    text,
    boolean,
    number
  };  // what an absent value reads as: "", false, 0
  std::string_view path;
  Type type = Type::text;
  std::string_view else_path = {};  // read when there is no text, number or boolean at `path`
  std::string_view last_path = {};  // and this one when there is none there either
  bool indexed = false;  // watches that demand a value are found by it; one field of a kind
  bool hidden = false;   // another version of the kind offers it
};

/// Where the subresource scale finds its numbers, as dotted paths.
struct ScalePaths {
  std::string_view wanted = "spec.replicas";
  std::string_view counted = "status.replicas";
  std::string_view selector = "spec.selector";  // a text, or a selector
};

/// Circumstances of one write.
struct WriteContext {
  const Identity& user;
  WallTime now;
  std::string_view subresource;
  bool dry_run = false;
  /// Who owns what the write changes, in metadata.managedFields; empty: nobody but those who did.
  std::string_view manager = {};
  std::string_view verb = {};  // of the request; empty for the server's own writes
};

struct Resource;

/// What else a write does in the transaction of its object: it claims and gives back keys (service
/// IPs and node ports) and changes other objects (quotas).
struct Claims {
  struct Claim {
    Bytes key;
    Bytes value;
  };
  /// The object as it will be, if it still is what it was at `revision`.
  struct Change {
    const Resource* row;
    json::Value object;
    etcd::Revision revision;
  };
  std::vector<Claim> claims;    // must not exist yet
  std::vector<Bytes> releases;  // deleted
  std::vector<Change> changes;

  // What earlier attempts found.
  std::set<Bytes> known_taken;
  std::map<Bytes, json::Value> known_changed;  // objects as others left them; null: gone
  bool lost = false;  // the last attempt failed for one of these, not for its object

  /// Before another attempt.
  void begin() {
    claims.clear();
    releases.clear();
    changes.clear();
    lost = false;
  }
};

/// What the house knows beyond the object: handed to the few kinds that need it.
class ClusterView {
 public:
  virtual ~ClusterView() = default;
  /// Fills in what the cluster allocates (cluster IPs, node ports) and lists the keys to claim.
  /// Errors are 422.
  virtual kube::Outcome<> allocate(json::Value& object, const json::Value* old, Claims& claims) = 0;
};

inline constexpr std::array spec_only{std::string_view("spec")};

struct Resource {
  kube::GroupVersionKind kind;
  const kube::schema::Type* schema = nullptr;  // null: the built-in type of that name
  std::string_view plural;
  std::string_view singular;
  std::span<const std::string_view> short_names;
  std::span<const std::string_view> categories;
  bool namespaced = true;
  /// "/registry/pods/": the identity of what is stored there. Several versions and names of one
  /// kind share it, and with it one cache. Empty: nothing is stored.
  std::string_view storage_prefix;
  /// A view: the row in whose form the objects are stored. Null: this one.
  const Resource* stored_as = nullptr;
  /// What every answer warns of; empty: nothing.
  std::string_view deprecated = {};
  /// "pods/binding": nothing is stored, and a POST goes to that subresource of the object that the
  /// body names.
  std::string_view posts_to = {};
  bool served = true;  // false: only its objects' stored form is this row's

  std::span<const Column> columns;
  /// All cells of a row, in the order of the columns; null: each column says where its cell is.
  void (*cells)(const json::Value& object, WallTime now, json::Array& out) = nullptr;
  bool shows_served = false;  // of a view: cells read what it serves, not what is stored
  std::span<const SelectableField> fields;

  bool has_status = false;
  bool status_on_create = false;  // a new object keeps the status it came with
  bool has_scale = false;
  const ScalePaths* scale = nullptr;  // null: the usual ones
  bool has_approval = false;          // subresource approval, of certificate requests
  bool has_binding = false;           // subresource binding: is placed on a node
  bool has_eviction = false;          // subresource eviction
  bool has_containers = false;        // subresources attach, exec, log and portforward (doors/)
  bool has_proxy = false;             // subresource proxy
  /// Subresource finalize: spec.finalizers keep an object that is being deleted, in the phase
  /// Terminating.
  bool has_finalize = false;
  /// With has_proxy: the kind of that subresource's options, for discovery.
  std::string_view proxy_options = {};
  bool has_token = false;         // subresource token: accounts
  bool shows_components = false;  // nothing is stored: get and list say how the cluster's parts are
  bool is_scope = false;          // namespaced objects lie in it: /namespaces/NAME/...
  bool deletes_collection = true;  // DELETE without a name
  bool has_generation = false;     // metadata.generation counts changes of `content`
  std::span<const std::string_view> content = spec_only;  // dotted paths
  bool create_on_update = false;     // PUT to a name that does not exist creates it
  bool unconditional_update = true;  // PUT without resourceVersion overwrites
  bool graceful = false;             // deletion waits for gracePeriodSeconds
  bool allocates = false;            // ClusterView::allocate has a part in its writes
  bool expires = false;              // written under a lease of event-ttl
  bool has_renewals = false;         // updates may wait for each other (RenewalPolicy)
  bool orphans = false;              // dependents stay when a deletion does not say what to do
  bool returns_deleted = false;      // a deletion answers with the object, not with a Status
  bool cached_compressed = false;    // its objects are large, always cached and seldom read

  void (*prepare_create)(json::Value& object, const WriteContext&) = nullptr;
  void (*prepare_update)(json::Value& object, const json::Value& old,
                         const WriteContext&) = nullptr;
  /// After `status` was taken over from the request and the rest from the stored object.
  void (*prepare_status)(json::Value& object, const json::Value& old,
                         const WriteContext&) = nullptr;
  /// Before finalizers are asked whether the object may go at once.
  void (*prepare_delete)(json::Value& object, const WriteContext&) = nullptr;
  /// What the client should know of a write that is accepted; `old` is null for a new object.
  void (*warn)(const json::Value& object, const json::Value* old,
               std::vector<std::string>& warnings) = nullptr;
  /// Grace of a deletion that asked for `requested` seconds; 0 deletes at once. Only with
  /// `graceful`.
  std::int64_t (*grace_seconds)(const json::Value& object,
                                std::optional<std::int64_t> requested) = nullptr;
  /// The first minor version of Kubernetes that understands this object, if that depends on its
  /// content (resources/version_skew.h). 0: all do.
  int (*minor_needed)(const json::Value& object) = nullptr;
  /// Null: every object may be deleted.
  bool (*may_delete)(std::string_view name) = nullptr;
  /// Views translate from and to what is stored.
  void (*from_storage)(const Resource& row, json::Value& object) = nullptr;
  void (*to_storage)(const Resource& row, json::Value& object) = nullptr;

  /// Nothing is stored: a create answers with the object that this makes of its body. Null: stored.
  Task<kube::Outcome<json::Value>> (*answer)(json::Value question, Caller caller,
                                             Judge* judge) = nullptr;

  kube::GroupResource group_resource() const { return {kind.group, plural}; }
  const kube::schema::Type& type() const {
    return schema ? *schema : kube::schema::must_find_type(kind.group, kind.version, kind.kind);
  }
  /// "/registry/pods/default/web-1".
  Bytes key(std::string_view name_space, std::string_view name) const;
  bool is_view() const { return stored_as != nullptr; }
  const Resource& stored() const { return stored_as ? *stored_as : *this; }
  /// From the form that is stored to the one that this row serves, and back.
  void to_served(json::Value& object) const {
    if (from_storage) from_storage(*this, object);
  }
  void to_stored(json::Value& object) const {
    if (to_storage) to_storage(*this, object);
  }
};

/// The value at a dotted path: "spec.template.spec". Null when there is none.
const json::Value* value_at(const json::Value& object, std::string_view dotted_path);

}  // namespace tripod::apiserver
