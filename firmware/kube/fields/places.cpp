#include "firmware/kube/fields/places.h"

#include <algorithm>
#include <format>
#include <map>
#include <set>
#include <variant>

#include "platform/base/shrink.h"
#include "platform/base/text.h"

namespace tripod::kube::fields {

namespace {

struct Before {
  bool operator()(const Step& left, const Step& right) const { return compare(left, right) < 0; }
};

/// Where a walk is; costs nothing until somebody wants to read it.
struct Way {
  const Way* above = nullptr;
  std::variant<std::string_view, std::size_t, const Step*> step = {};  // a name, an index or a key

  std::string text() const {
    if (!above) return {};
    if (const auto* name = std::get_if<std::string_view>(&step))
      return std::format("{}.{}", above->text(), *name);
    if (const auto* index = std::get_if<std::size_t>(&step))
      return std::format("{}[{}]", above->text(), *index);
    return above->text() + std::get<const Step*>(step)->shown();
  }
};

class Judge {
 public:
  void judge(const Shape& shape, const json::Value& value, const Way& way) {
    if (const std::string complaint = shape.complaint(value); !complaint.empty()) {
      add(way, complaint);
    } else if (value.is_object()) {
      members(shape, value.get_object(), way);
    } else if (value.is_array() && shape.kind() != Shape::Kind::open) {
      elements(shape, value.get_array(), way);
    }
  }

  std::string text() const {
    if (found_.size() < 2) return found_.empty() ? "" : found_[0];
    return "errors:\n  " + join(found_, "\n  ");
  }

 private:
  void add(const Way& way, std::string_view what) {
    constexpr std::size_t found_max = 64;
    if (found_.size() == found_max) return;
    const std::string where = way.text();
    found_.push_back(where.empty() ? std::string(what) : std::format("{}: {}", where, what));
  }

  void members(const Shape& shape, const json::Object& object, const Way& way) {
    for (const auto& [name, value] : object) {
      const Way here{&way, std::string_view(name)};
      const auto member = shape.member(name);
      if (!member) return add(here, "field not declared in schema");
      judge(member->shape, value, here);
    }
  }

  void elements(const Shape& shape, const json::Array& list, const Way& way) {
    std::set<Step, Before> known;
    for (std::size_t i = 0; i < list.size(); ++i) {
      if (shape.kind() == Shape::Kind::list) {
        judge(shape.element(), list[i], Way{&way, i});
        continue;
      }
      auto step = shape.step_to(list[i]);
      if (!step) return add(way, std::format("element {}: {}", i, step.error().message));
      if (known.contains(*step))
        add(way, std::format("duplicate entries for key {}", step->shown()));
      judge(shape.element(), list[i], Way{&way, &*step});
      known.insert(std::move(*step));
    }
  }

  std::vector<std::string> found_;
};

bool is_empty(const json::Value& value) {
  if (const json::Object* object = value.if_object()) return object->empty();
  if (const json::Array* array = value.if_array()) return array->empty();
  return value.is_null();
}

const json::Array& elements_in(const json::Value& value) {
  static const json::Array none;
  const json::Array* elements = value.if_array();
  return elements ? *elements : none;
}

const json::Object& members_in(const json::Value& value) {
  static const json::Object none;
  const json::Object* members = value.if_object();
  return members ? *members : none;
}

/// The elements of a list, sorted by the steps to them; those that no step leads to are left out.
class Elements {
 public:
  struct Element {
    Step step;
    const json::Value* value;
  };
  /// Of one step, in the order of the list.
  using Equals = std::span<Element* const>;

  Elements(const Shape& shape, const json::Value* list) {
    if (!list || !list->is_array()) return;
    all_.reserve(list->get_array().size());
    sorted_.reserve(all_.capacity());
    for (const json::Value& element : list->get_array()) {
      if (auto step = shape.step_to(element))
        sorted_.push_back(&all_.emplace_back(std::move(*step), &element));
    }
    std::ranges::sort(sorted_, [](const Element* left, const Element* right) {
      const int by_step = compare(left->step, right->step);
      return by_step != 0 ? by_step < 0 : left < right;
    });
  }

  bool empty() const { return next_ == sorted_.size(); }
  const Step& front() const { return sorted_[next_]->step; }
  /// All with the front step, which is the caller's then.
  Equals take() {
    const std::size_t first = next_++;
    while (!empty() && compare(front(), sorted_[first]->step) == 0) ++next_;
    return Equals(sorted_).subspan(first, next_ - first);
  }

 private:
  std::vector<Element> all_;
  std::vector<Element*> sorted_;
  std::size_t next_ = 0;
};

/// Fills in what is below `value`. True: its own place is set, too.
bool collect(const Shape& shape, const json::Value& value, std::vector<Node>& below) {
  if (shape.is_leaf(value)) return true;
  if (shape.has_elements()) {
    for (Elements all(shape, &value); !all.empty();) {
      const Elements::Equals equals = all.take();
      std::vector<Node> inside;
      if (equals.size() == 1) collect(shape.element(), *equals[0]->value, inside);
      below.emplace_back(std::move(equals[0]->step), true, Set(std::move(inside)));
    }
    return false;
  }
  const json::Object* object = value.if_object();
  if (!object) return false;
  for (const auto& [name, member] : *object) {
    const auto known = shape.member(name);
    std::vector<Node> inside;
    const bool is_set = collect(known ? known->shape : Shape::anything(), member, inside);
    const bool is_place = is_set || !known || !known->field || member.is_null() ||
                          (member.is_object() && member.get_object().empty());
    if (!is_place && inside.empty()) continue;
    below.push_back({.step = {.name = std::string(name)},
                     .is_member = is_place,
                     .below = Set(std::move(inside))});
  }
  return false;
}

constexpr std::string_view hidden_time = "creationTimestamp";  // others are null when there is none

/// What an absent member stands for in an object that was read as its type; null: for nothing.
const json::Value* zero_of(const schema::Field& field) {
  static const json::Value nothing;
  static const json::Value object = json::Object();
  static const json::Value text = "";
  static const json::Value number = 0;
  static const json::Value no = false;
  if (field.pointer) return field.omit_empty ? nullptr : &nothing;
  if (field.is_object()) return &object;
  const bool is_time = field.kind == schema::Kind::time || field.kind == schema::Kind::micro_time;
  if (is_time && field.container == schema::Container::single)
    return field.name == hidden_time ? nullptr : &nothing;
  if (field.container == schema::Container::single && field.kind == schema::Kind::any)
    return &nothing;
  if (field.omit_empty) return nullptr;
  if (field.container != schema::Container::single) return &nothing;
  switch (field.kind) {
    case schema::Kind::string: return &text;
    case schema::Kind::int32:
    case schema::Kind::int64:
    case schema::Kind::number: return &number;
    case schema::Kind::boolean: return &no;
    case schema::Kind::bytes:
    case schema::Kind::time:
    case schema::Kind::micro_time:
    case schema::Kind::quantity:
    case schema::Kind::int_or_string:
    case schema::Kind::object:
    case schema::Kind::choice:
    case schema::Kind::any: break;
  }
  return &nothing;
}

/// What a comparison found at a place and below it.
struct Found {
  struct Kind {
    bool itself = false;
    std::vector<Node> below = {};

    bool empty() const { return !itself && below.empty(); }
  };
  Kind added = {};
  Kind modified = {};
  Kind removed = {};
  Kind hidden = {};

  bool empty() const {
    return added.empty() && modified.empty() && removed.empty() && hidden.empty();
  }
  void attach(Step&& step, Found&& child) {
    constexpr std::size_t usual_count = 8;
    const Step* attached = nullptr;
    for (Kind Found::* kind : {&Found::added, &Found::modified, &Found::removed, &Found::hidden}) {
      Kind& one = child.*kind;
      if (one.empty()) continue;
      std::vector<Node>& below = (this->*kind).below;
      if (below.capacity() == 0) below.reserve(usual_count);
      if (below.size() > usual_count) shrink(one.below);  // in a long list, unused room adds up
      Node& node = attached ? below.emplace_back(*attached) : below.emplace_back(std::move(step));
      node.is_member = one.itself;
      if (!one.below.empty()) node.below = Set(std::move(one.below));
      attached = &node.step;
    }
  }
};

class Comparison {
 public:
  explicit Comparison(Typed typed) : typed_(typed) {}

  /// One of the two may be null: it is not there.
  Found places(const Shape& shape, const json::Value* old, const json::Value* now) const {
    Found found;
    const bool leaf = (old && shape.is_leaf(*old)) || (now && shape.is_leaf(*now));
    if (leaf || (is_bare(shape, old, typed_ != Typed::neither) &&
                 is_bare(shape, now, typed_ == Typed::both))) {
      found.modified.itself = old && now && !is_same(shape, *old, *now);
      found.hidden.itself =
          old && now && typed_ == Typed::old && !found.modified.itself && hides_zeros(shape, *old);
      // Where anything may be, an object may have come for a text.
      const bool may_change_kind = shape.kind() == Shape::Kind::open;
      if (found.modified.itself && may_change_kind && !(shape.is_leaf(*old) && shape.is_leaf(*now)))
        members(shape, old, now, found);
    } else if (shape.has_elements()) {
      if (!old || !now || !json::equal(*old, *now)) elements(shape, old, now, found);
    } else {
      members(shape, old, now, found);
    }
    found.added.itself = !old;
    found.removed.itself = !now;
    return found;
  }

 private:
  /// Whether Go writes something into it that it does not show.
  static bool hides_zeros(const Shape& shape, const json::Value& value) {
    if (const json::Array* list = value.if_array()) {
      return std::ranges::any_of(*list, [element = shape.element()](const json::Value& one) {
        return hides_zeros(element, one);
      });
    }
    const json::Object* object = value.if_object();
    bool hides = false;
    if (!object || !shape.type()) return hides;
    shape.type()->each_field([&](const schema::Field& field) {
      const json::Value* member = object->if_contains(field.name);
      hides = hides || (member ? hides_zeros(shape.member(field.name)->shape, *member)
                               : zero_of(field) != nullptr);
    });
    return hides;
  }

  /// Whether two values of one piece are the same with the zero values that they do not show.
  bool is_same(const Shape& shape, const json::Value& old, const json::Value& now) const {
    if (json::equal(old, now)) return true;
    const json::Array* list = old.if_array();
    const json::Array* other = now.if_array();
    if (list && other) {
      const auto are_same = [this, element = shape.element()](const json::Value& left,
                                                              const json::Value& right) {
        return is_same(element, left, right);
      };
      return std::ranges::equal(*list, *other, are_same);
    }
    const json::Object* before = old.if_object();
    const json::Object* after = now.if_object();
    if (!before || !after || !shape.type() || typed_ == Typed::neither) return false;
    bool same = true;
    shape.type()->each_field([&](const schema::Field& field) {
      const json::Value* was = before->if_contains(field.name);
      const json::Value* is = after->if_contains(field.name);
      if (!was && !is) return;
      if (!was) was = zero_of(field);
      if (!is && typed_ == Typed::both) is = zero_of(field);
      same = same && (was && is ? is_same(shape.member(field.name)->shape, *was, *is) : was == is);
    });
    return same;
  }

  /// Whether there is nothing in it, not even zero values that it does not show.
  static bool is_bare(const Shape& shape, const json::Value* value, bool typed) {
    if (!value || value->is_null()) return true;
    if (!is_empty(*value)) return false;
    bool has_zeros = false;
    if (typed && value->is_object() && shape.type()) {
      shape.type()->each_field(
          [&](const schema::Field& field) { has_zeros = has_zeros || zero_of(field); });
    }
    return !has_zeros;
  }

  void members(const Shape& shape, const json::Value* old, const json::Value* now,
               Found& found) const {
    const json::Object* before = old ? old->if_object() : nullptr;
    const json::Object* after = now ? now->if_object() : nullptr;
    const auto visit = [&](std::string_view name, const json::Value* was, const json::Value* is) {
      if (was && is && typed_ == Typed::both && json::equal(*was, *is)) return;
      const auto member = shape.member(name);
      const schema::Field* field = member ? member->field : nullptr;
      if (!was && before && field && typed_ != Typed::neither) was = zero_of(*field);
      if (!is && after && field && typed_ == Typed::both) is = zero_of(*field);
      if (!was && !is) return;
      Found child = places(member ? member->shape : Shape::anything(), was, is);
      if (child.empty()) return;
      found.attach({.name = std::string(name)}, std::move(child));
    };
    if (!before && after) found.added.below.reserve(after->size());
    if (before) {
      for (const auto& [name, value] : *before)
        visit(name, &value, after ? after->if_contains(name) : nullptr);
    }
    if (after) {
      for (const auto& [name, value] : *after) {
        if (!before || !before->contains(name)) visit(name, nullptr, &value);
      }
    }
    if (!before == !after || typed_ == Typed::neither || !shape.type()) return;
    // With an object come and go the zero values that it does not show.
    const json::Object& only = before ? *before : *after;
    shape.type()->each_field([&](const schema::Field& field) {
      if (zero_of(field) && !only.contains(field.name)) visit(field.name, nullptr, nullptr);
    });
  }

  void elements(const Shape& shape, const json::Value* old, const json::Value* now,
                Found& found) const {
    Elements before(shape, old);
    Elements after(shape, now);
    if (before.empty() && now) found.added.below.reserve(elements_in(*now).size());
    while (!before.empty() || !after.empty()) {
      const int which = before.empty()  ? 1
                        : after.empty() ? -1
                                        : compare(before.front(), after.front());
      const auto was = which <= 0 ? before.take() : Elements::Equals();
      const auto is = which >= 0 ? after.take() : Elements::Equals();
      found.attach(std::move((which <= 0 ? was : is)[0]->step), element(shape.element(), was, is));
    }
  }

  /// Elements that are there more than once are one place.
  Found element(const Shape& shape, Elements::Equals old, Elements::Equals now) const {
    const auto only = [](Elements::Equals elements) {
      return elements.size() == 1 ? elements[0]->value : nullptr;
    };
    Found found;
    if (old.size() > 1 && now.size() > 1) {
      found.modified.itself =
          !std::ranges::equal(old, now, [](const auto* left, const auto* right) {
            return json::equal(*left->value, *right->value);
          });
      return found;
    }
    if (only(old) || only(now)) found = places(shape, only(old), only(now));
    if (old.size() > 1) found.removed.itself = true;
    if (now.size() > 1) found.added.itself = true;
    return found;
  }

  Typed typed_;
};

json::Value merge_members(const Shape& shape, const json::Object& live,
                          const json::Object& wanted) {
  json::Object merged(live.size());
  for (const auto& [name, present] : live) {
    const json::Value* value = wanted.if_contains(name);
    if (!value) {
      merged.emplace(name, present);
      continue;
    }
    const auto member = shape.member(name);
    merged.emplace(name, merge(member ? member->shape : Shape::anything(), present, *value));
  }
  for (const auto& [name, value] : wanted) merged.emplace(name, value);  // only what is new
  return merged;
}

/// Which elements of two lists are the same.
struct Matches {
  std::vector<std::ptrdiff_t> of_live;        // where it is in `wanted`; -1: it is not there
  std::vector<const json::Value*> of_wanted;  // the live one; null: there is none
};

Matches match(const Shape& shape, const json::Array& live, const json::Array& wanted) {
  static const json::Value nothing;  // of several ones, none is merged
  Matches matches;
  matches.of_wanted.resize(wanted.size());
  std::map<Step, std::ptrdiff_t, Before> places;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (auto step = shape.step_to(wanted[i]))
      places.emplace(std::move(*step), static_cast<std::ptrdiff_t>(i));
  }
  for (const json::Value& element : live) {
    const auto step = shape.step_to(element);
    const auto at = step ? places.find(*step) : places.end();
    matches.of_live.push_back(at == places.end() ? -1 : at->second);
    if (at == places.end()) continue;
    const json::Value*& partner = matches.of_wanted[static_cast<std::size_t>(at->second)];
    partner = partner ? &nothing : &element;
  }
  return matches;
}

/// Elements that both have take the order of `wanted`; the others stay behind those that they
/// follow, live ones first.
json::Value merge_elements(const Shape& shape, const json::Array& live, const json::Array& wanted) {
  const Matches matches = match(shape, live, wanted);
  const Shape element = shape.element();
  json::Array merged;
  merged.reserve(std::max(live.size(), wanted.size()));
  std::size_t l = 0;
  std::size_t w = 0;
  std::size_t next_shared = 0;  // of `wanted`
  const auto take_wanted = [&] {
    const json::Value* partner = matches.of_wanted[w];
    merged.push_back(partner ? merge(element, *partner, wanted[w]) : json::Value(wanted[w]));
    ++w;
  };
  while (l < live.size() || w < wanted.size()) {
    while (next_shared < wanted.size() && (next_shared < w || !matches.of_wanted[next_shared]))
      ++next_shared;
    if (l < live.size()) {
      const std::ptrdiff_t match = matches.of_live[l];
      if (match < 0) {
        merged.push_back(live[l++]);
        continue;
      }
      const auto place = static_cast<std::size_t>(match);
      const bool is_due = place == w && w < wanted.size();
      if (is_due) take_wanted();
      if (is_due || (next_shared < wanted.size() && next_shared != place)) {
        ++l;
        continue;
      }
      if (place < w) ++l;
    }
    if (w < wanted.size()) take_wanted();
  }
  return merged;
}

}  // namespace

std::string complaints(const Shape& shape, const json::Value& object) {
  Judge judge;
  judge.judge(shape, object, Way{});
  return judge.text();
}

Set places_of(const Shape& shape, const json::Value& object) {
  std::vector<Node> places;
  collect(shape, object, places);
  return Set(std::move(places));
}

std::size_t count_places(const Shape& shape, const json::Value& object) {
  if (shape.is_leaf(object)) return 0;
  std::size_t count = 0;
  if (shape.has_elements()) {
    for (const json::Value& element : elements_in(object))
      count += 1 + count_places(shape.element(), element);
  }
  for (const auto& [name, value] : members_in(object)) {
    const auto member = value.is_structured() ? shape.member(name) : std::nullopt;
    count += 1 + (member ? count_places(member->shape, value) : 0);
  }
  return count;
}

Changes compare(const Shape& shape, const json::Value& old, const json::Value& now, Typed typed) {
  Found found = Comparison(typed).places(shape, &old, &now);
  return {.added = Set(std::move(found.added.below)),
          .modified = Set(std::move(found.modified.below)),
          .removed = Set(std::move(found.removed.below)),
          .hidden = Set(std::move(found.hidden.below))};
}

json::Value merge(const Shape& shape, const json::Value& live, const json::Value& wanted) {
  if (shape.is_leaf(wanted) || (is_empty(live) && is_empty(wanted))) return wanted;
  if (shape.has_elements()) return merge_elements(shape, elements_in(live), elements_in(wanted));
  const json::Object* present = live.if_object();
  const json::Object* named = wanted.if_object();
  if (!present) return wanted;
  return named ? merge_members(shape, *present, *named) : live;
}

namespace {

/// What is left of an element or a member; nothing when it goes itself.
std::optional<json::Value> left_of(const Shape& shape, const json::Value& value, const Node* node) {
  if (!node) return value;
  if (node->is_member) return std::nullopt;
  return without(shape, value, node->below);
}

}  // namespace

json::Value without(const Shape& shape, const json::Value& object, const Set& unwanted) {
  if (shape.has_elements()) {
    json::Array left;
    for (const json::Value& element : elements_in(object)) {
      const auto step = shape.step_to(element);
      const Node* node = step ? unwanted.find(*step) : nullptr;
      if (auto kept = left_of(shape.element(), element, node)) left.push_back(std::move(*kept));
    }
    return left.empty() ? json::Value() : json::Value(std::move(left));
  }
  if (shape.is_leaf(object))
    return object.is_object() || object.is_array() ? json::Value() : object;
  json::Object left;
  for (const auto& [name, value] : members_in(object)) {
    const Node* node = unwanted.find({.name = std::string(name)});
    const auto member = shape.member(name);
    if (auto kept = left_of(member ? member->shape : Shape::anything(), value, node))
      left[name] = std::move(*kept);
  }
  return left.empty() ? json::Value() : json::Value(std::move(left));
}

json::Value with_nulls(const Shape& shape, const json::Value& object) {
  json::Value whole = object;
  if (shape.is_leaf(object)) return whole;
  if (json::Array* list = whole.if_array()) {
    for (json::Value& element : *list) element = with_nulls(shape.element(), element);
    return whole;
  }
  json::Object* members = whole.if_object();
  if (!members) return whole;
  for (auto& [name, value] : *members) {
    if (const auto member = shape.member(name)) value = with_nulls(member->shape, value);
  }
  if (!shape.type()) return whole;
  shape.type()->each_field([members](const schema::Field& field) {
    const json::Value* zero = zero_of(field);
    if (zero && zero->is_null() && !members->contains(field.name)) (*members)[field.name] = nullptr;
  });
  return whole;
}

Set with_parents(const Shape& shape, Set set) {
  for (Node& node : set.nodes()) {
    if (node.below.empty()) continue;
    Shape below = Shape::anything();
    if (node.step.kind != Step::Kind::field) {
      if (shape.has_elements()) below = shape.element();
    } else if (const auto member = shape.member(node.step.name)) {
      node.is_member = node.is_member || member->field;
      below = member->shape;
    }
    node.below = with_parents(below, std::move(node.below));
  }
  return set;
}

}  // namespace tripod::kube::fields
