#include "firmware/console/jobs/command_request.h"

#include <gtest/gtest.h>

namespace tripod::console {
namespace {

Result<CommandRequest> parse_text(std::string_view text) {
  return parse_command_request(*json::parse(text));
}

TEST(CommandRequest, names_no_file_of_the_board) {
  for (const char* text : {R"({"command":"config set","arguments":["a.b=@/etc/shadow"]})",
                           R"({"command":"config apply","arguments":["board-1","../home"]})",
                           R"({"command":"restore","arguments":["/var/lib"]})",
                           R"({"command":"restore","arguments":["a.b=@/etc/shadow://"]})",
                           R"({"command":"support","arguments":["/boot/tripod.ini"]})",
                           R"({"command":"backup","flags":{"passphrase-file":"/etc/shadow"}})",
                           R"({"command":"adopt","flags":{"dir":"/boot"}})",
                           R"({"command":"update","arguments":["../a"],"files":{"../a":"1"}})",
                           R"({"command":"update","arguments":["a"],"files":{"a":"../job.json"}})"})
    EXPECT_FALSE(parse_text(text)) << text;
}

TEST(CommandRequest, ignores_nothing) {
  for (const char* text :
       {"[]", R"({"command":"run"})", R"({"command":"board reset"})",
        R"({"command":"reboot","arguments":"board-1"})", R"({"command":"reboot","arguments":[1]})",
        R"({"command":"reboot","flag":{}})", R"({"command":"reboot","flags":{"all":"yes"}})",
        R"({"command":"recover","flags":{"yes":"true"}})",
        R"({"command":"adopt","arguments":["board-1"]})"})
    EXPECT_FALSE(parse_text(text)) << text;
}

TEST(CommandRequest, keeps_values_out_of_the_title) {
  const auto request = parse_text(
      R"({"command":"config set","arguments":["alerts.webhook=secret"],"flags":{"board":"b"}})");
  ASSERT_TRUE(request);
  EXPECT_EQ(request->title, "config set alerts.webhook --board b");
  EXPECT_EQ(request->flags.plain().at(0), "alerts.webhook=secret");
}

}  // namespace
}  // namespace tripod::console
