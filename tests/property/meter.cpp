#include "tests/property/meter.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "platform/json/json.h"

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SANITIZED
#include <sanitizer/allocator_interface.h>
#include <sanitizer/common_interface_defs.h>
#else
#include <malloc.h>
#endif

namespace tripod::property {
namespace {

constexpr std::size_t bytes_per_step = 64;

struct Counters {
  std::int64_t steps = 0;
  std::int64_t allocations = 0;
  std::int64_t live_bytes = 0;
  std::int64_t peak_bytes = 0;
  Cost limits;
  const std::function<void()>* alarm = nullptr;
};
constinit Counters counters;

void count_step(std::size_t bytes) {
  counters.steps += static_cast<std::int64_t>(1 + bytes / bytes_per_step);
  if (counters.alarm == nullptr) return;
  if (counters.steps > counters.limits.steps ||
      counters.allocations > counters.limits.allocations ||
      counters.peak_bytes > counters.limits.peak_bytes)
    (*std::exchange(counters.alarm, nullptr))();
}

void count_allocation(std::size_t bytes) {
  ++counters.allocations;
  counters.live_bytes += static_cast<std::int64_t>(bytes);
  counters.peak_bytes = std::max(counters.peak_bytes, counters.live_bytes);
  count_step(bytes);
}

void count_release(std::size_t bytes) {
  counters.live_bytes -= static_cast<std::int64_t>(bytes);
}

}  // namespace

std::int64_t live_bytes() {
  return counters.live_bytes;
}

Measurement::Measurement(std::int64_t baseline_bytes)
    : steps_(counters.steps), allocations_(counters.allocations), baseline_bytes_(baseline_bytes) {
  counters.peak_bytes = counters.live_bytes;
}

Measurement::~Measurement() {
  counters.alarm = nullptr;
}

void Measurement::limit(const Cost& limits, const std::function<void()>& alarm) const {
  counters.limits = {.steps = steps_ + limits.steps,
                     .allocations = allocations_ + limits.allocations,
                     .peak_bytes = baseline_bytes_ + limits.peak_bytes};
  counters.alarm = &alarm;
}

Cost Measurement::cost() const {
  return {.steps = counters.steps - steps_,
          .allocations = counters.allocations - allocations_,
          .peak_bytes = counters.peak_bytes - baseline_bytes_};
}

// json::find(), by the names that the linker's --wrap gives it.
#define JSON_FIND                                                                        \
  "_ZN6tripod4json4findERKN5boost4json5valueESt16initializer_listISt17basic_string_view" \
  "IcSt11char_traitsIcEEE"
const json::Value* real_find(const json::Value& root, json::Path path) asm("__real_" JSON_FIND);
const json::Value* counted_find(const json::Value& root, json::Path path) asm("__wrap_" JSON_FIND);
const json::Value* counted_find(const json::Value& root, json::Path path) {
  count_step(0);
  return real_find(root, path);
}

}  // namespace tripod::property

// NOLINTBEGIN(bugprone-reserved-identifier): the linker and the sanitizers choose these names.
#ifdef SANITIZED

extern "C" {

void __sanitizer_malloc_hook(const volatile void* /*memory*/, std::size_t bytes) {
  tripod::property::count_allocation(bytes);
}
void __sanitizer_free_hook(const volatile void* memory) {
  if (__sanitizer_get_ownership(memory) != 0)
    tripod::property::count_release(__sanitizer_get_allocated_size(memory));
}
void __sanitizer_weak_hook_memcmp(void* /*caller*/, const void* /*left*/, const void* /*right*/,
                                  std::size_t bytes, int result) {
  tripod::property::count_step(result == 0 ? bytes : 0);
}
}

#else

void* operator new(std::size_t bytes) {
  void* memory = std::malloc(std::max<std::size_t>(bytes, 1));
  if (memory == nullptr) std::abort();
  tripod::property::count_allocation(malloc_usable_size(memory));
  return memory;
}
void operator delete(void* memory) noexcept {
  tripod::property::count_release(malloc_usable_size(memory));
  std::free(memory);
}
void operator delete(void* memory, std::size_t /*bytes*/) noexcept {
  operator delete(memory);
}

extern "C" {

int __real_memcmp(const void* left, const void* right, std::size_t bytes);
const char* __real_memchr(const char* text, int wanted, std::size_t bytes);
void* __real_memmove(void* to, const void* from, std::size_t bytes);

int __wrap_memcmp(const void* left, const void* right, std::size_t bytes) {
  const int result = __real_memcmp(left, right, bytes);
  tripod::property::count_step(result == 0 ? bytes : 0);
  return result;
}
int __wrap_bcmp(const void* left, const void* right, std::size_t bytes) {
  return __wrap_memcmp(left, right, bytes);
}
const char* __wrap_memchr(const char* text, int wanted, std::size_t bytes) {
  const char* found = __real_memchr(text, wanted, bytes);
  tripod::property::count_step(found != nullptr ? static_cast<std::size_t>(found - text) : bytes);
  return found;
}
void* __wrap_memmove(void* to, const void* from, std::size_t bytes) {
  tripod::property::count_step(bytes);
  return __real_memmove(to, from, bytes);
}
}

#endif
// NOLINTEND(bugprone-reserved-identifier)
