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

TEST(Skimmer, finds_a_repeated_key_at_any_place_in_sorted_and_unsorted_objects) {
  for (const int step : {1, -1}) {
    std::string text = "{";
    for (int count = 1; count < 40; ++count) {
      text += std::format(R"("k{}":{{"":0}},)", 500 + step * count);
      EXPECT_TRUE(Skimmer(text + R"("k999":0})").any()) << text;
      for (int i = 1; i <= count; ++i)
        EXPECT_FALSE(Skimmer(std::format(R"({}"k{}":0}})", text, 500 + step * i)).any()) << text;
    }
  }
}

TEST(Skimmer, gives_up_on_a_bad_byte_wherever_it_stands) {
  for (const std::string_view bad : {"\x01", "\x80", "\xc3", "\xc3\\n\xa4", "\\n\xff", "\\x"}) {
    for (std::size_t before = 0; before < 140; ++before)
      EXPECT_FALSE(Skimmer(std::format(R"(["a","{}{}"])", Bytes(before, 'x'), bad)).any());
  }
}

TEST(find_text, follows_only_the_path) {
  constexpr BytesView text = R"({"x":{"a":{"b":1}},"a":{"c":"\"b\":2","bb":[3],"b":"4"},"e":{}})";
  EXPECT_EQ(find_text(text, {"a", "b"}), R"("4")");
  EXPECT_EQ(find_text(text, {"x", "a"}), R"({"b":1})");
  EXPECT_EQ(find_text(text, {}), text);
  for (const Path absent : {Path{"b"}, Path{"x", "e"}, Path{"e", "b"}, Path{"a", "bb", "b"}})
    EXPECT_EQ(find_text(text, absent), "");
  for (std::size_t size = 0; size < text.size(); ++size)
    EXPECT_EQ(find_text(text.substr(0, size), {"e"}), "");
}

std::optional<Bytes> without_b_and_x(BytesView text) {
  return without(text, *parse(R"({"a":{"b":null,"x":null}})"));
}

TEST(without, leaves_out_those_members_alone) {
  const std::pair<BytesView, BytesView> cases[] = {
      {R"({"a":{"b":[{"c":"]\"}"}],"d":1}})", R"({"a":{"d":1}})"},
      {R"({"b":1,"a":{"bb":{"b":2},"b":3}})", R"({"b":1,"a":{"bb":{"b":2}}})"},
      {R"({"a":{"b":3,"x":4}})", R"({"a":{}})"},
      {R"({"a":{"c":1,"b":3,"x":4},"z":0})", R"({"a":{"c":1},"z":0})"},
      {R"({"a":{"b":3,"c":",","x":4,"d":2}})", R"({"a":{"c":",","d":2}})"},
      {R"({"a":[{"b":1},7,{},[{"b":1}],{"c":1,"x":2}]})", R"({"a":[{},7,{},[{"b":1}],{"c":1}]})"},
      {R"({"a":[]})", R"({"a":[]})"},
      {R"({"a":{"c":"\"b\":"},"b":1})", R"({"a":{"c":"\"b\":"},"b":1})"},
  };
  for (const auto& [text, left] : cases) {
    EXPECT_EQ(without_b_and_x(text), left);
    for (std::size_t size = 0; size < text.size(); ++size)
      EXPECT_FALSE(without_b_and_x(text.substr(0, size))) << text.substr(0, size);
  }
}

TEST(without, is_not_misled_by_escapes_and_brackets_at_the_edge_of_a_block) {
  for (const std::string_view tail : {"", "\"", "\"]}", "]}", "[{"}) {
    for (const std::size_t backslashes : {0U, 1U, 2U, 3U, 70U}) {
      for (std::size_t before = 0; before < 140; ++before) {
        const Value tricky(Bytes(before, 'x').append(backslashes, '\\').append(tail));
        const Bytes text =
            std::format(R"({{"a":{{"b":[{0},{{{0}:[]}}],"d":"]"}}}})", serialize(tricky));
        ASSERT_EQ(without_b_and_x(text), R"({"a":{"d":"]"}})") << text;
      }
    }
  }
}

}  // namespace
}  // namespace tripod::json
