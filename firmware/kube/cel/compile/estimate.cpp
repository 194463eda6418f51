// Mirrors what kube-apiserver reckons, also where it could know better: definitions are refused by
// it.

#include "firmware/kube/cel/compile/estimate.h"

#include <algorithm>
#include <cmath>
#include <deque>

#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/cel/names.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::kube::cel {

namespace {

using Op = Node::Op;

constexpr std::uint64_t unknown = UINT64_MAX;
constexpr std::uint64_t request_bytes = 3 * 1024 * 1024;
constexpr double per_byte = 0.1;
constexpr double per_pattern_byte = 0.25;
constexpr std::uint64_t list_cost = 11;  // with the call

/// Part of a size, rounded up.
std::uint64_t scale(std::uint64_t size, double factor) {
  constexpr double limit = 18446744073709551616.0;
  const double scaled = std::ceil(static_cast<double>(size) * factor);
  return scaled >= limit ? unknown : static_cast<std::uint64_t>(scaled);
}

std::uint64_t divide(std::uint64_t size, std::uint64_t by) {
  return scale(1, static_cast<double>(size) / static_cast<double>(by));
}

std::uint64_t text_size_max(const Schema& schema) {
  constexpr structural::Rules none{};
  const structural::Rules& rules = schema.rules ? *schema.rules : none;
  const bool is_text = schema.type == structural::Type::string;
  if (is_text && (rules.format == "duration" || rules.format == "date-time")) return 32;
  if (is_text && rules.format == "date") return 12;
  const bool is_bytes = is_text && rules.format == "byte";
  if (rules.length_max) {
    const auto length = static_cast<std::uint64_t>(std::max<std::int64_t>(*rules.length_max, 0));
    return is_bytes ? length : 4 * length;  // characters may have four bytes
  }
  if (!rules.values || rules.values->empty() || !is_text || is_bytes) return request_bytes - 2;
  return rules.longest_value;
}

struct Size {
  std::uint64_t min = 0;
  std::uint64_t max = unknown;
};
Size unite(const Size& left, const Size& right) {
  return {std::min(left.min, right.min), std::max(left.max, right.max)};
}
constexpr Size exactly(std::uint64_t size) {
  return {size, size};
}

/// Where in the schema a value comes from. Of what has no place, the parts count from the root.
struct Place {
  const Schema* schema;  // null: nothing is known
};

/// What is in a list or a map.
struct Entries {
  bool is_list;
  Size keys, values;
};

/// What is known of the value that a part of an expression makes.
struct Facts {
  std::optional<Size> size;
  std::optional<Entries> entries;
  const Place* place = nullptr;
};

struct Price {
  std::uint64_t cost = 1;
  std::optional<Size> size = {};
};

bool is_scalar(const Type& type) {
  if (type.kind == Kind::optional) return is_scalar(*type.first);
  return type.kind == Kind::boolean || type.kind == Kind::integer || type.kind == Kind::uinteger ||
         type.kind == Kind::real || type.kind == Kind::duration || type.kind == Kind::timestamp;
}

class Estimator {
 public:
  Estimator(const NodeTypes& types, const Schema* self) : types_(types), self_(self) {}

  std::uint64_t cost(const Node& node) {
    switch (node.op) {
      case Op::constant:
        if (node.value.kind != Kind::type) return 0;
        facts_[&node].place = below(nullptr, node.text);
        return 1;
      case Op::name: {
        const Local* local = find(node);
        facts_[&node].place = local ? local->facts.place : below(nullptr, node.text);
        return 1;
      }
      case Op::select:
      case Op::has: return select(node);
      case Op::optional_select: return add_up(cost(*node.parts[0]), 1);
      case Op::call: return call(node);
      case Op::both:
      case Op::either: return cost_of_parts(node);
      case Op::choice: return choice(node);
      case Op::list:
      case Op::map: return aggregate(node);
      case Op::object: return add_up(cost_of_parts(node), 40);
      case Op::if_there: return cost(*node.parts[0]);
      case Op::fold: return fold(node);
    }
    return 0;
  }

 private:
  std::uint64_t cost_of_parts(const Node& node) {
    std::uint64_t sum = 0;
    for (const Node* part : node.parts) sum = add_up(sum, cost(*part));
    return sum;
  }

  const Type& type_of(const Node& node) const {
    const auto found = types_.find(&node);
    return found == types_.end() ? plain(Kind::dyn) : *found->second;
  }

  const Place* below(const Place* above, std::string_view name) {
    return &places_.emplace_back(Place{above ? schema_below(above->schema, name) : self_});
  }
  const Place* place_of(const Node& node) {
    const Local* local = find(node);
    return local ? local->facts.place : facts_[&node].place;
  }

  /// Of what is there; null when nothing is known.
  static const Schema* schema_below(const Schema* above, std::string_view step) {
    static constexpr Schema key{.type = structural::Type::boolean};
    if (!above) return nullptr;
    const bool is_map = above->type == structural::Type::object && above->others;
    if (step == "@items" || step == "@values")
      return above->type == structural::Type::array ? above->items
             : is_map                               ? above->others
                                                    : nullptr;
    if (step == "@keys") return is_map ? &key : nullptr;
    const auto name = unescape_name(step);
    if (!name || is_map || above->type != structural::Type::object) return nullptr;
    const Schema* found = member_schema(*above, *name);
    return found && bytes_min(*found) > 0 ? found : nullptr;
  }
  static std::optional<Size> size_at(const Place* place) {
    const Schema* schema = place ? place->schema : nullptr;
    return schema ? std::optional(Size{0, size_max(*schema)}) : std::nullopt;
  }

  static std::optional<Size> written_size(const Node& node) {
    if (node.op == Op::list) return exactly(node.parts.size());
    if (node.op == Op::map) return exactly(node.parts.size() / 2);
    if (node.op != Op::constant || node.value.kind == Kind::type) return std::nullopt;
    if (node.value.kind == Kind::text)
      return exactly(static_cast<std::uint64_t>(count_characters(node.value.text())));
    return exactly(node.value.kind == Kind::bytes ? node.value.size : 1);
  }

  std::optional<Size> size_of(const Node& node) {
    Facts& facts = facts_[&node];
    if (facts.size) return facts.size;
    if (const auto written = written_size(node)) return written;
    if (const auto known = size_at(place_of(node))) return facts_[&node].size = known;
    if (is_scalar(type_of(node))) return exactly(1);
    const Local* local = find(node);
    return local ? local->facts.size : std::nullopt;
  }
  Size size_or_unknown(const Node& node) { return size_of(node).value_or(Size()); }

  std::optional<Entries> entries_of(const Node& node) {
    if (const Facts& facts = facts_[&node]; facts.entries) return facts.entries;
    const Local* local = find(node);
    return local ? local->facts.entries : std::nullopt;
  }

  std::uint64_t select(const Node& node) {
    const std::uint64_t sum = cost(*node.parts[0]);
    if (node.op == Op::has) return sum;
    facts_[&node].place = below(place_of(*node.parts[0]), node.text);
    const Kind kind = type_of(*node.parts[0]).kind;
    return add_up(sum, kind == Kind::map || kind == Kind::object ? 1 : 0);
  }

  std::uint64_t choice(const Node& node) {
    const std::uint64_t asked = cost(*node.parts[0]);
    const Node &yes = *node.parts[1], &no = *node.parts[2];
    const std::uint64_t most = std::max(cost(yes), cost(no));
    const Size size = unite(size_or_unknown(yes), size_or_unknown(no));
    const auto entries = unite_entries(yes, no);
    facts_[&node].size = size;
    facts_[&node].entries = entries;
    return add_up(asked, most);
  }

  std::optional<Entries> unite_entries(const Node& left, const Node& right) {
    const auto one = entries_of(left), other = entries_of(right);
    if (!one || !other) return std::nullopt;
    return Entries{one->is_list, unite(one->keys, other->keys), unite(one->values, other->values)};
  }

  std::uint64_t aggregate(const Node& node) {
    const bool is_list = node.op == Op::list;
    std::uint64_t sum = is_list ? 10 : 30;
    const Size none = node.parts.empty() ? Size{0, 0} : Size{unknown, 0};
    Entries entries{is_list, is_list ? exactly(1) : none, none};
    for (std::size_t i = 0; i < node.parts.size(); ++i) {
      const Node* part = node.parts[i];
      if (part->op == Op::if_there) part = part->parts[0];
      sum = add_up(sum, cost(*part));
      Size& size = is_list || i % 2 == 1 ? entries.values : entries.keys;
      size = unite(size, size_or_unknown(*part));
    }
    facts_[&node].entries = entries;
    return sum;
  }

  std::uint64_t call(const Node& node) {
    std::uint64_t sum = cost_of_parts(node);
    if (node.text == "dyn") {
      const auto size = size_of(*node.parts[0]);
      const auto entries = entries_of(*node.parts[0]);
      facts_[&node].size = size;
      facts_[&node].entries = entries;
      return add_up(sum, 1);
    }
    std::uint64_t most = 0;
    std::optional<Size> size;
    for (const Overload& one : node.functions) {
      const Price price = price_of(node, one);
      most = std::max(most, price.cost);
      if (price.size) size = size ? unite(*size, *price.size) : *price.size;
      if (node.text == "_[_]" && one.signature[0] != 'O') {
        const auto entries = entries_of(*node.parts[0]);
        size = entries ? std::optional(entries->values) : std::nullopt;
        const std::string_view name = one.signature[0] == 'L' ? "@items" : "@values";
        const Place* place = below(place_of(*node.parts[0]), name);
        facts_[&node].place = place;
      }
      if (!size) size = size_of(node);
    }
    facts_[&node].size = size;
    return add_up(sum, most);
  }

  /// A number that is written down; not below zero.
  static std::uint64_t number(const Node* node, std::uint64_t otherwise) {
    const bool is_known = node && node->op == Op::constant && node->value.kind == Kind::integer;
    if (!is_known) return otherwise;
    return static_cast<std::uint64_t>(std::max<std::int64_t>(node->value.integer, 0));
  }

  Price price_of(const Node& node, const Overload& overload) {
    const auto part = [&node](std::size_t i) {
      return i < node.parts.size() ? node.parts[i] : nullptr;
    };
    const Size first = part(0) ? size_or_unknown(*part(0)) : Size();
    const Size second = part(1) ? size_or_unknown(*part(1)) : Size();
    const std::string_view signature = overload.signature;
    const bool reads_text = signature.starts_with(".Cs");
    const std::uint64_t pairs = multiply(first.max, second.max);
    switch (overload.function->cost) {
      case Cost::one:
      case Cost::lazy: return {};
      case Cost::text: return {scale(first.max, per_byte), text_size(node.text, first)};
      case Cost::copy: return {scale(first.max, per_byte), copied_size(signature, first)};
      case Cost::text_twice: return rewritten(node, first, second);
      case Cost::result_twice: return joined(node, first, second);
      case Cost::pattern:
        return {
            multiply(scale(add_up(first.max, 1), per_byte), scale(second.max, per_pattern_byte)),
            node.text == "matches" ? std::nullopt : std::optional(Size{0, first.max})};
      case Cost::elements: return {elements(*part(0), first)};
      case Cost::address: return {add_up(4, reads_text ? scale(second.max, per_byte) : 0)};
      case Cost::range: return {add_up(7, reads_text ? scale(second.max, per_byte) : 0)};
      case Cost::format: return {multiply(scale(second.max, per_byte), 32)};
      case Cost::equality: return {equality(*part(0), *part(1), first, second)};
      case Cost::check: return {check_cost};
      case Cost::selector: return {selector_cost(second.max)};
      case Cost::begin: return {scale(second.max, per_byte)};
      case Cost::smaller: {
        const bool reads = signature[0] == 'A' || signature[0] == 's' || signature[0] == 'y';
        return {reads ? scale(std::min(first.max, second.max), per_byte) : 1};
      }
      case Cost::both: return added(node, signature, first, second);
      case Cost::part: return {multiply(scale(first.max, per_byte), scale(second.max, per_byte))};
      case Cost::search: return {signature.starts_with("AL") ? second.max : 1};
      case Cost::list: {
        Size size = first;
        if (node.text == "lists.range") size = exactly(number(part(0), unknown));
        if (node.text == "slice") size = exactly(number(part(2), first.max) - number(part(1), 0));
        return {add_up(scale(size.max, 1), list_cost), size};
      }
      case Cost::nested: {
        const double depth = part(1) ? static_cast<double>(number(part(1), unknown)) : 1;
        return {add_up(scale(first.max, depth), list_cost), first};
      }
      case Cost::pairs: return compared(node, signature, first, second);
      case Cost::product: return {add_up(scale(pairs, 1), 1)};
      case Cost::both_ways: return {add_up(scale(pairs, 2), 1)};
    }
    return {};
  }

  static std::optional<Size> text_size(std::string_view function, const Size& size) {
    static constexpr std::string_view as_long[] = {"url",       "jsonpatch.escapeKey", "lowerAscii",
                                                   "substring", "upperAscii",          "trim"};
    return std::ranges::contains(as_long, function) ? std::optional(size) : std::nullopt;
  }

  static std::optional<Size> copied_size(std::string_view signature, const Size& size) {
    if (signature == "s:y") return Size{size.min, size.max * 4};
    if (signature == "y:s") return Size{size.min / 4, size.max};
    if (signature == "s:s") return Size{size.min + 2, size.max * 2 + 2};  // with quotes
    return std::nullopt;
  }

  Price rewritten(const Node& node, const Size& text, const Size& old) {
    const std::uint64_t cost = scale(text.max, 2 * per_byte);
    if (node.text == "split") {
      const Node* count = node.parts.size() > 2 ? node.parts[2] : nullptr;
      const bool is_known =
          count && count->op == Op::constant && count->value.kind == Kind::integer;
      return {cost, Size{0, is_known ? count->value.uinteger : text.max}};
    }
    if (node.text != "replace") return {cost};
    const Size by = size_or_unknown(*node.parts[2]);
    // How often, and how much stays.
    Size count, kept{0, 0};
    if (old.min == 0) {
      count.max = add_up(text.max, 1);
      kept.max = text.max;
    } else if (by.max <= old.min) {
      count.max = 0;
      kept.max = text.max;
    } else {
      count.max = divide(text.max, old.min);
    }
    if (old.max == 0) {
      count.min = add_up(text.min, 1);
      kept.min = text.min;
    } else if (old.max <= by.min) {
      count.min = 0;
      kept.min = text.min;
    } else {
      count.min = divide(text.min, old.max);
    }
    return {cost, Size{add_up(multiply(count.min, by.min), kept.min),
                       add_up(multiply(count.max, by.max), kept.max)}};
  }

  Price joined(const Node& node, const Size& list, const Size& separator) {
    const bool is_known = type_of(*node.parts[0]).first;
    const Size each = is_known ? element_size(*node.parts[0]) : exactly(0);
    Size size{multiply(list.min, each.min), multiply(list.max, each.max)};
    if (node.parts.size() > 1) {
      const auto gaps = [](std::uint64_t count) { return count > 0 ? count - 1 : 0; };
      size = {add_up(size.min, multiply(separator.min, gaps(list.min))),
              add_up(size.max, multiply(separator.max, gaps(list.max)))};
    }
    return {scale(size.max, per_byte), size};
  }

  /// Of the texts in a list.
  Size element_size(const Node& list) {
    const Place* place = place_of(list);
    return place ? size_at(below(place, "@items")).value_or(Size()) : Size();
  }

  std::uint64_t elements(const Node& list, const Size& size) {
    const Type& type = type_of(list);
    if (!type.first) return scale(size.max, per_byte);
    const bool has_texts = type.first->kind == Kind::text || type.first->kind == Kind::bytes;
    const std::uint64_t each = has_texts ? scale(element_size(list).max, per_byte) : 0;
    return multiply(size.max, add_up(each, 1));
  }

  std::uint64_t equality(const Node& left, const Node& right, const Size& first,
                         const Size& second) {
    const Kind kind = type_of(left).kind;
    if (kind >= Kind::url && kind <= Kind::semver && kind == type_of(right).kind) {
      if (kind == Kind::url) return scale(size_of(right).value_or(exactly(1)).max, per_byte);
      return kind == Kind::format ? 7 : 1;
    }
    return scale(std::min(first.max, second.max), per_byte);
  }

  Price added(const Node& node, std::string_view signature, const Size& first, const Size& second) {
    const bool is_list = signature[0] == 'L';
    if (!is_list && signature[0] != 's' && signature[0] != 'y') return {};
    const Size size{add_up(first.min, second.min), add_up(first.max, second.max)};
    if (const auto entries = unite_entries(*node.parts[0], *node.parts[1]))
      facts_[&node].entries = entries;
    return {is_list ? 1 : scale(size.max, per_byte), size};
  }

  Price compared(const Node& node, std::string_view signature, const Size& first,
                 const Size& second) {
    const bool has_keys = node.parts.size() > 1;
    const Type& type = type_of(*node.parts[0]);
    char letter = signature[has_keys ? 4 : 2];
    if (node.text == "distinct" && type.first)
      letter = type.first->kind == Kind::text || type.first->kind == Kind::bytes ? 's' : '?';
    const bool has_texts = letter == 's' || letter == 'y';
    const Size& list = has_keys ? second : first;
    const Size size{multiply(list.min, list.min), multiply(list.max, list.max)};
    return {add_up(scale(size.max, has_texts ? 2 + per_byte : 2), list_cost), size};
  }

  struct Local {
    std::string_view name;
    Facts facts;
  };
  /// The variable of a fold that the node names.
  const Local* find(const Node& node) const {
    if (node.op != Op::name) return nullptr;
    const auto found = std::ranges::find(locals_.rbegin(), locals_.rend(), node.text, &Local::name);
    return found == locals_.rend() ? nullptr : &*found;
  }

  std::uint64_t fold(const Node& node) {
    const Node &range = *node.parts[Node::fold_range], &start = *node.parts[Node::fold_start];
    const Node &goes_on = *node.parts[Node::fold_goes_on], &step = *node.parts[Node::fold_step];
    const Node& result = *node.parts[Node::fold_result];
    std::uint64_t sum = add_up(cost(range), cost(start));
    const std::size_t outside = locals_.size();
    const Facts made{size_of(start), entries_of(start), place_of(start)};
    locals_.push_back({node.value.text(), made});
    // What only gives a name to a value.
    const bool is_name = range.op == Op::list && range.parts.empty() &&
                         goes_on.op == Op::constant && !goes_on.value.boolean;
    if (is_name) {
      sum = add_up(sum, cost(result));
      locals_.resize(outside);
      const auto size = size_of(result);
      const auto entries = entries_of(result);
      facts_[&node].size = size;
      facts_[&node].entries = entries;
      return sum;
    }
    push_variables(node, range);
    const std::uint64_t each = add_up(cost(goes_on), cost(step));
    locals_.resize(outside + 1);
    sum = add_up(sum, cost(result));
    const auto entries = entries_of(step);
    locals_.resize(outside);
    const Size count = size_or_unknown(range);
    const bool makes_many = start.op == Op::list || start.op == Op::map;
    if (makes_many) {
      facts_[&node].size = count;
      facts_[&node].entries = entries;
    } else if (start.op == Op::constant) {
      const auto size = size_of(start);
      facts_[&node].size = size;
    }
    return add_up(sum, multiply(count.max, each));
  }

  void push_variables(const Node& node, const Node& range) {
    const auto entries = entries_of(range);
    const bool is_list = entries ? entries->is_list : type_of(range).kind == Kind::list;
    const auto variable = [&](std::string_view name, std::string_view place, bool is_key) {
      Facts facts{.place = below(place_of(range), place)};
      if (entries) facts.size = is_key ? entries->keys : entries->values;
      locals_.push_back({name, facts});
    };
    if (node.second.empty()) {
      variable(node.text, is_list ? "@items" : "@keys", !is_list);
      return;
    }
    variable(node.text, is_list ? "@indices" : "@keys", true);
    variable(node.second, is_list ? "@items" : "@values", false);
  }

  const NodeTypes& types_;
  const Schema* self_;
  std::unordered_map<const Node*, Facts> facts_;
  std::deque<Place> places_;
  std::vector<Local> locals_;
};

}  // namespace

std::uint64_t estimate_cost(const Node& root, const NodeTypes& types, const Schema* self) {
  return Estimator(types, self).cost(root);
}

std::uint64_t size_max(const Schema& schema) {
  const structural::Rules* rules = schema.rules;
  const auto bounded = [](const std::optional<std::int64_t>& bound, std::uint64_t otherwise) {
    return bound ? static_cast<std::uint64_t>(std::max<std::int64_t>(*bound, 0)) : otherwise;
  };
  constexpr std::uint64_t bytes = request_bytes - 2;  // without the brackets
  switch (schema.type) {
    case structural::Type::string:
    case structural::Type::int_or_string: return text_size_max(schema);
    case structural::Type::array: {
      const std::uint64_t most = bytes / ((schema.items ? bytes_min(*schema.items) : 0) + 1);
      return bounded(rules ? rules->items_max : std::nullopt, most);
    }
    case structural::Type::object:
      if (!schema.others) return 0;
      return bounded(rules ? rules->members_max : std::nullopt,
                     bytes / (bytes_min(*schema.others) + 6));
    case structural::Type::any:
    case structural::Type::integer:
    case structural::Type::number:
    case structural::Type::boolean: break;
  }
  return 0;
}

std::uint64_t count_max(const Schema& schema) {
  return request_bytes / (bytes_min(schema) + 1);
}

std::uint64_t add_up(std::uint64_t left, std::uint64_t right) {
  std::uint64_t sum = 0;
  return __builtin_add_overflow(left, right, &sum) ? unknown : sum;
}

std::uint64_t multiply(std::uint64_t left, std::uint64_t right) {
  std::uint64_t product = 0;
  return __builtin_mul_overflow(left, right, &product) ? unknown : product;
}

}  // namespace tripod::kube::cel
