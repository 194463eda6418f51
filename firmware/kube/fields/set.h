#pragma once
// Sets of places in an object: what metadata.managedFields holds as FieldsV1, as a tree. Its nodes
// are sorted, so that two sets are compared in one pass.
//
// A place is a path of steps: a field, an element of a list by its keys or by its value.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::kube::fields {

struct Step {
  enum class Kind : std::uint8_t { field, key, value, index };  // sorted in this order

  Kind kind = Kind::field;
  std::string name = {};   // of a field
  json::Value value = {};  // of a key an object, its members by name; the element; its number

  /// "f:spec", `k:{"name":"web"}`, "v:80", "i:0". ErrorCode::unsupported for other letters.
  static Result<Step> parse(std::string_view text);
  std::string to_string() const;
  /// As people read it: ".spec", `[name="web"]`, "[=80]", "[0]".
  std::string shown() const;
};

/// As Go's encoder writes it, which escapes what HTML reads as its own.
std::string go_text(const json::Value& value);

int compare(const Step& left, const Step& right);

struct Node;

class Set {
 public:
  Set() = default;
  /// In any order; what is there twice is joined.
  explicit Set(std::vector<Node> nodes);
  static Result<Set> parse(const json::Value& fields_v1);
  /// For constants in our own code.
  static Set must_parse(std::string_view fields_v1);
  json::Value to_json() const;

  bool empty() const { return nodes_.empty(); }
  std::span<const Node> nodes() const;
  std::span<Node> nodes();
  /// Null when neither the place nor one below it is there.
  const Node* find(const Step& step) const;

  /// Without these places and all below them.
  friend Set without_branches(Set set, const Set& branches);
  /// False when FieldsV1 as to_json() writes it has none of the members. May err towards true.
  bool meets(const json::Value& fields_v1) const;
  /// The paths of all members as people read them, those of one level before what is below.
  std::vector<std::string> paths() const;

  friend Set operator|(Set left, Set right);
  friend Set operator&(const Set& left, const Set& right);
  friend Set operator-(Set left, const Set& right);

 private:
  std::vector<Node> nodes_;
};

struct Node {
  Step step;
  bool is_member = false;  // the place itself; else only places below it are
  Set below = {};

  bool empty() const { return !is_member && below.empty(); }
};

}  // namespace tripod::kube::fields
