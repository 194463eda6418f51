#include "firmware/apiserver/watch_cache/documents.h"

#include <gtest/gtest.h>

namespace tripod::apiserver {
namespace {

ObjectRef object_with(std::string_view text) {
  auto made = std::make_shared<StoredObject>();
  made->name = "same";
  made->json = CompressibleText(std::format(R"({{"text":"{}"}})", text));
  return made;
}

TEST(Documents, an_object_is_read_once_and_its_next_state_anew) {
  Documents documents;
  const ObjectRef first = object_with("first");
  const DocumentRef read = documents.open(first);
  EXPECT_EQ(json::get_string(*documents.open(object_with("next")), "text"), "next");
  EXPECT_EQ(documents.open(first), read);
}

TEST(Documents, keep_only_the_last_few_small_ones) {
  Documents documents;
  const ObjectRef often = object_with("often");
  const DocumentRef read = documents.open(often);
  const std::weak_ptr once = documents.open(object_with("once"));
  for (std::size_t i = 0; i < Documents::count_max; ++i) {
    documents.open(object_with("other"));
    EXPECT_EQ(documents.open(often), read);
  }
  EXPECT_TRUE(once.expired());
  const std::weak_ptr large =
      documents.open(object_with(std::string(Documents::text_bytes_max, 'x')));
  EXPECT_TRUE(large.expired());
}

}  // namespace
}  // namespace tripod::apiserver
