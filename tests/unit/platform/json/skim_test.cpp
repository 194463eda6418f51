#include "platform/json/skim.h"

#include <gtest/gtest.h>

#include "platform/json/json.h"

namespace tripod::json {
namespace {

TEST(Skimmer, reads_what_serialize_escapes_wherever_it_stands) {
  for (const std::string_view special : {"\"", "\\", "\n", "\t", "ä", "\x7f"}) {
    for (std::size_t before = 0; before < 260; ++before) {
      const std::string said =
          std::string(before, 'x').append(special).append(before % 2 == 0 ? 20 : 100, 'y');
      const std::string text = serialize(Value(said));
      EXPECT_EQ(as_string(*parse(text)), said);
      Skimmer skimmer(text);
      const auto found = skimmer.string();
      ASSERT_TRUE(found && skimmer.at_end()) << text;
      EXPECT_EQ(unescaped(*found), said);
      EXPECT_FALSE(Skimmer(BytesView(text).substr(0, before + 2)).string());
    }
  }
}

TEST(Skimmer, finds_a_key_that_is_there_twice_among_many) {
  std::string text = "{";
  for (int i = 0; i < 50; ++i) text += std::format("\"k{}\":{{\"k0\":0}},", i);
  EXPECT_TRUE(Skimmer(text + "\"k50\":0}").any());
  EXPECT_FALSE(Skimmer(text + "\"k7\":0}").any());
}

TEST(without_member, leaves_out_that_member_alone) {
  const auto without = [](BytesView text) { return without_member(text, {"a", "b"}); };
  EXPECT_EQ(without(R"({"a":{"b":[{"c":"]\"}"}],"d":1}})"), R"({"a":{"d":1}})");
  EXPECT_EQ(without(R"({"b":1,"a":{"bb":{"b":2},"b":3}})"), R"({"b":1,"a":{"bb":{"b":2}}})");
  EXPECT_EQ(without(R"({"a":{"b":3}})"), R"({"a":{}})");
  EXPECT_FALSE(without(R"({"a":{"c":"\"b\":"},"b":1})"));
  const std::string whole = R"({"a":{"b":["\\"])";
  for (std::size_t size = 0; size <= whole.size(); ++size)
    EXPECT_FALSE(without(whole.substr(0, size)));
}

}  // namespace
}  // namespace tripod::json
