#include "firmware/appliance/boot/boot.h"

#include <algorithm>
#include <format>

#include "firmware/appliance/boot/card_folder.h"
#include "firmware/appliance/boot/clock_floor.h"
#include "firmware/appliance/boot/drop_ins.h"
#include "firmware/appliance/boot/managed_card.h"
#include "firmware/appliance/boot/pods.h"
#include "firmware/appliance/disks/boot_disk.h"
#include "firmware/appliance/disks/data.h"
#include "firmware/appliance/slots/reset_tests.h"
#include "firmware/appliance/slots/slot_settings.h"
#include "firmware/management/healing/file_healer.h"
#include "firmware/node/damage/damage_record.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/boards/drivers/drivers.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/machine_state.h"
#include "platform/boards/system/mounts.h"
#include "platform/boards/system/signals_of_life.h"
#include "platform/boards/time/clock_setting.h"
#include "platform/boards/update/slot_device.h"

namespace tripod::appliance {
namespace {

constexpr std::chrono::seconds udev_timeout{60};
constexpr std::chrono::seconds trial_start_timeout{300};

void add_problem(Booted& booted, std::string_view text) {
  if (!booted.problem.empty()) booted.problem += '\n';
  booted.problem += text;
}

/// A slot on trial that hangs before its configuration is read must go back, too.
void arm_watchdog_on_trial(Booted& booted) {
  if (booted.watchdog || !boards::boot_facts(boot_folder).tried) return;
  auto opened = boards::Watchdog::open(boards::watchdog_device, trial_start_timeout);
  if (!opened) return;
  if (opened->timeout() < trial_start_timeout / 2) return opened->disarm();  // nobody feeds it yet
  booted.watchdog = std::move(*opened);
}

/// Those of the initramfs, which reach the boot disk.
void load_early_modules(Booted& booted, const Logger& log) {
  for (const std::string& problem : boards::load_modules("/modules")) log.warn(problem);
  std::ignore = boards::remove_contents("/modules");  // the files are in memory
  arm_watchdog_on_trial(booted);
  const std::string leds = boards::kernel_argument("tripod.status-led");
  for (const std::string_view name : split(leds, ',')) booted.status_leds.emplace_back(name);
  boards::show_light("/sys", boards::Light::slow, booted.status_leds);
}

Result<> start_drivers(Booted& booted, const Logger& log) {
  TRY(mount_system());
  if (auto loaded = boards::load_named_modules({"i2c_dev", "ledtrig_timer"}); !loaded)
    log.warn(loaded.error().message);
  std::set<std::string> aliases;
  boards::load_device_drivers(aliases);
  arm_watchdog_on_trial(booted);
  boards::make_static_nodes();
  booted.udev_pid = TRY(boards::start_udev());
  boards::replay_devices(udev_timeout);
  boards::load_device_drivers(aliases);  // of devices that appeared before udev listened
  return {};
}

void read_configuration(Booted& booted, os::Storage& storage) {
  const auto folder = find_card_folder(storage, boot_folder);
  if (!folder) return add_problem(booted, "configuration: " + folder.error().message);
  booted.card_folder = *folder;
  auto text = storage.read_file(booted.configuration_file(), ini::file_bytes_max);
  if (!text) {
    add_problem(
        booted,
        std::format("configuration: {}; expected the file tripod.ini on the partition "
                    "{}: copy this board's folder of `tripod init` there, or run `tripod adopt`",
                    text.error().message, boot_label));
    return;
  }
  auto config = node::load_config(*text, booted.configuration_file(), {});
  if (!config) {
    add_problem(booted, config.error().message);
    return;
  }
  auto settings = node::read_board_settings(*config);
  CHECK(settings.has_value());  // load_config has checked them
  booted.settings = std::move(*settings);
  booted.config = std::move(*config);
}

/// Returns whether tripod.ini was among the healed files.
bool heal_files(const Booted& booted, os::World world, const Logger& log) {
  // The clock is not set yet, and the certificates that set it may be damaged.
  const WallTime known =
      clock_start(world.storage,
                  {.board_file = "/board.ini", .saved_file = saved_time_file, .certificates = {}});
  const WallTime now = std::max(known, boards::read_clock());
  if (!booted.repaired_disk.empty()) {  // the check below closes the incident
    std::ignore = node::record_damage_of(
        node::DamageSource::supervisor, world.storage, data_folder,
        {"the data partition", "e2fsck has repaired the file system on " + booted.repaired_disk},
        now);
  }
  const management::CheckOutcome outcome =
      management::FileHealer(world, layout_of(booted))
          .check(management::CheckReason::boot, now, !booted.repaired_disk.empty());
  outcome.log_to(log);
  return std::ranges::contains(outcome.healed, booted.configuration_file());
}

Result<> mount_disks(Booted& booted, os::World world, const Logger& log) {
  os::Storage& storage = world.storage;
  const auto boot_partition = mount_boot_partition();
  if (!boot_partition) return wrap("boot partition", boot_partition.error());
  if (auto started = start_drivers(booted, log); !started) return wrap("drivers", started.error());
  say_phase("modules");
  booted.tries_other_slot = continue_fallback_test(storage, log);
  if (booted.tries_other_slot) return {};
  TRY(erase_settings(storage));
  const std::string earlier_problems = booted.problem;
  read_configuration(booted, storage);
  Result<> mounted = mount_data(booted, *boot_partition, storage, log);
  if (heal_files(booted, world, log)) {
    booted.problem = earlier_problems;
    booted.config.reset();
    read_configuration(booted, storage);
    // The settings decide about the data disk and a factory reset.
    booted.data = DataState::absent;
    TRY(boards::unmount(data_folder));
    mounted = mount_data(booted, *boot_partition, storage, log);
  }
  management::Journal journal(storage, layout_of(booted));
  if (!journal.is_open()) return mounted;
  const auto failure = [&](const management::Profile& old) {
    const auto before = old.config().and_then(
        [](const node::Config& config) { return node::read_board_settings(config); });
    if (!booted.config || (before && before->boot == booted.settings.boot)) return std::string();
    return find_failed_settings(storage, booted.settings.boot);
  };
  booted.trial = TRY(journal.recover(failure));
  const std::string data_disk = booted.settings.data_disk;
  booted.problem = earlier_problems;
  booted.config.reset();
  read_configuration(booted, storage);
  if (booted.settings.data_disk == data_disk) return mounted;
  booted.data = DataState::absent;
  TRY(boards::unmount(data_folder));
  return mount_data(booted, *boot_partition, storage, log);
}

void apply_boot_settings(Booted& booted, os::Storage& storage, const Logger& log) {
  if (!booted.config) return;
  const Result<bool> prepared = prepare_settings_trial(storage, booted, log);
  if (!prepared) {
    booted.unapplied_boot_settings = prepared.error().message;
    log.error(booted.unapplied_boot_settings);
  }
  booted.tries_other_slot = prepared.value_or(false);
  if (!booted.tries_other_slot || !booted.trial) return;
  // The trial of the change goes on in the other slot.
  booted.trial->skip_once = true;
  std::ignore = management::Journal(storage, layout_of(booted))
                    .write(*std::exchange(booted.trial, std::nullopt));
}

/// What the kernel said when it died last, where the board keeps that in memory over a reset.
void keep_panics(os::Storage& storage, const Logger& log) {
  const std::string from = "/sys/fs/pstore";
  const std::string to = std::string(state_folder) + "/crashes";
  for (const std::string& name : os::empty_on_error(boards::names_in(from))) {
    const std::string record = std::format("{}/{}", from, name);
    auto text = boards::read_text(record);
    if (!text || !storage.make_directories(to, 0700)) continue;
    if (!storage.replace_file(std::format("{}/kernel-{}", to, name), *text, 0600)) continue;
    log.error("the kernel had panicked", LogField("record", "crashes/kernel-" + name));
    std::ignore = storage.remove_file(record);
  }
}

void prepare_data(Booted& booted, os::Storage& storage, const Logger& log) {
  if (booted.data != DataState::writable) return;
  const std::string state = state_folder;
  if (auto made = storage.make_directories(state, 0700); !made) {
    add_problem(booted, std::format("data partition: {}", made.error().message));
    return;
  }
  keep_panics(storage, log);
  auto seeded = boards::seed_randomness(storage, state + "/random-seed");
  if (!seeded) log.warn("no seed kept", LogField("error", seeded.error().to_string()));
  auto copied = copy_drop_ins(storage, {.from = booted.card_folder + "/pki",
                                        .to = std::string(data_folder) + "/pki",
                                        .record = state + "/dropped-in"});
  if (!copied) {
    add_problem(booted, std::format("copying pki/: {}", copied.error().message));
    return;
  }
  for (const std::string& name : *copied) log.info("dropped in", LogField("file", "pki/" + name));
}

void prepare_pods(Booted& booted, os::Storage& storage, const Logger& log) {
  if (!booted.config || !booted.config->has(node::Role::kubelet)) return;
  if (booted.data != DataState::writable) return;
  const Result<> prepared = prepare_for_pods(storage, log);
  if (!prepared) return add_problem(booted, prepared.error().message);
  booted.runs_pods = true;
  say_phase("pods");
}

void set_clock(Booted& booted, os::Storage& storage, const Logger& log) {
  const FloorSources sources{.board_file = "/board.ini",
                             .saved_file = saved_time_file,
                             .certificates = std::string(data_folder) + "/pki"};
  booted.clock_floor = clock_floor(storage, sources);
  const WallTime start = clock_start(storage, sources);
  if (boards::read_clock() >= start) return;
  auto set = boards::step_clock(start);
  if (set) {
    log.info("the clock begins at the last time that is known",
             LogField("time", to_rfc3339(start)));
  } else {
    log.warn("the clock stays wrong", LogField("error", set.error().to_string()));
  }
}

}  // namespace

void say_phase(std::string_view name) {
  const double seconds = static_cast<double>(boards::uptime().count()) / 1000;
  say(std::format("tripod: phase {} {:.3f}\n", name, seconds));
}

void say(std::string_view text) {
  boards::write_console(text);
}

Result<> open_console() {
  const Result<> entered = boards::enter_mounted_root();
  const Result<> mounted = boards::mount_kernel_file_systems();
  boards::use_console();
  return entered ? mounted : entered;
}

Booted boot(os::World world, Result<> mounted, const Logger& log) {
  os::Storage& storage = world.storage;
  Booted booted;
  say_phase("init");
  boards::take_control_alt_delete();
  boards::reboot_on_panic();
  if (!mounted) add_problem(booted, mounted.error().message);
  booted.board = boards::kernel_argument("tripod.board");
  booted.eeprom_date = boards::boot_facts(boot_folder).eeprom_date;
  load_early_modules(booted, log);
  if (auto disks = mount_disks(booted, world, log); !disks)
    add_problem(booted, disks.error().message);
  apply_boot_settings(booted, storage, log);
  if (booted.tries_other_slot) return booted;
  say_phase("data");
  prepare_data(booted, storage, log);
  set_clock(booted, storage, log);
  prepare_pods(booted, storage, log);
  if (!boards::wait_for_randomness(std::chrono::seconds(30))) {
    add_problem(booted, "the kernel has no random numbers, so no keys can be made");
  }
  if (!booted.config) prepare_rescue(booted, world, log);
  return booted;
}

}  // namespace tripod::appliance
