#pragma once
// Brings [board] kernel-arguments and firmware-config into the boot slots. The running slot is
// never changed: it is copied to the other one, which gets them and is tried like an update. Calls
// block.

#include "firmware/appliance/boot/boot.h"

namespace tripod::appliance {

/// Fails for what this board's image or firmware cannot honour.
Result<> check_boot_settings(const boards::BootSettings& settings, std::string_view board);

/// Why the slot with these settings was not kept; empty if none has been tried, or it runs.
std::string find_failed_settings(os::Storage& storage, const boards::BootSettings& settings);
/// Whether the running slot was made by prepare_settings_trial(), and is not kept yet.
bool is_settings_trial(os::Storage& storage);
Result<> forget_tried_settings(os::Storage& storage);

/// At a start. True: the other slot has the settings now, and the board is to try it. Fails with
/// why the board goes on without them.
Result<bool> prepare_settings_trial(os::Storage& storage, const Booted& booted, const Logger& log);

/// Makes the other slot a copy of the running one with these settings.
Result<> copy_slot_with(os::Storage& storage, const boards::BootSettings& settings);
Result<boards::BootSettings> running_settings(os::Storage& storage);
Result<> write_slot_settings(os::Storage& storage, int partition,
                             const boards::BootSettings& settings);
/// Has the loader start that slot once. A Raspberry Pi is asked by the reboot itself.
Result<> request_trial_boot(int partition);

}  // namespace tripod::appliance
