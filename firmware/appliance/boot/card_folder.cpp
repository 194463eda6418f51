#include "firmware/appliance/boot/card_folder.h"

#include <format>
#include <vector>

#include "platform/base/text.h"
#include "platform/os/listing.h"

namespace tripod::appliance {

Result<std::string> find_card_folder(os::Storage& storage, const std::string& partition) {
  if (storage.exists(partition + "/tripod.ini")) return partition;
  auto folders = TRY(os::empty_if_missing(storage.list(partition)));
  std::erase_if(folders, [&](const std::string& name) {
    return name.starts_with('.') ||
           !storage.exists(std::format("{}/{}/tripod.ini", partition, name));
  });
  if (folders.empty()) return partition;
  if (folders.size() == 1) return std::format("{}/{}", partition, folders.front());
  return fail(ErrorCode::invalid,
              std::format("{} each have a tripod.ini; expected the folder of one board",
                          join(folders, ", ")));
}

}  // namespace tripod::appliance
