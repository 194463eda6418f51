#pragma once
// An expression of the Common Expression Language, as Kubernetes has it: compiled once, evaluated
// as often as wanted. Immutable. https://kubernetes.io/docs/reference/using-api/cel/
//
//   const Declaration variables[] = {{.name = "self", .schema = &schema}};
//   auto program = Program::compile("self.replicas > 0", variables);
//   Run run(budget);
//   const Value value = evaluate(**program, {{{"self", of_json(run, object, &schema)}}}, run);

#include <expected>
#include <memory>
#include <memory_resource>
#include <span>
#include <string>
#include <string_view>

#include "firmware/kube/cel/value.h"

namespace tripod::kube::cel {

struct Function;

/// One way to call a function.
struct Overload {
  const Function* function;
  std::string_view signature;  // functions/library.h
};

/// A part of an expression.
struct Node {
  enum class Op : std::uint8_t {
    constant,
    name,             // `text`: of a variable
    select,           // of parts[0], the member `text`
    has,              // whether it is there
    optional_select,  // it, if it is there
    call,             // of the function `text`, with the parts
    both,             // &&, with two parts or more
    either,           // ||
    choice,           // parts[0] ? parts[1] : parts[2]
    list,
    map,       // keys and values in turn
    object,    // of the type `text`: names of fields and values in turn
    if_there,  // an element, or a map's value, that is left out when the optional has none
    fold,      // what macros are made of: parts by the names below
  };
  /// A fold asks its step about each element of a list or map. The variables are `text` and, if
  /// there are two, `second`; what it makes of all of them is the variable that `value` names.
  enum Fold : std::uint8_t { fold_start, fold_range, fold_goes_on, fold_step, fold_result };

  Op op = Op::constant;
  bool is_member = false;      // of a call
  bool is_free = false;        // a call that costs nothing
  bool grows = false;          // a call that adds to what a fold has made so far
  std::uint16_t depth = 1;     // of nested parts, as they were written
  std::uint32_t position = 0;  // in the text: where errors point at
  std::string_view text;
  std::string_view second;
  Value value;  // of a constant
  std::span<Node*> parts;
  std::span<const Overload> functions;  // those that a call may mean
};

/// A variable that an expression may use. Without a schema it is of `kind`.
struct Declaration {
  std::string_view name;
  const Schema* schema = nullptr;
  bool is_optional = false;
  Kind kind = Kind::dyn;
};

class Program {
 public:
  static constexpr std::uint64_t constants_cost_max = 100'000;

  /// Fails with what is wrong, where, in the words of Kubernetes; a line or more for each mistake.
  /// `makes_patches`: the expression may make objects and JSON patches, as mutations do.
  /// `budget` is what the expressions of one object share; null: it has one of its own.
  static std::expected<std::unique_ptr<const Program>, std::string> compile(
      std::string_view text, std::span<const Declaration> variables, bool makes_patches = false,
      Budget* budget = nullptr);

  const Node& root() const { return *root_; }
  /// What it makes; dyn when only an evaluation can tell.
  Kind result() const { return result_; }
  /// "list(JSONPatch)"
  const std::string& result_name() const { return result_name_; }
  /// What it costs at most, by what the schemas say of sizes.
  std::uint64_t cost_max() const { return cost_max_; }
  /// Whether it uses that variable.
  bool uses(std::string_view variable) const;

 private:
  friend class Parser;
  friend class Expander;
  friend class Checker;

  std::string_view keep(std::string_view text);
  Node* make(Node::Op op, std::uint32_t position);
  template <typename T>
  std::span<T> keep(std::span<const T> values);
  void set_parts(Node& node, std::span<Node* const> parts);
  void set_functions(Node& node, std::span<const Overload> functions);
  /// What is the same each time is found out now. Says what cannot be.
  std::string fold(Node& node);
  std::string fold_call(Node& node);

  std::pmr::monotonic_buffer_resource memory_;
  const Node* root_ = nullptr;
  Kind result_ = Kind::dyn;
  std::string result_name_;
  std::uint64_t cost_max_ = 0;
  Run constants_{constants_cost_max};
};

struct Variable {
  std::string_view name;
  Value value;
};

/// The error of an evaluation that has reached a limit of its Run.
inline constexpr std::string_view cancelled = "operation cancelled: actual cost limit exceeded";

/// Pure. An error when it cannot be evaluated, or when `run` has nothing left to spend; its text
/// says why. What the value consists of lives as long as the run, the program and the variables.
Value evaluate(const Program& program, std::span<const Variable> variables, Run& run);
/// A part that uses no variables.
Value evaluate(const Node& node, Run& run);

}  // namespace tripod::kube::cel
