#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>

#include "firmware/appliance/disks/data_disk_plan.h"
#include "platform/boards/disk/formatting.h"
#include "platform/boards/drivers/drivers.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/signals_of_life.h"
#include "platform/boards/update/slot_device.h"
#include "platform/boards/update/systemd_boot.h"
#include "platform/linux/files/file_storage.h"
#include "platform/sensors/sensors.h"

namespace tripod::appliance {
namespace {

struct Hardware : testing::Test {
  void SetUp() override { ASSERT_NE(mkdtemp(root.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root); }

  void put(const std::string& path, std::string_view text) const {
    ASSERT_TRUE(boards::make_folders(root + path.substr(0, path.rfind('/')), 0700));
    ASSERT_TRUE(boards::write_text(root + path, text));
  }
  std::string content(const std::string& path) const {
    return boards::read_text(root + path).value_or("");
  }
  std::string_view reason() {
    return sensors::diagnose(sensors::read_sensors(files, root))
        .value_or(sensors::Diagnosis())
        .reason;
  }

  std::string root = testing::TempDir() + "hardwareXXXXXX";
  linux_os::FileStorage files;
};

TEST_F(Hardware, sensors_name_the_worst_problem) {
  EXPECT_EQ(reason(), "");
  put("/class/thermal/thermal_zone0/temp", "-5000\n");
  put("/class/thermal/thermal_zone1/temp", "61500\n");
  put("/devices/system/cpu/cpufreq/policy0/scaling_cur_freq", "2400000\n");
  EXPECT_EQ(sensors::read_sensors(files, root).celsius, 61.5);
  EXPECT_EQ(sensors::read_sensors(files, root).cpu_hertz, 2.4e9);
  for (const auto& [flags, expected] : {std::pair{"50005\n", "Undervoltage"},
                                        {"50000\n", "Undervoltage"},
                                        {"60006\n", "Throttled"},
                                        {"e0008\n", "HardwareHealthy"}}) {
    put("/module/tripod_rpi/parameters/throttled", flags);
    EXPECT_EQ(reason(), expected) << flags;
  }
  put("/class/thermal/thermal_zone0/temp", "95000\n");
  EXPECT_EQ(reason(), "Overheated");
}

TEST_F(Hardware, only_the_status_led_blinks) {
  for (const char* led : {"/class/leds/ACT/trigger", "/class/leds/PWR/trigger"})
    put(led, "default-on");
  boards::show_light(root, boards::Light::fast, {"absent", "ACT", "PWR"});
  EXPECT_EQ(content("/class/leds/ACT/trigger"), "timer");
  EXPECT_EQ(content("/class/leds/ACT/delay_on"), "100");
  EXPECT_EQ(content("/class/leds/PWR/trigger"), "default-on");
}

TEST_F(Hardware, drivers_of_usb_devices_load_last) {
  put("/bus/usb/devices/1-1/modalias", "usb:v1\n");
  put("/bus/virtio/devices/a/modalias", "virtio:d1\n");
  put("/bus/virtio/devices/b/modalias", "virtio:d1\n");
  EXPECT_EQ(boards::device_aliases(root), (std::vector<std::string>{"virtio:d1", "usb:v1"}));
}

TEST_F(Hardware, a_disk_with_any_signature_is_not_blank) {
  Bytes disk(20 << 20, '\0');
  // MBR, Btrfs, the second header of LUKS2, md 1.0
  for (const std::size_t offset :
       std::initializer_list<std::size_t>{510, 65600, 4 << 20, disk.size() - 8192}) {
    disk[offset] = 1;
    put("/disk", disk);
    EXPECT_FALSE(boards::is_blank(root + "/disk").value_or(true)) << offset;
    disk[offset] = 0;
  }
  put("/disk", disk);
  EXPECT_TRUE(boards::is_blank(root + "/disk").value_or(false));
}

TEST_F(Hardware, a_trial_entry_leaves_the_default_until_it_is_kept) {
  put("/loader/entries/default.conf", "options quiet tripod.slot=2\n");
  put("/loader/entries/trial+0-1.conf", "");
  for (const char* file : {"/new/vmlinuz", "/new/initramfs.gz", "/new/cmdline.txt"})
    put(file, "panic=10\n");
  ASSERT_TRUE(boards::check_boot_counting(root));
  ASSERT_TRUE(boards::copy_boot_files(root + "/new", root, 3));
  ASSERT_TRUE(boards::add_trial_entry(root, 3));
  EXPECT_EQ(boards::names_in(root + "/loader/entries").value(),
            (std::vector<std::string>{"default.conf", "trial+1.conf"}));
  EXPECT_FALSE(boards::check_boot_counting(root));
  EXPECT_EQ(boards::read_boot_choice(root)->rule, 2);
  ASSERT_TRUE(boards::write_boot_choice(root, {.rule = 3, .once = 2}));
  EXPECT_EQ(boards::read_boot_choice(root)->rule, 3);
  EXPECT_TRUE(content("/loader/entries/default.conf").contains("options panic=10 tripod.slot=3\n"));
}

TEST(DataDiskPlan, never_loses_data_unasked) {
  EXPECT_EQ(plan_data_disk({.content = DiskContent::blank, .card_has_data = true}),
            DataDiskStep::format);
  EXPECT_FALSE(plan_data_disk({.content = DiskContent::foreign}));
  EXPECT_FALSE(plan_data_disk({.content = DiskContent::foreign, .factory_reset = true}));
  EXPECT_EQ(plan_data_disk({.content = DiskContent::foreign, .format_requested = true}),
            DataDiskStep::format);
  EXPECT_EQ(plan_data_disk({.content = DiskContent::own}), DataDiskStep::adopt);
  EXPECT_FALSE(plan_data_disk({.content = DiskContent::own, .card_has_data = true}));
  EXPECT_EQ(plan_data_disk({.content = DiskContent::own, .factory_reset = true}),
            DataDiskStep::format);
}

TEST(Command, reports_output_failure_and_timeout) {
  const auto failed = boards::run_to_completion({"/bin/sh", "-c", "echo a; echo b >&2; exit 1"},
                                                std::chrono::seconds(60));
  EXPECT_FALSE(failed.succeeded);
  EXPECT_EQ(failed.output, "a\nb");
  EXPECT_TRUE(boards::run_to_completion({"/bin/true"}, std::chrono::seconds(60)).succeeded);
  EXPECT_TRUE(boards::run_to_completion({"/bin/sleep", "60"}, {}).output.contains("did not end"));
}

}  // namespace
}  // namespace tripod::appliance
