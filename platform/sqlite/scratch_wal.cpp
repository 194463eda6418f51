#include "platform/sqlite/scratch_wal.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <format>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "platform/base/check.h"
#include "platform/sqlite/database.h"
#include "platform/sqlite/mutex.h"
#include "platform/sqlite/page_buffers.h"
#include "platform/sqlite/page_checksums.h"
#include "platform/sqlite/undo_format.h"
#include "platform/sqlite/vfs_file.h"

namespace tripod::sqlite {
namespace {

using undo_format::add_to_sum;
using undo_format::Batch;
using undo_format::batch_header_bytes;
using Page = std::uint32_t;

constexpr sqlite3_int64 wal_header_bytes = 32;
constexpr sqlite3_int64 frame_header_bytes = 24;
constexpr sqlite3_int64 block_bytes = 4096;        // of the file system
constexpr std::size_t held_bytes_max = 60 * 1024;  // of frames that go out in one write
/// An undo file larger than that is cut after use.
constexpr sqlite3_int64 undo_kept_bytes = 1024 * 1024;

std::uint32_t big_endian(const char* in) {
  std::uint32_t value = 0;
  for (int i = 0; i < 4; ++i) value = value << 8U | static_cast<unsigned char>(in[i]);
  return value;
}

std::string with_zeros(std::string name) {
  name.append(2, '\0');
  return name;
}

}  // namespace

struct ScratchWal::State {
  sqlite3_vfs* base = nullptr;
  sqlite3_vfs vfs{};
  std::string name;
  std::string path, wal, scratch, undo;  // full, two zeros behind each

  /// Of the WAL, by what was written to it; its writer and a checkpoint may come at the same time.
  struct Frame {
    std::uint64_t generation = 0;  // of the WAL, which begins anew from time to time
    std::int64_t number = 0;       // from 1
  };
  Mutex wal_mutex;
  std::uint32_t page_bytes = 0;
  std::uint64_t wal_generation = 0;
  bool wal_is_new = false;  // a header, no frame
  /// Pages whose newest content may not be in the database file.
  std::unordered_map<Page, Frame> pending;

  /// Of the writer alone. Nothing behind this place belongs to the WAL's present generation.
  sqlite3_int64 wal_end = 0;
  /// Behind the last frame, and the last bytes before that place if the file lacks them still.
  sqlite3_int64 frames_end = 0;
  Bytes held;
  bool commits = false;  // the frame whose header was written last

  /// Of the checkpoint; one at a time.
  Mutex checkpoint_mutex;
  VfsFile undo_file, main_file;
  std::uint64_t began_in = 0;  // generation of the WAL
  bool undoable = false;       // the undo file says something
  std::unordered_set<Page> saved;
  Batch next;                           // place, generation and file_pages of the batch to come
  sqlite3_int64 undo_bytes = 0;         // up to which it is used
  std::optional<sqlite3_int64> cut_to;  // the database file, once nothing can be undone
  /// Holds pages only while `undoable`, so settle() will write them.
  WriteBuffer main_buffer{[this](BytesView pages, std::size_t bytes, std::int64_t offset) {
    const int result = main_file.write(offset, pages.data(), pages.size());
    for (std::size_t at = 0; at < pages.size(); at += bytes)
      track_write(pages.substr(at, bytes), offset + static_cast<std::int64_t>(at), result);
    return result;
  }};
  ReadBuffer wal_buffer;  // under SQLite's checkpoint lock, which keeps those frames as they are

  Mutex sums_mutex;
  std::size_t summed_bytes = 0;  // of a page
  PageChecksums main_sums, wal_sums;

  ~State() {
    if (!name.empty()) sqlite3_vfs_unregister(&vfs);
  }

  int open_files() {
    if (!undo_file) {
      if (int result = undo_file.open(*base, undo, VfsFile::Mode::create)) return result;
    }
    if (main_file) return SQLITE_OK;
    return main_file.open(*base, path, VfsFile::Mode::write);
  }

  bool there(const std::string& file) const {
    int exists = 0;
    return base->xAccess(base, file.c_str(), SQLITE_ACCESS_EXISTS, &exists) == SQLITE_OK &&
           exists != 0;
  }

  // --- checksums ---

  enum class Access : std::uint8_t { read, written, lost };

  /// False if a page that was read is not what it has been. Other pieces than pages always pass.
  bool track(bool in_wal, BytesView data, sqlite3_int64 offset, Access access) {
    if (data.size() < 512 || !std::has_single_bit(data.size())) return true;
    const std::uint32_t sum = PageChecksums::of(data);
    const Lock lock(sums_mutex);
    if (std::exchange(summed_bytes, data.size()) != data.size()) main_sums = wal_sums = {};
    PageChecksums& sums = in_wal ? wal_sums : main_sums;
    const auto page =
        static_cast<std::size_t>(offset / (std::ssize(data) + (in_wal ? frame_header_bytes : 0)));
    if (access == Access::read && sums.get(page) != PageChecksums::unknown)
      return sums.get(page) == sum;
    sums.set(page, access == Access::lost ? PageChecksums::unknown : sum);
    return true;
  }

  void track_write(BytesView page, sqlite3_int64 offset, int result) {
    track(false, page, offset, result == SQLITE_OK ? Access::written : Access::lost);
  }

  /// True if the page had to be written again.
  Result<bool> scrub_page(os::UncachedFile& disk, std::uint64_t offset, std::size_t bytes,
                          std::uint32_t sum, bool may_write) {
    const auto is_whole = [sum](const Result<Bytes>& page) {
      return page && (sum == PageChecksums::unknown || PageChecksums::of(*page) == sum);
    };
    const Result<Bytes> stored = disk.read(offset, bytes);
    if (is_whole(stored)) return false;
    if (!stored && stored.error() != ErrorCode::corrupt) return std::unexpected(stored.error());
    if (may_write && open_files() == SQLITE_OK) {
      const Result<Bytes> cached = main_file.read_some(offset, bytes);
      if (is_whole(cached) && main_file.write_durably(offset, *cached) &&
          is_whole(disk.read(offset, bytes)))
        return true;
    }
    return fail(ErrorCode::corrupt, std::format("page {} {}", offset / bytes + 1,
                                                stored ? "has changed" : "cannot be read"));
  }

  // --- the WAL ---

  int wrote(const char* data, int size, sqlite3_int64 offset) {
    const Lock lock(wal_mutex);
    if (offset == 0) {
      if (size != wal_header_bytes) return SQLITE_IOERR_WRITE;
      page_bytes = big_endian(data + 8);
      ++wal_generation;
      wal_is_new = true;
      return SQLITE_OK;
    }
    if (page_bytes == 0) return SQLITE_IOERR_WRITE;
    const sqlite3_int64 frame_bytes = frame_header_bytes + page_bytes;
    const sqlite3_int64 place = (offset - wal_header_bytes) % frame_bytes;
    if (place == frame_header_bytes && size == static_cast<int>(page_bytes)) return SQLITE_OK;
    if (place != 0 || size != frame_header_bytes) return SQLITE_IOERR_WRITE;
    wal_is_new = false;
    Frame& frame = pending[big_endian(data)];
    const std::int64_t number = (offset - wal_header_bytes) / frame_bytes + 1;
    if (frame.generation != wal_generation) frame = {wal_generation, number};
    frame.number = std::max(frame.number, number);
    return SQLITE_OK;
  }

  /// SQLite wants the WAL durable and will overwrite pages of the database then; instead, what they
  /// hold is made durable. (The writer also asks, once the WAL has begun anew; it does not wait.)
  int before_checkpoint() {
    {
      const Lock wal_lock(wal_mutex);
      if (wal_is_new) return SQLITE_OK;
    }
    const Lock lock(checkpoint_mutex);
    std::vector<Page> pages;
    {
      const Lock wal_lock(wal_mutex);
      for (const auto& [page, frame] : pending) {
        if (!saved.contains(page)) pages.push_back(page);
      }
    }
    if (pages.empty()) return SQLITE_OK;
    if (int result = open_files()) return result;
    if (!undoable) {
      sqlite3_int64 bytes = 0;
      if (int result = main_file.size(bytes)) return result;
      next.file_pages = static_cast<std::uint64_t>(bytes / page_bytes);
      next.place = 0;
      ++next.generation;
      undo_bytes = 0;
    }
    std::erase_if(pages, [this](Page page) { return page > next.file_pages; });
    std::ranges::sort(pages);
    return save(pages);
  }

  /// Even without a page: how long the file was is worth knowing.
  int save(const std::vector<Page>& pages) {
    Batch batch = next;
    batch.page_bytes = page_bytes;
    batch.pages = static_cast<std::uint32_t>(pages.size());
    Bytes numbers(4 * pages.size(), '\0');
    for (std::size_t i = 0; i < pages.size(); ++i)
      undo_format::put(numbers.data() + 4 * i, pages[i]);
    batch.sum = add_to_sum(sum_of_header(batch), numbers);
    if (int result =
            undo_file.write(undo_bytes + batch.numbers_at(), numbers.data(), numbers.size());
        !numbers.empty() && result != SQLITE_OK) {
      return result;
    }
    Bytes content(page_bytes, '\0');
    sqlite3_int64 at = undo_bytes + batch.content_at();
    for (const Page page : pages) {
      const sqlite3_int64 from = sqlite3_int64{page - 1} * page_bytes;
      if (int result = main_file.read(from, content.data(), content.size())) return result;
      if (int result = undo_file.write(at, content.data(), content.size())) return result;
      batch.sum = add_to_sum(batch.sum, content);
      at += page_bytes;
    }
    const auto header = encode(batch);
    if (int result = undo_file.write(undo_bytes, header.data(), header.size())) return result;
    if (int result = undo_file.sync()) return result;
    undoable = true;
    saved.insert(pages.begin(), pages.end());
    undo_bytes += batch.size();
    ++next.place;
    return SQLITE_OK;
  }

  /// All of the WAL's frames up to that one are in the database file: they stay there.
  int settle(std::int64_t frames) {
    const Lock lock(checkpoint_mutex);
    {
      const Lock wal_lock(wal_mutex);
      // What an earlier WAL held was moved before a new one could begin.
      std::erase_if(pending, [&](const auto& item) {
        const Frame& frame = item.second;
        return frame.generation < wal_generation ||
               (frame.generation == began_in && frame.number <= frames);
      });
    }
    if (!undoable) return SQLITE_OK;
    if (int result = main_buffer.flush()) return result;
    if (int result = main_file.sync()) return result;
    if (int result = forget_undo()) return result;
    if (cut_to) return main_file.truncate(*std::exchange(cut_to, std::nullopt));
    return SQLITE_OK;
  }

  int forget_undo() {
    const std::array<char, batch_header_bytes> nothing{};
    if (int result = undo_file.write(0, nothing.data(), nothing.size())) return result;
    if (int result = undo_file.sync()) return result;
    undoable = false;
    saved.clear();
    return undo_bytes > undo_kept_bytes ? undo_file.truncate(0) : SQLITE_OK;
  }

  int truncate_main(sqlite3_file& file, sqlite3_int64 size) {
    const Lock lock(checkpoint_mutex);
    if (const Lock sums_lock(sums_mutex); summed_bytes > 0)
      main_sums.truncate(static_cast<std::size_t>(size / static_cast<sqlite3_int64>(summed_bytes)));
    if (!undoable) return file.pMethods->xTruncate(&file, size);
    main_buffer.truncate(size);
    cut_to = size;
    return SQLITE_OK;
  }

  /// The last connection closes; everything was moved into the file.
  int delete_wal(int sync_folder) {
    if (int result = settle(INT64_MAX)) return result;
    {
      const Lock lock(checkpoint_mutex);
      const Lock wal_lock(wal_mutex);
      pending.clear();
      main_file.close();
      undo_file.close();
      if (there(undo)) base->xDelete(base, undo.c_str(), 0);
    }
    return base->xDelete(base, scratch.c_str(), sync_folder);
  }

  // --- after a crash ---

  /// Sets `whole` to the batch at `at`, when it is whole.
  int read_batch(sqlite3_int64 at, std::optional<Batch>& whole) {
    whole.reset();
    std::array<char, batch_header_bytes> header{};
    sqlite3_int64 size = 0;
    if (int result = undo_file.size(size)) return result;
    if (at + std::ssize(header) > size) return SQLITE_OK;
    if (int result = undo_file.read(at, header.data(), header.size())) return result;
    auto batch = undo_format::decode(header);
    if (!batch || at + batch->size() > size) return SQLITE_OK;
    Bytes bytes(std::size_t{4} * batch->pages, '\0');
    if (!bytes.empty()) {
      if (int result = undo_file.read(at + batch->numbers_at(), bytes.data(), bytes.size()))
        return result;
    }
    std::uint64_t sum = add_to_sum(sum_of_header(*batch), bytes);
    bytes.resize(batch->page_bytes);
    for (std::uint32_t i = 0; i < batch->pages; ++i) {
      const sqlite3_int64 from = at + batch->content_at() + sqlite3_int64{i} * batch->page_bytes;
      if (int result = undo_file.read(from, bytes.data(), bytes.size())) return result;
      sum = add_to_sum(sum, bytes);
    }
    if (sum == batch->sum) whole = batch;
    return SQLITE_OK;
  }

  int undo_batch(const Batch& batch, sqlite3_int64 at) {
    Bytes bytes(batch.page_bytes, '\0');
    std::array<char, 4> number{};
    for (std::uint32_t i = 0; i < batch.pages; ++i) {
      const sqlite3_int64 place = i;
      if (int result = undo_file.read(at + batch.numbers_at() + 4 * place, number.data(), 4)) {
        return result;
      }
      const sqlite3_int64 from = at + batch.content_at() + place * batch.page_bytes;
      if (int result = undo_file.read(from, bytes.data(), bytes.size())) return result;
      const Page page = undo_format::get<Page>(number.data());
      if (page == 0 || page > batch.file_pages) return SQLITE_CORRUPT;
      const sqlite3_int64 to = sqlite3_int64{page - 1} * batch.page_bytes;
      if (int result = main_file.write(to, bytes.data(), bytes.size())) return result;
    }
    return SQLITE_OK;
  }

  int recover() {
    if (there(scratch)) {
      if (int result = base->xDelete(base, scratch.c_str(), 1)) return result;
    }
    if (!there(undo)) return SQLITE_OK;
    if (!there(path)) return base->xDelete(base, undo.c_str(), 1);
    if (int result = open_files()) return result;
    std::optional<Batch> first;
    if (int result = read_batch(0, first)) return result;
    if (first && first->place == 0) {
      sqlite3_int64 at = 0;
      std::uint32_t place = 0;
      for (auto batch = first; batch && batch->generation == first->generation &&
                               batch->place == place && batch->page_bytes == first->page_bytes;
           ++place) {
        if (int result = undo_batch(*batch, at)) return result;
        at += batch->size();
        if (int result = read_batch(at, batch)) return result;
      }
      const auto bytes = static_cast<sqlite3_int64>(first->file_pages * first->page_bytes);
      if (int result = main_file.truncate(bytes)) return result;
      if (int result = main_file.sync()) return result;
    }
    // Batches of an earlier process must not stand behind one of this.
    if (int result = undo_file.truncate(0)) return result;
    return undo_file.sync();
  }
};

namespace {

/// The VFS's own file: state and kind, then the file of the VFS below.
struct alignas(8) Handle {
  sqlite3_file file;
  ScratchWal::State* state;
  bool appends;            // to the WAL: it is the writer's, and State::held is its own
  bool checkpoints;        // the database file's connection is copying pages into it
  const Handle* database;  // for a WAL, the database file of the same connection
};

ScratchWal::State& state_of(sqlite3_file* file) {
  return *reinterpret_cast<Handle*>(file)->state;
}
sqlite3_file* below(sqlite3_file* file) {
  return reinterpret_cast<sqlite3_file*>(reinterpret_cast<Handle*>(file) + 1);
}

using Access = ScratchWal::State::Access;

BytesView view_of(const void* data, int size) {
  return {static_cast<const char*>(data), static_cast<std::size_t>(size)};
}
std::span<char> span_of(void* data, int size) {
  return {static_cast<char*>(data), static_cast<std::size_t>(size)};
}

int main_write(sqlite3_file* file, const void* data, int size, sqlite3_int64 offset) {
  ScratchWal::State& state = state_of(file);
  const Lock lock(state.checkpoint_mutex);
  if (state.undoable) return state.main_buffer.write(view_of(data, size), offset);
  const int result = below(file)->pMethods->xWrite(below(file), data, size, offset);
  state.track_write(view_of(data, size), offset, result);
  return result;
}
/// A write that enters a block fills it up. Else the kernel would first read what an earlier
/// generation left there, if it has dropped that from memory, and the writer wait for the disk.
int write_padded(sqlite3_file* file, Bytes data, sqlite3_int64 offset) {
  ScratchWal::State& state = state_of(file);
  if (const sqlite3_int64 end = offset + std::ssize(data); end > state.wal_end) {
    state.wal_end = (end + block_bytes - 1) / block_bytes * block_bytes;
    data.resize(static_cast<std::size_t>(state.wal_end - offset), '\0');
  }
  return below(file)->pMethods->xWrite(below(file), data.data(), static_cast<int>(data.size()),
                                       offset);
}
int write_held(sqlite3_file* file) {
  ScratchWal::State& state = state_of(file);
  if (!reinterpret_cast<Handle*>(file)->appends || state.held.empty()) return SQLITE_OK;
  const sqlite3_int64 offset = state.frames_end - std::ssize(state.held);
  return write_padded(file, std::exchange(state.held, {}), offset);
}
/// SQLite writes each frame by two calls. Those at the end go out together, at the latest with the
/// one that commits: no other connection reads them before.
int wal_write(sqlite3_file* file, const void* data, int size, sqlite3_int64 offset) {
  ScratchWal::State& state = state_of(file);
  const BytesView bytes = view_of(data, size);
  state.track(true, bytes, offset, Access::written);
  reinterpret_cast<Handle*>(file)->appends = true;
  if (int result = state.wrote(bytes.data(), size, offset)) return result;
  if (size == frame_header_bytes) state.commits = big_endian(bytes.data() + 4) != 0;
  if (offset != state.frames_end || state.held.size() + bytes.size() > held_bytes_max) {
    if (int result = write_held(file)) return result;
  }
  if (offset == 0) state.wal_end = state.frames_end = 0;
  const bool is_appended = offset >= state.frames_end;
  if (is_appended) state.frames_end = offset + size;
  if (!is_appended || offset == 0) return write_padded(file, Bytes(bytes), offset);
  state.held.reserve(held_bytes_max + block_bytes);
  state.held += bytes;
  return size != frame_header_bytes && state.commits ? write_held(file) : SQLITE_OK;
}
int file_close(sqlite3_file* file) {
  if (reinterpret_cast<Handle*>(file)->appends) state_of(file).held.clear();  // never committed
  return below(file)->pMethods->xClose(below(file));
}
int main_read(sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
  ScratchWal::State& state = state_of(file);
  if (auto result = state.main_buffer.read(*below(file), span_of(out, size), offset))
    return *result;
  if (int result = below(file)->pMethods->xRead(below(file), out, size, offset)) return result;
  return state.track(false, view_of(out, size), offset, Access::read) ? SQLITE_OK
                                                                      : SQLITE_IOERR_DATA;
}
int wal_read(sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
  ScratchWal::State& state = state_of(file);
  if (int result = write_held(file)) return result;
  const int result = reinterpret_cast<Handle*>(file)->database->checkpoints
                         ? state.wal_buffer.read(*below(file), span_of(out, size), offset)
                         : below(file)->pMethods->xRead(below(file), out, size, offset);
  if (result != SQLITE_OK) return result;
  return state.track(true, view_of(out, size), offset, Access::read) ? SQLITE_OK
                                                                     : SQLITE_IOERR_DATA;
}
int main_truncate(sqlite3_file* file, sqlite3_int64 size) {
  return state_of(file).truncate_main(*below(file), size);
}
int wal_truncate(sqlite3_file* file, sqlite3_int64 size) {
  if (int result = write_held(file)) return result;
  return below(file)->pMethods->xTruncate(below(file), size);
}
int main_sync(sqlite3_file* file, int flags) {
  if (const Lock lock(state_of(file).checkpoint_mutex);
      int result = state_of(file).main_buffer.flush())
    return result;
  return below(file)->pMethods->xSync(below(file), flags);
}
int wal_sync(sqlite3_file* file, int) {
  return state_of(file).before_checkpoint();
}
int main_size(sqlite3_file* file, sqlite3_int64* size) {
  return state_of(file).main_buffer.size(*below(file), *size);
}
int wal_size(sqlite3_file* file, sqlite3_int64* size) {
  return below(file)->pMethods->xFileSize(below(file), size);
}
int file_lock(sqlite3_file* file, int level) {
  return below(file)->pMethods->xLock(below(file), level);
}
int file_unlock(sqlite3_file* file, int level) {
  return below(file)->pMethods->xUnlock(below(file), level);
}
int file_check_reserved(sqlite3_file* file, int* reserved) {
  return below(file)->pMethods->xCheckReservedLock(below(file), reserved);
}
int file_control(sqlite3_file* file, int what, void* argument) {
  if (what == SQLITE_FCNTL_CKPT_START || what == SQLITE_FCNTL_CKPT_DONE) {
    reinterpret_cast<Handle*>(file)->checkpoints = what == SQLITE_FCNTL_CKPT_START;
    state_of(file).wal_buffer.clear();
  }
  return below(file)->pMethods->xFileControl(below(file), what, argument);
}
int file_sector_size(sqlite3_file* file) {
  return below(file)->pMethods->xSectorSize(below(file));
}
int file_device(sqlite3_file* file) {
  return below(file)->pMethods->xDeviceCharacteristics(below(file));
}
int shm_map(sqlite3_file* file, int region, int size, int extend, void volatile** out) {
  return below(file)->pMethods->xShmMap(below(file), region, size, extend, out);
}
int shm_lock(sqlite3_file* file, int offset, int count, int flags) {
  return below(file)->pMethods->xShmLock(below(file), offset, count, flags);
}
void shm_barrier(sqlite3_file* file) {
  below(file)->pMethods->xShmBarrier(below(file));
}
int shm_unmap(sqlite3_file* file, int remove) {
  return below(file)->pMethods->xShmUnmap(below(file), remove);
}

constexpr sqlite3_io_methods methods_of(bool wal) {
  return {
      .iVersion = 2,  // without memory mapping of the file
      .xClose = file_close,
      .xRead = wal ? wal_read : main_read,
      .xWrite = wal ? wal_write : main_write,
      .xTruncate = wal ? wal_truncate : main_truncate,
      .xSync = wal ? wal_sync : main_sync,
      .xFileSize = wal ? wal_size : main_size,
      .xLock = file_lock,
      .xUnlock = file_unlock,
      .xCheckReservedLock = file_check_reserved,
      .xFileControl = file_control,
      .xSectorSize = file_sector_size,
      .xDeviceCharacteristics = file_device,
      .xShmMap = shm_map,
      .xShmLock = shm_lock,
      .xShmBarrier = shm_barrier,
      .xShmUnmap = shm_unmap,
      .xFetch = nullptr,
      .xUnfetch = nullptr,
  };
}
constexpr sqlite3_io_methods main_methods = methods_of(false);
constexpr sqlite3_io_methods wal_methods = methods_of(true);

ScratchWal::State& state_of(sqlite3_vfs* vfs) {
  return *static_cast<ScratchWal::State*>(vfs->pAppData);
}

bool is_wal(const ScratchWal::State& state, const char* name) {
  return name != nullptr && std::strcmp(name, state.wal.c_str()) == 0;
}

int vfs_open(sqlite3_vfs* vfs, const char* name, sqlite3_file* file, int flags, int* out_flags) {
  ScratchWal::State& state = state_of(vfs);
  const bool wal = (flags & SQLITE_OPEN_WAL) != 0;
  if (!wal && (flags & SQLITE_OPEN_MAIN_DB) == 0) {
    return state.base->xOpen(state.base, name, file, flags, out_flags);
  }
  auto* handle = reinterpret_cast<Handle*>(file);
  handle->state = &state;
  handle->appends = false;
  handle->checkpoints = false;
  handle->database = wal ? reinterpret_cast<Handle*>(sqlite3_database_file_object(name)) : nullptr;
  std::memset(below(file), 0, static_cast<std::size_t>(state.base->szOsFile));
  const char* real = wal ? state.scratch.c_str() : name;
  const int result = state.base->xOpen(state.base, real, below(file), flags, out_flags);
  handle->file.pMethods = result != SQLITE_OK ? nullptr : wal ? &wal_methods : &main_methods;
  return result;
}

int vfs_delete(sqlite3_vfs* vfs, const char* name, int sync_folder) {
  ScratchWal::State& state = state_of(vfs);
  if (is_wal(state, name)) return state.delete_wal(sync_folder);
  return state.base->xDelete(state.base, name, sync_folder);
}

int vfs_access(sqlite3_vfs* vfs, const char* name, int flags, int* result) {
  ScratchWal::State& state = state_of(vfs);
  const char* real = is_wal(state, name) ? state.scratch.c_str() : name;
  return state.base->xAccess(state.base, real, flags, result);
}

}  // namespace

Result<std::shared_ptr<ScratchWal>> ScratchWal::open(const std::string& path,
                                                     const std::string& vfs) {
  CHECK(sqlite3_initialize() == SQLITE_OK);
  auto state = std::make_unique<State>();
  state->base = sqlite3_vfs_find(vfs.empty() ? nullptr : vfs.c_str());
  CHECK(state->base != nullptr);
  std::string full(static_cast<std::size_t>(state->base->mxPathname) + 1, '\0');
  if (int result = state->base->xFullPathname(state->base, path.c_str(),
                                              static_cast<int>(full.size()), full.data());
      result != SQLITE_OK && result != SQLITE_OK_SYMLINK) {
    return std::unexpected(error_of(result, path, "finding it"));
  }
  full.resize(std::strlen(full.c_str()));
  state->path = with_zeros(full);
  state->wal = with_zeros(full + "-wal");
  state->scratch = with_zeros(full + "-scratch");
  state->undo = with_zeros(full + "-undo");
  if (int result = state->recover()) {
    return std::unexpected(error_of(result, path, "undoing what was broken off"));
  }
  state->main_file.close();
  if (state->there(state->wal) && state->there(state->path)) {
    Options options{.vfs = vfs, .checkpoint_wal_pages = 0, .exclusive = false, .create = false};
    auto database = TRY(Database::open(path, options));
    TRY(database.checkpoint(Checkpoint::truncate));
  }
  state->name = std::format("tripod-scratch-{}", static_cast<const void*>(state.get()));
  state->vfs = *state->base;
  state->vfs.pNext = nullptr;
  state->vfs.zName = state->name.c_str();
  state->vfs.pAppData = state.get();
  state->vfs.szOsFile = static_cast<int>(sizeof(Handle)) + state->base->szOsFile;
  state->vfs.xOpen = vfs_open;
  state->vfs.xDelete = vfs_delete;
  state->vfs.xAccess = vfs_access;
  CHECK(sqlite3_vfs_register(&state->vfs, 0) == SQLITE_OK);
  return std::shared_ptr<ScratchWal>(new ScratchWal(std::move(state)));
}

ScratchWal::ScratchWal(std::unique_ptr<State> state) : state_(std::move(state)) {}
ScratchWal::~ScratchWal() = default;

const std::string& ScratchWal::vfs_name() const {
  return state_->name;
}

bool ScratchWal::is_moved() const {
  const Lock lock(state_->wal_mutex);
  return state_->pending.empty();
}

Result<ScratchWal::Scrubbed> ScratchWal::scrub(os::UncachedFile& disk, std::size_t first,
                                               std::size_t pages, bool may_write) {
  const Lock lock(state_->checkpoint_mutex);
  std::vector<std::uint32_t> sums;
  std::size_t bytes = 0;
  Scrubbed done;
  {
    const Lock sums_lock(state_->sums_mutex);
    bytes = state_->summed_bytes;
    done.is_end = first + pages >= state_->main_sums.size();
    while (sums.size() < pages) sums.push_back(state_->main_sums.get(first + sums.size()));
  }
  if (bytes == 0) return done;
  const std::uint64_t offset = std::uint64_t{first} * bytes;
  const Result<Bytes> stored = disk.read(offset, pages * bytes);
  done.is_end = done.is_end && stored && stored->size() < pages * bytes;
  for (std::size_t i = 0; i < pages; ++i) {
    if (stored) {
      const BytesView page = BytesView(*stored).substr(std::min(i * bytes, stored->size()), bytes);
      if (sums[i] == PageChecksums::unknown || sums[i] == PageChecksums::of(page)) continue;
    }
    if (TRY(state_->scrub_page(disk, offset + i * bytes, bytes, sums[i], may_write)))
      ++done.pages_rewritten;
  }
  return done;
}

void ScratchWal::checkpoint_begins() {
  const Lock lock(state_->checkpoint_mutex);
  const Lock wal_lock(state_->wal_mutex);
  state_->began_in = state_->wal_generation;
  // Of a checkpoint that was not settled; the file may have grown since. Too long does no harm.
  state_->cut_to.reset();
}

Result<> ScratchWal::checkpoint_is_whole(int frames) {
  if (int result = state_->settle(frames)) {
    return std::unexpected(error_of(result, state_->path.c_str(), "settling a checkpoint"));
  }
  return {};
}

}  // namespace tripod::sqlite
