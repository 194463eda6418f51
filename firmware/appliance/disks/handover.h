#pragma once
// A new card beside the data disk of the board that it replaces. Calls block.

#include "platform/os/storage.h"

namespace tripod::appliance {

/// The disk keeps its volumes, and gets the card's etcd data and keys; its own are set aside. Both
/// are mounted. It can be repeated after a power cut.
Result<> hand_over_member(os::Storage& storage, const std::string& card, const std::string& disk);

}  // namespace tripod::appliance
