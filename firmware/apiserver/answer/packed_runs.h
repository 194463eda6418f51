#pragma once
// Neighbours of a list, packed together once for all answers that have them: when a list is asked
// for again, only what has changed takes work. What was not used for some answers makes room.
//
// Loop thread only.

#include <list>
#include <memory>
#include <unordered_map>
#include <vector>

#include "firmware/apiserver/watch_cache/object.h"
#include "platform/http/gzip.h"

namespace tripod::apiserver {

class PackedRuns {
 public:
  /// How much memory they may take.
  void limit(std::size_t bytes_max);
  /// Another answer begins that is made of runs.
  void begin_answer() { ++answers_; }

  struct Run {
    const StoredObject* first = nullptr;  // may be gone
    std::vector<std::weak_ptr<const StoredObject>> items;
    http::PackedText text;  // commas between them
    std::uint64_t used = 0;
    std::size_t cost_bytes() const;
  };
  /// The run that begins with items[first]; null: nobody has packed it.
  std::shared_ptr<const Run> find(const std::vector<ObjectRef>& items, std::size_t first);
  /// Packs it: some milliseconds on a small board.
  std::shared_ptr<const Run> make(const std::vector<ObjectRef>& items, std::size_t first);

 private:
  using Runs = std::list<std::shared_ptr<Run>>;
  void drop(Runs::iterator run);

  std::uint64_t answers_ = 0;
  std::size_t bytes_max_ = 0;
  std::size_t bytes_ = 0;
  Runs runs_;  // the one used last comes first
  std::unordered_map<const StoredObject*, Runs::iterator> by_first_;
};

}  // namespace tripod::apiserver
