#include "platform/boards/replication/mapper.h"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <format>
#include <ranges>

#include "platform/boards/disk/loop_mount.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {
namespace {

constexpr std::int64_t metadata_sectors = metadata_bytes / 512;

Result<> run_dmsetup(std::vector<std::string> words) {
  words.insert(words.begin(), dmsetup);
  words.insert(words.end(), {"--noudevsync", "--noudevrules"});
  return run_tool(std::move(words));
}

/// The lowest first.
constexpr const char* layers[] = {"queue", "origin", "meta", "data"};

std::string table_of(const Layout& layout, std::string_view layer, std::int64_t bytes) {
  const std::int64_t whole = metadata_sectors + bytes / 512;
  if (layer == "queue") {
    return std::format(
        "0 {} multipath 3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 {} 1", whole,
        layout.marker("loop"));
  }
  if (layer == "origin")
    return std::format("0 {} snapshot-origin {}", whole, layout.layer_node("queue"));
  if (layer == "meta")
    return std::format("0 {} linear {} 0", metadata_sectors, layout.layer_node("queue"));
  return std::format("0 {} linear {} {}", bytes / 512, layout.layer_node("origin"),
                     metadata_sectors);
}

Result<> finish_mapping(const Layout& layout, std::int64_t bytes) {
  // The file is synchronous, so flushes end here. A loop device would keep this for its next user.
  const std::string node = layout.layer_node("queue");
  TRY(write_text(std::format("/sys/block/{}/queue/write_cache", node.substr(node.rfind('/') + 1)),
                 "write through"));
  return layout.set_marker("mapped-bytes", std::to_string(bytes));
}

Result<> remove_layer(const Layout& layout, const std::string& layer) {
  if (TRY(layout.find_layer(layer)).empty()) return {};
  return run_dmsetup({"remove", "--retry", layout.layer_name(layer)});
}

}  // namespace

Result<> map_copy(const Layout& layout, std::int64_t copy, std::int64_t bytes) {
  const auto file = TRY(open_file(layout.file(copy), O_RDWR));
  const LoopDevice loop = TRY(attach_loop(file, true));
  TRY(layout.set_marker("loop", loop.node));
  for (const char* layer : layers)
    TRY(run_dmsetup(
        {"create", layout.layer_name(layer), "--table", table_of(layout, layer, bytes)}));
  return finish_mapping(layout, bytes);
}

Result<> extend_mapping(const Layout& layout, std::int64_t bytes) {
  const auto loop = TRY(open_file(layout.marker("loop"), O_RDWR));
  if (::ioctl(loop.get(), LOOP_SET_CAPACITY, 0) != 0) return os_failure("growing the loop device");
  for (const char* layer : layers) {
    TRY(run_dmsetup(
        {"reload", layout.layer_name(layer), "--table", table_of(layout, layer, bytes)}));
    TRY(run_dmsetup({"resume", "--noflush", "--nolockfs", layout.layer_name(layer)}));
  }
  return finish_mapping(layout, bytes);
}

bool is_queueing(const Layout& layout) {
  // Without dmsetup: this is asked regularly.
  struct {
    dm_ioctl header;
    dm_target_spec target;
    char status[256];
  } request{};
  request.header.version[0] = DM_VERSION_MAJOR;
  request.header.data_size = sizeof request - 1;
  request.header.data_start = sizeof request.header;
  layout.layer_name("queue").copy(request.header.name, DM_NAME_LEN - 1);
  const auto control = open_file("/dev/mapper/control", O_RDWR);
  return control && ::ioctl(control->get(), DM_TABLE_STATUS, &request) == 0 &&
         std::string_view(request.status).contains(" F ");
}

void fail_queued_writes(const Layout& layout) {
  std::ignore = run_dmsetup({"message", layout.layer_name("queue"), "0", "fail_if_no_path"});
}

Result<> unmap_copy(const Layout& layout) {
  for (const char* layer : std::views::reverse(layers)) TRY(remove_layer(layout, layer));
  return {};
}

Result<> take_snapshot(const Layout& layout) {
  if (layout.marker("attachment").empty())
    return fail(ErrorCode::unavailable, "the volume is not attached");
  TRY(drop_snapshot(layout));
  const auto store = TRY(open_file(layout.folder(), O_RDWR | O_TMPFILE));
  struct statvfs disk{};
  if (::fstatvfs(store.get(), &disk) != 0 ||
      ::ftruncate(store.get(), static_cast<off_t>(disk.f_bavail / 4 * disk.f_frsize)) != 0)
    return os_failure("making room for a snapshot");
  const LoopDevice loop = TRY(attach_loop(store, true));
  TRY(layout.set_marker("snapshot", loop.node));
  // Only when it resumes does the origin begin to split writes at the snapshot's chunks.
  TRY(run_dmsetup({"suspend", "--nolockfs", layout.layer_name("origin")}));
  const Result<> created =
      run_dmsetup({"create", layout.layer_name("snapshot"), "--table",
                   std::format("0 {} snapshot {} {} N 128",
                               metadata_sectors + layout.number("mapped-bytes") / 512,
                               layout.layer_node("queue"), loop.node)});
  TRY(run_dmsetup({"resume", layout.layer_name("origin")}));
  TRY(created);
  return {};
}

Result<> drop_snapshot(const Layout& layout) {
  if (layout.marker("snapshot").empty()) return {};
  TRY(run_dmsetup({"resume", layout.layer_name("origin")}));  // if take_snapshot() was killed
  if (!remove_layer(layout, "snapshot")) {
    // A backup has it mounted. That gets I/O errors from now on, and holds the volume no longer.
    const std::string name = layout.layer_name("snapshot");
    TRY(run_dmsetup({"wipe_table", "--force", "--noflush", "--nolockfs", name}));
    TRY(run_dmsetup({"remove", "--deferred", name}));
  }
  layout.remove_marker("snapshot");
  return {};
}

}  // namespace tripod::boards::replication
