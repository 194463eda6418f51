#include "firmware/operations/explanation.h"

#include <gtest/gtest.h>

namespace tripod::operations {
namespace {

Result<> check_quorum() {
  return refuse({.reason = "No quorum.", .override_flag = "force"}, "no quorum; use --force");
}

TEST(Explanation, follows_its_error_and_leaves_the_message_alone) {
  ExplanationScope scope;
  const Error error = wrap("board-1", explain({.field = "BOARD"}, check_quorum()).error()).error();
  EXPECT_EQ(error.message, "board-1: no quorum; use --force");
  EXPECT_EQ(json::serialize(json::write_fields(scope.find(error))),
            R"({"message":"No quorum.","field":"BOARD","override":"force"})");
}

TEST(Explanation, of_a_handled_refusal_labels_no_later_error) {
  ExplanationScope scope;
  const Error handled = explain({.field = "BOARD"}, check_quorum()).error();
  for (const Error& later :
       {Error{handled.code, "the disk is full"}, Error{ErrorCode::io, handled.message},
        Error{handled.code, "still " + handled.message}}) {
    EXPECT_EQ(scope.find(later).reason, later.message);
    EXPECT_EQ(scope.find(later).field + scope.find(later).override_flag, "");
  }
  EXPECT_EQ(scope.find(check_quorum().error()).field, "");
}

TEST(Explanation, reaches_the_scopes_that_are_open) {
  std::optional<ExplanationScope> first(std::in_place);
  ExplanationScope second;
  first.reset();
  const Error error = check_quorum().error();
  EXPECT_EQ(second.find(error).reason, "No quorum.");
  EXPECT_EQ(ExplanationScope().find(error).reason, error.message);
}

}  // namespace
}  // namespace tripod::operations
