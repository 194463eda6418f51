#include "platform/base/test_build.h"

namespace tripod {

[[gnu::weak]] bool is_test_build() {
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
  return true;
#else
  return false;
#endif
}

}  // namespace tripod
