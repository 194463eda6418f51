#pragma once
// Settings and counters of an Ethernet controller. Calls block only for moments.

#include <cstdint>
#include <string>

namespace tripod::boards {

/// True if it was on, and is off now. The link is negotiated anew then.
bool disable_energy_efficient_ethernet(const std::string& interface);

/// Turns TCP segmentation offload off if the interface has this driver. True if it is off then.
bool disable_segmentation_offload(const std::string& interface, std::string_view driver);

struct PacketCounts {
  std::uint64_t sent = 0;  // that the controller has finished with
  std::uint64_t received = 0;
};
PacketCounts packet_counts(const std::string& interface);

/// Queues a frame that nobody acts on.
void send_probe_frame(int link);

}  // namespace tripod::boards
