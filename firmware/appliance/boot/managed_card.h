#pragma once
// What remote management adds to the start of a card. Calls block.

#include "firmware/appliance/boot/boot.h"

namespace tripod::appliance {

/// While it exists, each start removes the card's settings and formats its data partition.
inline constexpr const char* erase_request_file = "/boot/erase-card";

management::Layout layout_of(const Booted& booted);
Result<> request_erase(os::Storage& storage);
/// The first step of an erase, if one is requested.
Result<> erase_settings(os::Storage& storage);

/// For a card without valid settings: the network of the last valid ones, else DHCP. A blank card
/// becomes unclaimed.
void prepare_rescue(Booted& booted, os::World world, const Logger& log);
/// Whether process 1 has acted on settings that differ in `next`.
bool differs_for_boot(const Booted& booted, const node::Config& next);

}  // namespace tripod::appliance
