#include "firmware/kube/cel/program.h"

#include <algorithm>
#include <cstring>
#include <format>

#include "firmware/kube/cel/compile/checker.h"
#include "firmware/kube/cel/compile/parser.h"

namespace tripod::kube::cel {

namespace {

bool names(const Node& node, std::string_view variable) {
  if (node.op == Node::Op::name) return node.text == variable;
  return std::ranges::any_of(node.parts,
                             [variable](const Node* part) { return names(*part, variable); });
}

bool is_constant(const Node* node) {
  return node->op == Node::Op::constant;
}

/// Functions whose results are made when the program is.
bool is_conversion(std::string_view name) {
  constexpr std::string_view names[] = {"bool", "bytes",  "double",    "duration", "dyn",
                                        "int",  "string", "timestamp", "type",     "uint"};
  return std::ranges::contains(names, name);
}

/// Such an element is looked up at once, however long the list is.
bool is_quick(const Value& element) {
  return element.kind >= Kind::boolean && element.kind <= Kind::text;
}

}  // namespace

std::expected<std::unique_ptr<const Program>, std::string> Program::compile(
    std::string_view text, std::span<const Declaration> variables, bool makes_patches,
    Budget* budget) {
  constexpr std::uint64_t steps_per_byte = 8;
  const auto too_complex = [] {
    return std::unexpected(
        "compilation failed: the expressions of this object take too many steps to compile");
  };
  Budget own;
  if (!budget) budget = &own;
  if (!budget->take(text.size() * steps_per_byte)) return too_complex();
  auto program = std::make_unique<Program>();
  Mistakes mistakes;
  Node* root = parse(*program, text, mistakes);
  if (root) check(*program, *root, variables, makes_patches, mistakes, *budget);
  if (budget->is_spent()) return too_complex();
  if (!mistakes.empty())
    return std::unexpected("compilation failed: " + describe(text, std::move(mistakes)));
  program->constants_.share(budget);
  const std::string problem = program->fold(*root);
  program->constants_.share(nullptr);
  if (budget->is_spent()) return too_complex();
  if (!problem.empty()) return std::unexpected("instantiation failed: " + problem);
  program->root_ = root;
  return std::unique_ptr<const Program>(std::move(program));
}

bool Program::uses(std::string_view variable) const {
  return names(*root_, variable);
}

std::string_view Program::keep(std::string_view text) {
  if (text.empty()) return {};
  auto* to = static_cast<char*>(memory_.allocate(text.size(), 1));
  std::memcpy(to, text.data(), text.size());
  return {to, text.size()};
}

template <typename T>
std::span<T> Program::keep(std::span<const T> values) {
  if (values.empty()) return {};
  auto* to = static_cast<T*>(memory_.allocate(values.size_bytes(), alignof(T)));
  std::ranges::uninitialized_copy(values, std::span(to, values.size()));
  return {to, values.size()};
}

Node* Program::make(Node::Op op, std::uint32_t position) {
  auto* node = std::construct_at(static_cast<Node*>(memory_.allocate(sizeof(Node), alignof(Node))));
  node->op = op;
  node->position = position;
  return node;
}

void Program::set_parts(Node& node, std::span<Node* const> parts) {
  node.parts = keep(parts);
  for (const Node* part : parts)
    node.depth = std::max(node.depth, static_cast<std::uint16_t>(part->depth + 1));
}

void Program::set_functions(Node& node, std::span<const Overload> functions) {
  node.functions = keep(functions);
}

std::string Program::fold(Node& node) {
  for (Node* part : node.parts) {
    if (std::string problem = fold(*part); !problem.empty()) return problem;
  }
  if (node.op == Node::Op::call) return fold_call(node);
  if (is_constant(&node) && node.value.is_error()) return std::string(node.value.text());
  const bool is_aggregate = node.op == Node::Op::list || node.op == Node::Op::map;
  if (!is_aggregate || !std::ranges::all_of(node.parts, is_constant)) return {};
  const Value value = evaluate(node, constants_);
  if (value.is_error()) return {};
  node.op = Node::Op::constant;
  node.value = value;
  node.parts = {};
  return {};
}

std::string Program::fold_call(Node& node) {
  const bool is_search = node.text == "find" || node.text == "findAll" || node.text == "matches";
  if (is_search && is_constant(node.parts[1]) && node.parts[1]->value.kind == Kind::text) {
    const auto pattern = constants_.pattern_for(node.parts[1]->value.text(), {});
    return pattern ? std::string() : pattern.error().message;
  }
  const bool is_index = node.text == "_[_]" || node.text == "_[?_]";
  if (is_index && is_constant(node.parts[1])) {
    const Kind key = node.parts[1]->value.kind;
    if (key < Kind::boolean || key > Kind::text)
      return std::format("invalid qualifier type: {}", name_of(key));
  }
  const bool is_in_list = node.text == "@in" && node.functions.size() == 1;
  if (is_in_list && is_constant(node.parts[1]) && node.parts[1]->value.kind == Kind::list) {
    const Value& list = node.parts[1]->value;
    node.is_free = std::all_of(list.elements, list.elements + list.size, is_quick);
    if (list.size > 0) return {};
    node.op = Node::Op::constant;
    node.value = of_bool(false);
    node.parts = {};
    return {};
  }
  if (!is_conversion(node.text) || node.parts.size() != 1 || !is_constant(node.parts[0])) return {};
  const Value value = evaluate(node, constants_);
  if (value.is_error()) return std::string(value.text());
  node.op = Node::Op::constant;
  node.value = value;
  node.parts = {};
  return {};
}

}  // namespace tripod::kube::cel
