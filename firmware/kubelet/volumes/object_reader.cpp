#include "firmware/kubelet/volumes/object_reader.h"

#include <format>

#include "firmware/kubelet/volumes/trust_bundles.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t small_bytes_max = 128 * 1024;  // what any number of pods may hold at a time
constexpr std::size_t key_overhead_bytes = 64;
constexpr std::string_view data_fields[] = {"data", "binaryData"};

std::size_t memory_bytes_of(const kube::ObjectPtr& object) {
  std::size_t bytes = 0;
  for (const std::string_view field : data_fields) {
    const json::Object* entries = object ? json::get_object(*object, field) : nullptr;
    if (entries == nullptr) continue;
    for (const auto& [key, value] : *entries)
      bytes += key.size() + json::as_string(value).size() + key_overhead_bytes;
  }
  return bytes;
}

}  // namespace

void Semaphore::Release::operator()(Semaphore* semaphore) const {
  while (!semaphore->waiting_.empty()) {
    async::Oneshot<void> next = semaphore->waiting_.front();
    semaphore->waiting_.pop_front();
    if (!next.done()) return next.set();  // else it was cancelled
  }
  ++semaphore->free_;
}

Task<Result<Semaphore::Permit>> Semaphore::acquire() {
  if (free_ > 0) {
    --free_;
  } else {
    const async::Oneshot<void> granted = waiting_.emplace_back();
    CO_TRY(co_await granted);
  }
  co_return Permit(this);
}

Task<Result<kube::ObjectPtr>> ObjectReader::read_one(std::string name_space, Holder holder,
                                                     std::string name) {
  const Semaphore::Permit permit = CO_TRY(co_await requests_.acquire());
  if (holder == Holder::trust_bundle) {
    const auto pem = CO_TRY(co_await read_trust_anchors(&api_, std::move(name)));
    if (!pem) co_return kube::ObjectPtr();
    co_return std::make_shared<const json::Value>(
        json::Object{{"data", json::Object{{"pem", *pem}}}});
  }
  const kube::Resource resource =
      holder == Holder::secret ? kube::resources::secrets : kube::resources::config_maps;
  auto whole = co_await api_.get(resource, std::move(name_space), std::move(name));
  if (!whole && whole.error().is_not_found()) co_return kube::ObjectPtr();
  if (!whole) co_return fail(ErrorCode::unavailable, whole.error().message);
  json::Object data;
  for (const std::string_view field : data_fields)
    if (json::Value* entries = json::find(*whole, field)) data[field] = std::move(*entries);
  co_return std::make_shared<const json::Value>(std::move(data));
}

Task<Result<LoadedObjects>> ObjectReader::read(std::string name_space, Objects wanted) {
  LoadedObjects loaded{.objects = std::move(wanted)};
  std::size_t bytes = 0;
  for (auto& [key, object] : loaded.objects) {
    object = CO_TRY(co_await read_one(name_space, key.first, key.second));
    if (!loaded.permit && bytes + memory_bytes_of(object) > small_bytes_max) {
      object.reset();  // every pod that waits would hold one
      loaded.permit = CO_TRY(co_await large_.acquire());
      object = CO_TRY(co_await read_one(name_space, key.first, key.second));
    }
    bytes += memory_bytes_of(object);
    if (bytes > bytes_max) {
      co_return fail(
          ErrorCode::too_large,
          std::format("the ConfigMaps and Secrets that it refers to have more than {} MiB together",
                      bytes_max / 1024 / 1024));
    }
  }
  co_return loaded;
}

}  // namespace tripod::kubelet
