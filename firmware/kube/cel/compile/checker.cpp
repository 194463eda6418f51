#include "firmware/kube/cel/compile/checker.h"

#include <algorithm>
#include <format>

#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/cel/names.h"

namespace tripod::kube::cel {

namespace {

using Op = Node::Op;

/// "a.b" of the names and selections that a node consists of; empty when it has others, or is
/// longer than the name of any type, function or variable.
std::string qualified_name(const Node& node, std::size_t bytes_max = 32) {
  if (node.text.size() >= bytes_max) return {};
  if (node.op == Op::name) return std::string(node.text);
  if (node.op != Op::select) return {};
  const std::string above = qualified_name(*node.parts[0], bytes_max - node.text.size() - 1);
  return above.empty() ? above : std::format("{}.{}", above, node.text);
}

/// Those that expressions can name.
bool has_name(Kind kind) {
  return (kind >= Kind::null && kind <= Kind::optional) || kind == Kind::ip || kind == Kind::cidr;
}

/// A field of the operations that a JSON patch consists of.
const Type* patch_field(std::string_view name) {
  if (name == "value") return &plain(Kind::dyn);
  return name == "op" || name == "path" || name == "from" ? &plain(Kind::text) : nullptr;
}

constexpr std::string_view patch_name = "JSONPatch";

}  // namespace

class Checker {
 public:
  Checker(Program& program, std::span<const Declaration> variables, bool makes_patches,
          Mistakes& mistakes, Budget& budget)
      : program_(program),
        makes_patches_(makes_patches),
        mistakes_(mistakes),
        budget_(budget),
        types_(budget),
        declared_(variables.size()) {
    for (const Declaration& variable : variables) {
      const Type* type = variable.schema ? types_.of_schema(*variable.schema) : nullptr;
      if (!type) type = &plain(variable.kind);
      if (variable.is_optional) type = &types_.optional(*type);
      scope_.push_back({variable.name, type});
    }
  }

  void check(Node& root, const Schema* self) {
    type_of(root);
    for (auto& [node, type] : found_) type = &types_.settle(*type);
    if (types_.is_too_complex()) {
      mistakes_ = {{too_complex_at_.value_or(root.position),
                    std::format("expression is too complex: it has too many types, or a type of "
                                "more than {} parts",
                                Types::size_max)}};
    }
    if (mistakes_.empty()) review(root, found_, mistakes_, budget_);
    if (!mistakes_.empty()) return;
    const Type& result = *found_.at(&root);
    program_.result_ = result.kind;
    program_.result_name_ = name_of(result);
    program_.cost_max_ = estimate_cost(root, found_, self);
    refuse_types(root);
  }

 private:
  struct Name {
    std::string_view name;
    const Type* type;
  };
  using TypeList = std::vector<const Type*>;

  const Type& type_of(Node& node) {
    const Type& type = judge(node);
    found_[&node] = &type;
    budget_.take(node.op == Op::call ? 64 : 16);
    if (types_.is_too_complex() && !too_complex_at_) too_complex_at_ = node.position;
    return type;
  }

  const Type& judge(Node& node) {
    switch (node.op) {
      case Op::constant: return plain(node.value.kind);
      case Op::name: return name(node);
      case Op::select:
      case Op::has:
      case Op::optional_select: return select(node);
      case Op::call: return call(node);
      case Op::both:
      case Op::either: return junction(node);
      case Op::choice: return choice(node);
      case Op::list: return list(node);
      case Op::map: return map(node);
      case Op::object: return object(node);
      case Op::if_there: return unwrapped(node);
      case Op::fold: return fold(node);
    }
    return plain(Kind::dyn);
  }

  const Type& wrong(const Node& node, std::string text) {
    add_mistake(mistakes_, node.position, std::move(text));
    return plain(Kind::error);
  }
  const Type& undeclared(const Node& node, std::string_view name) {
    return wrong(node, std::format("undeclared reference to '{}' (in container '')", name));
  }
  const Type& undefined(const Node& node, std::string_view field) {
    return wrong(node, std::format("undefined field '{}'", field));
  }
  const Type& mismatch(const Node& node, const Type& wanted, const Type& found) {
    return wrong(node,
                 std::format("expected type '{}' but found '{}'", name_of(wanted), name_of(found)));
  }

  /// "found no matching overload for 'f' applied to 'string.(int)'"
  const Type& no_overload(const Node& node, const TypeList& arguments) {
    std::string target, others;
    constexpr std::size_t told_bytes_max = 1024;
    for (std::size_t i = 0; i < arguments.size() && others.size() < told_bytes_max; ++i) {
      const std::string name = name_of(types_.settle(*arguments[i]));
      if (node.is_member && i == 0) {
        target = name + ".";
      } else {
        others += (others.empty() ? "" : ", ") + name;
      }
    }
    return wrong(node, std::format("found no matching overload for '{}' applied to '{}({})'",
                                   node.text, target, others));
  }

  /// The innermost one of that name.
  const Type* find(std::string_view name) const {
    const auto found = std::ranges::find(scope_.rbegin(), scope_.rend(), name, &Name::name);
    return found == scope_.rend() ? nullptr : found->type;
  }

  /// "int" is a value, too: of the type type(int).
  const Type* type_name(Node& node, std::string_view name) {
    for (int i = 0; i <= static_cast<int>(Kind::semver); ++i) {
      const auto kind = static_cast<Kind>(i);
      if (!has_name(kind) || name != name_of(kind)) continue;
      node.op = Op::constant;
      node.value = of_type(kind);
      node.parts = {};
      Type type{.kind = kind};
      if (kind == Kind::list || kind == Kind::map || kind == Kind::optional)
        type.first = &plain(Kind::dyn);
      if (kind == Kind::map) type.second = &plain(Kind::dyn);
      return &types_.make({.kind = Kind::type, .first = &types_.make(type)});
    }
    return nullptr;
  }

  const Type& name(Node& node) {
    if (const Type* known = find(node.text)) return *known;
    if (const Type* type = type_name(node, node.text)) return *type;
    return undeclared(node, node.text);
  }

  /// A variable or a type with a dot in its name; null when the selection is none.
  const Type* dotted_name(Node& node) {
    const std::string whole = qualified_name(node);
    if (whole.empty()) return nullptr;
    const std::string_view first = std::string_view(whole).substr(0, whole.find('.'));
    if (std::ranges::contains(std::span(scope_).subspan(declared_), first, &Name::name))
      return nullptr;
    const Type* variable = find(whole);
    if (!variable) return find(first) ? nullptr : type_name(node, whole);
    node.op = Op::name;
    node.text = program_.keep(whole);
    node.parts = {};
    return variable;
  }

  const Type& select(Node& node) {
    if (const Type* type = dotted_name(node)) return *type;
    const Type* of = &types_.resolve(type_of(*node.parts[0]));
    const bool is_optional = of->kind == Kind::optional || node.op == Op::optional_select;
    if (of->kind == Kind::optional) of = of->first;
    const Type& found = member(node, *of);
    if (node.op == Op::has) return plain(Kind::boolean);
    return is_optional ? types_.optional(types_.resolve(found)) : types_.resolve(found);
  }

  const Type& member(const Node& node, const Type& of) {
    if (of.kind == Kind::map) return *of.second;
    if (of.kind == Kind::object) return field(node, of, node.text);
    if (of.kind == Kind::variable) types_.fits(plain(Kind::dyn), of);
    const bool is_any = of.kind == Kind::dyn || of.kind == Kind::error || of.kind == Kind::variable;
    if (is_any) return plain(Kind::dyn);
    if (of.kind == Kind::url || of.kind >= Kind::quantity)
      return wrong(node, std::format("unexpected failed resolution of '{}'", name_of(of)));
    wrong(node, std::format("type '{}' does not support field selection", name_of(of)));
    return plain(Kind::dyn);
  }

  const Type& field(const Node& node, const Type& object, std::string_view text) {
    if (object.name == patch_name) {
      const Type* type = patch_field(text);
      return type ? *type : undefined(node, text);
    }
    if (!object.schema) return plain(Kind::dyn);
    const auto name = unescape_name(text);
    const bool is_field_name = name && (is_reserved(text) || escape_name(*name) == text);
    const Schema* schema = is_field_name ? member_schema(*object.schema, *name) : nullptr;
    const Type* type = schema ? types_.of_schema(*schema) : nullptr;
    return type ? *type : undefined(node, text);
  }

  /// Functions with a dot in their name look as if they were called on something.
  std::vector<Overload> functions_of(Node& node) {
    const std::string target = node.is_member ? qualified_name(*node.parts[0]) : std::string();
    if (!target.empty()) {
      const std::string whole = std::format("{}.{}", target, node.text);
      auto functions = find_functions(whole);
      if (!functions.empty() && (makes_patches_ || !whole.starts_with("jsonpatch."))) {
        node.text = program_.keep(whole);
        node.parts = node.parts.subspan(1);
        node.is_member = false;
        return functions;
      }
    }
    return find_functions(node.text);
  }

  const Type& call(Node& node) {
    const std::vector<Overload> functions = functions_of(node);
    // What it is called on comes last.
    TypeList arguments(node.parts.size());
    for (std::size_t i = node.is_member ? 1 : 0; i < node.parts.size(); ++i)
      arguments[i] = &type_of(*node.parts[i]);
    if (node.is_member) arguments[0] = &type_of(*node.parts[0]);
    if (functions.empty()) return undeclared(node, node.text);
    const Type* result = nullptr;
    std::vector<Overload> meant;
    for (const Overload& one : functions) {
      const Type* type =
          is_member(one) == node.is_member ? result_of(one, arguments, types_) : nullptr;
      if (!type) continue;
      meant.push_back(one);
      const bool is_new = result && result->kind != Kind::dyn && !are_same(*result, *type);
      result = is_new ? &plain(Kind::dyn) : result ? result : type;
    }
    if (!result) return no_overload(node, arguments);
    program_.set_functions(node, meant);
    return *result;
  }

  const Type& junction(Node& node) {
    TypeList types;
    for (Node* part : node.parts) types.push_back(&type_of(*part));
    bool good = true;
    for (std::size_t i = 0; i < types.size(); ++i) {
      if (types_.fits(*types[i], plain(Kind::boolean))) continue;
      mismatch(*node.parts[i], plain(Kind::boolean), *types[i]);
      // Upstream joins two at a time, and only the last join tells what becomes of it.
      good = good && types.size() != 2 && (types.size() != 3 || i != 2);
    }
    return plain(good ? Kind::boolean : Kind::error);
  }

  const Type& choice(Node& node) {
    TypeList types;
    for (Node* part : node.parts) types.push_back(&type_of(*part));
    const Type* result = result_of({nullptr, "bAA:A"}, types, types_);
    return result ? *result : no_overload(node, types);
  }

  /// The type of all elements so far, with one more.
  const Type& join(const Type* before, const Type& type) {
    if (!before) return type;
    return types_.fits(*before, type) ? wider(*before, type) : plain(Kind::dyn);
  }

  const Type& unwrapped(Node& node) {
    const Type& type = type_of(*node.parts[0]);
    if (type.kind == Kind::optional) return *type.first;
    if (type.kind != Kind::dyn) mismatch(*node.parts[0], types_.optional(type), type);
    return type;
  }

  const Type& list(Node& node) {
    const Type* elements = nullptr;
    for (Node* part : node.parts) elements = &join(elements, type_of(*part));
    return types_.list(elements ? *elements : types_.variable());
  }

  const Type& map(Node& node) {
    const Type *keys = nullptr, *values = nullptr;
    for (std::size_t i = 0; i < node.parts.size(); i += 2) {
      keys = &join(keys, type_of(*node.parts[i]));
      values = &join(values, type_of(*node.parts[i + 1]));
    }
    if (!keys) keys = &types_.variable();
    if (!values) values = &types_.variable();
    return types_.make({.kind = Kind::map, .first = keys, .second = values});
  }

  /// Object{spec: Object.spec{replicas: 1}}
  const Type& object(Node& node) {
    const bool is_known =
        node.text == patch_name || node.text == "Object" || node.text.starts_with("Object.");
    if (!makes_patches_ || !is_known) return undeclared(node, node.text);
    const Type& type = types_.make({.kind = Kind::object, .name = node.text});
    for (std::size_t i = 0; i < node.parts.size(); i += 2) {
      const Type& given = type_of(*node.parts[i + 1]);
      const std::string_view name = node.parts[i]->value.text();
      const Type& wanted = field(*node.parts[i], type, name);
      if (types_.fits(wanted, given)) continue;
      wrong(*node.parts[i],
            std::format("expected type of field '{}' is '{}' but provided type is '{}'", name,
                        name_of(wanted), name_of(given)));
    }
    return type;
  }

  void want(Node& node, const Type& wanted) {
    const Type& type = type_of(node);
    if (!types_.fits(wanted, type)) mismatch(node, wanted, type);
  }

  const Type& fold(Node& node) {
    Node& range = *node.parts[Node::fold_range];
    const Type* of = &type_of(range);
    const Type& made = type_of(*node.parts[Node::fold_start]);
    of = &types_.resolve(*of);
    const std::size_t outside = scope_.size();
    scope_.push_back({node.value.text(), &made});
    const Type *first = &plain(Kind::dyn), *second = first;
    if (of->kind == Kind::list) {
      first = node.second.empty() ? of->first : &plain(Kind::integer);
      second = of->first;
    } else if (of->kind == Kind::map) {
      first = of->first;
      second = of->second;
    } else if (of->kind == Kind::variable) {
      types_.fits(plain(Kind::dyn), *of);
    } else if (of->kind != Kind::dyn && of->kind != Kind::error) {
      first = second =
          &wrong(range, std::format("expression of type '{}' cannot be range of a comprehension "
                                    "(must be list, map, or dynamic)",
                                    name_of(*of)));
    }
    scope_.push_back({node.text, first});
    if (!node.second.empty()) scope_.push_back({node.second, second});
    want(*node.parts[Node::fold_goes_on], plain(Kind::boolean));
    want(*node.parts[Node::fold_step], made);
    scope_.resize(outside + 1);
    const Type& result = type_of(*node.parts[Node::fold_result]);
    scope_.resize(outside);
    return types_.resolve(result);
  }

  /// A variable cannot hold a type: upstream takes its name for that of one.
  void refuse_types(Node& node) {
    for (Node* part : node.parts) refuse_types(*part);
    if (node.op != Op::name || found_.at(&node)->kind != Kind::type) return;
    node.op = Op::constant;
    node.value = of_text(program_.keep(std::format("reference to undefined type: {}", node.text)),
                         Kind::error);
  }

  Program& program_;
  bool makes_patches_;
  Mistakes& mistakes_;
  Budget& budget_;
  Types types_;
  std::optional<std::uint32_t> too_complex_at_;
  std::size_t declared_;  // how many of scope_ are the expression's variables
  std::vector<Name> scope_;
  NodeTypes found_;
};

void check(Program& program, Node& root, std::span<const Declaration> variables, bool makes_patches,
           Mistakes& mistakes, Budget& budget) {
  Checker(program, variables, makes_patches, mistakes, budget)
      .check(root, variables.empty() ? nullptr : variables[0].schema);
}

}  // namespace tripod::kube::cel
