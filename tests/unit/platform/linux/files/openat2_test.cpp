#include "platform/linux/files/openat2.h"

#include <gtest/gtest.h>

#include "platform/linux/descriptor.h"

namespace tripod::linux_os {
namespace {

// Only a 32-bit kernel refuses the size without O_LARGEFILE; all refuse that flag with O_PATH.
TEST(Openat2, OpensALargeFileForReadingAndAsAPath) {
  std::string path = testing::TempDir() + "tripod-large-XXXXXX";
  const Descriptor file(::mkstemp(path.data()));
  ASSERT_TRUE(file);
  EXPECT_EQ(::ftruncate(file.get(), off_t{3} << 30), 0);
  EXPECT_TRUE(Descriptor(openat2(AT_FDCWD, path.c_str(), {.flags = O_RDONLY})));
  EXPECT_TRUE(Descriptor(openat2(AT_FDCWD, path.c_str(), {.flags = O_PATH})));
  ::unlink(path.c_str());
}

}  // namespace
}  // namespace tripod::linux_os
