#pragma once
// The first steps of process 1, before there is a loop: file systems, modules, partitions,
// randomness, configuration. Whatever goes wrong becomes a text for the person in front of the
// board; the board then waits instead of booting again and again.

#include <optional>
#include <string>
#include <string_view>

#include "firmware/management/changes/journal.h"
#include "firmware/management/profile.h"
#include "firmware/node/config/board_settings.h"
#include "firmware/node/config/config.h"
#include "platform/base/log.h"
#include "platform/boards/supervise/watchdog.h"
#include "platform/os/board.h"

namespace tripod::appliance {

inline constexpr std::string_view boot_label = "TRIPOD-BOOT";
inline constexpr const char* boot_folder = "/boot";
using management::data_folder;
inline constexpr const char* state_folder = "/var/lib/tripod/board";  // what process 1 keeps
inline constexpr const char* saved_time_file = "/var/lib/tripod/board/last-time";

enum class DataState : std::uint8_t { absent, writable };

struct Booted {
  std::string board;                      // "raspberry-pi-4", as the kernel's command line says
  std::string card_folder = boot_folder;  // with tripod.ini and pki/
  DataState data = DataState::absent;
  std::optional<node::Config> config;  // none when it is wrong; then `problem` says how
  node::BoardSettings settings;
  WallTime clock_floor;    // no time server may say an earlier time
  std::string problem;     // empty: the server may be started
  bool runs_pods = false;  // it has the role, and all that it takes
  std::vector<std::string> status_leds;
  bool blank = false;                             // it has neither settings nor data
  std::optional<management::JournalEntry> trial;  // of settings
  bool tries_other_slot = false;                  // at once, with new settings or as a test
  std::string unapplied_boot_settings;            // why the running slot lacks them
  std::string repaired_disk;                      // by e2fsck, at this start
  std::string eeprom_date;
  int udev_pid = 0;
  std::optional<boards::Watchdog> watchdog;  // armed already, in a slot on trial

  std::string configuration_file() const { return card_folder + "/tripod.ini"; }
};

/// "tripod: phase data 1.234" on the console: how far the boot has come, in seconds since the
/// kernel started.
void say_phase(std::string_view name);
/// One line, or several, on the console, as they are.
void say(std::string_view text);

/// Mounts what the kernel has and speaks on the console from then on; the first thing of all.
Result<> open_console();

/// Everything up to the network.
Booted boot(os::World world, Result<> mounted, const Logger& log);

}  // namespace tripod::appliance
