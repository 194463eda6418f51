// What upstream looks for when all types are right.

#include <algorithm>
#include <format>

#include "firmware/kube/cel/compile/checker.h"
#include "firmware/kube/cel/functions/formatting.h"

namespace tripod::kube::cel {

namespace {

using Op = Node::Op;

class Reviewer {
 public:
  Reviewer(const NodeTypes& types, Mistakes& mistakes, Budget& budget)
      : types_(types), mistakes_(mistakes), budget_(budget) {}

  void look(const Node& node, bool is_formatted) {
    if (node.op == Op::list && !is_formatted) check_list(node);
    if (node.op == Op::map && !is_formatted) check_map(node);
    if (node.op == Op::call) {
      check_literal(node);
      check_format(node);
      is_formatted = is_formatted || node.text == "format";
    }
    for (const Node* part : node.parts) look(*part, is_formatted);
  }

 private:
  const Type& type_of(const Node& node) const { return *types_.at(&node); }

  void wrong(const Node& node, std::string text) {
    add_mistake(mistakes_, node.position, std::move(text));
  }

  bool is_like(const Node& first, const Node& node) {
    const Type &wanted = type_of(first), &found = type_of(node);
    if (are_same(wanted, found)) return true;
    wrong(node, std::format("expected type '{}' but found '{}'", name_of(wanted), name_of(found)));
    return false;
  }

  void check_list(const Node& node) {
    for (const Node* part : node.parts) {
      if (!is_like(*node.parts[0], *part)) break;
    }
  }
  void check_map(const Node& node) {
    for (std::size_t i = 2; i < node.parts.size(); ++i) is_like(*node.parts[i % 2], *node.parts[i]);
  }

  /// Texts that are written down can be read now.
  void check_literal(const Node& node) {
    const std::size_t first = node.is_member ? 1 : 0;
    if (node.parts.size() <= first) return;
    const Node& argument = *node.parts[first];
    if (argument.op != Op::constant || argument.value.kind == Kind::type) return;
    bool good = true;
    if (node.text == "matches") {
      good = argument.value.kind != Kind::text ||
             budget_.pattern_for(argument.value.text(), {}).has_value();
    } else if (node.text == "duration" || node.text == "timestamp") {
      Run run(Program::constants_cost_max, &budget_);
      good = !evaluate(node, run).is_error();
    }
    if (!good) wrong(argument, std::format("invalid {} argument", node.text));
  }

  void check_format(const Node& node) {
    if (node.text != "format" || node.parts.size() != 2 || node.parts[1]->op != Op::list) return;
    const Node& format = *node.parts[0];
    if (format.op != Op::constant || format.value.kind != Kind::text) return;
    const auto& arguments = node.parts[1]->parts;
    std::string_view rest = format.value.text();
    std::size_t count = 0;
    while (skip_to_clause(rest)) {
      if (rest.empty()) return wrong(node, "unexpected end of string");
      if (count >= arguments.size())
        return wrong(node, std::format("index {} out of range", count));
      const auto clause = take_clause(rest);
      if (!clause) return wrong(node, clause.error());
      const Node* misfit = find_misfit(clause->letter, *arguments[count++]);
      if (misfit) {
        return wrong(*misfit,
                     "error during formatting: " + complain(clause->letter, type_of(*misfit).kind));
      }
    }
    if (arguments.size() > count) {
      wrong(node, std::format("too many arguments supplied to string.format (expected {}, got {})",
                              count, arguments.size()));
    }
  }

  const Node* find_misfit(char letter, const Node& node) const {
    if (node.op == Op::if_there) return find_misfit(letter, *node.parts[0]);
    if (!complain(letter, type_of(node).kind).empty()) return &node;
    if (letter != 's' || (node.op != Op::list && node.op != Op::map)) return nullptr;
    for (const Node* part : node.parts) {
      if (const Node* found = find_misfit(letter, *part)) return found;
    }
    return nullptr;
  }

  const NodeTypes& types_;
  Mistakes& mistakes_;
  Budget& budget_;
};

}  // namespace

void review(const Node& root, const NodeTypes& types, Mistakes& mistakes, Budget& budget) {
  Reviewer(types, mistakes, budget).look(root, false);
}

}  // namespace tripod::kube::cel
