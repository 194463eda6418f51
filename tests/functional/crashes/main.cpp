// `crashes NAME` crashes in that way, below the function `outer`. It is compiled as the product is.

#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <thread>

#include "platform/linux/crash/backtrace.h"
#include "platform/linux/crash/signal_stack.h"

// Each function keeps its name and its frame.
#define TRACED extern "C" [[gnu::noinline, clang::disable_tail_calls]]

namespace {

int* volatile nowhere = nullptr;
void (*volatile no_function)() = nullptr;
volatile std::size_t length = 100;

}  // namespace

TRACED int leaf(const int* number) {
  return *number + 1;
}

/// The compiler puts the prologue after the first test.
TRACED int before_prologue(const int* number) {
  if (*number == 0) return 0;
  return leaf(number) + std::rand() + leaf(nowhere);
}

/// The earlier calls leave their return addresses in the link register and on the stack.
TRACED int after_calls() {
  const int sum = std::rand() + std::rand();
  return sum + *nowhere;
}

TRACED int comparator(const void* /*one*/, const void* /*other*/) {
  return after_calls() / 2;
}

TRACED int recurse(const volatile int* depth) {
  const volatile int deeper = *depth + 1;
  return deeper < 0 ? 0 : recurse(&deeper) + deeper;
}

TRACED int damage_stack() {
  *static_cast<volatile std::uintptr_t*>(__builtin_frame_address(0)) = ~std::uintptr_t{0xfff};
  return std::rand() + *nowhere;
}

TRACED int inner(std::string_view name) {
  std::array<int, 2> numbers{};
  const volatile int zero = 0;
  if (name == "leaf") return leaf(nowhere);
  if (name == "before-prologue") return before_prologue(nowhere);
  if (name == "after-calls") return after_calls();
  if (name == "overflow") return recurse(&zero);
  if (name == "damaged-stack") return damage_stack();
  if (name == "library") std::memset(nowhere, 1, length);
  if (name == "callback") std::qsort(numbers.data(), numbers.size(), sizeof(int), comparator);
  if (name == "null-function") no_function();
  if (name == "abort") std::abort();
  return 1;
}

TRACED int outer(std::string_view name) {
  return inner(name) + 1;
}

int main(int argc, char** argv) {
  const tripod::linux_os::SignalStack stack;
  tripod::linux_os::log_backtrace_on_crash();
  const std::string_view name = argc > 1 ? argv[1] : "";
  if (name == "thread")
    std::thread([] { length = static_cast<std::size_t>(outer("leaf")); }).join();
  return outer(name) + 1;
}
