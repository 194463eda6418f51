// One walk over the tree of an expression. It costs what kube-apiserver counts, which is why the
// members of a value are asked for in one go: a.b[c] is one variable with two questions to it.

#include <algorithm>
#include <format>
#include <utility>

#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/cel/program.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::kube::cel {

namespace {

using Op = Node::Op;

constexpr std::uint64_t list_cost = 10;
constexpr std::uint64_t map_cost = 30;
constexpr std::uint64_t object_cost = 40;
constexpr std::uint64_t call_steps = 3;
constexpr std::uint64_t lookup_steps = 64;
constexpr std::uint32_t error_bytes_max = 2048;  // errors quote values, and end in responses

bool is_index(const Node& node) {
  return node.op == Op::call && (node.text == "_[_]" || node.text == "_[?_]");
}
bool is_question(const Node& node) {
  return node.op == Op::select || node.op == Op::has || node.op == Op::optional_select ||
         is_index(node);
}
/// What is made of variables and questions alone.
bool is_attribute(const Node& node) {
  return node.op == Op::name || node.op == Op::choice || is_question(node);
}
/// (a ? b : c).d
bool asks_a_choice(const Node& node) {
  return node.op == Op::choice || (is_question(node) && asks_a_choice(*node.parts[0]));
}

/// 2, 2u and 2.0 are places in a list.
std::optional<std::int64_t> whole_number(const Value& value) {
  if (value.kind == Kind::integer) return value.integer;
  if (value.kind == Kind::uinteger)
    return value.uinteger <= INT64_MAX ? std::optional(value.integer) : std::nullopt;
  constexpr double limit = 9223372036854775808.0;
  if (!(value.real > -limit && value.real < limit)) return std::nullopt;
  const auto whole = static_cast<std::int64_t>(value.real);
  return static_cast<double>(whole) == value.real ? std::optional(whole) : std::nullopt;
}

/// A fold that is under way.
struct Frame {
  const Node& fold;
  Frame* above;
  Value first{}, second{};
  Value made{};
  Room room{};
  bool has_begun = false;  // `made` is known
  bool is_over = false;    // the result is asked for: there is no element any more
};

/// Questions to one value, in turn.
struct Question {
  const Node& node;
  const Question* next;
};

class Evaluator {
 public:
  Evaluator(std::span<const Variable> variables, Run& run) : variables_(variables), run_(run) {}

  Value value_of(const Node& node) {
    if (run_.is_over() || !run_.take_steps(1)) return of_text(cancelled, Kind::error);
    switch (node.op) {
      case Op::constant: return node.value;
      case Op::name:
      case Op::choice:
      case Op::select:
      case Op::has:
      case Op::optional_select: return attribute(node);
      case Op::call: return is_index(node) ? attribute(node) : call(node);
      case Op::both: return junction(node, false);
      case Op::either: return junction(node, true);
      case Op::list:
      case Op::map:
      case Op::object: return aggregate(node);
      case Op::if_there: return value_of(*node.parts[0]);
      case Op::fold: return fold(node);
    }
    return run_.no_overload();
  }

 private:
  Value attribute(const Node& node) {
    const Value value = resolve(node, nullptr);
    if (!asks_a_choice(node)) run_.charge(1);
    if (node.op != Op::has) return value;
    run_.take_back(1);
    return value.kind == Kind::optional ? of_bool(value.elements != nullptr) : value;
  }

  /// The value behind the node, and what is asked of it.
  Value resolve(const Node& node, const Question* questions) {
    if (!is_attribute(node)) return ask(value_of(node), questions);
    if (node.op == Op::name) return ask(variable(node.text), questions);
    if (node.op == Op::choice) {
      const Value which = value_of(*node.parts[0]);
      if (which.kind != Kind::boolean) return which.is_error() ? which : run_.no_overload();
      return resolve(*node.parts[which.boolean ? 1 : 2], questions);
    }
    run_.take_steps(1);
    const Question question{node, questions};
    return resolve(*node.parts[0], &question);
  }

  Value variable(std::string_view name) {
    for (Frame* frame = frame_; frame; frame = frame->above) {
      if (frame != frame_) run_.take_steps(1 + name.size() / 64);
      if (frame->fold.value.text() == name) return made_by(*frame);
      if (frame->is_over) continue;
      if (frame->fold.text == name) return frame->first;
      if (frame->fold.second == name) return frame->second;
    }
    const auto found = std::ranges::find(variables_, name, &Variable::name);
    if (found != variables_.end()) return found->value;
    return run_.fail(std::format("no such attribute(s): {}", name));
  }

  /// The start is only asked for when somebody wants it.
  Value made_by(Frame& frame) {
    if (frame.has_begun) return frame.made;
    frame.has_begun = true;
    Frame* const here = std::exchange(frame_, frame.above);
    frame.made = value_of(*frame.fold.parts[Node::fold_start]);
    frame_ = here;
    return frame.made;
  }

  Value ask(Value value, const Question* questions) {
    if (!questions || value.is_error()) return value;
    bool is_optional = value.kind == Kind::optional;
    if (is_optional && !value.elements) return value;
    if (is_optional) value = *value.elements;
    for (; questions; questions = questions->next) {
      const Node& node = questions->node;
      is_optional = is_optional || node.op == Op::optional_select || node.text == "_[?_]";
      const Value key = is_index(node) ? resolve(*node.parts[1], nullptr) : of_text(node.text);
      const auto found = key.is_error() ? std::optional(key) : member(value, key);
      const bool is_there = found && !found->is_error();
      if (is_there || !is_optional) run_.charge(1);
      if (found && found->is_error()) return *found;
      if (node.op == Op::has && !is_optional) return of_bool(is_there);
      if (!is_there) return is_optional ? run_.optional(nullptr) : missing(value, key);
      value = *found;
    }
    return is_optional ? run_.optional(&value) : value;
  }

  std::optional<Value> member(const Value& of, const Value& key) {
    if (key.kind < Kind::boolean || key.kind > Kind::text)
      return run_.fail(std::format("invalid qualifier type: {}", name_of(key.kind)));
    if (of.kind == Kind::map) return find(run_, of, key);
    if (of.kind != Kind::list) return std::nullopt;
    if (key.kind == Kind::boolean || key.kind == Kind::text)
      return run_.fail(std::format("unsupported index type '{}' in list", name_of(key.kind)));
    const auto index = whole_number(key);
    if (!index) return run_.fail(std::format("unsupported index value {} in list", to_string(key)));
    if (*index < 0 || static_cast<std::uint64_t>(*index) >= size_of(of)) return std::nullopt;
    if (is_typed(of) && key.kind != Kind::integer)
      return run_.fail(std::format("unsupported index: {}", to_string(key)));
    return element(run_, of, static_cast<std::size_t>(*index));
  }

  Value missing(const Value& of, const Value& key) {
    const std::string_view what = of.kind == Kind::list ? "index out of bounds" : "no such key";
    return run_.fail(std::format("{}: {}", what, to_string(key)));
  }

  Value call(const Node& node) {
    if (node.functions[0].function->cost == Cost::lazy) return first_there(node);
    if (node.text == "@not_strictly_false") {
      const Value value = value_of(*node.parts[0]);
      run_.charge(1);
      return value.kind == Kind::boolean ? value : of_bool(true);
    }
    constexpr std::size_t arguments_max = 4;
    Value given[arguments_max];
    const std::size_t count = std::min(node.parts.size(), arguments_max);
    const std::span<const Value> arguments(given, count);
    for (std::size_t i = 0; i < count; ++i) {
      given[i] = value_of(*node.parts[i]);
      if (!given[i].is_error()) continue;
      if (i + 1 == count && run_.take_reading(arguments)) charge(node, arguments, given[i]);
      return given[i];
    }
    // Kubernetes charges nothing for the length of most arguments.
    if (!run_.take_steps(call_steps) || !run_.take_reading(arguments))
      return of_text(cancelled, Kind::error);
    const Function* meant = function_for(node, arguments);
    Value result;
    if (!meant) {
      result = run_.no_overload();
    } else {
      if (node.grows) run_.grow_in(&frame_->room);
      result = meant->call(run_, arguments);
      run_.grow_in(nullptr);
    }
    charge(node, arguments, result);
    return result;
  }

  /// Null when none takes them. Operators may meet other values than the checker took them for: it
  /// settles for the first type that fits what is not known.
  const Function* function_for(const Node& node, std::span<const Value> arguments) {
    const auto is_meant = [&](const Overload& one) { return takes(run_, one, arguments); };
    const auto meant = std::ranges::find_if(node.functions, is_meant);
    if (meant != node.functions.end()) return meant->function;
    const bool is_operator = node.text[0] == '_' || node.text == "@in" || node.text == "size";
    if (!is_operator || !run_.take_steps(lookup_steps)) return nullptr;
    const std::vector<Overload> all = find_functions(node.text);
    const auto other = std::ranges::find_if(all, is_meant);
    return other == all.end() ? nullptr : other->function;
  }

  void charge(const Node& node, std::span<const Value> arguments, const Value& result) {
    if (!node.is_free) run_.charge(cost_of(run_, node.functions, arguments, result));
  }

  /// The other one is only asked for when there is none.
  Value first_there(const Node& node) {
    const Value optional = value_of(*node.parts[0]);
    if (optional.kind != Kind::optional) return optional.is_error() ? optional : run_.no_overload();
    if (!optional.elements) return value_of(*node.parts[1]);
    return node.text == "or" ? optional : *optional.elements;
  }

  /// One part that is `decisive` settles it, whatever is wrong with the others.
  Value junction(const Node& node, bool decisive) {
    Value problem;
    for (const Node* part : node.parts) {
      if (run_.is_over()) return of_text(cancelled, Kind::error);
      const Value value = value_of(*part);
      if (value.kind == Kind::boolean && value.boolean == decisive) return value;
      if (value.kind != Kind::boolean && !problem.is_error())
        problem = value.is_error() ? value : run_.no_overload();
    }
    return problem.is_error() ? problem : of_bool(!decisive);
  }

  Value aggregate(const Node& node) {
    run_.charge(node.op == Op::list ? list_cost : node.op == Op::map ? map_cost : object_cost);
    std::vector<Value> values;
    values.reserve(std::min<std::size_t>(node.parts.size(), 64));
    for (std::size_t i = 0; i < node.parts.size(); ++i) {
      Value key;
      if (node.op != Op::list) key = value_of(*node.parts[i++]);
      Value value = key.is_error() ? key : value_of(*node.parts[i]);
      if (value.is_error()) return value;
      const bool may_lack = node.parts[i]->op == Op::if_there;
      if (may_lack && value.kind != Kind::optional) return not_optional(node, key, value);
      const bool is_there = !may_lack || value.elements;
      if (may_lack && is_there) value = *value.elements;
      if (node.op != Op::list) {
        put(values, key, is_there ? &value : nullptr);
      } else if (is_there) {
        values.push_back(value);
      }
    }
    return node.op == Op::list ? run_.list(values) : run_.map(values);
  }

  Value not_optional(const Node& node, const Value& key, const Value& value) {
    const std::string what =
        node.op == Op::list ? "list element" : std::format("entry '{}'", to_string(key));
    return run_.fail(std::format("cannot initialize optional {} from non-optional value {}", what,
                                 to_string(value)));
  }

  /// The last one of the same key counts.
  void put(std::vector<Value>& entries, const Value& key, const Value* value) {
    for (std::size_t i = 0; i < entries.size() && run_.take_steps(1); i += 2) {
      if (entries[i].kind != key.kind || !equal(run_, entries[i], key)) continue;
      const auto at = entries.begin() + static_cast<std::ptrdiff_t>(i);
      entries.erase(at, at + 2);
      break;
    }
    if (!value) return;
    entries.push_back(key);
    entries.push_back(*value);
  }

  Value fold(const Node& node) {
    const Value range = value_of(*node.parts[Node::fold_range]);
    if (range.is_error()) return range;
    if (range.kind != Kind::list && range.kind != Kind::map) return run_.no_overload();
    Frame frame{.fold = node, .above = frame_};
    frame_ = &frame;
    for (std::size_t i = 0; i < size_of(range) && !run_.is_over(); ++i) {
      if (range.kind == Kind::map) {
        const Entry one = entry(run_, range, i);
        frame.first = one.key;
        frame.second = one.value;
      } else {
        frame.second = element(run_, range, i);
        frame.first = node.second.empty() ? frame.second : of_int(static_cast<std::int64_t>(i));
      }
      const Value goes_on = value_of(*node.parts[Node::fold_goes_on]);
      if (goes_on.kind == Kind::boolean && !goes_on.boolean) break;
      frame.made = value_of(*node.parts[Node::fold_step]);
      frame.has_begun = true;
    }
    frame.is_over = true;
    const Value result = value_of(*node.parts[Node::fold_result]);
    frame_ = frame.above;
    return result;
  }

  std::span<const Variable> variables_;
  Run& run_;
  Frame* frame_ = nullptr;
};

Value outcome_of(Value value, const Run& run) {
  if (run.is_over()) return of_text(cancelled, Kind::error);
  if (!value.is_error() || value.size <= error_bytes_max) return value;
  value.size = error_bytes_max;
  while (value.size > 0 && !begins_character(value.characters[value.size])) --value.size;
  return value;
}

}  // namespace

Value evaluate(const Node& node, Run& run) {
  return outcome_of(Evaluator({}, run).value_of(node), run);
}

Value evaluate(const Program& program, std::span<const Variable> variables, Run& run) {
  return outcome_of(Evaluator(variables, run).value_of(program.root()), run);
}

}  // namespace tripod::kube::cel
