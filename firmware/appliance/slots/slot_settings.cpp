#include "firmware/appliance/slots/slot_settings.h"

#include <format>

#include "firmware/appliance/disks/boot_disk.h"
#include "platform/boards/system/machine_state.h"
#include "platform/boards/system/mounts.h"
#include "platform/boards/update/slot_device.h"
#include "platform/boards/update/systemd_boot.h"

namespace tripod::appliance {
namespace {

/// Has the digest of the last settings that were tried, so that they are tried only once. It is on
/// the first partition, because the data disk may be what needs them.
constexpr const char* tried_settings_file = "/boot/tried-settings.txt";
constexpr const char* running_slot_point = "/slot";
constexpr const char* other_slot_point = "/boot-b";
constexpr std::size_t slot_text_bytes_max = 16 << 10;

std::string running_digest() {
  return boards::kernel_argument(boards::settings_digest_argument);
}

bool was_tried(os::Storage& storage, const std::string& digest) {
  return storage.read_file(tried_settings_file, 64) == digest + "\n";
}

Result<boards::SlotTexts> read_slot_texts(os::Storage& storage, const std::string& point) {
  boards::SlotTexts texts{TRY(storage.read_file(point + "/cmdline.txt", slot_text_bytes_max)), ""};
  if (storage.exists(point + "/config.txt"))
    texts.firmware_config = TRY(storage.read_file(point + "/config.txt", slot_text_bytes_max));
  return texts;
}

Result<> change_other_slot(os::Storage& storage, const boards::BootSettings& settings) {
  const std::string point = other_slot_point;
  const boards::SlotTexts before = TRY(read_slot_texts(storage, point));
  const boards::SlotTexts after = boards::with_settings(before, settings);
  TRY(boards::make_writable(point));
  TRY(storage.replace_file(point + "/cmdline.txt", after.command_line, 0600));
  if (!before.firmware_config.empty())
    TRY(storage.replace_file(point + "/config.txt", after.firmware_config, 0600));
  return boards::make_read_only(point);
}

Result<> with_other_slot_mounted(int partition, const std::function<Result<>()>& work) {
  TRY(mount_slot(partition, other_slot_point));
  const Result<> done = work();
  const Result<> unmounted = boards::unmount(other_slot_point);
  return done ? unmounted : done;
}

}  // namespace

Result<> check_boot_settings(const boards::BootSettings& settings, std::string_view board) {
  if (!settings.firmware_lines.empty() && !board.starts_with("raspberry-pi"))
    return fail(ErrorCode::invalid,
                "[board] firmware-config: only a Raspberry Pi has a config.txt");
  constexpr std::string_view overlay_key = "dtoverlay=";
  const std::vector<std::string> overlays =
      TRY(os::empty_if_missing(boards::names_in(std::string(running_slot_point) + "/overlays")));
  for (const std::string& line : settings.firmware_lines) {
    const std::string value = line.substr(line.find('=') + 1);
    if (line.starts_with(overlay_key) &&
        !std::ranges::contains(overlays, value.substr(0, value.find(',')) + ".dtbo"))
      return fail(ErrorCode::invalid,
                  std::format("[board] firmware-config: the image has no overlay {}", value));
  }
  // raspberrypi/linux#7230
  if (board == "raspberry-pi-5" &&
      std::ranges::any_of(settings.kernel_arguments,
                          [](const auto& word) { return word.starts_with("cma="); }))
    return fail(ErrorCode::invalid,
                "[board] kernel-arguments: with cma=, a Pi 5 may not be able to try an update");
  if (settings.digest() == running_digest()) return {};
  const boards::BootFacts boot = boards::boot_facts(boot_folder);
  if (boot.partition == 0) return fail(ErrorCode::unsupported, boards::explain_unknown_slot(boot));
  return boards::check_boot_counting(boot_folder);
}

std::string find_failed_settings(os::Storage& storage, const boards::BootSettings& settings) {
  if (settings.digest() == running_digest() || !was_tried(storage, settings.digest())) return "";
  return "it did not become healthy with the new [board] kernel-arguments or firmware-config, and "
         "went "
         "back to the old ones";
}

bool is_settings_trial(os::Storage& storage) {
  const boards::BootFacts boot = boards::boot_facts(boot_folder);
  return boot.partition != 0 && boot.rule != 0 && boot.partition != boot.rule &&
         was_tried(storage, running_digest());
}

Result<> forget_tried_settings(os::Storage& storage) {
  if (!storage.exists(tried_settings_file)) return {};
  return change_boot_partition([&] { return storage.remove_file(tried_settings_file); });
}

Result<bool> prepare_settings_trial(os::Storage& storage, const Booted& booted, const Logger& log) {
  const boards::BootSettings& wanted = booted.settings.boot;
  const boards::BootFacts boot = boards::boot_facts(boot_folder);
  if (const std::string failure = find_failed_settings(storage, wanted); !failure.empty())
    return fail(ErrorCode::invalid, failure);
  // The other slot is the way back.
  if (boot.partition != 0 && boot.rule != 0 && boot.partition != boot.rule) return false;
  if (wanted.digest() == running_digest()) {
    TRY(forget_tried_settings(storage));
    return false;
  }
  TRY(check_boot_settings(wanted, booted.board));
  log.info("copying the boot slot for new kernel arguments or firmware settings");
  TRY(copy_slot_with(storage, wanted));
  TRY(change_boot_partition(
      [&] { return storage.replace_file(tried_settings_file, wanted.digest() + "\n", 0600); }));
  const Result<> requested = request_trial_boot(boards::other_slot(boot.partition));
  if (!requested) std::ignore = forget_tried_settings(storage);
  TRY(requested);
  return true;
}

Result<> copy_slot_with(os::Storage& storage, const boards::BootSettings& settings) {
  const boards::BootFacts boot = boards::boot_facts(boot_folder);
  if (boot.partition == 0) return fail(ErrorCode::unsupported, boards::explain_unknown_slot(boot));
  // Also if the default is unknown: the slot that the firmware starts must stay as it is.
  if (TRY(boards::read_boot_choice(boot_folder)).rule != boot.partition)
    return fail(ErrorCode::conflict, "the running slot is on trial");
  const int other = boards::other_slot(boot.partition);
  const boards::BlockDevice source = TRY(boards::slot_device(boot_label, boot.partition));
  const boards::BlockDevice target = TRY(boards::slot_device(boot_label, other));
  TRY(boards::copy_slot(source, target));
  return write_slot_settings(storage, other, settings);
}

Result<boards::BootSettings> running_settings(os::Storage& storage) {
  return read_slot_texts(storage, running_slot_point).transform(boards::settings_in);
}

Result<> write_slot_settings(os::Storage& storage, int partition,
                             const boards::BootSettings& settings) {
  CHECK(partition != boards::boot_facts(boot_folder).partition);
  return with_other_slot_mounted(partition, [&] { return change_other_slot(storage, settings); });
}

Result<> request_trial_boot(int partition) {
  if (boards::default_entry_slot(boot_folder) == 0) return {};
  TRY(boards::check_boot_counting(boot_folder));
  return with_other_slot_mounted(partition, [partition] {
    return change_boot_partition([partition]() -> Result<> {
      TRY(boards::copy_boot_files(other_slot_point, boot_folder, partition));
      return boards::add_trial_entry(boot_folder, partition);
    });
  });
}

}  // namespace tripod::appliance
