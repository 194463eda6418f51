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

// Whatever is added here, a browser can do as root on a board. A star marks an upload.
TEST(CommandRequest, offers_only_these_commands_and_fields) {
  const std::string network = " virtual-ip gateway nameservers ntp-servers load-balancer-pool";
  const std::string target =
      " backup passphrase-file* s3-endpoint s3-credentials-file* s3-region s3-ca-file* "
      "rest-credentials-file* rest-ca-file* smb-credentials-file*";
  const std::set<std::string> expected = {
      "adopt: SECTION.KEY=VALUE with address names encrypt-secrets no-pods witness workers" +
          network,
      "backup: now passphrase-file* no-volumes",
      "alerts test:",
      "apps accept: APP VERDICT",
      "apps change-tag: APP TAG container",
      "apps delete-claim: NAMESPACE/CLAIM",
      "apps remove: APP",
      "apps restart: APP",
      "apps start: APP",
      "apps stop: APP",

      "backup list:",
      "board add: role name with address force",
      "board remove: NAME force",
      "board replace: NAME role with address no-drain force",
      "board reset: BOARD no-drain force",
      "board uncordon: BOARD",
      "deploy: FILE* namespace force-conflicts remove",
      "address remove:",
      "address set: IP",
      "certs rotate: finish force",
      "certs local-ca: repair replace console",
      "move: address" + network,
      "selftest: BOARD no-reboot no-drain force",
      "certs renew: force",
      "config apply: BOARD FILE|FOLDER* dry-run no-rollback force",
      "config get: SECTION.KEY board",
      "config set: SECTION.KEY=VALUE board test dry-run no-rollback force",
      "disk remove: BOARD PATH",
      "disk usage: BOARD PATH",
      "logs: BOARD kernel previous changes tail",
      "reboot: BOARD all no-drain force",
      "recover: SURVIVOR with",
      "restore: FILE|TARGET* no-volumes keep-folders with address backup namespace as skip" +
          target.substr(target.find(" passphrase")) + network,
      "shutdown: BOARD all no-drain force",
      "support:",
      "update: FILE|FOLDER|URL* force",
      "volume promote: NAMESPACE/CLAIM",
      "volume undo: NAMESPACE/CLAIM id stop-pods",
      "volume remove-old: NAMESPACE/CLAIM",
      "volume replicate: NAMESPACE/CLAIM size dry-run cancel",
      "volume repair: NAMESPACE/CLAIM passphrase-file*",
      "volume restore: NAMESPACE/CLAIM FILE|TARGET* from if-lost stop-pods" + target};
  std::set<std::string> offered;
  for (const operations::CatalogEntry& entry : operations::catalog()) {
    if (entry.console_use == ConsoleUse::none) continue;
    const protocol::AnyRequest request = entry.type.make();
    std::string line = std::format("{}:", entry.type.command);
    for (const protocol::RequestField& field : request.fields()) {
      if (!field.has(protocol::trait::console)) continue;
      line += std::format(" {}{}", field.is_argument() ? field.placeholder : field.name,
                          field.has(protocol::trait::file) ? "*" : "");
    }
    offered.insert(line);
  }
  EXPECT_EQ(offered, expected);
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

TEST(CommandRequest, takes_only_a_web_url_in_place_of_an_update) {
  EXPECT_TRUE(parse_text(R"({"command":"update","arguments":["https://example.org/tripod"]})"));
  EXPECT_FALSE(parse_text(R"({"command":"update","arguments":["file:///boot"]})"));
  EXPECT_FALSE(parse_text(R"({"command":"update","arguments":["https://a:b@example.org"]})"));
}

TEST(CommandRequest, keeps_values_out_of_the_title) {
  auto request = parse_text(
      R"({"command":"config set","arguments":["alerts.webhook=secret"],"flags":{"board":"b"}})");
  ASSERT_TRUE(request);
  EXPECT_EQ(request->title, "config set alerts.webhook --board b");
  EXPECT_EQ(request->typed.as<protocol::SetConfig>().settings.at(0), "alerts.webhook=secret");
  for (const char* text : {"secret", "alerts.webhook https://a/secret-", "https://a/secret?b=c"})
    EXPECT_FALSE(parse_text(std::format(R"({{"command":"config set","arguments":["{}"]}})", text)));
}

TEST(CommandRequest, hides_its_secrets_in_a_text) {
  const auto request = parse_text(R"({"command":"config set","arguments":["alerts.webhook=first",
      "alerts.webhok=second", "backup.target=s3://ada:third@nas", "node.log-level=debug"]})");
  ASSERT_TRUE(request);
  EXPECT_EQ(request->without_secrets("first second s3://ada:third@nas debug first"),
            "*** *** s3://***@nas debug ***");
}

}  // namespace
}  // namespace tripod::console
