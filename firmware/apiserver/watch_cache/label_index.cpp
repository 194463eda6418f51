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

}  // namespace

void LabelIndex::add(Place place) {
  for (const auto& [key, value] : place->second->labels) {
    std::vector<Place>& places = places_[hash_of(key, value)];
    const auto at = from(places, place->first);
    if (at == places.end() || *at != place) places.insert(at, place);
  }
}

void LabelIndex::remove(Place place) {
  for (const auto& [key, value] : place->second->labels) {
    const auto found = places_.find(hash_of(key, value));
    if (found == places_.end()) continue;  // two of its labels have one hash
    std::vector<Place>& places = found->second;
    const auto at = from(places, place->first);
    if (at != places.end() && *at == place) places.erase(at);
    if (places.empty()) places_.erase(found);
  }
}

std::optional<std::span<const LabelIndex::Place>> LabelIndex::find(
    const kube::LabelSelector& selector, std::string_view start, std::string_view end) const {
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
