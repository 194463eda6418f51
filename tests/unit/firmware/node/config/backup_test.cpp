// Targets on SMB, their credentials files, and passphrase files as restic reads them.

#include "firmware/node/config/backup.h"

#include <gtest/gtest.h>

#include "firmware/node/config/smb.h"

namespace tripod::node {
namespace {

TEST(SmbUrl, names_server_port_share_and_folder) {
  const auto folder = parse_smb_url("smb://nas.lan/My%20Share$//a b/c+d/").value();
  EXPECT_EQ(folder.unc_path(), "//nas.lan/My Share$/a b/c+d");
  EXPECT_EQ(folder.share, "My Share$");
  EXPECT_EQ(folder.port, 445);
  EXPECT_EQ(parse_smb_url("smb://[fd00::5]/a").value().server, "fd00::5");
  EXPECT_EQ(parse_smb_url("smb://[fd00::5]:1445/a").value().port, 1445);
  EXPECT_TRUE(parse_backup_target("restic:smb://nas/a").value().is_restic);
  EXPECT_FALSE(parse_backup_target("smb://nas/a").value().is_restic);
}

TEST(SmbUrl, refuses_what_cannot_be_mounted) {
  for (const char* wrong :
       {"smb://", "smb://nas", "smb://nas/", "smb:///a", "smb://me:secret@nas/a", "smb://nas:0/a",
        "smb://nas:x/a", "smb://nas:/a", "smb://nas\\a/b", "smb://nas/a\\b", "smb://nas/a/../b",
        "smb://nas/a%00", "smb://nas/a%2Fb", "smb://nas/100%", "smb://nas/a?vers=1.0", "\\\\nas\\a",
        "cifs://nas/a"}) {
    EXPECT_FALSE(parse_backup_target(wrong)) << wrong;
    EXPECT_FALSE(parse_backup_target(std::string("restic:") + wrong)) << wrong;
  }
  EXPECT_FALSE(parse_smb_url("smb://nas/" + std::string(250, 'a')));
}

TEST(SmbLogin, reads_the_files_of_mount_cifs_and_smbclient) {
  const std::pair<const char*, const char*> cases[] = {
      {"username=me\npassword= a,b=\"c\" # \n", "|me| a,b=\"c\" # "},
      {"# NAS\r\n\r\n  USER=me \r\nPass=a\r\ndom=HOME", "HOME|me|a"},
      {"username = me\npassword = a b\ndomain   = HOME\n", "HOME|me|a b"},
      {"username=HOME\\me\rpassword=\r", "HOME|me|"}};
  for (const auto& [text, expected] : cases) {
    const auto login = parse_smb_login(text).value();
    EXPECT_EQ(login.domain + "|" + login.user + "|" + login.password, expected);
  }
}

TEST(SmbLogin, refuses_other_files_without_quoting_them) {
  const std::string start = "username=me\npassword=secret";
  for (const std::string& text : std::vector<std::string>{
           "", "me:secret", "user=\"me\"\npass=secret", "user=me # NAS\npass=secret",
           "password=secret", "username=me", "username=me,password=secret", "username=me\npassword",
           "user=A\\me\ndomain=B\npass=secret", start + "\nsecret=1", start + "\npass=secret",
           start + '\0', start + "\xfc", start + std::string(250, 'a')}) {
    const auto login = parse_smb_login(text);
    ASSERT_FALSE(login) << text;
    EXPECT_FALSE(login.error().message.contains("secret"));
  }
}

TEST(ResticPassphrase, warns_only_of_files_that_restic_reads_differently) {
  for (const char* same : {"a b", " a b \r\n\r\n", "a\u00a0b\n", "voil\u00e0"})
    EXPECT_EQ(restic_passphrase_warning(same), "") << same;
  for (const char* other : {"a b\nfor the NAS\n", "a\rb", "a b\u00a0\n", "\u3000a b"}) {
    EXPECT_NE(restic_passphrase_warning(other), "") << other;
    EXPECT_TRUE(check_new_restic_passphrase(parse_passphrase(other).value()));
  }
  const std::string wide("a\0b\0", 4);
  EXPECT_NE(restic_passphrase_warning(wide), "");
  EXPECT_FALSE(check_new_restic_passphrase(parse_passphrase(wide).value()));
}

}  // namespace
}  // namespace tripod::node
