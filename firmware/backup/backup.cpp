#include "firmware/backup/backup.h"

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/capture_cluster.h"
#include "firmware/backup/commands.h"
#include "firmware/backup/restic/file_groups.h"
#include "firmware/backup/stores/stores.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/health/diagnose.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr Duration volume_list_retry_timeout = std::chrono::seconds(4);
constexpr Duration busy_retry_delay = std::chrono::seconds(10);

Task<Result<Volumes>> volumes_to_save(Context* context, const Cluster* cluster) {
  if (!cluster->has_quorum()) {
    const json::Value reported = reported_volumes(*cluster);
    const auto may_have_some = [](const Board& board) {
      return board.member().volumes == "unknown";
    };
    if (reported.is_null() && std::ranges::any_of(cluster->boards, may_have_some))
      co_return fail(ErrorCode::unavailable, "they cannot be read without a quorum");
    co_return parse_volumes(reported);
  }
  for (Wait wait(*context, volume_list_retry_timeout);;) {
    auto listing = co_await list_volumes(context, cluster);
    if (listing) co_return std::move(listing->volumes);
    CO_TRY(co_await wait.or_fail(std::unexpected(listing.error())));
  }
}

/// Names the claims that such a backup leaves out, and the invalid annotations.
Task<void> warn_of_scope(Context* context, const Cluster* cluster, protocol::BackupScope scope,
                         Output* output) {
  const ClaimListing listing = (co_await list_claims(context, cluster)).value_or(ClaimListing());
  std::vector<std::string> left_out;
  for (const Claim& claim : listing.claims) {
    if (health::is_left_out(claim, scope)) left_out.push_back(claim.claim);
  }
  if (!left_out.empty()) {
    output->text += std::format("warning: it has no files of {}\n", join(left_out, ", "));
    output->remedies.push_back(remedy::show_status());
  }
  for (const std::string& sentence : listing.invalid_annotations)
    output->text += std::format("warning: {}\n", sentence);
}

/// A claim that the new backup lacks keeps its last good one, unless that file was overwritten.
void carry_last_good_backups(const health::ClusterFacts& facts, WallTime now,
                             protocol::BackupRecord& made) {
  if (facts.claims() == nullptr) return;
  const Inventory inventory = health::inventory_of(facts, *facts.claims(), now);
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.backup && !entry.claim.is_excluded && entry.backup->last_good != made.target &&
        !std::ranges::contains(made.claims, entry.claim.volume, &protocol::ClaimBackup::volume))
      made.claims.push_back(*entry.backup);
  }
}

/// A FILE without a folder or an extension, such as "now" or "ls", may be meant as a command.
void warn_of_other_meaning(const Context& context, const Cluster& cluster,
                           const std::string& file) {
  const auto has_target = [](const Board& each) {
    return each.status.backup_interval_s.has_value();
  };
  if (file.find_first_of("./") == std::string::npos) {
    context.warn("writing the file " + file,
                 {.remedies = {remedy::back_up_now().after("for a backup to the cluster's target"),
                               remedy::ready_to_run(protocol::ListBackups{}, "list the backups")
                                   .after("to see those backups")}});
  } else if (std::ranges::any_of(cluster.boards, has_target)) {
    context.progress(std::format("writing the file {}, and nothing to the cluster's target", file));
  }
}

Result<> check_and_commit(const Context& context, FileSink& sink, const std::string& file,
                          const std::string& passphrase) {
  context.begin_step("Checking the backup");
  context.progress("reading it back");
  TRY(sink.sync());
  BackupReader reader(context.world.storage, sink.temporary(), passphrase);
  TRY(reader.read_cluster(context.world));
  TRY(reader.check_volumes());
  return sink.commit(file);
}

/// `tripod backup --now`
Command run_scheduled_backup(Context* context) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const auto board = std::ranges::find_if(cluster.boards, [](const Board& each) {
    return each.is_ready() && each.status.backup_interval_s;
  });
  if (board == cluster.boards.end())
    co_return refuse({.remedies = {choose_backup_target(), remedy::back_up_to_file()}},
                     "no board that is ready has a backup target");
  context->begin_step("Making the backup on " + board->name);
  const BoardJob job{json::Object{{"kind", "backup"}},
                     "the backup, which erases no data of claims"};
  for (Wait wait(*context, context->timeout, busy_retry_delay);;) {
    context->progress(board->name + ": starting the backup, which goes on if this command ends");
    const auto report = CO_TRY(co_await run_board_job(context, *board, job));
    if (report.exit_code == 0) break;
    const auto failure = refuse({.remedies = {remedy::show_log(board->name)}}, "{}: {}",
                                board->name, report.last_line);
    if (report.exit_code != management::exit_backup_busy) co_return failure;
    context->progress(report.last_line + "; waiting");
    CO_TRY(co_await wait.or_fail(failure));
  }
  const auto made = (co_await inspect(context, board->host)).status.last_backup;
  if (!made)
    co_return refuse(
        {.remedies = {remedy::ready_to_run(protocol::ListBackups{}, "list the backups")}},
        "{} has not recorded the backup", board->name);
  Output output{std::format("The backup is in {}.\n", made->target), json::write_fields(*made)};
  if (!made->warning.empty()) output.text += std::format("warning: {}\n", made->warning);
  for (const protocol::ClaimBackup& saved : made->claims) {
    const auto problem = health::diagnose_claim_backup(saved);
    if (!problem) continue;
    output.text += std::format("warning: {}: {}\n", saved.claim, problem->message);
    std::ranges::copy(problem->remedies, std::back_inserter(output.remedies));
  }
  using protocol::BackupScope;
  const BackupScope usual = made->target.starts_with(node::restic_scheme)
                                ? BackupScope::local_and_replicated
                                : BackupScope::replicated;
  co_await warn_of_scope(context, &cluster, board->status.backup_scope.value_or(usual), &output);
  co_return output;
}

}  // namespace

std::string first_and_count(const std::vector<std::string>& items) {
  if (items.empty()) return "";
  return printable(items[0].substr(0, 500)) +
         (items.size() > 1 ? std::format(" and {} more", items.size() - 1) : "");
}

bool is_in_missing_note(const std::string& note, const std::string& claim) {
  return note.starts_with(all_volumes_missing) || ("\n" + note).contains("\n" + claim + " ");
}

std::vector<protocol::ClaimBackup> BackupSummary::claims_in(const std::string& name) const {
  std::vector<protocol::ClaimBackup> claims;
  for (const SavedVolume& volume : volumes) {
    if (!volume.error.empty()) continue;
    using Outcome = protocol::ClaimBackup::Outcome;
    const bool is_apart = !volume.apart.empty();
    claims.push_back({.claim = volume.claim,
                      .volume = volume.name,
                      .outcome = is_apart ? Outcome::inconsistent : Outcome::saved,
                      .detail = printable(volume.apart),
                      .last_good = is_apart ? "" : printable(name),
                      .is_apart = is_apart});
  }
  return claims;
}

Task<Result<BackupContents>> gather_contents(Context* context, const Cluster* cluster,
                                             bool with_volumes, std::string passphrase) {
  Backup captured = CO_TRY(co_await capture_cluster(context, cluster));
  BackupContents contents{.cluster = std::move(captured), .passphrase = std::move(passphrase)};
  if (!with_volumes) co_return contents;
  const auto volumes = co_await volumes_to_save(context, cluster);
  if (!volumes) contents.list_error = volumes.error().message;
  contents.volumes = volumes.value_or(Volumes());
  std::erase_if(contents.volumes, std::not_fn(&Volume::has_data));
  co_return contents;
}

Task<Result<BackupSummary>> write_backup(Context* context, const Cluster* cluster,
                                         BackupContents contents, Sink* sink) {
  BackupWriter writer(context->world, *sink, contents.passphrase);
  CO_TRY(co_await writer.begin(std::move(contents.cluster)));
  CO_TRY(co_await save_volumes(context, cluster, std::move(contents.volumes), &writer));
  CO_TRY(co_await writer.finish());
  BackupSummary summary{.size_bytes = writer.size_bytes(), .volumes = writer.volumes()};
  if (!contents.list_error.empty())
    summary.missing.push_back(std::format("{} ({})", all_volumes_missing, contents.list_error));
  for (const SavedVolume& volume : writer.volumes()) {
    if (volume.error.empty()) summary.saved.push_back(volume.claim);
    if (!volume.error.empty())
      summary.missing.push_back(std::format("{} ({})", volume.claim, volume.error));
  }
  co_return summary;
}

Task<void> record_backup(Context* context, std::vector<Board> boards, protocol::BackupRecord made,
                         bool is_scheduled) {
  made.target = printable(made.target);
  // A complete scheduled backup may have displaced the older ones.
  if (!is_scheduled || !made.missing.empty())
    carry_last_good_backups(facts_of(Cluster{.boards = boards}), context->world.clock.wall_now(),
                            made);
  json::Value record = json::write_fields(made);
  json::set(record, {"scheduled"}, json::Value(is_scheduled));
  for (const Board& board : boards) {
    if (board.answers()) std::ignore = co_await call(context, board, "POST /v1/backup", record);
  }
}

Result<> check_backup_name(const Context& context, const std::string& file,
                           const std::optional<std::string>& passphrase_file) {
  if (passphrase_file && passphrase_file->empty())
    return refuse({.field = "passphrase-file"}, "expected a file");
  if (file == "-" || file.starts_with("/dev/") || file.contains("://") ||
      file.starts_with(node::restic_scheme) || context.world.storage.list(file))
    return refuse(
        "{}: expected the name of a local file; restic, SMB, NFS and S3 are for scheduled backups",
        file);
  TRY(context.world.storage.list(management::folder_of(file)));
  if (passphrase_file && context.world.storage.exists(file) &&
      context.world.storage.real_path(file).value_or(file) ==
          context.world.storage.real_path(*passphrase_file).value_or(""))
    return refuse("{} has the passphrase, which the backup would overwrite; expected another FILE",
                  file);
  return {};
}

Task<Result<>> back_up_volume(Context* context, const Cluster* cluster, std::string volume,
                              std::string file, std::string passphrase) {
  auto contents = CO_TRY(co_await gather_contents(context, cluster, true, passphrase));
  std::erase_if(contents.volumes, [&](const Volume& each) { return each.name != volume; });
  FileSink sink(context->world.storage, file + ".partial");
  const auto summary = CO_TRY(co_await write_backup(context, cluster, std::move(contents), &sink));
  if (summary.saved.empty())
    co_return refuse("the backup lacks {}", first_and_count(summary.missing));
  co_return check_and_commit(*context, sink, file, passphrase);
}

Command backup(Context* context, protocol::MakeBackup request) {
  if (request.now && (request.passphrase_file || request.no_volumes))
    co_return refuse({.field = request.no_volumes ? "no-volumes" : "passphrase-file"},
                     "a backup to the target uses the saved settings; leave this option out");
  if (request.now) co_return co_await run_scheduled_backup(context);
  std::string file = request.file;
  CO_TRY(check_backup_name(*context, file, request.passphrase_file));
  const std::string passphrase =
      CO_TRY(read_passphrase(context->world, request.passphrase_file.value_or("")));
  if (context->world.storage.exists(file))
    CO_TRY(co_await context->confirm(
        {"This overwrites " + file + ".",
         {{.kind = LossKind::files, .subject = file, .text = "what that file has now"}}}));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  context->console.expect_steps(3);
  context->begin_step("Reading the cluster's state");
  warn_of_other_meaning(*context, cluster, file);
  auto contents =
      CO_TRY(co_await gather_contents(context, &cluster, !request.no_volumes, passphrase));
  context->begin_step("Writing the backup");
  FileSink sink(context->world.storage, file + ".partial");
  const auto summary = CO_TRY(co_await write_backup(context, &cluster, std::move(contents), &sink));
  if ((co_await async::current_scope()).cancelled())
    co_return fail(ErrorCode::cancelled, "interrupted");
  // The old file may have the last copy of what is missing.
  if (!summary.missing.empty() && context->world.storage.exists(file)) file += ".incomplete";
  CO_TRY(check_and_commit(*context, sink, file, passphrase));
  // A file on a board counts only once it is downloaded.
  if (!context->checkpoint.is_on_board()) {
    co_await record_backup(context, cluster.boards,
                           {.target = file,
                            .missing = first_and_count(summary.missing),
                            .claims = summary.claims_in(file)},
                           false);
  }
  Output output{
      std::format(
          "{}: {}, {}. It has the data of {} replicated volume(s), and of no other volumes.\n",
          file, human_size(summary.size_bytes),
          passphrase.empty() ? "not encrypted: it has all keys and Secrets" : "encrypted",
          summary.saved.size()),
      json::Object{{"file", file},
                   {"bytes", summary.size_bytes},
                   {"encrypted", !passphrase.empty()},
                   {"volumes", json::write_fields(summary.saved)},
                   {"missing", json::write_fields(summary.missing)}},
      summary.missing.empty() ? 0 : 1};
  if (!request.no_volumes)
    co_await warn_of_scope(context, &cluster, protocol::BackupScope::replicated, &output);
  for (const SavedVolume& volume : summary.volumes) {
    if (volume.apart.empty()) continue;
    output.text += std::format("warning: {}: {}\n", volume.claim, printable(caveat_of(volume)));
    json::ensure_array(output.json, {"inconsistent"}).emplace_back(volume.claim);
  }
  for (const std::string& each : summary.missing) output.text += "error: it lacks " + each + "\n";
  co_return output;
}

}  // namespace tripod::operations
