#pragma once
// A change of one object, as watches report it. Each encoding is made once, for the first watcher
// that wants it, and shared as long as anybody holds it.

#include <algorithm>
#include <memory>
#include <vector>

#include "firmware/apiserver/watch_cache/object.h"

namespace tripod::apiserver {

enum class EventType : std::uint8_t { added, modified, deleted };
std::string_view name_of(EventType type);  // "ADDED"

class CacheEvent {
 public:
  CacheEvent(EventType kind, ObjectRef now, ObjectRef before)
      : type(kind), object(std::move(now)), previous(std::move(before)) {}

  EventType type;
  ObjectRef object;    // of a deletion: the last state, at the revision of the deletion
  ObjectRef previous;  // null for added

  /// What a watcher is shown that is told `as`. An object that only left the watcher's selection is
  /// shown as it was there, at the revision of the change.
  const ObjectRef& shown(EventType as) const;

  /// How an event is written: equal forms are equal bytes. What the number says is its maker's
  /// matter.
  struct Form {
    const Resource* row = nullptr;
    std::uint64_t details = 0;
    friend bool operator==(const Form&, const Form&) = default;
  };
  /// Null when nobody holds it.
  SharedBytes find(const Form& form) const;
  void keep(const Form& form, const SharedBytes& bytes) const;

  /// What it keeps alive. One of its two states is mostly the cache's or another event's.
  std::size_t cost_bytes() const {
    return std::max(object->cost_bytes(), previous ? previous->cost_bytes() : 0) +
           sizeof(CacheEvent);
  }

 private:
  struct Written {
    Form form;
    std::weak_ptr<const Bytes> bytes;
  };
  mutable std::vector<Written> written_;
  mutable ObjectRef left_;
};

using EventRef = std::shared_ptr<const CacheEvent>;

}  // namespace tripod::apiserver
