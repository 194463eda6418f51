// `tripod backup list`: the backups in a target, and what each of them has.

#include <algorithm>

#include "firmware/backup/backup.h"
#include "firmware/backup/commands.h"
#include "firmware/backup/namespaces/saved_namespace.h"
#include "firmware/backup/restore/source.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

/// Each takes a download, and on a small board some seconds.
constexpr std::size_t opened_backups_max = 30;
/// A file begins with the cluster's state. Most states fit into the first of these sizes.
constexpr std::size_t head_sizes_bytes[] = {4 << 20, 48 << 20};

struct ListedClaim {
  enum class State : std::uint8_t { saved, empty, inconsistent, missing };
  std::string claim;
  State state = State::saved;
  std::int64_t size_bytes = 0;

  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("state", self.state);
    visit("bytes", self.size_bytes);
  }
};
constexpr std::array<std::string_view, 4> names_of(ListedClaim::State) {
  return {"saved", "empty", "inconsistent", "missing"};
}

struct ListedBackup {
  StoredBackup stored;
  bool is_foreign = false;
  std::optional<TextList> namespaces = {};
  std::vector<ListedClaim> claims = {};
  std::string contents_error = {};
};

/// With what the list of snapshots tells.
ListedBackup list_entry(const OpenTarget& open, const StoredBackup& backup) {
  const std::string& own = open.access.own_prefix;
  ListedBackup listed{backup, !own.empty() && backup.prefix != own};
  const std::string root = Claim().snapshot_path();
  for (const RepositorySnapshot& each : open.snapshots) {
    if (each.backup != backup.name ||
        find_snapshot(open.snapshots, backup.name, each.path) != &each)
      continue;
    if (!each.namespaces.empty()) listed.namespaces = each.namespaces;
    if (!each.path.starts_with(root)) continue;
    ListedClaim claim{.claim = each.path.substr(root.size()), .size_bytes = each.size_bytes};
    if (each.quality == SnapshotQuality::empty) claim.state = ListedClaim::State::empty;
    if (each.quality == SnapshotQuality::inconsistent)
      claim.state = ListedClaim::State::inconsistent;
    if (each.is_repaired) claim.state = ListedClaim::State::missing;
    listed.claims.push_back(std::move(claim));
  }
  return listed;
}

Task<Result<>> read_repository_contents(Context* context, const Restic* restic,
                                        RepositorySnapshots snapshots, ListedBackup* listed) {
  const auto backup = CO_TRY(
      co_await RepositoryBackup::open(context, restic, std::move(snapshots), listed->stored.name));
  for (const Claim& claim : backup.index.claims) {
    if (claim.error.empty()) continue;
    std::erase_if(listed->claims,
                  [&](const ListedClaim& each) { return each.claim == claim.claim; });
    listed->claims.push_back({claim.claim, ListedClaim::State::missing});
  }
  if (listed->namespaces) co_return Result<>{};
  const Backup state =
      CO_TRY(BackupReader(context->world.storage, boards::path_of_open_file(backup.state_file), "")
                 .read_cluster(context->world));
  listed->namespaces = CO_TRY(co_await read_saved_overview(context, &state)).namespaces;
  co_return Result<>{};
}

Task<Result<Backup>> read_head_of_file(Context* context, BackupStore* store, std::string name,
                                       std::string passphrase) {
  for (const std::size_t size_bytes : head_sizes_bytes) {
    Bytes head;
    FunctionSink until_full([&](BytesView bytes) {
      head += bytes;
      return head.size() < size_bytes ? Result<>() : fail(ErrorCode::too_large, "that is enough");
    });
    const Result<> read = co_await store->read(name, &until_full);
    const bool is_whole = head.size() < size_bytes;
    if (is_whole) CO_TRY(read);
    const boards::Descriptor file = CO_TRY(boards::make_memory_file(std::exchange(head, {})));
    auto state = BackupReader(context->world.storage, boards::path_of_open_file(file), passphrase)
                     .read_cluster(context->world);
    if (state || is_whole || state.error() == ErrorCode::denied) co_return state;
  }
  co_return refuse("this backup is too large to be listed, or it is damaged");
}

/// A file's index is at its end, so the claims come from its state and its note.
Task<Result<>> read_file_contents(Context* context, BackupStore* store, std::string passphrase,
                                  ListedBackup* listed) {
  const std::string& name = listed->stored.name;
  const Backup state = CO_TRY(co_await read_head_of_file(context, store, name, passphrase));
  const SavedOverview overview = CO_TRY(co_await read_saved_overview(context, &state));
  listed->namespaces = overview.namespaces;
  if (!CO_TRY(state.site.profiles.front().config()).backup.volumes) co_return Result<>{};
  MemorySink note;
  if (!listed->stored.is_complete) CO_TRY(co_await store->read(name + missing_note_suffix, &note));
  for (const auto& [claim, size_bytes] : overview.replicated_claims) {
    listed->claims.push_back(is_in_missing_note(note.content, claim)
                                 ? ListedClaim{claim, ListedClaim::State::missing}
                                 : ListedClaim{claim, ListedClaim::State::saved, size_bytes});
  }
  co_return Result<>{};
}

/// A backup that cannot be opened stays in the list.
Task<void> read_contents(Context* context, const OpenTarget* open, std::string passphrase,
                         std::vector<ListedBackup>* backups) {
  std::size_t opened = 0;
  for (std::size_t i = 0; i < backups->size(); ++i) {
    ListedBackup& each = (*backups)[i];
    if (each.namespaces && each.stored.is_complete) continue;
    if (opened == opened_backups_max) break;
    ++opened;
    auto reading = open->restic
                       ? read_repository_contents(context, &*open->restic, open->snapshots, &each)
                       : read_file_contents(context, open->store.get(), passphrase, &each);
    if (const Result<> read = co_await std::move(reading); !read)
      each.contents_error = printable(as_sentence(read.error().message));
    context->console.advance_step(i + 1, backups->size(), ProgressUnit::items);
  }
}

std::string tabulate_backups(const std::vector<ListedBackup>& backups, bool with_contents) {
  Table table = {{"NAME", "TIME", "SIZE", "NOTE"}};
  if (with_contents) table.back().emplace_back("NAMESPACES");
  for (const ListedBackup& each : backups) {
    const StoredBackup& backup = each.stored;
    std::vector<std::string> notes;
    if (!backup.is_complete) notes.emplace_back("incomplete");
    if (!backup.inconsistent_claims.empty())
      notes.push_back("not consistent: " + join(backup.inconsistent_claims, ", "));
    if (backup.is_from_future) notes.emplace_back("dated in the future");
    if (each.is_foreign) notes.emplace_back("of another cluster, or from before a restore");
    table.push_back({backup.name, backup.time, human_size(backup.size_bytes), join(notes, "; ")});
    if (with_contents)
      table.back().push_back(each.namespaces ? join(*each.namespaces, ",") : each.contents_error);
  }
  return format_table(table);
}

json::Value backup_as_json(const ListedBackup& listed) {
  const StoredBackup& backup = listed.stored;
  json::Object item{{"name", backup.name},
                    {"time", backup.time},
                    {"bytes", backup.size_bytes},
                    {"complete", backup.is_complete && backup.inconsistent_claims.empty()},
                    {"inconsistent", json::write_fields(backup.inconsistent_claims)},
                    {"foreign", listed.is_foreign},
                    {"namespaces", json::write_fields(listed.namespaces)},
                    {"claims", json::write_fields(listed.claims)}};
  if (!listed.contents_error.empty()) item["contentsError"] = listed.contents_error;
  return item;
}

}  // namespace

Command backup_list(Context* context, protocol::ListBackups request) {
  const std::string target = request.source.value_or("");
  // With a whole description of the target, the cluster may be gone.
  const bool needs_cluster =
      !request.source || (target.starts_with("s3://") && !request.target.s3_endpoint) ||
      (target.starts_with(node::restic_scheme) && !request.target.passphrase_file);
  context->begin_step("Reading the list of backups");
  Cluster cluster;
  if (needs_cluster) {
    auto found = co_await observe_cluster(context);
    if (!found)
      co_return refuse(
          "{}\nWithout the cluster, expected the target with its secrets: the passphrase and the "
          "credentials for restic, or the endpoint and the credentials for S3",
          found.error().message);
    cluster = std::move(*found);
  }
  const OpenTarget open = CO_TRY(
      co_await open_target(context, target, needs_cluster ? &cluster : nullptr, &request.target));
  const std::string& place = open.access.target;
  if (!request.source && (place.starts_with('/') || open.access.repository.is_folder()) &&
      cluster.boards.size() > 1)
    context->warn(
        "this is the folder of one board. Unless the boards share it, the others may have other "
        "backups");
  std::vector<ListedBackup> backups;
  backups.reserve(open.backups.size());
  for (const StoredBackup& backup : open.backups) backups.push_back(list_entry(open, backup));
  // A board lists them for the choice of a namespace or a claim to restore.
  const bool with_contents = request.contents || context->checkpoint.is_on_board();
  const auto passphrase = passphrase_for(*context, request.target, open.access);
  if (with_contents && passphrase) co_await read_contents(context, &open, *passphrase, &backups);
  if (open.store) co_await open.store->close();
  if (with_contents) CO_TRY(passphrase);
  json::Array items;
  for (const ListedBackup& each : backups) items.push_back(backup_as_json(each));
  co_return Output{
      backups.empty() ? place + " has no backups\n" : tabulate_backups(backups, with_contents),
      json::Object{{"target", place}, {"backups", std::move(items)}}};
}

}  // namespace tripod::operations
