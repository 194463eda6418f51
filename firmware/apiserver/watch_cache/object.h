#pragma once
// What the watch cache keeps: each object once, as the bytes that answers carry, beside the few
// values that selectors read. Immutable and shared by lists, watches and the ring of recent events.

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firmware/apiserver/catalog/codec.h"
#include "firmware/kube/match/labels.h"
#include "firmware/kube/match/selector.h"
#include "platform/base/bytes.h"
#include "platform/zlib/compressible_text.h"

namespace tripod::apiserver {

struct StoredObject {
  std::string name_space;
  std::string name;
  etcd::Revision revision = 0;
  CompressibleText json;  // with metadata.resourceVersion
  kube::Labels labels;
  std::vector<std::string> fields;  // values of Resource::fields, in that order

  /// With the copies of its labels and selectable fields. A compressed text counts in full,
  /// as it does in an answer.
  std::size_t cost_bytes() const;
};

using ObjectRef = std::shared_ptr<const StoredObject>;

/// Which objects a list or a watch is about.
struct Selection {
  std::string name_space;  // empty: all
  std::string name;        // empty: all; from the path, or a field selector that demands one
  kube::LabelSelector labels;
  kube::FieldSelector fields;

  bool everything() const { return name.empty() && labels.everything() && fields.everything(); }
  /// `resource` is the row whose names the field selector uses.
  bool matches(const Resource& resource, const StoredObject& object) const;
  /// Whether an object may match of which only the key behind the prefix is known: "default/web".
  bool may_have_key(const Resource& resource, std::string_view key) const;
};

/// Fails on a field that the row does not offer, in upstream's words.
kube::Outcome<> check_fields(const Resource& resource, const kube::FieldSelector& selector);

/// Puts the revision into the document and reads what selectors need. `document` is what etcd
/// stores, parsed.
ObjectRef make_object(const Resource& resource, json::Value document, etcd::Revision revision);
/// Opens what etcd stores (catalog/codec.h).
Result<ObjectRef> decode_object(const Codec& codec, const Resource& resource,
                                const etcd::KeyValue& stored);
/// The same object at another revision: what watchers see of a deletion.
ObjectRef at_revision(const StoredObject& object, etcd::Revision revision);

}  // namespace tripod::apiserver
