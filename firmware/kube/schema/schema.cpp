#include "firmware/kube/schema/schema.h"

#include <format>

#include "firmware/kube/schema/tables.h"
#include "platform/base/check.h"

namespace tripod::kube::schema {

namespace {

const Field* search(const Type& type, std::string_view json_name) {
  for (const Field& one : type.fields) {
    if (one.inlined) {
      if (const Field* inner = search(*one.type, json_name)) return inner;
    } else if (one.name == json_name) {
      return &one;
    }
  }
  return nullptr;
}

}  // namespace

/// Every key of every object is looked up here, on each board, and mostly the same few hundred:
/// they are remembered by a hash. Built-in types only, for those live for ever.
const Field* Type::field(std::string_view json_name) const {
  struct Found {
    const Type* type;
    const Field* field;
  };
  constinit thread_local static std::array<Found, 512> remembered{};
  const std::span<const Type> all = all_types();
  const std::less<const Type*> before;
  if (json_name.empty() || before(this, all.data()) || before(&all.back(), this))
    return search(*this, json_name);
  const auto letter = [&](std::size_t at) { return static_cast<unsigned char>(json_name[at]); };
  const std::size_t size = json_name.size();
  const std::size_t hash = static_cast<std::size_t>(this - all.data()) * 67 + size * 31 +
                           letter(0) * 7U + letter(size / 2) * 3U + letter(size - 1);
  Found& place = remembered[hash % remembered.size()];
  if (place.type == this && place.field->name == json_name) return place.field;
  const Field* found = search(*this, json_name);
  if (found != nullptr) place = {this, found};
  return found;
}

const Field* Type::at(std::string_view dotted_path) const {
  const Type* type = this;
  const Field* found = nullptr;
  for (std::size_t start = 0; start <= dotted_path.size();) {
    const std::size_t end = std::min(dotted_path.find('.', start), dotted_path.size());
    if (!type) return nullptr;
    found = type->field(dotted_path.substr(start, end - start));
    if (!found) return nullptr;
    type = found->type;
    start = end + 1;
  }
  return found;
}

const Type* find_type(std::string_view group, std::string_view version, std::string_view name) {
  for (const Package& package : all_packages()) {
    if (package.group != group || package.version != version) continue;
    const auto types = all_types().subspan(package.type_first, package.type_count);
    const auto at = std::ranges::lower_bound(types, name, {}, &Type::name);
    if (at != types.end() && at->name == name) return &*at;
  }
  return nullptr;
}

const Type& must_find_type(std::string_view group, std::string_view version,
                           std::string_view name) {
  const Type* type = find_type(group, version, name);
  CHECK(type != nullptr, std::format("{}/{} {}", group, version, name));
  return *type;
}

std::span<const Rule> rules_of(const Type& type) {
  return tables::all_rules().subspan(type.rule_first, type.rule_count);
}

std::span<const Type> all_types() {
  return tables::all();
}
std::span<const Package> all_packages() {
  return tables::all_packages();
}

}  // namespace tripod::kube::schema
