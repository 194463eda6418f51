#pragma once
// The rules that a custom kind's schema has for its objects (x-kubernetes-validations): compiled
// when the kind appears, asked at each write. In the words of kube-apiserver.

#include <memory>
#include <string>
#include <vector>

#include "firmware/kube/cel/program.h"
#include "firmware/kube/field_error.h"
#include "platform/json/edit.h"

namespace tripod::kube::cel {

struct Rule {
  std::string text;
  std::string message;
  std::string field_path;  // below the value that is judged: "spec.replicas"
  std::string reason;      // "FieldValueForbidden"
  std::string problem;     // why it is not compiled
  std::unique_ptr<const Program> program;
  std::unique_ptr<const Program> message_program;
  bool is_blank = false;
  bool uses_old = false;
  bool old_is_optional = false;  // then it is also asked about what is new
};

/// The rules of a schema and of all below it. Immutable.
class RuleTree {
 public:
  /// Of an openAPIV3Schema, which `schema` was made of and which must outlive the tree. Null when
  /// it has no rules.
  static std::unique_ptr<const RuleTree> compile(const json::Value& source, const Schema& schema);
  static std::unique_ptr<const RuleTree> compile(const json::Value& source, const Schema& schema,
                                                 Budget& budget);

  /// `old` is the stored object, or null. What has not changed is not judged again, but by rules
  /// that compare the two.
  void check(const json::Value& object, const json::Value* old, FieldErrors& errors) const;
  void check(const json::Value& object, const json::Value* old, FieldErrors& errors,
             Budget& budget) const;

 private:
  friend class RuleJudge;

  struct Member {
    std::string name;
    std::unique_ptr<const RuleTree> tree;
  };

  const Schema* schema_ = nullptr;
  std::vector<Rule> rules_;
  std::vector<Member> properties_;  // by name
  std::unique_ptr<const RuleTree> items_;
  std::unique_ptr<const RuleTree> others_;
};

/// One element of x-kubernetes-validations, for values of that schema.
Rule compile_rule(const json::Value& source, const Schema& schema, Budget& budget);

/// Whether the rules of a schema that lies at `path` can be served. `errors` has what is wrong with
/// the schema itself; rules are compiled only when it `is_structural` and its defaults fit.
void check_rules(const json::Value& source, const Schema& schema, const FieldPath& path,
                 bool is_structural, FieldErrors& errors);

}  // namespace tripod::kube::cel
