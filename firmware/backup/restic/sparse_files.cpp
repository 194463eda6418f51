#include "firmware/backup/restic/sparse_files.h"

#include "platform/base/human_size.h"
#include "platform/boards/backup/sparse_writer.h"
#include "platform/boards/containers/pod_ground.h"

namespace tripod::operations {
namespace {

/// Each file costs one start of restic, which is not worth it for less.
constexpr std::int64_t hole_bytes_min = 256 << 10;
constexpr Duration hole_progress_period = std::chrono::seconds(10);
constexpr std::int64_t sparse_progress_bytes = 64 << 20;

/// Reads the lines of `restic ls --json`.
struct LargeFiles {
  std::string root;
  std::multimap<std::int64_t, std::string, std::greater<>> by_size = {};  // paths below `root`
  std::set<std::int64_t> inodes = {};
  std::int64_t dense_bytes = 0;  // what all files would take without holes
  Bytes line = {};

  void add_file(const json::Value& node) {
    constexpr std::int64_t block = boards::SparseWriter::block_bytes;
    const std::int64_t size = json::get_int(node, "size").value_or(0);
    const std::string path = text_at(node, "path");
    const bool is_large = size >= hole_bytes_min;
    if (const auto inode = json::get_int(node, "inode"); is_large && inode) {
      const bool is_first_link = inodes.insert(*inode).second;
      if (!is_first_link) return;
    }
    dense_bytes += (size + block - 1) / block * block;
    // JSON has lost the bytes of a name that is not UTF-8.
    if (is_large && path.starts_with(root + "/") && !path.contains("/../") &&
        !path.contains("\uFFFD"))
      by_size.emplace(size, path.substr(root.size()));
  }
  void add_output(BytesView data) {
    for (const char byte : data) {
      line += byte;
      if (byte != '\n') continue;
      const json::Value node = json::parse(std::exchange(line, {})).value_or(json::Value());
      if (json::get_string(node, "type") == "file") add_file(node);
    }
  }
};

/// Returns the bytes that it takes on the disk.
Task<Result<std::uint64_t>> write_sparse_file(const ClaimJob* job, const Restic* restic,
                                              std::string folder, std::string path) {
  const ClaimRequest& request = job->request;
  auto writer =
      CO_TRY(boards::make_folders(management::folder_of(folder + path), 0700).and_then([&] {
        return boards::SparseWriter::create(folder + path);
      }));
  std::int64_t done = 0;
  CO_TRY(co_await restic->stream(
      {"dump", request.snapshot, request.saved.snapshot_path() + path}, [&](BytesView data) {
        writer.append(data);
        const std::int64_t before = std::exchange(done, done + std::ssize(data));
        if (before == 0 || before / sparse_progress_bytes != done / sparse_progress_bytes)
          job->context->progress(
              std::format("{}: {} of {}", request.claim.claim, human_size(done), printable(path)));
      }));
  co_return writer.finish();
}

}  // namespace

Task<Result<>> write_sparse_files(const ClaimJob* job, const Restic* restic, std::string folder,
                                  std::int64_t room_bytes) {
  const ClaimRequest& request = job->request;
  // The files take at most their sizes, and what else they took for folders and partial blocks.
  if (request.saved_size_bytes - request.saved.used_bytes < hole_bytes_min ||
      request.saved_size_bytes + request.saved.used_bytes <= room_bytes)
    co_return Result<>{};
  LargeFiles files{request.saved.snapshot_path()};
  CO_TRY(co_await restic->stream({"ls", "--json", request.snapshot},
                                 [&](BytesView data) { files.add_output(data); }));
  CO_TRY(boards::make_folders(folder, 0700));
  std::int64_t needed = files.dense_bytes;
  for (const auto& [size, path] : files.by_size) {
    if (needed - request.saved.used_bytes < hole_bytes_min || needed <= room_bytes / 10 * 9) break;
    const std::uint64_t used = CO_TRY(co_await write_sparse_file(job, restic, folder, path));
    needed -= std::max<std::int64_t>(size - static_cast<std::int64_t>(used), 0);
  }
  co_return Result<>{};
}

Result<> restore_holes(const ClaimJob& job, const std::string& folder) {
  const std::int64_t saved_bytes = job.request.saved.used_bytes;
  if (job.request.saved_size_bytes - saved_bytes < hole_bytes_min) return {};
  // Another file system counts differently, which is not worth reading all files for.
  const std::int64_t excess_bytes =
      static_cast<std::int64_t>(boards::PodGround().folder_use(folder).bytes) - saved_bytes -
      saved_bytes / 100;
  if (excess_bytes <= 0) return {};
  os::Clock& clock = job.context->world.clock;
  MonotonicTime shown = clock.now();
  return boards::dig_holes(folder, excess_bytes, [&] {
    if (clock.now() - shown < hole_progress_period) return;
    shown = clock.now();
    job.context->progress(job.request.claim.claim + ": making the holes of sparse files");
  });
}

}  // namespace tripod::operations
