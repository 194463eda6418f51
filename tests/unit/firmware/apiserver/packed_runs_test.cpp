#include "firmware/apiserver/answer/packed_runs.h"

#include <gtest/gtest.h>

#include "tests/unit/platform/support/noise.h"

namespace tripod::apiserver {
namespace {

struct PackedRunsTest : testing::Test {
  PackedRunsTest() {
    runs.limit(1 << 20);
    for (int i = 0; i < 600; ++i) items.push_back(object(i));
  }
  static ObjectRef object(int number) {
    auto made = std::make_shared<StoredObject>();
    made->name = std::format("m{:03}", number);
    made->json = CompressibleText(
        std::format(R"({{"name":"{}","filler":"{}"}})", made->name, std::string(900, 'x')));
    return made;
  }
  /// Goes through the list as an answer does; how many runs it had to pack.
  int packed_anew() {
    runs.begin_answer();
    int made = 0;
    for (std::size_t at = 0; at < items.size();) {
      auto run = runs.find(items, at);
      if (!run) {
        run = runs.make(items, at);
        ++made;
      }
      at += run->items.size();
    }
    return made;
  }

  PackedRuns runs;
  std::vector<ObjectRef> items;
};

TEST_F(PackedRunsTest, only_what_is_beside_a_change_is_packed_anew) {
  EXPECT_GT(packed_anew(), 4);
  EXPECT_EQ(packed_anew(), 0);
  items[150] = object(150);
  EXPECT_EQ(packed_anew(), 1);
  EXPECT_EQ(packed_anew(), 0);
}

TEST_F(PackedRunsTest, long_objects_that_are_alike_fit_into_an_eighth_of_their_bytes) {
  const Bytes text = noise(2500) + Bytes(3000, 'x') + noise(1000, 2) + Bytes(3500, 'y');
  for (ObjectRef& item : items) {
    auto longer = std::make_shared<StoredObject>(*item);
    longer->json = CompressibleText(longer->name + text);
    item = longer;
  }
  runs.limit(items.size() * text.size() / 8);
  packed_anew();
  EXPECT_EQ(packed_anew(), 0);
}

TEST_F(PackedRunsTest, give_their_memory_back) {
  const int all = packed_anew();
  runs.limit(0);
  runs.limit(1 << 20);
  EXPECT_EQ(packed_anew(), all);
}

}  // namespace
}  // namespace tripod::apiserver
