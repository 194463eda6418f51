#pragma once
// The schema of one version of a custom kind as a tree. What the built-in kinds have in tables
// (../schema) cannot say all that such a schema may: lists of lists, values that depend on each
// other, parts that hold anything.
//
// Immutable. Everything that a Schema points at lives as long as its Tree. Equal leaves are one
// Schema: most fields of a large definition are plain texts and numbers.

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "firmware/kube/schema/schema.h"
#include "platform/json/json.h"
#include "platform/zlib/compressible_text.h"

namespace tripod::kube::cel {
class RuleTree;
}

namespace tripod::kube::structural {

struct Schema;

struct Property {
  std::string_view name;
  const Schema* schema;
};

enum class Type : std::uint8_t {
  any,
  object,
  array,
  string,
  integer,
  number,
  boolean,
  int_or_string,
};
/// "integer"; "integer,string" for int_or_string.
std::string_view name_of(Type type);

/// A bound that may be one that is just not reached.
struct Bound {
  double value = 0;
  bool exclusive = false;
};

/// What a value must be beyond its type. Most fields have none.
struct Rules {
  std::string_view format;
  std::optional<Bound> minimum, maximum;
  std::optional<double> multiple_of;
  // Of texts, lists and objects.
  std::optional<std::int64_t> length_min, length_max;
  std::optional<std::int64_t> items_min, items_max;
  std::optional<std::int64_t> members_min, members_max;
  std::string_view pattern_text;  // compiled while an object is checked (budget.h)
  std::span<const std::string_view> required;
  const json::Array* values = nullptr;  // the only ones that are allowed
  std::span<const Schema* const> all_of, any_of, one_of;
  const Schema* none_of = nullptr;
  std::uint32_t required_bytes = 0;  // of the required members, as the shortest JSON
  std::uint32_t longest_value = 0;   // of the strings among `values`, in bytes
};

struct Schema {
  Type type = Type::any;
  schema::ListType list_type = schema::ListType::none;  // atomic also for objects
  bool nullable = false;
  bool keeps_unknown = false;                       // x-kubernetes-preserve-unknown-fields
  bool is_resource = false;                         // x-kubernetes-embedded-resource; and the root
  bool takes_any_key = false;                       // additionalProperties
  bool refuses_keys = false;                        // additionalProperties: false
  bool has_keyed_lists = false;                     // of type set or map, here or below
  bool has_resources = false;                       // x-kubernetes-embedded-resource, here or below
  std::uint32_t default_count = 0;                  // of defaulted()
  std::span<const Property> properties;             // by name
  const Schema* others = nullptr;                   // additionalProperties, of these values
  const Schema* items = nullptr;                    // of an array
  std::span<const std::string_view> list_map_keys;  // of list_type map
  const json::Value* fallback = nullptr;            // the default
  const Rules* rules = nullptr;

  /// Of the member `name`; null when nothing is known of it.
  const Schema* find(std::string_view name) const;
  /// The properties that have a default. A Tree keeps them once more, behind all of them.
  std::span<const Property> defaulted() const {
    return {properties.data() + properties.size(), default_count};
  }
};

/// The shortest JSON of such a value, as Kubernetes counts; zero when expressions do not see it.
std::uint64_t bytes_min(const Schema& schema);

/// What the type of a custom kind points at, for one version of it.
struct Structure {
  const Schema* root;
  const schema::Type* list;    // of objects of the kind
  const cel::RuleTree* rules;  // x-kubernetes-validations; null when there are none
  SharedText definition;       // the CustomResourceDefinition, which also has the descriptions
  /// spec.conversion.webhook: only that service can convert between the versions. A null value:
  /// nobody can. Null: they differ in their schemas alone.
  const json::Value* conversion = nullptr;

  /// Where objects say how many replicas they want, and have: "spec.replicas". Empty when they
  /// cannot be scaled.
  std::string_view wanted = {}, counted = {};

  /// The kind in each of its versions, this one included.
  std::span<const schema::Type* const> versions = {};

  bool asks_webhook() const { return conversion && !conversion->is_null(); }
};

class Tree {
 public:
  /// `source` is an openAPIV3Schema that definition.h found right; of another one, what makes no
  /// sense is left out.
  explicit Tree(const json::Value& source);
  Tree(const Tree&) = delete;
  Tree& operator=(const Tree&) = delete;

  const Schema& root() const { return *root_; }

 private:
  void* allocate(std::size_t bytes, std::size_t alignment);
  std::string_view keep(std::string_view text);
  template <typename T>
  std::span<const T> keep(const std::vector<T>& values);
  template <typename T>
  T* make();
  std::span<const std::string_view> texts_of(const json::Value& source, std::string_view key);
  std::span<const Schema* const> schemas_of(const json::Value& source, std::string_view key);
  const Schema* read(const json::Value& source);
  Schema* read_anew(const json::Value& source, bool is_root = false);
  void read_members(const json::Value& source, Schema& into);
  const Rules* read_rules(const json::Value& source, const Schema& schema);

  // Small blocks of one size: of blocks that grow, a third of the memory stays unused.
  std::vector<std::unique_ptr<char[]>> blocks_;
  void* room_ = nullptr;  // what is left of one of them
  std::size_t room_bytes_ = 0;
  std::list<json::Value> values_;
  std::map<std::string, const Schema*> leaves_;  // by what they say; empty once the tree is made
  const Schema* root_;
};

}  // namespace tripod::kube::structural
