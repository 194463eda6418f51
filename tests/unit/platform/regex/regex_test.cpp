#include "platform/regex/regex.h"

#include <gtest/gtest.h>

#include <format>

#include "platform/regex/cache.h"

namespace tripod::regex {
namespace {

bool matches(std::string_view pattern, std::string_view text) {
  auto regex = Regex::parse(pattern);
  EXPECT_TRUE(regex.has_value()) << pattern << ": " << regex.error().message;
  std::uint64_t steps = 0;
  const auto fitted = Regex::parse(pattern, alphabet_of(text), steps);
  EXPECT_TRUE(regex && fitted && fitted->matches(text) == regex->matches(text)) << pattern;
  return regex && regex->matches(text);
}

std::string repeated(std::string_view text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

std::string refusal(std::string_view pattern) {
  auto regex = Regex::parse(pattern);
  return regex ? "accepted" : regex.error().message;
}

TEST(Regex, matches_anywhere_unless_anchored) {
  EXPECT_TRUE(matches("b", "abc"));
  EXPECT_FALSE(matches("^b", "abc"));
  EXPECT_TRUE(matches("^abc$", "abc"));
  EXPECT_FALSE(matches("^abc$", "abc\n"));
  EXPECT_TRUE(matches("", ""));
  EXPECT_TRUE(matches("^a|c$", "bc"));
  EXPECT_TRUE(matches("(?m)^b$", "a\nb\nc"));
}

TEST(Regex, knows_what_custom_kinds_use) {
  constexpr std::string_view label = "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$";
  EXPECT_TRUE(matches(label, "a-b"));
  EXPECT_TRUE(matches(label, std::string(63, 'a')));
  EXPECT_FALSE(matches(label, std::string(64, 'a')));
  EXPECT_FALSE(matches(label, "a-"));
  constexpr std::string_view cron =
      R"(^(\d+|\*)(/\d+)?(\s+(\d+|\*)(/\d+)?){4}$)";  // upstream's conformance test
  EXPECT_TRUE(matches(cron, "* * * * */5"));
  EXPECT_FALSE(matches(cron, "* * * *"));
  constexpr std::string_view duration = "^([0-9]{1,5}(h|m|s|ms)){1,4}$";  // Gateway API
  EXPECT_TRUE(matches(duration, "1h30m"));
  EXPECT_FALSE(matches(duration, "1d"));
  EXPECT_TRUE(matches(R"(^(?i)[0-9a-f]{8}$)", "0123ABCD"));
  EXPECT_TRUE(matches(R"(^[[:alpha:]\d_.-]+$)", "a-1_."));
  EXPECT_TRUE(matches(R"(\bfoo\b)", "a foo b"));
  EXPECT_FALSE(matches(R"(\bfoo\b)", "afoo b"));
  EXPECT_TRUE(matches(R"(^\x41\Q.*\E\p{L}$)", "A.*\xc3\xa4"));
  EXPECT_TRUE(matches("^[^/]+(?P<rest>/.*)?$", "a/b"));
  EXPECT_TRUE(matches("^a{,2}$", "a{,2}")) << "no count, but text";
}

TEST(Regex, refuses_in_the_words_of_go) {
  EXPECT_EQ(refusal("(a"), "error parsing regexp: missing closing ): `(a`");
  EXPECT_EQ(refusal("a)"), "error parsing regexp: unexpected ): `a)`");
  EXPECT_EQ(refusal("[a"), "error parsing regexp: missing closing ]: `[a`");
  EXPECT_EQ(refusal("*a"), "error parsing regexp: missing argument to repetition operator: `*`");
  EXPECT_EQ(refusal("[z-a]"), "error parsing regexp: invalid character class range: `z-a`");
  EXPECT_EQ(refusal("(?=a)"), "error parsing regexp: invalid or unsupported Perl syntax: `(?=`");
  EXPECT_EQ(refusal(R"(\y)"), R"(error parsing regexp: invalid escape sequence: `\y`)");
  EXPECT_EQ(refusal("a{1001}"), "error parsing regexp: invalid repeat count: `{1001}`");
  EXPECT_EQ(refusal("(a{100}){100}"), "error parsing regexp: invalid repeat count: `{100}`");
  EXPECT_EQ(refusal(R"(\C)"), R"(error parsing regexp: invalid escape sequence: `\C`)");
  EXPECT_EQ(refusal(R"(\\C\Q\C\E)"), "accepted");
  EXPECT_EQ(refusal(R"(\p{Foo})"),
            R"(error parsing regexp: invalid character class range: `\p{Foo}`)");
  EXPECT_NE(refusal(std::string(100'000, '(')), "accepted");
}

TEST(Regex, finds_what_go_would_find) {
  struct Case {
    std::string_view pattern, text, found;
  };
  for (const Case& one :
       {Case{"a+", "baac", "aa"}, Case{"a+?", "baac", "a"}, Case{"a|ab", "ab", "a"},
        Case{"(a|ab)(c|bcd)", "abcd", "abcd"}, Case{"b*", "abb", ""},
        Case{"<.*>", "<a><b>", "<a><b>"}, Case{"<.*?>", "<a><b>", "<a>"},
        Case{"(?U)<.*>", "<a><b>", "<a>"}, Case{"a{2,3}?", "aaaa", "aa"},
        Case{"\\bc", "abc c", "c"}, Case{"c$", "c abc", "c"}, Case{".", "ä", "ä"}}) {
    const auto regex = Regex::parse(one.pattern);
    ASSERT_TRUE(regex.has_value()) << one.pattern;
    const auto found = regex->find(one.text);
    ASSERT_TRUE(found.has_value()) << one.pattern;
    EXPECT_EQ(one.text.substr(found->begin, found->end - found->begin), one.found) << one.pattern;
  }
  const auto word = Regex::parse("\\b[a-z]+");
  EXPECT_EQ(word->find("one two", 1)->begin, 4U) << "one begins before";
  EXPECT_FALSE(word->find("one", 1).has_value());
}

TEST(Regex, knows_unicode_classes_and_cases) {
  EXPECT_TRUE(matches(R"(^[^\p{Z}]+$)", "Grüße"));
  EXPECT_FALSE(matches(R"(^[^\p{Z}]+$)", "a\u2003b"));
  EXPECT_FALSE(matches(R"(^\p{L}+$)", "€"));
  EXPECT_TRUE(matches(R"(^\p{Sc}$)", "€"));
  EXPECT_FALSE(matches(R"(^\p{Nd}+$)", "é"));
  EXPECT_TRUE(matches(R"(^\p{Greek}+\P{Greek}$)", "αβa"));
  EXPECT_FALSE(matches(R"(\p{Lu})", "äb"));
  EXPECT_TRUE(matches("(?i)^ÄΣ$", "äς"));
  EXPECT_TRUE(matches(R"((?i)^\x{212a}\p{Lu}$)", "ka")) << "the Kelvin sign folds to k";
  EXPECT_TRUE(matches("^ä?b$", "b")) << "the repetition is of the character, not of its last byte";
  EXPECT_TRUE(matches(R"(^\777?b$)", "b"));
  EXPECT_FALSE(matches(R"(\w|\d|\s)", "ä٣\u2003")) << "these are ASCII in Go";
}

TEST(Regex, knows_the_other_names_that_go_has_for_classes) {
  EXPECT_TRUE(matches(R"(^\p{Letter}\p{decimal number}\P{^currency_symbol}\p{greek}$)", "ä٣€α"));
  EXPECT_TRUE(matches(R"(^\p{ASCII}\P{ASCII}[]\p{ascii}][^[:digit:]\p{ASCII}]$)", "aä-ö"));
  EXPECT_FALSE(matches(R"([^]\p{ASCII}])", "a]"));
  EXPECT_TRUE(matches(R"(^\p{LC}\P{LC}[1\p{LC}]$)", "Äあb"));
  EXPECT_TRUE(matches(R"(^\Q\p{Letter}\E\\p{x}$)", R"(\p{Letter}\p{x})"));
  EXPECT_EQ(refusal(R"(\p{Old_Italic}\p{SignWriting}\p{Nko})"), "accepted");
}

TEST(Regex, compiles_a_repeated_unicode_class_small_for_ascii) {
  std::uint64_t steps = 0;
  const auto tag = Regex::parse(R"(^[\p{L}\p{Z}\p{N}_.:/=+\-@]{1,256}$)", Alphabet::ascii, steps);
  ASSERT_TRUE(tag.has_value());
  EXPECT_TRUE(tag->matches("a b"));
  EXPECT_FALSE(tag->matches("a;b"));
  EXPECT_LE(tag->bytes_max(), 256U * 1024);
  EXPECT_LT(tag->search_steps_max(1000), 20'000U);
  EXPECT_GT(Regex::parse("a[ab]{1000}c")->search_steps_max(1000), 200'000U);
}

TEST(Regex, refuses_what_takes_long_to_compile) {
  for (const std::string& pattern :
       {repeated("a{0,1000}", 30), repeated("a{0,1000}", 3000), repeated(R"(\pL)", 10'000),
        repeated("a", 40'000), std::string(R"(\pL{1,1000})")})
    EXPECT_EQ(refusal(pattern), "error parsing regexp: expression too large") << pattern.size();
}

TEST(Regex, takes_no_longer_for_what_makes_others_slow) {
  EXPECT_FALSE(matches("^(a+)+$", std::string(20'000, 'a') + "b"));
  EXPECT_FALSE(matches("^(a|a)*(a?){50}b$", std::string(5'000, 'a')));
}

TEST(Cache, compiles_once_and_stays_within_its_memory) {
  Cache cache;
  const auto steps_of = [&cache](std::string_view pattern) {
    std::uint64_t steps = 0;
    (void)cache.find(pattern, Alphabet::ascii, steps);
    return steps;
  };
  for (std::string_view pattern : {"^a+$", "(a"}) {
    EXPECT_GT(steps_of(pattern), 100U);
    EXPECT_LT(steps_of(pattern), 10U);
  }
  for (int i = 0; i < 200; ++i) {
    steps_of(std::format("^a{}$", i));
    EXPECT_LT(steps_of("^a+$"), 10U) << "the most recently used ones stay";
    ASSERT_LE(cache.bytes(), Cache::bytes_max);
  }
  EXPECT_GT(steps_of("^a0$"), 100U);
}

}  // namespace
}  // namespace tripod::regex
