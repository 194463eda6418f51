#include "firmware/migration/transfer/partial_archive.h"

#include <algorithm>

#include "firmware/migration/transfer/claim_scripts.h"
#include "platform/linux/files/resume_file.h"
#include "platform/linux/files/uncached_file.h"

namespace tripod::operations {
namespace {

constexpr std::size_t archive_batch_bytes = 1 << 20;
// Waking the lane for each TLS record would cost more than hashing it.
constexpr std::chrono::milliseconds archive_batch_delay{2};

}  // namespace

PartialArchive::PartialArchive(os::World world, std::string path)
    : world_(world),
      path_(std::move(path)),
      queued_(archive_batch_bytes),
      writer_(world.executor) {}

Task<Result<>> PartialArchive::inspect_existing() {
  const async::ScopeCore& scope = co_await async::current_scope();
  const auto file = CO_TRY(world_.storage.open_file(path_));
  std::uint64_t left = file->size_bytes() / resume_block_bytes * resume_block_bytes;
  while (left > 0) {
    if (scope.cancelled()) co_return fail(ErrorCode::cancelled, "cancelled");
    const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(left, archive_batch_bytes));
    const auto inspect = [&]() -> Result<> {
      const Bytes piece = TRY(file->read(size));
      if (piece.size() < size) return fail(ErrorCode::conflict, path_ + " has changed");
      return inspector_->add(piece);
    };
    CO_TRY(co_await async::run_on(world_.storage_lane, inspect));
    left -= size;
  }
  co_return Result<>{};
}

Task<Result<ArchiveSummary>> PartialArchive::open() {
  const Result<> inspected = co_await inspect_existing();
  if (!inspected && inspected.error() == ErrorCode::cancelled)
    co_return std::unexpected(inspected.error());
  if (!inspected) inspector_ = std::make_unique<ArchiveInspector>();  // missing or damaged
  ArchiveSummary kept = inspector_->summary();
  file_ = CO_TRY(linux_os::resume_file(path_, kept.size_bytes, 0600));
  if (inspector_->has_ended()) ended_.set();
  writer_.spawn(write_queued());
  co_return kept;
}

Task<void> PartialArchive::write_queued() {
  while (const auto batch = co_await queued_.next()) {
    if (!written_) continue;  // append() must not wait for room in vain
    written_ = co_await async::run_on(world_.storage_lane, [&]() -> Result<> {
      TRY(inspector_->add(*batch));
      return file_->append(*batch);
    });
    if (!written_ || inspector_->has_ended()) ended_.set(written_);
    if (queued_.bytes().size() < archive_batch_bytes / 4)
      std::ignore = co_await async::sleep_for(world_.clock, archive_batch_delay);
  }
}

Task<Result<>> PartialArchive::append(Bytes piece) {
  CO_TRY(written_);
  queued_.bytes().reserve(archive_batch_bytes);
  queued_.bytes() += piece;
  queued_.notify();
  co_return co_await queued_.room();
}

Task<Result<>> PartialArchive::wait_for_end() {
  co_return co_await ended_;
}

Task<Result<>> PartialArchive::close() {
  queued_.close();
  co_await writer_.join();
  co_return written_;
}

/// The page cache would hide a faulty disk until the old cluster is erased.
Task<Result<>> PartialArchive::read_back() {
  const async::ScopeCore& scope = co_await async::current_scope();
  const auto file = CO_TRY(linux_os::open_uncached(path_));
  archive::Cksum found;
  const auto read_batch = [&]() -> Result<std::size_t> {
    const Bytes piece = TRY(file->read(found.size_bytes(), archive_batch_bytes));
    found.add(piece);
    return piece.size();
  };
  for (std::size_t size = archive_batch_bytes; size == archive_batch_bytes;) {
    if (scope.cancelled()) co_return fail(ErrorCode::cancelled, "cancelled");
    size = CO_TRY(co_await async::run_on(world_.storage_lane, read_batch));
  }
  if (found.value() == inspector_->summary().cksum) co_return Result<>{};
  co_return fail(ErrorCode::corrupt,
                 path_ + " does not read back as it was written; use another disk");
}

Task<Result<>> PartialArchive::commit(std::string path) {
  CHECK(writer_.idle() && written_.has_value());
  CO_TRY(co_await async::run_on(world_.storage_lane, [&] { return file_->sync(); }));
  CO_TRY(co_await read_back());
  co_return co_await async::run_on(world_.storage_lane,
                                   [&] { return world_.storage.rename_file(path_, path); });
}

}  // namespace tripod::operations
