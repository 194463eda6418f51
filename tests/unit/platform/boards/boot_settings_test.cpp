#include "platform/boards/update/boot_settings.h"

#include <gtest/gtest.h>

#include "platform/boards/net/network_plan.h"
#include "platform/boards/system/sysctl.h"

namespace tripod::boards {
namespace {

TEST(BootSettings, ReplaceEarlierOnesAndLeaveTheImagesOwnText) {
  const SlotTexts image{"panic=10 tripod.board=pi\n", "[pi4]\narm_64bit=1\n"};
  const BootSettings first{{"a=1", "b"}, {"[pi5]", "arm_boost=1"}};
  const BootSettings second{{"c=2"}, {}};
  const SlotTexts once = with_settings(image, first);
  EXPECT_EQ(once.command_line,
            "panic=10 tripod.board=pi tripod.settings=" + first.digest() + " a=1 b\n");
  EXPECT_TRUE(once.firmware_config.ends_with("[all]\n[pi5]\narm_boost=1\n"));
  EXPECT_EQ(settings_in(once), first);
  EXPECT_EQ(settings_in(with_settings(once, second)), second);
  EXPECT_EQ(with_settings(once, {}).command_line, image.command_line);
  EXPECT_EQ(with_settings(once, {}).firmware_config, image.firmware_config);
  EXPECT_NE(first.digest(), second.digest());
  EXPECT_EQ(settings_in(image).digest(), "");
}

TEST(BootSettings, RefuseWhatWouldDefeatTheFallback) {
  for (const char* text :
       {"panic=0", "sysctl.kernel.panic=0", "root=/dev/sda2", "dtoverlay=x",
        "usb-storage.quirks=VENDOR:PRODUCT:u", "usb-storage.quirks=1:2:u usb_storage.quirks=3:4:u",
        "a init=/bin/sh", "rdinit=x", "tripod.slot=2", "-- a", "a=\"b c\"", "a=1, b=2", "\xc3\xa4"})
    EXPECT_FALSE(parse_kernel_arguments(text)) << text;
  EXPECT_TRUE(parse_kernel_arguments("usb-storage.quirks=152d:0578:u,174c:829:uy"));
  EXPECT_FALSE(parse_kernel_arguments(std::string(257, 'a')));
  for (const char* text : {"kernel=other.img", "KERNEL=x", "arm_boost=1,gpu_mem=16", "[tryboot]",
                           "arm_boost", "arm_boost = 1", "dtparam=pciex1"})
    EXPECT_FALSE(parse_firmware_lines(text)) << text;
  EXPECT_EQ(parse_kernel_arguments(" a=1,2\tb ").value(), (std::vector<std::string>{"a=1,2", "b"}));
}

TEST(BootSettings, ModulesGetTheirParametersWithEitherSpelling) {
  EXPECT_EQ(module_parameters_in("usb-storage.quirks=1:2:u usb.x=1 usb_storage.delay_use=3\n",
                                 "usb_storage"),
            "quirks=1:2:u delay_use=3");
}

TEST(BoardSettings, SysctlsStayBelowProcSys) {
  EXPECT_EQ(parse_sysctl("net.ipv4.tcp_rmem = 1 2 3").value().value, "1 2 3");
  EXPECT_EQ(parse_sysctl("net/ipv4/conf/eth0.20/forwarding=1").value().path(),
            "/proc/sys/net/ipv4/conf/eth0.20/forwarding");
  for (const char* text : {"", "vm.swappiness", "swappiness=1", "kernel.panic=0",
                           "vm.a=", "vm/../../x=1", "/etc/x=1", "vm.a=1 vm.b=2"})
    EXPECT_FALSE(parse_sysctl(text)) << text;
}

TEST(BoardSettings, VlansHaveAnInterfaceAndAnId) {
  EXPECT_EQ(parse_vlan("eth0.4094").value().id, 4094);
  for (const char* text :
       {"20", "eth0", "eth0.0", "eth0.4095", ".20", "eth0.020", "eth0.1.2", "averylongname0.20"})
    EXPECT_FALSE(parse_vlan(text)) << text;
}

}  // namespace
}  // namespace tripod::boards
