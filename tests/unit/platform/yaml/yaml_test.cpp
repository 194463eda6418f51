#include "platform/yaml/yaml.h"

#include <gtest/gtest.h>

namespace tripod::yaml {
namespace {

std::string read(std::string_view text, const Limits& limits = {}) {
  auto document = parse(text, limits);
  return document ? json::serialize(document->value) + document->duplicates
                  : document.error().message;
}

std::string written(std::string_view json) {
  return serialize(*json::parse(json));
}

TEST(Yaml, reads_blocks_flows_and_scalars) {
  EXPECT_EQ(read("a:\n- b: 1\n  c: [x, 'y z']\n- {d: \"\\u263A\"}\nt: |\n  one\n   two\n"),
            R"({"a":[{"b":1,"c":["x","y z"]},{"d":"☺"}],"t":"one\n two\n"})");
  EXPECT_EQ(read(R"({"json": [true, null, -1.5e3]})"), R"({"json":[true,null,-1500]})");
  EXPECT_EQ(read(""), "null");
  EXPECT_EQ(read("# nothing\n"), "null");
  EXPECT_EQ(read("a: 1\n---\nb: 2\n"), R"({"a":1})");
}

TEST(Yaml, reads_byte_order_marks_and_utf16) {
  std::string little = "\xFF\xFE";
  std::string big = "\xFE\xFF";
  for (const char c : std::string_view("a: 1\r\nb: x\r\n")) {
    little += {c, '\0'};
    big += {'\0', c};
  }
  for (const std::string& text : {little, big, std::string("\uFEFFa: 1\nb: x\n")}) {
    EXPECT_EQ(read(text), R"({"a":1,"b":"x"})");
  }
}

TEST(Yaml, words_mean_what_yaml_v2_makes_of_them) {
  EXPECT_EQ(read("[yes, No, on, OFF, y, true, yEs]"), R"([true,false,true,false,true,true,"yEs"])");
  EXPECT_EQ(read("[~, null, Null, nULL, '', 'null']"), R"([null,null,null,"nULL","","null"])");
  EXPECT_EQ(read("[0777, 0o17, 0x1F, 0b11, 1_000, +5, -7, 08, 0]"), "[511,15,31,3,1000,5,-7,8,0]");
  EXPECT_EQ(read("[1., .5, 1e3, 1.5.2, 1e, 18446744073709551615]"),
            R"([1,0.5,1000,"1.5.2","1e",18446744073709551615])");
  EXPECT_EQ(read("[2001-01-01, 12:30:45, 10Mi, -, +a]"),
            R"(["2001-01-01","12:30:45","10Mi","-","+a"])");
  EXPECT_EQ(read("[!!str 1, !!int '2', !!float 3, !own 4]"), R"(["1",2,3,"4"])");
  EXPECT_EQ(read("!!int x"), "yaml: line 1: cannot decode `x` as a !!int");
  EXPECT_EQ(read("a: .nan"), "yaml: line 1: `.nan` is not a number that JSON has");
}

TEST(Yaml, keys_become_texts) {
  EXPECT_EQ(read("1: a\nyes: b\n0x10: c\n1.5: d\n"), R"({"1":"a","true":"b","16":"c","1.5":"d"})");
  EXPECT_EQ(read("~: a"), "yaml: line 1: invalid map key");
  EXPECT_EQ(read("[a]: b"), "yaml: line 1: invalid map key");
}

TEST(Yaml, a_key_said_twice_is_told_and_the_last_one_counts) {
  EXPECT_EQ(read("a: 1\nb:\n  c: 1\n  c: 2\na: 3\n"),
            "{\"a\":3,\"b\":{\"c\":2}}yaml: unmarshal errors:\n  line 4: key \"c\" already set in "
            "map\n  line 5: key \"a\" already set in map");
}

TEST(Yaml, repeats_and_merges_anchors) {
  EXPECT_EQ(read("a: &x {b: 1, c: 2}\nd: *x\ne: {<<: *x, f: 3}\n"),
            R"({"a":{"b":1,"c":2},"d":{"b":1,"c":2},"e":{"b":1,"c":2,"f":3}})");
  EXPECT_EQ(read("[&a {p: 1, q: 1}, &b {p: 2}, {<<: [*b, *a]}]"),
            R"([{"p":1,"q":1},{"p":2},{"p":2,"q":1}])");
  EXPECT_EQ(read("a: *x"), "yaml: unknown anchor 'x' referenced");
  EXPECT_EQ(read("a: &x [*x]"), "yaml: unknown anchor 'x' referenced");
  EXPECT_EQ(read("<<: 1"), "yaml: line 1: map merge requires map or sequence of maps as the value");
}

TEST(Yaml, holds_its_limits) {
  EXPECT_EQ(parse("[[1]]", {.depth_max = 2}).error().code, ErrorCode::exhausted);
  EXPECT_TRUE(parse("[[1]]", {.depth_max = 3}).has_value());
  EXPECT_EQ(parse("abc", {.bytes_max = 2}).error().code, ErrorCode::too_large);
  std::string laughs = "a0: &a0 [x, x, x, x, x, x, x, x, x]\n";
  std::string deep = laughs;
  for (int i = 1; i < 30; ++i) {
    laughs += std::format("a{0}: &a{0} [*a{1}, *a{1}, *a{1}, *a{1}]\n", i, i - 1);
    deep += std::format("a{0}: &a{0} [*a{1}]\n", i, i - 1);
  }
  EXPECT_EQ(read(laughs), "yaml: more than 500000 values, or excessive aliasing");
  EXPECT_EQ(read(deep, {.depth_max = 20}), "yaml: deeper than 20 levels");
}

TEST(Yaml, says_where_it_is_wrong) {
  EXPECT_EQ(read("a: 1\nb: c: d\n"),
            "yaml: line 2: mapping values are not allowed in this context");
  EXPECT_EQ(read("a: 1\n\tb: 2\n"),
            "yaml: line 2: found a tab character that violates indentation");
  EXPECT_FALSE(parse("a: \"\xff\"").has_value());
  EXPECT_FALSE(parse("a: [").has_value());
}

TEST(Yaml, writes_as_kubectl_prints) {
  EXPECT_EQ(
      written(
          R"({"kind":"ConfigMap","data":{"b":"1","a":"x\n y\n","c":"x\n\n","d":"\nx"},"l":[{"b":1,"a":[[2],{}]},"s",null]})"),
      "data:\n  a: |\n    x\n     y\n  b: \"1\"\n  c: |+\n    x\n\n  d: |2-\n\n    x\n"
      "kind: ConfigMap\nl:\n- a:\n  - - 2\n  - {}\n  b: 1\n- s\n- null\n");
  EXPECT_EQ(
      written(
          R"(["a: b","yes","","2001-01-01T00:00:00Z"," x","a\tb","nginx:1.27","- a","it's #1","é"])"),
      "- 'a: b'\n- \"yes\"\n- \"\"\n- \"2001-01-01T00:00:00Z\"\n- ' x'\n- \"a\\tb\"\n- nginx:1.27\n"
      "- '- a'\n- 'it''s #1'\n- é\n");
  EXPECT_EQ(written("[]"), "[]\n");
  EXPECT_EQ(written("1.5"), "1.5\n");
}

TEST(Yaml, what_it_writes_reads_back) {
  const std::string texts[] = {
      "",     " ",      "\n",     "a\n",    "a\n\n", "\n\na",  " a\nb",  "a \nb", "a\nb ",
      "#",    "a #b",   "a:",     ":a",     "-",     "---",    "? a",    "*a",    "&a",
      "%a",   "@a",     "`a",     "0x1",    "1_0",   "~",      "null",   "<<",    "=",
      "\x7f", "\u0085", "\u2028", "\ufeff", "é\n",   "a\r\nb", "\\",     "\"",    "'",
      "1:20", "12e03",  ".5",     "+",      "a, b",  "[a]",    "{a: b}", "!a",    "a\t"};
  json::Array all;
  json::Object keys;
  for (const std::string& text : texts) {
    all.emplace_back(json::String(text));
    keys[text] = json::String(text);
  }
  keys[std::string(200, 'k')] = json::Array{1};
  all.emplace_back(keys);
  const std::string yaml = serialize(all);
  auto again = parse(yaml);
  ASSERT_TRUE(again.has_value()) << again.error().message << "\n" << yaml;
  EXPECT_EQ(json::serialize(again->value).size(), json::serialize(all).size()) << yaml;
  EXPECT_TRUE(json::equal(again->value, all)) << yaml;
}

}  // namespace
}  // namespace tripod::yaml
