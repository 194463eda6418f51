#pragma once
// Where tripod.ini and pki/ are on the boot partition. People copy a board's folder of
// `tripod init` there either whole or as its contents.

#include <string>

#include "platform/os/storage.h"

namespace tripod::appliance {

/// `partition` itself if it has a tripod.ini or no folder in it has one; else that folder. Fails if
/// several have one.
Result<std::string> find_card_folder(os::Storage& storage, const std::string& partition);

}  // namespace tripod::appliance
