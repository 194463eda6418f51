#include "firmware/cli/error_text.h"

#include <gtest/gtest.h>

#include "firmware/protocol/requests/boards.h"

namespace tripod::cli {
namespace {

namespace remedy = health::remedy;

std::string headline_for(std::string field, std::string_view message) {
  protocol::AddBoard request;
  return headline(message, {.field = std::move(field)}, protocol::fields_of(request));
}

TEST(ErrorText, names_only_a_flag_that_the_request_has) {
  EXPECT_EQ(headline_for("address", "it is in use"), "--address: it is in use");
  for (const char* field : {"", "gateway", "BOARD", "SECTION.KEY=VALUE"})
    EXPECT_EQ(headline_for(field, "it is in use"), "it is in use");
}

TEST(ErrorText, names_a_setting_once) {
  EXPECT_EQ(headline_for("backup.target", "it is full"), "backup.target: it is full");
  for (const char* message : {"backup.target is full", "[backup] target is full"})
    EXPECT_EQ(headline_for("backup.target", message), message);
}

TEST(ErrorText, has_a_line_for_the_override_and_for_each_remedy) {
  const ErrorDetails details{.override_flag = "force",
                             .remedies = {remedy::advice("start board-2"),
                                          remedy::recover("board-1").after("if it is lost")}};
  const std::string remedies = "  -> start board-2\n  -> if it is lost: tripod recover board-1\n";
  protocol::AddBoard with_force;
  protocol::Recover without_force;
  EXPECT_EQ(advice_lines(details, protocol::fields_of(with_force)),
            "  -> --force goes on anyway\n" + remedies);
  EXPECT_EQ(advice_lines(details, protocol::fields_of(without_force)), remedies);
}

TEST(ErrorText, has_the_details_as_json) {
  protocol::AddBoard request;
  const Error error =
      operations::refuse(
          {.field = "with", .override_flag = "force", .remedies = {remedy::discover()}},
          "no board is blank")
          .error();
  const json::Value shown = error_json(error, protocol::fields_of(request));
  EXPECT_EQ(json::get_string(shown, "error"), "--with: no board is blank");
  EXPECT_EQ(json::get_string(shown, "field"), "with");
  EXPECT_EQ(json::get_string(shown, "override"), "force");
  ASSERT_EQ(json::items_of(shown, "remedies").size(), 1U);
  EXPECT_EQ(json::get_string(json::items_of(shown, "remedies")[0], "command"), "discover");
}

}  // namespace
}  // namespace tripod::cli
