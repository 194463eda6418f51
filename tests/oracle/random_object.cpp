#include "tests/oracle/random_object.h"

#include <set>

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "platform/json/edit.h"

namespace tripod::oracle {

namespace {

using namespace tripod::kube;

constexpr int depth_max = 9;

json::Value random_scalar(const schema::Field& field, Random& random) {
  switch (field.kind) {
    case schema::Kind::string:
      if (field.extra && !field.extra->enum_values.empty())
        return json::Value(pick(random, field.extra->enum_values));
      return json::Value(pick(random, {"a", "b", "c", "a.b/c", "", "\xc3\xa9 <&>"}));
    case schema::Kind::int32:
    case schema::Kind::int64: return json::Value(static_cast<std::int64_t>(random.below(5)) - 1);
    case schema::Kind::boolean: return json::Value(random.chance(0.6));
    case schema::Kind::number: return json::Value(0.5);
    case schema::Kind::bytes: return json::Value(pick(random, {"YWJj", "AAE="}));
    case schema::Kind::time: return json::Value("2026-01-02T03:04:05Z");
    case schema::Kind::micro_time: return json::Value("2026-01-02T03:04:05.000600Z");
    case schema::Kind::quantity:
      return json::Value(pick(random, {"0", "1", "500m", "2Gi", "1k", "1.5", "1024Mi", "1e3"}));
    case schema::Kind::int_or_string:
      return random.chance(0.5) ? json::Value(80) : json::Value(pick(random, {"http", "25%"}));
    case schema::Kind::object:
    case schema::Kind::choice:
    case schema::Kind::any: break;
  }
  return json::Value(json::Object{{"kind", "X"}, {"n", random.below(3)}});
}

class Maker {
 public:
  Maker(Random& random, bool is_patch, double density = 1)
      : random_(random), is_patch_(is_patch), density_(density) {}

  json::Object object(const schema::Type& type, int depth) {
    json::Object made;
    type.each_field([&](const schema::Field& field) {
      if (field.name == "apiVersion" || field.name == "kind") {
        if (type.is_kind) return;
      }
      if (field.since_minor != 0) return;  // Debian's libraries may be older
      // Kubernetes refuses strategic patches of maps of lists.
      if (is_patch_ && field.name == "extra") return;
      if (depth >= depth_max || !random_.chance(likelihood(field, depth))) return;
      if (is_patch_ && random_.chance(0.12)) {
        made[field.name] = nullptr;
        return;
      }
      if (field.is_list()) {
        made[field.name] = list(field, depth, made);
      } else if (field.is_map()) {
        json::Object map;
        for (std::uint64_t count = random_.between(0, 3); count > 0; --count) {
          const bool goes = is_patch_ && lists_ == 0 && random_.chance(0.15);
          map[pick(random_, {"a", "b", "c"})] = goes ? json::Value() : one(field, depth);
        }
        made[field.name] = std::move(map);
      } else {
        made[field.name] = one(field, depth);
      }
    });
    if (is_patch_) direct(made, depth);
    return made;
  }

 private:
  double likelihood(const schema::Field& field, int depth) const {
    if (depth == 0) return field.name == "metadata" ? 0.3 : 0.7;
    return density_ * (depth == 1 ? 0.4 : 0.25);
  }

  json::Value one(const schema::Field& field, int depth) {
    if (field.kind == schema::Kind::object) return object(*field.type, depth + 1);
    if (field.kind == schema::Kind::choice) {
      const schema::Field& member = pick(random_, field.type->fields);
      return member.is_list() ? json::Value(json::Array{one(member, depth + 1)})
                              : one(member, depth + 1);
    }
    return random_scalar(field, random_);
  }

  /// What a patch may say of a whole object.
  void direct(json::Object& made, int depth) {
    if (depth == 0 || !random_.chance(0.04)) return;
    if (random_.chance(0.4)) {
      json::Array kept;
      for (const auto& [key, value] : made) kept.emplace_back(key);
      made["$retainKeys"] = std::move(kept);
    } else {
      made["$patch"] = pick(random_, {"replace", "replace", "delete", "merge", "other"});
    }
  }

  json::Array list(const schema::Field& field, int depth, json::Object& parent) {
    const std::string_view merge_key = field.patch_merge ? field.merge_key() : std::string_view();
    json::Array made;
    std::set<std::string> known;
    bool has_keys = true;
    ++lists_;
    for (std::uint64_t count = random_.between(0, 3); count > 0; --count) {
      json::Value element = one(field, depth);
      if (!merge_key.empty() && element.is_object()) {
        json::Value identity = random_identity(*field.type->field(merge_key));
        if (is_patch_ && random_.chance(0.02)) {
          json::erase(element.get_object(), merge_key);
          has_keys = false;
          made.push_back(std::move(element));
          continue;
        }
        element.get_object()[merge_key] = identity;
        if (!known.insert(json::serialize(identity)).second) continue;
        if (is_patch_ && random_.chance(0.15)) element.get_object()["$patch"] = "delete";
      } else if (field.patch_merge && !known.insert(json::serialize(element)).second) {
        continue;
      }
      if (!is_patch_ && element.is_object()) add_keys(field, element.get_object());
      made.push_back(std::move(element));
    }
    --lists_;
    if (is_patch_ && field.patch_merge && has_keys) direct_list(field, merge_key, made, parent);
    return made;
  }

  /// Those by which server-side apply tells elements apart, unless they have defaults.
  void add_keys(const schema::Field& field, json::Object& element) {
    if (field.list_type != schema::ListType::map || !field.extra) return;
    for (std::string_view name : field.extra->list_map_keys) {
      const schema::Field& key = *field.type->field(name);
      if (!key.omit_empty && !element.contains(name)) element[name] = random_scalar(key, random_);
    }
  }

  /// Not empty where an empty one would be left out.
  json::Value random_identity(const schema::Field& key) {
    json::Value identity = random_scalar(key, random_);
    const bool vanishes = key.omit_empty && json::as_string(identity).empty();
    return vanishes && identity.is_string() ? json::Value("a") : identity;
  }

  void direct_list(const schema::Field& field, std::string_view merge_key, json::Array& made,
                   json::Object& parent) {
    const std::string name(field.name);
    if (!made.empty() && random_.chance(0.2)) {
      json::Array order;
      for (const json::Value& element : made) {
        if (merge_key.empty()) {
          order.push_back(element);
        } else if (!json::find(element, "$patch")) {
          order.push_back(json::Object{{merge_key, *json::find(element, merge_key)}});
        }
      }
      if (random_.chance(0.1)) std::ranges::reverse(order);
      parent["$setElementOrder/" + name] = std::move(order);
    }
    // What comes and goes at once may do either.
    const bool may_delete = std::ranges::find(made, json::Value("a")) == made.end();
    if (merge_key.empty() && may_delete && random_.chance(0.2))
      parent["$deleteFromPrimitiveList/" + name] = json::Array{json::Value("a")};
    if (!merge_key.empty() && random_.chance(0.05))
      made.push_back(json::Object{{"$patch", pick(random_, {"replace", "replace", "merge"})}});
  }

  Random& random_;
  bool is_patch_;
  double density_;
  int lists_ = 0;  // around the place that is being made
};

void name_kind(const schema::Type& type, json::Value& object) {
  object.get_object()["apiVersion"] = type.gvk().group_version().to_string();
  object.get_object()["kind"] = type.name;
}

void vary(json::Value& value, const json::Value& other, Random& random) {
  if (!value.is_object() || !other.is_object()) {
    if (random.chance(0.5)) value = other;
    return;
  }
  json::Object& object = value.get_object();
  json::erase_if(object, [&](std::string_view, const json::Value&) { return random.chance(0.1); });
  for (const auto& [key, wanted] : other.get_object()) {
    json::Value* present = object.if_contains(key);
    if (present) vary(*present, wanted, random);
    if (!present && random.chance(0.5)) object[key] = wanted;
  }
}

}  // namespace

const schema::Type& random_kind(Random& random) {
  static const std::vector<const schema::Type*> kinds = [] {
    std::vector<const schema::Type*> found;
    const std::set<std::string_view> others = {"admission.k8s.io",
                                               "apiextensions.k8s.io",
                                               "apiregistration.k8s.io",
                                               "kubescheduler.config.k8s.io",
                                               "meta.k8s.io",
                                               "metrics.k8s.io"};
    for (const schema::Type& type : schema::all_types()) {
      const schema::Field* spec = type.field("spec");
      if (spec != nullptr && spec->since_minor != 0) continue;
      if (type.is_kind && !type.name.ends_with("List") && !others.contains(type.package->group))
        found.push_back(&type);
    }
    return found;
  }();
  // Half of them are those that everybody patches.
  if (random.chance(0.25)) return schema::must_find_type("", "v1", "Pod");
  if (random.chance(0.2)) return schema::must_find_type("apps", "v1", "Deployment");
  if (random.chance(0.1)) return schema::must_find_type("", "v1", "Service");
  return *pick(random, std::span(kinds));
}

json::Value name_of(const schema::Type& type) {
  const GroupVersionKind gvk = type.gvk();
  return {{"group", gvk.group}, {"version", gvk.version}, {"kind", gvk.kind}};
}

const schema::Type& type_of(const json::Value& name) {
  return schema::must_find_type(json::get_string(name, "group"), json::get_string(name, "version"),
                                json::get_string(name, "kind"));
}

Result<json::Value> as_go_writes(const schema::Type& type, json::Value object) {
  std::vector<std::string> unknown;
  TRY(conform(type, object, unknown));
  return protobuf::decode(TRY(protobuf::encode(type, object)), &type);
}

json::Value random_object(const schema::Type& type, Random& random, double density) {
  json::Value object = Maker(random, false, density).object(type, 0);
  name_kind(type, object);
  return object;
}

json::Value random_variation(const schema::Type& type, json::Value object, Random& random,
                             double density) {
  vary(object, random_object(type, random, density), random);
  name_kind(type, object);
  return object;
}

json::Value random_patch(const schema::Type& type, Random& random) {
  return Maker(random, true).object(type, 0);
}

json::Value random_document(Random& random, int depth) {
  if (depth == 0 || random.chance(0.3)) {
    switch (random.below(6)) {
      case 0: return nullptr;
      case 1: return json::Value(random.chance(0.5));
      case 2: return json::Value(random.below(3));
      case 3: return json::Value(1.5);
      default: return json::Value(pick(random, {"", "x", "y"}));
    }
  }
  if (random.chance(0.3)) {
    json::Array list;
    for (std::uint64_t count = random.between(0, 3); count > 0; --count)
      list.push_back(random_document(random, depth - 1));
    return list;
  }
  json::Object object;
  for (std::uint64_t count = random.between(0, 4); count > 0; --count)
    object[pick(random, {"a", "b", "c", "a/b", "~", ""})] = random_document(random, depth - 1);
  return object;
}

}  // namespace tripod::oracle
