#include "firmware/appliance/disks/handover.h"

#include <format>

#include "firmware/management/profile.h"
#include "platform/linux/files/file_reader.h"
#include "platform/linux/files/tree_listing.h"

namespace tripod::appliance {
namespace {

Result<> copy_large_file(os::Storage& storage, const std::string& from, const std::string& to) {
  TRY(storage.make_directories(management::folder_of(to), 0700));
  const auto reader = TRY(linux_os::open_file(from));
  const auto writer = TRY(storage.create_file(to, 0600));
  while (true) {
    const Bytes piece = TRY(reader->read(1 << 20));
    if (piece.empty()) return writer->sync();
    TRY(writer->append(piece));
  }
}

}  // namespace

Result<> hand_over_member(os::Storage& storage, const std::string& card, const std::string& disk) {
  std::vector<std::pair<std::string, std::vector<std::string>>> folders;
  for (const char* folder : {"etcd", "pki", "board"}) {
    folders.emplace_back(folder, TRY(linux_os::list_tree(card, folder)));
    for (const std::string& file : folders.back().second)
      TRY(linux_os::open_file(std::format("{}/{}", card, file)));
  }
  std::string aside = disk + "/etcd-replaced-1";
  for (int n = 2; storage.exists(aside); ++n) aside = std::format("{}/etcd-replaced-{}", disk, n);
  TRY(storage.make_directories(aside, 0700));
  for (const auto& [folder, files] : folders) {
    if (const std::string own = std::format("{}/{}", disk, folder); storage.exists(own))
      TRY(storage.rename_file(own, std::format("{}/{}", aside, folder)));
    for (const std::string& file : files)
      TRY(copy_large_file(storage, std::format("{}/{}", card, file),
                          std::format("{}/{}", disk, file)));
  }
  return {};
}

}  // namespace tripod::appliance
