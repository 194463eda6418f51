#include "platform/boards/replication/notes.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {
namespace {

constexpr std::size_t record_slot_bytes = 4096;

/// Their names are VOLUME.COPY.REASON.img. Those that restores have replaced are left out.
Result<std::map<std::int64_t, std::string>> kept_names(const Layout& layout) {
  std::map<std::int64_t, std::string> names;
  const std::vector<std::string> orphans = TRY(os::empty_if_missing(names_in(layout.orphans())));
  for (const std::string& name : orphans) {
    const std::vector<std::string_view> parts = split(name, '.');
    if (parts.size() != 4 || parts[0] != layout.volume || parts[2] == "replaced") continue;
    if (const auto copy = to_number<std::int64_t>(parts[1])) names[*copy] = name;
  }
  return names;
}

/// Overwrites the spare file, and lets the two files change places.
Result<> exchange_record(const std::string& file, const std::string& spare, std::string text) {
  const Descriptor next = TRY(open_file(spare, O_WRONLY | O_CREAT));
  const off_t old_size = std::max<off_t>(::lseek(next.get(), 0, SEEK_END), 0);
  text.resize(std::max({text.size(), record_slot_bytes, static_cast<std::size_t>(old_size)}), ' ');
  TRY(write_at(next.get(), 0, text));
  if (::fsync(next.get()) != 0) return os_failure("syncing " + spare);
  if (::renameat2(AT_FDCWD, spare.c_str(), AT_FDCWD, file.c_str(), RENAME_EXCHANGE) == 0) return {};
  if (errno == ENOENT && ::rename(spare.c_str(), file.c_str()) == 0) return {};
  return os_failure("renaming " + spare);
}

}  // namespace

Result<> observe_notes(const Layout& layout, os::ReplicaState& state) {
  const std::string orphans = layout.orphans().substr(layout.orphans().rfind('/') + 1);
  const auto names = TRY(kept_names(layout));
  for (const auto& [copy, name] : names) state.kept[copy] = std::format("{}/{}", orphans, name);
  state.dropped_attachment = read_link(layout.folder() + "/dropped");
  return {};
}

Result<> save_record(const Layout& layout, std::string text) {
  const std::string file = layout.folder() + "/record.json";
  const std::string spare = layout.folder() + "/record.spare";
  const Bytes stored = read_text(file).value_or("");
  if (trim(stored) != text) {
    // The spare must not be record.json any more on the disk, also after an interrupted call.
    TRY(flush(layout.folder()));
    TRY(exchange_record(file, spare, std::move(text)));
  }
  // If the disk is too full for this, the next change reports it.
  if (const auto next = open_file(spare, O_WRONLY | O_CREAT);
      next && std::cmp_less(::lseek(next->get(), 0, SEEK_END), record_slot_bytes))
    std::ignore = ::fallocate(next->get(), 0, 0, record_slot_bytes);
  return flush(layout.folder());
}

Result<> mark_dropped(const Layout& layout, const std::string& attachment) {
  // A short link needs no data block, which a full or failing disk may not have.
  TRY(replace_link(layout.folder() + "/dropped", attachment));
  return flush(layout.folder());
}

Result<> keep_copy(const Layout& layout, std::int64_t copy, const std::string& reason) {
  TRY(make_folders(layout.orphans(), 0700));
  const std::string path =
      std::format("{}/{}.{}.{}.img", layout.orphans(), layout.volume, copy, reason);
  if (::link(layout.file(copy).c_str(), path.c_str()) != 0 && errno != EEXIST)
    return os_failure("linking " + path);
  TRY(flush(layout.orphans()));
  return flush(layout.orphans() + "/..");
}

Result<> remove_kept_copies(const Layout& layout) {
  const auto names = TRY(kept_names(layout));
  for (const auto& [copy, name] : names) {
    const std::string path = std::format("{}/{}", layout.orphans(), name);
    if (::unlink(path.c_str()) != 0) return os_failure("deleting " + path);
  }
  return {};
}

}  // namespace tripod::boards::replication
