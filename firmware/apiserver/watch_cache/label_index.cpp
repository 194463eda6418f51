#include "firmware/apiserver/watch_cache/label_index.h"

#include <algorithm>

namespace tripod::apiserver {

namespace {

std::uint64_t hash_of(std::string_view key, std::string_view value) {
  return fnv1a(value, fnv1a("=", fnv1a(key)));
}

/// The first one that is not before `key`.
template <typename Places>
auto from(Places& places, std::string_view key) {
  return std::ranges::lower_bound(
      places, key, {}, [](LabelIndex::Place place) { return std::string_view(place->first); });
}

void insert_sorted(std::vector<LabelIndex::Place>& places, LabelIndex::Place place) {
  const auto at = from(places, place->first);
  if (at == places.end() || *at != place) places.insert(at, place);
}

void erase_sorted(std::vector<LabelIndex::Place>& places, LabelIndex::Place place) {
  const auto at = from(places, place->first);
  if (at != places.end() && *at == place) places.erase(at);
}

}  // namespace

std::size_t LabelIndex::cost_bytes(const StoredObject& object) {
  constexpr std::size_t usual_labels = 16;
  constexpr std::size_t label_bytes = 100;
  const std::size_t count = object.labels.count();
  return count > usual_labels && count <= labels_max ? (count - usual_labels) * label_bytes : 0;
}

void LabelIndex::add(Place place) {
  const kube::Labels& labels = place->second->labels;
  if (labels.count() > labels_max) return insert_sorted(unindexed_, place);
  labels.each([&](std::string_view key, std::string_view value) {
    insert_sorted(places_[hash_of(key, value)], place);
  });
}

void LabelIndex::remove(Place place) {
  const kube::Labels& labels = place->second->labels;
  if (labels.count() > labels_max) return erase_sorted(unindexed_, place);
  labels.each([&](std::string_view key, std::string_view value) {
    const auto found = places_.find(hash_of(key, value));
    if (found == places_.end()) return;  // two of its labels have one hash
    erase_sorted(found->second, place);
    if (found->second.empty()) places_.erase(found);
  });
}

std::optional<std::span<const LabelIndex::Place>> LabelIndex::find(
    const kube::LabelSelector& selector, std::string_view start, std::string_view end) const {
  if (from(unindexed_, start) != from(unindexed_, end)) return std::nullopt;
  const std::vector<Place>* fewest = nullptr;
  for (const kube::Requirement& demand : selector.requirements()) {
    const bool is_one =
        (demand.op == kube::SelectorOperator::equals || demand.op == kube::SelectorOperator::in) &&
        demand.values.size() == 1;
    if (!is_one) continue;
    const auto found = places_.find(hash_of(demand.key, demand.values.front()));
    if (found == places_.end()) return std::span<const Place>();
    if (fewest == nullptr || found->second.size() < fewest->size()) fewest = &found->second;
  }
  if (fewest == nullptr) return std::nullopt;
  return std::span(from(*fewest, start), from(*fewest, end));
}

}  // namespace tripod::apiserver
