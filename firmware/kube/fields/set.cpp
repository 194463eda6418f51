#include "firmware/kube/fields/set.h"

#include <algorithm>
#include <format>

#include "firmware/kube/names.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::kube::fields {

namespace {

// Documents may be 64 deep, and these lie deep in one. Who owns something further down owns the
// place there as a whole.
constexpr int steps_max = 48;
constexpr std::size_t usual_step_bytes = 64;
constexpr std::size_t paths_bytes_max = 256 * 1024;

/// Numbers come first, then texts, truth values and all else.
int rank_of(const json::Value& value) {
  if (value.is_number()) return 0;
  if (value.is_string()) return 1;
  if (value.is_bool()) return 2;
  if (value.is_array()) return 3;
  return value.is_object() ? 4 : 5;
}

template <typename T>
int order(const T& left, const T& right) {
  return left < right ? -1 : right < left ? 1 : 0;
}

int compare_values(const json::Value& left, const json::Value& right) {
  if (left.is_string() && right.is_string())
    return order(left.get_string().compare(right.get_string()), 0);
  if (const int by_rank = order(rank_of(left), rank_of(right)); by_rank != 0) return by_rank;
  if (left.is_int64() && right.is_int64()) return order(left.get_int64(), right.get_int64());
  if (left.is_number()) return order(left.to_number<double>(), right.to_number<double>());
  if (left.is_bool()) return order(left.get_bool(), right.get_bool());
  return order(json::serialize(left), json::serialize(right));
}

int compare_keys(const json::Object& left, const json::Object& right) {
  auto one = left.begin();
  auto other = right.begin();
  for (; one != left.end() && other != right.end(); ++one, ++other) {
    const int by_name = order(one->key().compare(other->key()), 0);
    if (by_name != 0) return by_name;
    if (const int by_value = compare_values(one->value(), other->value()); by_value != 0)
      return by_value;
  }
  return order(left.size(), right.size());
}

std::string shown_value(const json::Value& value) {
  return value.is_string() ? go_quote(json::as_string(value)) : json::serialize(value);
}

json::Value sorted_keys(json::Object keys) {
  if (keys.size() < 2) return keys;
  std::vector<std::string_view> names;
  for (const auto& [name, value] : keys) names.push_back(name);
  std::ranges::sort(names);
  json::Object sorted;
  for (std::string_view name : names) sorted[name] = keys.at(name);
  return sorted;
}

/// Both are the same place.
void absorb(Node& node, Node& other) {
  node.is_member = node.is_member || other.is_member;
  node.below = std::move(node.below) | std::move(other.below);
}

void append_go_text(std::string& text, const json::Value& value) {
  const std::size_t start = text.size();
  json::serialize_to(text, value);
  const auto is_html = [](char c) { return c == '<' || c == '>' || c == '&'; };
  if (std::ranges::none_of(std::string_view(text).substr(start), is_html)) return;
  const std::string plain = text.substr(start);
  text.resize(start);
  for (const char c : plain) {
    if (is_html(c)) {
      text += std::format("\\u{:04x}", static_cast<unsigned>(c));
    } else {
      text += c;
    }
  }
}

void append_step(std::string& text, const Step& step) {
  switch (step.kind) {
    case Step::Kind::field: text.append("f:").append(step.name); return;
    case Step::Kind::key: text += "k:"; break;
    case Step::Kind::value: text += "v:"; break;
    case Step::Kind::index: text += "i:"; break;
  }
  append_go_text(text, step.value);
}

/// `key` is a buffer that all steps share.
void add_to(json::Object& object, const Set& set, int steps_left, std::string& key) {
  object.reserve(object.size() + set.nodes().size());
  for (const Node& node : set.nodes()) {
    key.clear();
    append_step(key, node.step);
    json::Object& below =
        object.insert_or_assign(key, boost::json::object_kind).first->value().get_object();
    if (steps_left == 1 || node.below.empty()) continue;
    if (node.is_member) {
      below.reserve(node.below.nodes().size() + 1);
      below.emplace(".", boost::json::object_kind);
    }
    add_to(below, node.below, steps_left - 1, key);
  }
}

/// visit(left, right) for each step of either, in order; null where one lacks it.
template <typename Left, typename Right, typename Visit>
void side_by_side(std::span<Left> left, std::span<Right> right, const Visit& visit) {
  std::size_t l = 0;
  std::size_t r = 0;
  while (l < left.size() || r < right.size()) {
    int which = 0;
    if (l == left.size()) {
      which = 1;
    } else if (r == right.size()) {
      which = -1;
    } else {
      which = compare(left[l].step, right[r].step);
    }
    visit(which <= 0 ? &left[l++] : nullptr, which >= 0 ? &right[r++] : nullptr);
  }
}

/// Each path repeats the steps above it, which may be long: `bytes_left` limits their sum.
void add_paths(const Set& set, const std::string& above, std::vector<std::string>& paths,
               std::size_t& bytes_left) {
  for (const Node& node : set.nodes()) {
    if (!node.is_member || bytes_left == 0) continue;
    paths.push_back(above + node.step.shown());
    bytes_left -= std::min(bytes_left, paths.back().size());
  }
  for (const Node& node : set.nodes()) {
    if (!node.below.empty() && bytes_left > 0)
      add_paths(node.below, above + node.step.shown(), paths, bytes_left);
  }
}

/// Whether looking up each node of `few` in `many` is quicker than one pass over both.
bool is_much_smaller(const Set& few, const Set& many) {
  constexpr std::size_t ratio = 16;
  return few.nodes().size() * ratio < many.nodes().size();
}

}  // namespace

std::string go_text(const json::Value& value) {
  std::string text;
  append_go_text(text, value);
  return text;
}

int compare(const Step& left, const Step& right) {
  if (left.kind != right.kind) return order(left.kind, right.kind);
  switch (left.kind) {
    case Step::Kind::field: return order(left.name.compare(right.name), 0);
    case Step::Kind::key: return compare_keys(left.value.get_object(), right.value.get_object());
    case Step::Kind::value:
    case Step::Kind::index: return compare_values(left.value, right.value);
  }
  return 0;
}

Result<Step> Step::parse(std::string_view text) {
  if (text.size() < 2) return fail(ErrorCode::invalid, "key must be 2 characters long:");
  if (text[1] != ':') return fail(ErrorCode::invalid, std::format("missing colon: {}", text));
  const std::string_view rest = text.substr(2);
  switch (text[0]) {
    case 'f': return Step{.name = std::string(rest)};
    case 'v': return Step{.kind = Kind::value, .value = TRY(json::parse(rest))};
    case 'k': {
      json::Value keys = TRY(json::parse(rest));
      if (!keys.is_object()) return fail(ErrorCode::invalid, std::format("no keys: {}", text));
      return Step{.kind = Kind::key, .value = sorted_keys(std::move(keys.get_object()))};
    }
    case 'i': {
      const auto index = to_number<std::int64_t>(rest);
      if (!index) return fail(ErrorCode::invalid, std::format("no number: {}", text));
      return Step{.kind = Kind::index, .value = *index};
    }
    default: return fail(ErrorCode::unsupported, "unknown path element type");
  }
}

std::string Step::to_string() const {
  std::string text;
  append_step(text, *this);
  return text;
}

std::string Step::shown() const {
  switch (kind) {
    case Kind::field: return "." + name;
    case Kind::value: return std::format("[={}]", shown_value(value));
    case Kind::index: return std::format("[{}]", shown_value(value));
    case Kind::key: break;
  }
  std::vector<std::string> keys;
  for (const auto& [key, of] : value.get_object())
    keys.push_back(std::format("{}={}", std::string_view(key), shown_value(of)));
  return std::format("[{}]", join(keys, ","));
}

Set::Set(std::vector<Node> nodes) : nodes_(std::move(nodes)) {
  const auto is_out_of_order = [](const Node& left, const Node& right) {
    return compare(left.step, right.step) >= 0;
  };
  if (std::ranges::adjacent_find(nodes_, is_out_of_order) == nodes_.end()) return;
  std::vector<Node*> sorted;  // nodes are large
  sorted.reserve(nodes_.size());
  for (Node& node : nodes_) sorted.push_back(&node);
  std::ranges::sort(sorted, [](const Node* left, const Node* right) {
    const int by_step = compare(left->step, right->step);
    return by_step != 0 ? by_step < 0 : left < right;
  });
  std::vector<Node> joined;
  joined.reserve(nodes_.size());
  for (auto first = sorted.begin(); first != sorted.end();) {
    const auto end = std::find_if(first + 1, sorted.end(), [first](const Node* node) {
      return compare((*first)->step, node->step) != 0;
    });
    Node& node = **first;
    if (end - first > 1) {  // all at once: one union after another would take quadratic time
      std::vector<Node> below;
      for (Node* same : std::ranges::subrange(first, end)) {
        node.is_member = node.is_member || same->is_member;
        std::ranges::move(same->below.nodes_, std::back_inserter(below));
      }
      node.below = Set(std::move(below));
    }
    joined.push_back(std::move(node));
    first = end;
  }
  nodes_ = std::move(joined);
}

std::span<const Node> Set::nodes() const {
  return nodes_;
}
std::span<Node> Set::nodes() {
  return nodes_;
}

const Node* Set::find(const Step& step) const {
  const auto at = std::ranges::lower_bound(
      nodes_, step, [](const Step& left, const Step& right) { return compare(left, right) < 0; },
      &Node::step);
  return at != nodes_.end() && compare(at->step, step) == 0 ? &*at : nullptr;
}

Result<Set> Set::parse(const json::Value& fields_v1) {
  if (!fields_v1.is_object()) return fail(ErrorCode::invalid, "the fields are no object");
  std::vector<Node> nodes;
  nodes.reserve(fields_v1.get_object().size());
  for (const auto& [key, below] : fields_v1.get_object()) {
    if (key == ".") continue;
    auto step = Step::parse(key);
    if (!step && step.error() == ErrorCode::unsupported) continue;  // of a later release
    if (!step) return std::unexpected(step.error());
    Node node{.step = std::move(*step), .below = TRY(parse(below))};
    node.is_member = node.below.empty() || below.get_object().contains(".");
    nodes.push_back(std::move(node));
  }
  return Set(std::move(nodes));
}

Set Set::must_parse(std::string_view fields_v1) {
  const auto document = json::parse(fields_v1);
  CHECK(document.has_value());
  auto set = parse(*document);
  CHECK(set.has_value());
  return std::move(*set);
}

json::Value Set::to_json() const {
  json::Object object;
  std::string key;
  key.reserve(usual_step_bytes);
  add_to(object, *this, steps_max, key);
  return object;
}

Set without_branches(Set set, const Set& branches) {
  side_by_side(set.nodes(), branches.nodes(), [](Node* node, const Node* branch) {
    if (!node || !branch) return;
    node->is_member = node->is_member && !branch->is_member;
    node->below =
        branch->is_member ? Set() : without_branches(std::move(node->below), branch->below);
  });
  std::erase_if(set.nodes_, [](const Node& node) { return node.empty(); });
  return set;
}

bool Set::meets(const json::Value& fields_v1) const {
  return std::ranges::any_of(nodes_, [&](const Node& node) {
    const json::Value* below = json::find(fields_v1, node.step.to_string());
    return below != nullptr && (node.is_member || node.below.meets(*below));
  });
}

std::vector<std::string> Set::paths() const {
  std::vector<std::string> paths;
  std::size_t bytes_left = paths_bytes_max;
  add_paths(*this, {}, paths, bytes_left);
  return paths;
}

Set operator|(Set left, Set right) {
  if (left.empty()) return right;
  if (right.empty()) return left;
  Set both;
  both.nodes_.reserve(std::max(left.nodes_.size(), right.nodes_.size()));
  side_by_side(left.nodes(), right.nodes(), [&both](Node* one, Node* other) {
    Node& node = both.nodes_.emplace_back(std::move(one ? *one : *other));
    if (one && other) absorb(node, *other);
  });
  return both;
}

Set operator&(const Set& left, const Set& right) {
  Set both;
  const auto intersect = [&both](const Node* one, const Node* other) {
    if (!one || !other) return;
    Node node{.step = one->step,
              .is_member = one->is_member && other->is_member,
              .below = one->below & other->below};
    if (!node.empty()) both.nodes_.push_back(std::move(node));
  };
  if (is_much_smaller(left, right)) {
    for (const Node& node : left.nodes_) intersect(&node, right.find(node.step));
  } else {
    side_by_side(left.nodes(), right.nodes(), intersect);
  }
  return both;
}

Set operator-(Set left, const Set& right) {
  if (left.empty() || right.empty()) return left;
  const auto subtract = [](Node* one, const Node* other) {
    if (!one || !other) return;
    one->is_member = one->is_member && !other->is_member;
    one->below = std::move(one->below) - other->below;
  };
  if (is_much_smaller(left, right)) {
    for (Node& node : left.nodes_) subtract(&node, right.find(node.step));
  } else {
    side_by_side(left.nodes(), right.nodes(), subtract);
  }
  std::erase_if(left.nodes_, [](const Node& node) { return node.empty(); });
  return left;
}

}  // namespace tripod::kube::fields
