#include "platform/boards/update/systemd_boot.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/machine_state.h"
#include "platform/boards/update/boot_choice.h"

namespace tripod::boards {
namespace {

constexpr std::size_t loader_entry_bytes = 512;
constexpr const char* entries_folder = "/loader/entries/";
constexpr const char* default_entry = "/loader/entries/default.conf";
constexpr const char* trial_entry = "/loader/entries/trial+1.conf";

Result<> write_loader_entry(const std::string& esp, int partition, bool trial) {
  const std::string_view slot = slot_name(partition);
  const Bytes command_line = TRY(read_text(std::format("{}/slot-{}/cmdline.txt", esp, slot)));
  std::string text = std::format(
      "title tripod, slot {0}\nsort-key {1}\nlinux /slot-{0}/vmlinuz\n"
      "initrd /slot-{0}/initramfs.gz\noptions {2} tripod.slot={3}{4}\n",
      slot, trial ? "1-trial" : "2-default", trim(command_line), partition,
      trial ? " tripod.tried=1" : "");
  if (text.size() > loader_entry_bytes)
    return fail(ErrorCode::too_large, "the kernel's command line does not fit a boot entry");
  text.resize(loader_entry_bytes, '\n');
  const auto file = TRY(open_file(esp + (trial ? trial_entry : default_entry), O_WRONLY | O_CREAT));
  TRY(write_at(file.get(), 0, text));
  if (::fsync(file.get()) != 0) return os_failure("syncing a boot entry");
  return {};
}

/// Synced piece by piece, so that the disk's other users never wait for long.
Result<> copy_synced(const std::string& from, const std::string& to) {
  const auto source = TRY(open_file(from, O_RDONLY));
  const auto target = TRY(open_file(to, O_WRONLY | O_CREAT | O_TRUNC));
  while (true) {
    const ssize_t sent = ::sendfile(target.get(), source.get(), nullptr, 2 << 20);
    if (sent < 0 || ::fsync(target.get()) != 0) return os_failure("writing " + to);
    if (sent == 0) return {};
  }
}

}  // namespace

int default_entry_slot(const std::string& esp) {
  const Bytes text = read_text(esp + default_entry).value_or("");
  return to_number<int>(trim(argument_in(text, "tripod.slot"))).value_or(0);
}

Result<> check_boot_counting(const std::string& esp) {
  if (::access((esp + trial_entry).c_str(), F_OK) != 0) return {};
  return fail(
      ErrorCode::unsupported,
      "the boot loader has not counted its last try, so a failed update would not be undone. "
      "Restart the board; if this stays, its firmware cannot rename files and needs an update");
}

Result<> copy_boot_files(const std::string& slot, const std::string& esp, int partition) {
  const std::string folder = std::format("{}/slot-{}", esp, slot_name(partition));
  TRY(make_folders(folder, 0700));
  for (const char* name : {"/vmlinuz", "/initramfs.gz", "/cmdline.txt"})
    TRY(copy_synced(slot + name, folder + name));
  return {};
}

Result<> add_trial_entry(const std::string& esp, int partition) {
  // The loader cannot rename to a name that exists.
  const std::string folder = esp + entries_folder;
  for (const std::string& name : TRY(os::empty_if_missing(names_in(folder)))) {
    if (name.starts_with("trial+") && ::unlink((folder + name).c_str()) != 0)
      return os_failure("removing " + name);
  }
  return write_loader_entry(esp, partition, true);
}

Result<> set_default_entry(const std::string& esp, int partition) {
  return write_loader_entry(esp, partition, false);
}

}  // namespace tripod::boards
