#include "firmware/apiserver/answer/packed_runs.h"

#include <algorithm>

namespace tripod::apiserver {

namespace {

constexpr std::size_t usual_bytes = 64 * 1024;  // of text in a run
constexpr std::size_t bytes_most = 128 * 1024;
constexpr std::uint64_t unused_answers_max = 8;

/// Where runs end does not depend on where a list begins: a change spoils the run it is in, and no
/// others.
bool ends_run(const StoredObject& object) {
  return fnv1a(object.name) % usual_bytes < object.json.size();
}

bool is_same(const std::weak_ptr<const StoredObject>& known, const ObjectRef& object) {
  return !known.owner_before(object) && !object.owner_before(known);
}

}  // namespace

std::size_t PackedRuns::Run::cost_bytes() const {
  // The place of an object that is gone stays until nobody refers to it.
  return text.blocks.size() + items.size() * (sizeof items.front() + sizeof(StoredObject)) +
         sizeof(Run);
}

void PackedRuns::limit(std::size_t bytes_max) {
  bytes_max_ = bytes_max;
  while (bytes_ > bytes_max_) drop(std::prev(runs_.end()));
}

void PackedRuns::drop(Runs::iterator run) {
  bytes_ -= (*run)->cost_bytes();
  by_first_.erase((*run)->first);
  runs_.erase(run);
}

std::shared_ptr<const PackedRuns::Run> PackedRuns::find(const std::vector<ObjectRef>& items,
                                                        std::size_t first) {
  const auto found = by_first_.find(items[first].get());
  if (found == by_first_.end()) return nullptr;
  Run& run = **found->second;
  if (run.items.size() > items.size() - first ||
      !std::equal(run.items.begin(), run.items.end(),
                  items.begin() + static_cast<std::ptrdiff_t>(first), is_same)) {
    return nullptr;
  }
  run.used = answers_;
  runs_.splice(runs_.begin(), runs_, found->second);
  return *found->second;
}

std::shared_ptr<const PackedRuns::Run> PackedRuns::make(const std::vector<ObjectRef>& items,
                                                        std::size_t first) {
  auto run = std::make_shared<Run>();
  run->first = items[first].get();
  Bytes text;
  for (std::size_t i = first; i < items.size(); ++i) {
    if (i > first) text += ',';
    text += *items[i]->json.read();
    run->items.push_back(items[i]);
    if (ends_run(*items[i]) || text.size() >= bytes_most) break;
  }
  run->text = http::GzipWriter::pack(text);
  run->used = answers_;
  if (const auto known = by_first_.find(run->first); known != by_first_.end()) drop(known->second);
  const std::size_t cost = run->cost_bytes();
  while (!runs_.empty() && bytes_ + cost > bytes_max_ &&
         runs_.back()->used + unused_answers_max < answers_) {
    drop(std::prev(runs_.end()));
  }
  if (bytes_ + cost > bytes_max_) return run;
  bytes_ += cost;
  runs_.push_front(run);
  by_first_.emplace(run->first, runs_.begin());
  return run;
}

}  // namespace tripod::apiserver
