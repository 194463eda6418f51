#include "firmware/apiserver/resources/converted_selection.h"

#include <algorithm>

namespace tripod::apiserver {
namespace {

Task<kube::Outcome<bool>> matches_converted(const Backend* backend, const Call* call,
                                            const Selection* selection, ObjectRef object) {
  std::vector<ObjectRef> one{std::move(object)};
  const auto selected = CO_TRY(co_await select_converted(backend, call, selection, std::move(one)));
  co_return !selected.empty();
}

}  // namespace

std::optional<Selection> split_converted_selection(const Resource& row, Selection& selection) {
  const auto is_in_all_versions = [](const kube::FieldSelector::Term& term) {
    return term.field == "metadata.name" || term.field == "metadata.namespace";
  };
  if (!webhooks::Conversions::are_needed(row) ||
      std::ranges::all_of(selection.fields.terms(), is_in_all_versions))
    return std::nullopt;
  Selection whole = selection;
  selection.fields = {};
  return whole;
}

Task<kube::Outcome<std::vector<ObjectRef>>> select_converted(const Backend* backend,
                                                             const Call* call,
                                                             const Selection* selection,
                                                             std::vector<ObjectRef> objects) {
  constexpr std::size_t batch_objects = 64;
  constexpr std::size_t batch_bytes_max = 1 << 20;
  std::vector<ObjectRef> selected;
  for (std::size_t first = 0; first < objects.size();) {
    std::vector<ObjectRef> batch;
    for (std::size_t bytes = 0; first + batch.size() < objects.size() &&
                                batch.size() < batch_objects && bytes < batch_bytes_max;) {
      batch.push_back(objects[first + batch.size()]);
      bytes += batch.back()->json.size();
    }
    CO_TRY(co_await call->wait(backend->conversions.bring(call->row, &batch)));
    for (const ObjectRef& converted : batch) {
      if (selection->matches(*call->row, *converted)) selected.push_back(objects[first]);
      ++first;
    }
    if (first < objects.size() &&
        !co_await async::sleep_for(backend->world.clock, Duration::zero()))
      co_return std::unexpected(kube::errors::timeout("request was cancelled"));
  }
  co_return selected;
}

Task<kube::Outcome<std::optional<EventType>>> converted_event_type(const Backend* backend,
                                                                   const Call* call,
                                                                   const Selection* selection,
                                                                   WatcherEvent event) {
  bool matched = false;
  bool matches = false;
  if (event.type != EventType::added)
    matched = CO_TRY(co_await matches_converted(backend, call, selection, event.event->previous));
  if (event.type != EventType::deleted)
    matches = CO_TRY(co_await matches_converted(backend, call, selection, event.event->object));
  if (!matched && !matches) co_return std::nullopt;
  co_return !matched ? EventType::added : matches ? EventType::modified : EventType::deleted;
}

}  // namespace tripod::apiserver
