#include "firmware/apiserver/catalog/catalog.h"

#include <algorithm>
#include <format>

#include "platform/base/check.h"

namespace tripod::apiserver {

namespace {

std::uint64_t hash_of(std::string_view group, std::string_view version, std::string_view name) {
  return fnv1a(name, fnv1a(version, fnv1a(group)));
}

}  // namespace

Catalog::Catalog(std::span<const Resource> constants, std::vector<RowRef> others) {
  rows_.reserve(constants.size() + others.size());
  for (const Resource& row : constants) rows_.emplace_back(RowRef(), &row);  // owned by nobody
  for (RowRef& row : others) (row->served ? rows_ : unserved_).push_back(std::move(row));
  for (const Resource& row : constants) {
    if (row.is_view() && !stored_at(row.storage_prefix))
      unserved_.emplace_back(RowRef(), row.stored_as);
  }
  for (const RowRef& row : rows_) {
    const kube::GroupVersionKind& kind = row->kind;
    resources_.push_back({hash_of(kind.group, kind.version, row->plural), row.get()});
    kinds_.push_back({hash_of(kind.group, kind.version, kind.kind), row.get()});
    if (row->is_scope) scope_ = row.get();
  }
  std::ranges::stable_sort(resources_, {}, &Entry::hash);
  std::ranges::stable_sort(kinds_, {}, &Entry::hash);
  CHECK(scope_ != nullptr);
}

const Resource* Catalog::find(std::string_view group, std::string_view version,
                              std::string_view plural) const {
  for (const Entry& entry :
       std::ranges::equal_range(resources_, hash_of(group, version, plural), {}, &Entry::hash)) {
    const Resource& row = *entry.row;
    if (row.plural == plural && row.kind.group == group && row.kind.version == version) return &row;
  }
  return nullptr;
}

const Resource* Catalog::find_kind(const kube::GroupVersionKind& kind) const {
  const std::uint64_t hash = hash_of(kind.group, kind.version, kind.kind);
  for (const Entry& entry : std::ranges::equal_range(kinds_, hash, {}, &Entry::hash)) {
    if (entry.row->kind == kind) return entry.row;
  }
  return nullptr;
}

const Resource& Catalog::must_find(std::string_view group, std::string_view version,
                                   std::string_view plural) const {
  const Resource* row = find(group, version, plural);
  CHECK(row != nullptr, std::format("{}/{} {}", group, version, plural));
  return *row;
}

RowRef Catalog::stored_at(std::string_view storage_prefix) const {
  for (const std::vector<RowRef>* rows : {&rows_, &unserved_}) {
    for (const RowRef& row : *rows) {
      if (!row->is_view() && row->storage_prefix == storage_prefix) return row;
    }
  }
  return nullptr;
}

}  // namespace tripod::apiserver
