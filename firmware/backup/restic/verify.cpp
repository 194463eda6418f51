#include "firmware/backup/restic/verify.h"

#include <algorithm>

#include "firmware/backup/restic/repository_backup.h"
#include "firmware/backup/restic/repository_files.h"
#include "platform/async/child_scope.h"
#include "platform/base/check.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

/// If restic has to read single packs, it needs one start for each, which takes about as long as
/// this many packs in a run over all.
constexpr std::size_t packs_per_start = 4;
/// Each start derives a key for half a second, on one core. A reader holds that key's memory and
/// one pack, but no index, so two fit into the least [backup] restic-memory-mib.
constexpr int pack_readers = 2;
constexpr Duration direct_read_timeout = std::chrono::minutes(5);

class FileDigest final : public Sink {
 public:
  Task<Result<>> write(Bytes bytes) override {
    hash.update(bytes);
    co_return Result<>{};
  }
  Sha256 hash;
};

/// The id of a pack is the SHA-256 of its file, so the comparison needs no key. Returns the packs
/// that were not seen to be intact. restic decides about those, because it repeats requests and may
/// reach a server that tripod's client does not.
Task<Result<std::vector<std::string>>> read_packs_directly(const Verification* job,
                                                           std::vector<std::string> packs) {
  const auto reader =
      co_await open_repository_files(job->context, job->access, job->restic->outgoing());
  if (!reader) co_return packs;
  std::vector<std::string> intact;
  Result<> held;
  for (std::size_t i = 0; i < packs.size(); ++i) {
    job->context->progress(std::format("reading back pack {} of {}", i + 1, packs.size()));
    // No timer runs while a folder is read.
    held = co_await job->lease->renew_when_due();
    if (!held) break;
    FileDigest found;
    const Result<> read =
        co_await async::with_timeout(job->context->world.clock, direct_read_timeout,
                                     (*reader)->read(pack_path(job->access, packs[i]), &found));
    if (!read) {
      job->context->progress(printable(read.error().message) + "; restic reads the other packs");
      break;
    }
    if (to_hex(found.hash.finish()) == packs[i]) intact.push_back(packs[i]);
  }
  co_await (*reader)->close();
  CO_TRY(held);
  std::vector<std::string> rest;
  std::ranges::set_difference(packs, intact, std::back_inserter(rest));
  co_return rest;
}

struct PackReading {
  std::vector<std::string> packs;
  std::size_t begun = 0;
  std::vector<std::string> differing = {};
  Result<> outcome = {};
};

/// Several readers may share the work.
Task<void> read_packs(const Context* context, const Restic* restic, PackReading* reading) {
  while (reading->outcome && reading->begun < reading->packs.size()) {
    const std::string id = reading->packs[reading->begun++];
    context->progress(
        std::format("reading back pack {} of {}", reading->begun, reading->packs.size()));
    Sha256 hash;
    const auto read =
        co_await restic->stream({"cat", "pack", id}, [&](BytesView data) { hash.update(data); });
    if (!read) reading->outcome = std::unexpected(read.error());
    if (read && to_hex(hash.finish()) != id) reading->differing.push_back(id);
  }
}

Task<Result<>> remove_if_unused(const Verification* job, std::string id) {
  CO_TRY(co_await job->lease->confirm());
  // An upload that was interrupted may have left a part of a pack, which nothing uses.
  const Result<> pruned =
      co_await job->restic->run("removing unused data", {"prune", "--max-repack-size=0"});
  if (pruned && !std::ranges::contains(CO_TRY(co_await list_packs(job->restic)), id))
    co_return Result<>{};
  co_return fail(ErrorCode::corrupt, std::format("the pack {} differs from what was sent", id));
}

Task<Result<bool>> lacks_snapshot_files(FileStore* reader, std::vector<std::string> ids) {
  FileDigest unused;
  for (const std::string& id : ids) {
    const Result<> read = co_await reader->read("snapshots/" + id, &unused);
    if (read || read.error() != ErrorCode::not_found) co_return false;
  }
  // A server that hides the repository from this client gives the same answers.
  CO_TRY(co_await reader->read("config", &unused));
  co_return true;
}

}  // namespace

Task<Result<std::vector<std::string>>> list_packs(const Restic* restic) {
  const Bytes printed = CO_TRY(co_await restic->read({"list", "packs"}));
  std::vector<std::string> packs;
  for (const std::string_view line : split(printed, '\n')) {
    if (line.size() == 2 * Sha256::digest_bytes) packs.emplace_back(line);
  }
  std::ranges::sort(packs);
  co_return packs;
}

Task<Result<bool>> are_snapshots_gone(Context* context, const Restic* restic,
                                      RepositoryAccess access, std::vector<std::string> ids) {
  if (const auto reader =
          co_await open_repository_files(context, std::move(access), restic->outgoing())) {
    const Result<bool> lacks = co_await async::with_timeout(
        context->world.clock, direct_read_timeout, lacks_snapshot_files(reader->get(), ids));
    co_await (*reader)->close();
    if (lacks.value_or(false)) co_return true;
  }
  const RepositorySnapshots left = CO_TRY(co_await list_snapshots(restic, nullptr));
  co_return std::ranges::none_of(
      left, [&](const auto& each) { return std::ranges::contains(ids, each.id); });
}

Task<Result<>> verify_repository(Verification job, RepositoryIndex* index) {
  CHECK(std::ranges::is_sorted(job.packs));
  std::vector<std::string> fresh;
  std::ranges::sort(index->verified_packs);
  std::ranges::set_difference(job.packs, index->verified_packs, std::back_inserter(fresh));
  const bool reads_all = job.parts == 1 || fresh.size() * packs_per_start >= job.packs.size();
  std::vector<std::string> check{"check", "--no-lock"};
  if (reads_all) check.emplace_back("--read-data");
  if (!reads_all && job.parts > 0)
    check.push_back(
        std::format("--read-data-subset={}/{}", index->checks % job.parts + 1, job.parts));
  job.context->progress("checking the repository");
  CO_TRY(co_await job.restic->run("checking the repository", std::move(check)));
  PackReading reading;
  if (!reads_all) reading.packs = CO_TRY(co_await read_packs_directly(&job, std::move(fresh)));
  async::ChildScope readers(co_await async::current_scope());
  for (int i = 0; i < pack_readers; ++i)
    readers.spawn(read_packs(job.context, job.restic, &reading));
  co_await readers.join();
  CO_TRY(reading.outcome);
  if (readers.cancelled()) co_return fail(ErrorCode::cancelled, "interrupted");
  CHECK(reading.begun == reading.packs.size());
  for (const std::string& id : reading.differing) CO_TRY(co_await remove_if_unused(&job, id));
  index->verified_packs = std::move(job.packs);
  ++index->checks;
  co_return Result<>{};
}

}  // namespace tripod::operations
