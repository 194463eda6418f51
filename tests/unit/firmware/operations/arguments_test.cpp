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

Words words_of(std::string_view line) {
  const auto words = split(line, ' ');
  return {words.begin(), words.end()};
}

Result<AnyRequest> parse_request(const protocol::RequestType& type,
                                 std::span<const std::string> words) {
  const ParsedArguments parsed = TRY(parse_arguments(type, words));
  AnyRequest request = type.make();
  TRY(protocol::read_command_line(parsed.line, request.fields()));
  return request;
}

template <class R>
R parse_as(std::string_view line) {
  AnyRequest request = parse_request(protocol::request_type<R>(), words_of(line)).value();
  return request.as<R>();
}

std::string refusal_of(std::string_view command, const Words& words) {
  const auto parsed = parse_request(find_command(words_of(command)).value().type, words);
  return parsed ? "" : parsed.error().message;
}

bool is_sentence(std::string_view text) {
  return text.ends_with('.') && text.contains(' ') && text[0] >= 'A' && text[0] <= 'Z';
}

TEST(Arguments, take_every_form_of_a_flag) {
  for (const char* line : {"-o json", "-ojson", "-o=json", "--output=json", "--output json"})
    EXPECT_EQ(parse_as<protocol::ShowStatus>(line).common.output, protocol::OutputFormat::json);
  const auto logs = parse_as<protocol::ShowLogs>("--tail 5 a -f --kernel=false");
  EXPECT_EQ(logs.board, "a");
  EXPECT_EQ(logs.tail, 5);
  EXPECT_TRUE(logs.follow);
  EXPECT_FALSE(logs.kernel);
}

TEST(Arguments, tell_an_empty_value_from_none) {
  EXPECT_FALSE(parse_as<protocol::GetConfig>("--boards x").boards);
  EXPECT_EQ(parse_as<protocol::GetConfig>("--board=").boards, Words());
  EXPECT_EQ(protocol::to_command_line(parse_as<protocol::MoveCluster>("--nameservers=")).text(),
            "tripod move --nameservers ''");
}

TEST(Arguments, add_up_a_repeated_list) {
  EXPECT_EQ(parse_as<protocol::GetConfig>("--board a --board b,c --board a").boards,
            words_of("a b c"));
  EXPECT_EQ(parse_as<protocol::PullImage>("x --registry a=1,2 --registry b=3").registries,
            words_of("a=1,2 b=3"));
}

TEST(Arguments, warn_when_a_repeated_flag_replaces_a_value) {
  const auto parsed = parse_arguments(protocol::request_type<protocol::ShowLogs>(),
                                      words_of("a --tail 1 -f --tail 2 -f"));
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->line.text(), "tripod logs a --tail 2 --follow");
  EXPECT_EQ(parsed->warnings, Words{repeated_flag_warning("tail")});
}

TEST(Arguments, refuse_a_value_of_another_type) {
  EXPECT_THAT(refusal_of("logs", {"a", "--tail=-1"}), HasSubstr("expected a number"));
  EXPECT_THAT(refusal_of("token create", {"--ttl=soon"}), HasSubstr("for example 24h"));
  EXPECT_THAT(refusal_of("board add", {"--role="}), HasSubstr("one of member, witness, worker"));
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

TEST(Catalog, gives_each_field_to_help_and_completion) {
  for (const CommandRow& row : all_commands()) {
    if (row.is_internal()) continue;
    SCOPED_TRACE(row.name());
    EXPECT_TRUE(is_sentence(row.type.summary));
    const Words name = words_of(row.name());
    const AnyRequest request = row.type.make();
    for (const RequestField& field : request.fields()) {
      EXPECT_TRUE(is_sentence(field.help)) << field.help;
      EXPECT_EQ(field.texts(), Words()) << "the default of " << field.name;
      if (field.has(trait::hidden)) continue;
      EXPECT_THAT(help_of(name), HasSubstr(std::string(field.help.substr(0, 40))));
      if (field.is_argument()) continue;
      EXPECT_THAT(complete(name), HasSubstr(std::format("--{}\n", field.name)));
    }
  }
}

TEST(Catalog, has_examples_that_parse_and_are_written_back) {
  for (const CommandRow& row : all_commands()) {
    if (row.is_internal()) continue;
    SCOPED_TRACE(row.name());
    const Words example = words_of(row.type.example);
    const auto words = std::span(example).subspan(1);
    ASSERT_EQ(find_command(words).value().name(), row.name());
    // The flags of a component are upstream's, and have their own reader and tests.
    if (row.name() == "etcd" || row.name().starts_with("kube-")) continue;
    const auto request = parse_request(row.type, words.subspan(words_of(row.name()).size()));
    ASSERT_TRUE(request) << request.error().message;
    for (const RequestField& field : request->fields())
      EXPECT_FALSE(field.is_required() && field.texts().empty()) << field.name;
    EXPECT_EQ(protocol::write_command_line(row.name(), request->fields()).text(), row.type.example);
  }
}

}  // namespace
}  // namespace tripod::cli
