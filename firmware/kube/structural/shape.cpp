#include "firmware/kube/structural/shape.h"

#include <algorithm>
#include <format>

#include "firmware/kube/names.h"
#include "firmware/kube/structural/budget.h"

namespace tripod::kube::structural {

namespace {

constexpr std::size_t unknown_max = 64;

bool is_of_every_object(std::string_view key) {
  return key == "apiVersion" || key == "kind" || key == "metadata";
}

/// A null there says nothing.
bool is_empty_null(const json::Value& value, const Schema* schema) {
  return value.is_null() && schema && !schema->nullable;
}

class Pruner {
 public:
  Pruner(std::vector<std::string>* unknown, const ReadMetadata& read_metadata)
      : unknown_(unknown), read_metadata_(read_metadata) {}

  /// `keeps`: what is not specified stays, at any depth. No schema: nothing is specified.
  Result<> value(const Schema* schema, json::Value& value, const json::Trail& trail, bool keeps) {
    keeps = schema ? keeps || schema->keeps_unknown : keeps;
    if (!schema && keeps) return {};
    if (value.is_object()) return object(schema, value.get_object(), trail, keeps);
    if (!value.is_array()) return {};
    std::ptrdiff_t index = 0;
    for (json::Value& element : value.get_array()) {
      const json::Trail here{.above = &trail, .index = index++};
      TRY(this->value(schema ? schema->items : nullptr, element, here, keeps));
    }
    return {};
  }

 private:
  Result<> object(const Schema* schema, json::Object& object, const json::Trail& trail,
                  bool keeps) {
    Result<> done;
    json::erase_if(object, [&](std::string_view key, json::Value& member) {
      if (!done) return false;
      const json::Trail here{.above = &trail, .key = key};
      if (schema && schema->is_resource && is_of_every_object(key)) {
        if (key == "metadata" && trail.above) done = read_metadata_(member, here);
        return false;
      }
      const Schema* known = schema ? schema->find(key) : nullptr;
      if (!known && !(schema && schema->takes_any_key)) {
        if (!keeps) tell(here);
        return !keeps;
      }
      if (is_empty_null(member, known) && !known->fallback) return true;
      // What is specified is pruned even where the rest stays.
      done = value(known, member, here, false);
      return false;
    });
    return done;
  }

  void tell(const json::Trail& trail) {
    if (unknown_ && unknown_->size() < unknown_max)
      unknown_->push_back(std::format("unknown field {}", go_quote(trail.text())));
  }

  std::vector<std::string>* unknown_;
  const ReadMetadata& read_metadata_;
};

/// Defaults within defaults multiply, and so do defaults of the elements of a list.
class Defaulter {
 public:
  void fill(const Schema& schema, json::Value& value) {
    if (json::Object* object = value.if_object()) {
      for (const Property& property : schema.defaulted()) {
        if (is_full()) return;
        if (object->contains(property.name)) continue;
        object->emplace(property.name, *property.schema->fallback);
        added_bytes_ += property.name.size() + 3 + text_bytes_min(*property.schema->fallback);
      }
      for (auto& [key, member] : *object) {
        if (const Schema* known = schema.find(key)) fill_member(*known, member);
      }
    } else if (json::Array* list = value.if_array(); list && schema.items) {
      for (json::Value& element : *list) fill_member(*schema.items, element);
    }
  }

  bool is_full() const { return added_bytes_ > defaults_bytes_max; }

 private:
  void fill_member(const Schema& schema, json::Value& member) {
    if (is_full()) return;
    if (is_empty_null(member, &schema) && schema.fallback) {
      member = *schema.fallback;
      added_bytes_ += std::max<std::size_t>(text_bytes_min(member), 4) - 4;  // instead of "null"
    }
    fill(schema, member);
  }

  std::size_t added_bytes_ = 0;
};

}  // namespace

Result<> prune(const Schema& schema, json::Value& object, std::vector<std::string>* unknown,
               const ReadMetadata& read_metadata) {
  return Pruner(unknown, read_metadata).value(&schema, object, json::Trail{}, false);
}

bool fill_defaults(const Schema& schema, json::Value& value) {
  Defaulter defaulter;
  defaulter.fill(schema, value);
  return !defaulter.is_full();
}

}  // namespace tripod::kube::structural
