#include <gtest/gtest.h>

#include "firmware/kubelet/volumes/csi/messages.h"
#include "firmware/kubelet/volumes/nfs.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

using Lines = std::vector<std::string>;

Lines mounts(std::string_view source, std::string_view options, std::string_view ip) {
  const json::Value list = json::parse(options).value();
  Lines lines;
  for (const auto& one :
       nfs_mounts(read_nfs_share(json::parse(source).value(), list.if_array()), ip))
    lines.push_back(one.source + " " + join(one.options, ","));
  return lines;
}

TEST(Nfs, tries_the_newest_version_first) {
  EXPECT_EQ(
      mounts(R"({"server":"nas","path":"/a"})", "null", "192.0.2.1"),
      (Lines{"nas:/a vers=4.2,addr=192.0.2.1,proto=tcp", "nas:/a vers=4.1,addr=192.0.2.1,proto=tcp",
             "nas:/a vers=4.0,addr=192.0.2.1,proto=tcp",
             "nas:/a vers=3,addr=192.0.2.1,proto=tcp,nolock"}));
}

TEST(Nfs, takes_the_options_of_a_persistent_volume) {
  constexpr std::string_view share = R"({"server":"fd00::1","path":"/a","readOnly":true})";
  EXPECT_EQ(mounts(share, R"(["hard, nfsvers=4.1","_netdev","noatime"])", "fd00::1"),
            Lines{"[fd00::1]:/a vers=4.1,addr=fd00::1,proto=tcp6,hard,noatime,ro"});
  EXPECT_EQ(mounts(share, R"(["vers=4"])", "fd00::1").size(), 3U);
  EXPECT_EQ(mounts(share, R"(["vers=3","lock","proto=udp6"])", "fd00::1"),
            Lines{"[fd00::1]:/a vers=3,addr=fd00::1,lock,proto=udp6,ro"});
  EXPECT_EQ((NfsShare{.options = {"port=12049"}}).port(), 12049);
}

TEST(CsiPlugin, of_another_kind_or_with_a_dangerous_name_is_refused) {
  const auto refusal = [](BytesView message) {
    const auto driver = csi::read_plugin_info(message);
    return driver ? "" : driver.error().message;
  };
  EXPECT_EQ(refusal("\012\011CSIPlugin\022\001a\042\0051.0.0"), "");
  EXPECT_EQ(refusal("\012\011CSIPlugin\022\001a\042\0050.3.0"),
            "expected a driver of CSI version 1");
  EXPECT_EQ(refusal("\012\011CSIPlugin\022\002..\042\0051.0.0"),
            "\"..\" is not a name for a driver");
  EXPECT_EQ(refusal("\012\011DRAPlugin"),
            "plugins of type \"DRAPlugin\" are not supported by this node");
  EXPECT_EQ(refusal("\012\077CSI"), "the plugin's message is not valid protobuf");
}

}  // namespace
}  // namespace tripod::kubelet
