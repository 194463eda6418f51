#include "firmware/console/jobs/job_record.h"

#include <gtest/gtest.h>

namespace tripod::console {
namespace {

JobRecord record_of(const json::Value& stored) {
  JobRecord record;
  json::read_fields(stored, record);
  return record;
}

TEST(JobRecord, reads_and_continues_one_of_release_0_4_0) {
  JobRecord record = record_of(*json::parse(R"({"id":"1","warnings":["It is old."],
      "failure":{"message":"It is in use.","field":"address","override":"force"}})"));
  ASSERT_TRUE(record.failure);
  EXPECT_EQ(json::serialize(json::write_fields(*record.failure)),
            R"({"message":"It is in use.","field":"address","override":"force"})");
  EXPECT_FALSE(record.plan);
  record.add_warning(operations::report_of("board-2 stays cordoned",
                                           {.remedies = {health::remedy::uncordon("board-2")}}));
  record = record_of(json::write_fields(record));
  EXPECT_EQ(record.warnings, (std::vector<std::string>{"It is old.", "board-2 stays cordoned."}));
  ASSERT_EQ(record.warning_remedies.size(), 2U);
  EXPECT_TRUE(record.warning_remedies[0].is_null());
  EXPECT_EQ(json::get_string(json::items_of(record.warning_remedies[1])[0], "command"),
            "board uncordon");
}

}  // namespace
}  // namespace tripod::console
