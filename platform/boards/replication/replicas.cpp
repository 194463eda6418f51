#include "platform/boards/replication/replicas.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "platform/base/text.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/replication/drbd.h"
#include "platform/boards/replication/file_system.h"
#include "platform/boards/replication/jobs.h"
#include "platform/boards/replication/mapper.h"
#include "platform/boards/replication/notes.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {

Replicas::Replicas(linux_os::Loop& loop, std::vector<std::string> command,
                   const std::string& data_dir, const std::string& run_folder)
    : loop_(loop),
      processes_(loop, std::move(command)),
      disk_root_(data_dir + "/replicated"),
      run_root_(run_folder + "/replicated") {}

std::unique_ptr<os::Operation> Replicas::run(const os::ReplicaJob& job,
                                             os::VolumeHelper::Done done) {
  return processes_.start(to_arguments(layout_of(job.volume), job), std::move(done));
}

std::string Replicas::fingerprint() {
  const std::string status = drbd_status();
  // A disk that begins to queue changes nothing in DRBD, but it sends a uevent.
  std::string states =
      status.empty() ? "" : read_text("/sys/kernel/uevent_seqnum", 64).value_or("");
  for (const std::string_view line : split(status, '\n'))
    if (line.contains(" cs:")) states += line;
  return states;
}

std::string Replicas::path_of(const std::string& volume) {
  return layout_of(volume).mount_point() + "/data";
}

Result<std::set<std::string>> Replicas::users(const std::string& volume) {
  const auto names = TRY(os::empty_if_missing(names_in(layout_of(volume).run_path("users"))));
  return std::set<std::string>(names.begin(), names.end());
}

Result<> Replicas::set_user(const std::string& volume, const std::string& user, bool uses) {
  const Layout layout = layout_of(volume);
  if (!uses) {
    layout.remove_marker("users/" + user);
    return {};
  }
  TRY(make_folders(layout.run_path("users"), 0700));
  return write_text(layout.run_path("users/" + user), "");
}

os::Lane& Replicas::lane() {
  return lane_ ? *lane_ : lane_.emplace(loop_);
}

os::Lane& Replicas::transfer_lane() {
  return transfer_lane_ ? *transfer_lane_ : transfer_lane_.emplace(loop_);
}

Result<std::vector<std::string>> Replicas::volumes() {
  std::vector<std::string> names = TRY(os::empty_if_missing(names_in(disk_root_)));
  std::erase(names, "lost+found");
  return names;
}

std::string Replicas::folder_of(const std::string& volume) {
  const Layout layout = layout_of(volume);
  std::ignore = ::rename((layout.orphans() + "/" + volume).c_str(), layout.folder().c_str());
  return layout.folder();
}

Result<> Replicas::save_record(const std::string& volume, const std::string& text) {
  return replication::save_record(layout_of(volume), text);
}

Result<os::ReplicaState> Replicas::observe(const std::string& volume, std::int64_t copy) {
  const Layout layout = layout_of(volume);
  os::ReplicaState state;
  TRY(observe_files(layout, copy, state));
  TRY(observe_notes(layout, state));
  state.attached_copy = layout.number("copy");
  state.active = state.attached_copy != 0;
  if (!state.active) return state;
  // Before the link: a link that is read later cannot be of an earlier session.
  state.session = layout.number("session");
  state.attachment = layout.marker("attachment");
  // Before the link, too: "unmounted and in sync" must cover the last write.
  observe_file_system(layout, state);
  const std::string status = drbd_status();
  if (status.empty()) return fail(ErrorCode::io, "/proc/drbd cannot be read");
  state.failed = !parse_drbd_status(status, layout.marker("minor"), state) || is_queueing(layout);
  state.formatted = !layout.marker("formatted").empty();
  if (!layout.marker("snapshot").empty()) state.has_transfer = true;
  state.mapped_bytes = static_cast<std::uint64_t>(layout.number("mapped-bytes"));
  state.device_bytes = device_bytes(layout);
  state.file_system_bytes = static_cast<std::uint64_t>(layout.number("file-system-bytes"));
  return state;
}

Result<os::Extent> Replicas::read_snapshot(const std::string& volume, std::uint64_t offset,
                                           std::uint64_t end) {
  constexpr std::uint64_t extent_bytes_max = 1 << 20;
  constexpr std::size_t block_bytes = 4096;
  constexpr int reads_max = 16;  // other transfers need this lane, too
  const auto snapshot = TRY(open_file(layout_of(volume).layer_node("snapshot"), O_RDONLY));
  ::posix_fadvise(snapshot.get(), 0, 0, POSIX_FADV_RANDOM);  // what is read ahead goes on close
  for (int reads = 0; reads < reads_max && offset < end; ++reads) {
    const Bytes data =
        TRY(read_at(snapshot.get(), metadata_bytes + offset,
                    static_cast<std::size_t>(std::min(extent_bytes_max, end - offset))));
    if (const std::size_t first = data.find_first_not_of('\0'); first != Bytes::npos) {
      const std::size_t from = first / block_bytes * block_bytes;
      const std::size_t to = (data.find_last_not_of('\0') / block_bytes + 1) * block_bytes;
      return os::Extent{offset + from, data.substr(from, to - from)};
    }
    offset += data.size();
  }
  return os::Extent{offset, {}};
}

Result<> Replicas::write_staged(const std::string& volume, const os::Extent& extent) {
  const auto file = TRY(open_file(layout_of(volume).file(os::staged_copy), O_WRONLY));
  TRY(write_at(file.get(), metadata_bytes + extent.offset, extent.data));
  // Waits for the extent before this one: etcd's syncs must not queue behind many.
  if (::sync_file_range(file.get(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0)
    return os_failure("writing a copy of " + volume);
  return {};
}

}  // namespace tripod::boards::replication
