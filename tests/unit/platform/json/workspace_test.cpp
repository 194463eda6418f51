#include "platform/json/workspace.h"

#include <gtest/gtest.h>

namespace tripod::json {
namespace {

// What is given back wrongly, or not at all, is for the sanitizers to find.
TEST(Workspace, holds_documents_of_any_size_and_their_copies) {
  for (const int members : {1, 300, 30'000}) {
    Value own = Object();
    for (int i = 0; i < members; ++i)
      set(own, {std::format("key-{}", i), "text"},
          Value(std::string(static_cast<std::size_t>(i % 70), 'x')));
    Workspace workspace;
    Value outside;
    {
      const Value inside = *parse(serialize(own), {}, &workspace);
      for (int i = 0; i < 5; ++i) EXPECT_TRUE(equal(Value(inside), own));
      outside = inside;
    }
    EXPECT_EQ(outside.storage().get(), own.storage().get()) << "assigned, it stays where it was";
    EXPECT_TRUE(equal(outside, own));
  }
}

}  // namespace
}  // namespace tripod::json
