#pragma once
// The choice of the boot slot under systemd-boot (docs/project/images.md).
// loader/entries/default.conf names the usual slot. trial+1.conf sorts before it, until the loader
// has counted its one try by renaming it. No EFI variable is used, since U-Boot cannot store one at
// run time.
//
// `esp` is where the first partition is mounted, writable for calls that write. Calls block.

#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// The partition that default.conf boots; 0 when this board has no systemd-boot.
int default_entry_slot(const std::string& esp);

/// Fails when the loader has not counted the last try: a failed update would be booted for ever.
Result<> check_boot_counting(const std::string& esp);

/// Copies kernel and initramfs of the slot that is mounted at `slot` to where the loader reads
/// them.
Result<> copy_boot_files(const std::string& slot, const std::string& esp, int partition);

Result<> add_trial_entry(const std::string& esp, int partition);

/// One sector, overwritten in place.
Result<> set_default_entry(const std::string& esp, int partition);

}  // namespace tripod::boards
