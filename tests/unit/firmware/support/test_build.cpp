// Makes a program a test build, whatever it was compiled with.

#include "platform/base/test_build.h"

namespace tripod {

bool is_test_build() {
  return true;
}

}  // namespace tripod
