#include "firmware/cli/arguments.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/cli/completion.h"
#include "firmware/cli/dispatch.h"
#include "firmware/cli/help.h"
#include "platform/base/text.h"

namespace tripod::cli {
namespace {

using testing::HasSubstr;
using Words = std::vector<std::string>;

std::string refusal_of(std::string_view command, const Words& words) {
  const auto parsed = parse_as(command, words);
  return parsed ? "" : parsed.error().message;
}

TEST(Arguments, take_every_form_of_a_flag) {
  for (const Words& json : {Words{"-o", "json"}, Words{"-ojson"}, Words{"-o=json"},
                            Words{"--output=json"}, Words{"--output", "json"}})
    EXPECT_EQ(parse_as("status", json)->get("output"), "json");
  const Flags flags = *parse_as("logs", Words{"--tail", "5", "a", "-f", "--kernel=false"});
  EXPECT_EQ(flags.plain(), Words{"a"});
  EXPECT_EQ(flags.get("tail"), "5");
  EXPECT_TRUE(flags.on("follow"));
  EXPECT_FALSE(flags.has("kernel"));
  EXPECT_EQ(parse_as("config get", Words{"--boards", "x"})->get("boards"), "x");
}

TEST(Arguments, refuse_what_the_row_lacks) {
  EXPECT_THAT(refusal_of("status", {"--force"}), HasSubstr("unknown argument \"--force\""));
  EXPECT_THAT(refusal_of("logs", {"a", "--tails=5"}), HasSubstr("unknown argument"));
  EXPECT_THAT(refusal_of("logs", {"a", "-fx"}), HasSubstr("unknown argument"));
  EXPECT_EQ(refusal_of("logs", {"a", "--tail"}), "--tail: expected a value");
  EXPECT_EQ(refusal_of("logs", {"a", "--kernel=yes"}), "--kernel: expected true or false");
  EXPECT_EQ(refusal_of("logs", {}), "too few arguments; expected one BOARD");
  EXPECT_EQ(refusal_of("status", {"-o", "yaml"}), "-o yaml: expected json");
  EXPECT_THAT(refusal_of("adopt", {"10.0.0.1"}), HasSubstr("--with chooses boards"));
}

TEST(CommandTable, gives_each_flag_once_to_help_and_completion) {
  for (const CommandRow& row : all_commands()) {
    if (row.summary.empty()) continue;
    const auto name = split(row.name, ' ');
    const std::string offers = complete(Words(name.begin(), name.end()));
    for (const Flag& flag : row.flags) {
      EXPECT_EQ(std::ranges::count(row.flags, flag.name, &Flag::name), 1) << row.name;
      if (flag.shown == Flag::Shown::never) continue;
      const std::string form = std::format("--{}", flag.name);
      EXPECT_THAT(offers, HasSubstr(form + "\n")) << row.name;
      EXPECT_THAT(usage_of(name[0]), HasSubstr(flag.letter == 'o' ? "-o json" : form));
    }
  }
}

}  // namespace
}  // namespace tripod::cli
