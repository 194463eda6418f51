#pragma once
// The objects of a cache by their labels, for lists that demand one: eight bytes for each label of
// each object. Labels are known by a hash, so what is found has still to be held against the
// selector.

#include <map>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "firmware/apiserver/watch_cache/object.h"

namespace tripod::apiserver {

class LabelIndex {
 public:
  using Objects = std::map<std::string, ObjectRef, std::less<>>;
  using Place = Objects::const_iterator;

  /// An object with more is not indexed: a label that no other object has takes 100 bytes here.
  static constexpr std::size_t labels_max = 64;
  /// Beyond what the usual labels take, which many objects share.
  static std::size_t cost_bytes(const StoredObject& object);

  /// By the labels that the object at this place has now.
  void add(Place place);
  void remove(Place place);

  /// In key order, from the key `start` to before `end`: all that may match. Nothing when the
  /// selector demands no label with one value, or when an object in that range is not indexed.
  std::optional<std::span<const Place>> find(const kube::LabelSelector& selector,
                                             std::string_view start, std::string_view end) const;

 private:
  std::unordered_map<std::uint64_t, std::vector<Place>> places_;  // none is empty
  std::vector<Place> unindexed_;
};

}  // namespace tripod::apiserver
