#include "firmware/appliance/disks/handover.h"

#include <format>

#include "firmware/management/profile.h"
#include "platform/linux/files/file_reader.h"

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
  constexpr int depth_max = 8;  // the console's set-up keeps an owner's folder below /board
  std::string aside = disk + "/etcd-replaced-1";
  for (int n = 2; storage.exists(aside); ++n) aside = std::format("{}/etcd-replaced-{}", disk, n);
  TRY(storage.make_directories(aside, 0700));
  for (const char* folder : {"/etcd", "/pki", "/board"}) {
    if (storage.exists(disk + folder)) TRY(storage.rename_file(disk + folder, aside + folder));
    for (const std::string& file : management::files_below(storage, card + folder, depth_max))
      TRY(copy_large_file(storage, file, disk + file.substr(card.size())));
  }
  return {};
}

}  // namespace tripod::appliance
