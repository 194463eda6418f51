#include "firmware/migration/export/export.h"

#include <algorithm>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/migration/export/check_command.h"
#include "firmware/migration/export/group_copy.h"
#include "firmware/migration/export/hold.h"
#include "firmware/migration/export/selection.h"
#include "firmware/migration/export/source_cluster.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace exporting {
namespace {

constexpr std::string_view flags_for_copy = "--copy-claims, --skip-claims, --live and --image";
constexpr kube::Resource restarted_resources[] = {
    kube::resources::pods,         kube::resources::deployments,
    kube::resources::replica_sets, kube::resources::stateful_sets,
    kube::resources::daemon_sets,  kube::resources::replication_controllers};

bool has_flags_for_copy(const protocol::Export& request) {
  return request.external_claims || request.skipped_claims || request.live_claims || request.image;
}

std::string folder_id_of(os::Storage& storage, const std::string& path) {
  return std::format("{:016x}", fnv1a(storage.real_path(path).value_or(path)));
}

bool is_on_a_node(os::Storage& storage, Objects cluster) {
  const Bytes id = storage.read_file("/etc/machine-id", 64).value_or(Bytes());
  return !trim(id).empty() && std::ranges::any_of(cluster, [&](const json::Value& object) {
    return json::get_string(object, "status", "nodeInfo", "machineID") == trim(id);
  });
}

/// An earlier run may have stopped them, and not seen them start.
Task<Result<>> warn_of_unready_pods(const Context* context, kube::Client client,
                                    std::vector<ExportedClaim> claims) {
  if (claims.empty()) co_return Result<>{};
  const auto pods = CO_TRY(co_await list_objects(client, resources::pods));
  for (const json::Value& pod : pods) {
    const auto is_used = [&](const ExportedClaim& each) {
      const auto [name_space, name] = kube::split_key(each.claim);
      return name_space == kube::namespace_of(pod) && kube::is_user_of_claim(pod, name);
    };
    if (is_replaceable(pod) && !kube::is_pod_ready(pod) && std::ranges::any_of(claims, is_used))
      context->warn(std::format("the pod {}, whose claim an earlier run has copied, is not ready",
                                kube::key_of(pod)));
  }
  co_return Result<>{};
}

/// Import waits only for workloads that were saved as ready, so an earlier pause must be over.
Task<Result<>> wait_for_stopped_pods(const Context* context, kube::Client client, Objects earlier) {
  for (Wait wait(*context);;) {
    const auto now = CO_TRY(co_await objects::list_all(client, restarted_resources));
    const TextList pods = pods_not_replaced(earlier, now);
    if (pods.empty()) co_return Result<>{};
    const std::string text =
        std::format("no ready pod has replaced {} since the earlier run", join(pods, ", "));
    if (wait.is_over()) {
      context->warn(text + "; the import will not wait for one");
      co_return Result<>{};
    }
    wait.report(std::format("{}; waiting up to {}", text, context->timeout));
    CO_TRY(co_await wait.next());
  }
}

std::string size_text(std::uint64_t bytes) {
  return human_size(static_cast<std::int64_t>(bytes));
}

std::string titled_list(std::string_view title, const TextList& lines) {
  return lines.empty() ? "" : std::format("{}:\n  {}\n", title, join(lines, "\n  "));
}

std::string titled_list(std::string_view title, const std::vector<ExportOmission>& omissions) {
  TextList lines;
  for (const ExportOmission& each : omissions) lines.push_back(each.what + ": " + each.reason);
  return titled_list(title, lines);
}

std::string age_text(Duration age) {
  using std::chrono::floor;
  if (age < std::chrono::minutes(2)) return "less than 2 minutes";
  if (age < std::chrono::hours(2))
    return std::format("{} minutes", floor<std::chrono::minutes>(age).count());
  if (age < std::chrono::days(2))
    return std::format("{} hours", floor<std::chrono::hours>(age).count());
  return std::format("{} days", floor<std::chrono::days>(age).count());
}

std::string describe_age(const ExportIndex& index, WallTime now) {
  std::string oldest = index.time;
  for (const ExportedClaim& claim : index.claims) oldest = std::min(oldest, claim.time);
  return std::format("Its oldest data are of {}, {} ago.", oldest,
                     age_text(now - parse_rfc3339(oldest).value_or(now)));
}

Output describe_index(const ExportIndex& index) {
  TextList empty;
  Table rows{{"CLAIM", "FILES", "ARCHIVE", "COPIED"}};
  for (const ExportedClaim& each : index.claims) {
    if (each.files == 0) empty.push_back(each.claim);
    rows.push_back({each.claim, std::to_string(each.files), size_text(each.archive_bytes),
                    each.time + (each.is_live ? ", while its pods ran" : "")});
  }
  return {(index.claims.empty() ? "" : format_table(rows)) +
              titled_list("These claims have no files; check that this is right", empty) +
              titled_list("NOT saved", index.not_saved),
          json::write_fields(index)};
}

Result<> check_same_export(const ExportFolder& folder, std::string_view cluster_uid,
                           const protocol::Export& request) {
  const ExportIndex& index = folder.index();
  if (index.cluster_uid.empty()) return {};
  if (index.cluster_uid != cluster_uid)
    return refuse("{} has an export of another cluster, {}; name a new folder", folder.path(),
                  index.server);
  if (std::ranges::is_permutation(index.namespaces, request.namespaces.value_or(TextList())))
    return {};
  return refuse({.field = "namespace"},
                "{} was begun for {}; do the same again, or name a new folder", folder.path(),
                index.namespaces.empty() ? "all namespaces" : join(index.namespaces, ","));
}

/// The old cluster may be gone by now.
Command verify_complete(Context* context, const ExportFolder* folder, protocol::Export request) {
  const ExportIndex& index = folder->index();
  const auto cluster = co_await connect_to_source(context);
  if (!cluster)
    context->warn("the folder is verified without its cluster: " + cluster.error().message);
  CO_TRY(check_same_export(*folder, cluster ? cluster->uid : index.cluster_uid, request));
  if (has_flags_for_copy(request) || request.skipped_kinds)
    context->warn(std::format("--skip-kinds, {} do not change a complete export", flags_for_copy));
  if (cluster) {
    const kube::Client client = cluster->session.client(Retry::until_timeout);
    Result<> cleaned = co_await remove_leftovers(
        context, client, folder_id_of(context->world.storage, folder->path()));
    if (cleaned) cleaned = co_await warn_of_unready_pods(context, client, index.claims);
    if (!cleaned) context->warn(cleaned.error().message);
  }
  const auto contents = CO_TRY(folder->read_contents(ExportEdits::refused));
  for (const ExportedClaim& claim : index.claims)
    CO_TRY(co_await folder->verify_archive(context, claim));
  Output output = describe_index(index);
  json::set(output.json, {"refreshed"}, false);
  output.text += describe_contents(contents.objects) + "\n";
  output.text += std::format(
      "{} already has a complete export of {}, and its checksums are right.\n"
      "It was NOT refreshed. {} For newer or more data, export into a new folder.\n",
      folder->path(), index.server, describe_age(index, context->world.clock.wall_now()));
  co_return output;
}

class Exporter {
 public:
  /// `folder` is empty if it does not exist yet.
  Exporter(CopyEnvironment environment, const protocol::Export& request,
           std::optional<ExportFolder>& folder)
      : environment_(std::move(environment)),
        context_(environment_.context),
        request_(request),
        folder_(folder) {}

  Command run(SourceCluster cluster) {
    if (folder_) CO_TRY(check_same_export(*folder_, cluster.uid, request_));
    // What a killed run has stopped starts again, whatever happens next.
    if (folder_ && !folder_->index().cluster_uid.empty()) {
      CO_TRY(co_await take_over());
      // A run that has saved no objects has stopped no pod.
      if (const auto earlier = folder_->read_contents(ExportEdits::refused))
        CO_TRY(co_await wait_for_stopped_pods(&context_, client(), earlier->objects));
    }
    index_ = {.cluster_uid = cluster.uid,
              .server = cluster.session.url,
              .version = cluster.version,
              .time = to_rfc3339(context_.world.clock.wall_now()),
              .namespaces = request_.namespaces.value_or(TextList())};
    source_ = CO_TRY(co_await read_source(&context_, cluster.session, &request_));
    if (!source_.unreadable.empty())
      co_return refuse({.field = "skip-kinds"}, "{}Correct that, or leave them out",
                       titled_list("nothing was changed, because these kinds cannot be read",
                                   source_.unreadable));
    const std::vector<ClaimGroup> groups = CO_TRY(choose_claims());
    for (const ClaimGroup& group : groups) {
      const bool is_kept = co_await keep_if_saved(group);
      if (!is_kept) copies_.emplace_back(environment_, group);
    }
    const std::vector<Plan> copies = CO_TRY(co_await rehearse());
    CO_TRY(co_await warn_of_unready_pods(&context_, client(), index_.claims));
    if (is_on_a_node(context_.world.storage, source_.objects) ||
        cluster.session.server.host == "127.0.0.1")
      context_.warn(std::format(
          "this computer seems to be a node of the cluster; copy the folder {} to another "
          "computer before you install tripod on this one",
          path()));
    CO_TRY(co_await context_.confirm(plan_export(copies)));
    context_.console.catch_interruptions();
    CO_TRY(co_await save());
    co_return output();
  }

 private:
  const std::string& path() const { return request_.paths.front(); }
  kube::Client client() const { return environment_.session.client(Retry::until_timeout); }

  Task<Result<>> take_over() {
    environment_.folder_id = folder_id_of(context_.world.storage, path());
    return remove_leftovers(&context_, client(), environment_.folder_id);
  }

  Result<ClaimKeys> named_claims(const std::string& flag,
                                 const std::optional<TextList>& keys) const {
    ClaimKeys named;
    for (const std::string& key : keys.value_or(TextList())) {
      if (!source_.storage.claims.contains(key))
        return refuse({.field = flag}, "{}: the export has no such claim; expected NAMESPACE/NAME",
                      key);
      named.insert(key);
    }
    return named;
  }

  /// Also notes all that is not saved.
  Result<std::vector<ClaimGroup>> choose_claims() {
    const ClaimKeys skipped = TRY(named_claims("skip-claims", request_.skipped_claims));
    const ClaimKeys live = TRY(named_claims("live", request_.live_claims));
    const ClaimKeys external = TRY(named_claims("copy-claims", request_.external_claims));
    const migration::Report report = migration::check_cluster(source_.objects);
    ClaimKeys copied;
    std::set<std::string> subjects;
    for (const auto& [key, claim] : source_.storage.claims) {
      const std::string& subject = *subjects.insert("PersistentVolumeClaim " + key).first;
      const bool has_files =
          claim.data == migration::ClaimData::copied ||
          (claim.data == migration::ClaimData::external && external.contains(key));
      if (has_files && !skipped.contains(key)) {
        copied.insert(key);
        continue;
      }
      const std::string reason = has_files ? "--skip-claims leaves its files out" : claim.reason;
      if (live.contains(key)) return refuse({.field = "live"}, "{}: {}", key, reason);
      if (external.contains(key)) return refuse({.field = "copy-claims"}, "{}: {}", key, reason);
      if (has_files ||
          std::ranges::contains(report.not_saved, subject, &migration::Remark::subject))
        index_.not_saved.push_back({subject, reason, key});
    }
    for (const migration::Remark& each : report.not_saved) {
      if (!subjects.contains(each.subject)) index_.not_saved.push_back({each.subject, each.detail});
    }
    std::ranges::copy(source_.left_out, std::back_inserter(index_.not_saved));
    for (const migration::Finding& finding : report.findings) {
      if (finding.verdict == migration::Verdict::needs_change) changes_.push_back(finding.name);
    }
    return group_claims(source_.objects, copied, live);
  }

  Task<bool> keep_if_saved(ClaimGroup group) {
    if (!folder_ || !is_saved(group, folder_->index())) co_return false;
    std::vector<ExportedClaim> kept;
    for (const GroupedClaim& claim : group.claims) {
      kept.push_back(*folder_->index().find_claim(group.key_of(claim)));
      if (co_await folder_->verify_archive(&context_, kept.back())) continue;
      context_.warn(kept.back().claim +
                    ": its archive is damaged or missing, so it is copied again");
      co_return false;
    }
    for (const ExportOmission& each : folder_->index().not_saved) {
      const auto subject = [](const ExportedClaim& saved) {
        return subject_of_losses(saved.claim);
      };
      if (std::ranges::contains(kept, each.what, subject)) index_.not_saved.push_back(each);
    }
    std::ranges::move(kept, std::back_inserter(index_.claims));
    co_return true;
  }

  Task<Result<std::vector<Plan>>> rehearse() {
    std::vector<Plan> steps;
    TextList obstacles;
    for (GroupCopy& copy : copies_) {
      const auto step = co_await copy.rehearse(source_.objects);
      if (step) {
        steps.push_back(*step);
      } else {
        obstacles.push_back(copy.group().label() + ": " + step.error().message);
      }
    }
    if (obstacles.empty()) co_return steps;
    co_return refuse({.remedies = {remedy::advice(std::string(obstacle_remedy))}},
                     "nothing was changed, because these claims cannot be copied:\n  {}",
                     join(obstacles, "\n  "));
  }

  Plan plan_export(const std::vector<Plan>& copies) const {
    Plan plan;
    TextList steps;
    for (const Plan& copy : copies) {
      steps.push_back(copy.action);
      plan.add(copy);
    }
    TextList kept;
    for (const ExportedClaim& each : index_.claims) kept.push_back(each.claim + " of " + each.time);
    std::string text = std::format("This saves {} objects of {} into {}, with their Secrets.\n",
                                   source_.objects.size(), index_.server, path());
    text += describe_contents(source_.objects) + "\n";
    text += titled_list("It keeps the archives of an earlier run", kept);
    text +=
        titled_list("It copies the files of these claims, one application after another", steps);
    plan.action = trim(text);
    if (!steps.empty())
      plan.notes.emplace_back(
          "Stopped pods start again after their copy. If this command is killed, that takes about "
          "a minute, or about 6 minutes on Kubernetes 1.32 to 1.34.");
    for (const std::string& list :
         {titled_list("These need a change on tripod, which --check explains", changes_),
          titled_list("It does NOT save", index_.not_saved)}) {
      if (!list.empty()) plan.notes.emplace_back(trim(list));
    }
    return plan;
  }

  /// One group's failure does not end the export.
  Task<Result<>> note_failure(std::vector<ExportOmission>* list, std::string label, Error error) {
    if ((co_await async::current_scope()).cancelled()) co_return std::unexpected(error);
    if (error.message.starts_with(label + ": ")) error.message.erase(0, label.size() + 2);
    context_.warn(label + ": " + error.message, details_of(error));
    list->push_back({label, error.message});
    co_return Result<>{};
  }

  Task<Result<>> check_room() {
    std::uint64_t needed_bytes = 0;
    for (auto copy = copies_.begin(); copy != copies_.end();) {
      const auto bytes = co_await copy->measure(&*folder_);
      if (!bytes) CO_TRY(co_await note_failure(&failed_, copy->group().label(), bytes.error()));
      needed_bytes += bytes.value_or(0);
      copy = bytes ? std::next(copy) : copies_.erase(copy);
    }
    const std::uint64_t free_bytes = CO_TRY(context_.world.storage.free_bytes(path()));
    if (needed_bytes <= free_bytes) co_return Result<>{};
    co_return fail(ErrorCode::no_space,
                   std::format("the claims need {}, but {} has only {} free; no pod was stopped",
                               size_text(needed_bytes), path(), size_text(free_bytes)));
  }

  Task<Result<>> save() {
    if (!folder_) {
      folder_.emplace(CO_TRY(ExportFolder::open_for_export(context_.world.storage, path())));
      if (!folder_->index().cluster_uid.empty())
        co_return refuse("another export has written to {} meanwhile", path());
    }
    CO_TRY(co_await take_over());
    CO_TRY(folder_->save_index(index_));
    CO_TRY(folder_->save_objects(source_.objects));
    CO_TRY(co_await check_room());
    // The same cause may hit the next application: its registry is down, or the disk is full.
    bool may_go_on = true;
    for (GroupCopy& copy : copies_) {
      if (!may_go_on) {
        failed_.push_back({copy.group().label(), "it was not begun, so that no more pods stop"});
        continue;
      }
      const Result<> copied = co_await copy.copy(&*folder_);
      if (!copied) CO_TRY(co_await note_failure(&failed_, copy.group().label(), copied.error()));
      if (const Result<> restarted = co_await copy.wait_for_restart(); !restarted)
        CO_TRY(co_await note_failure(&not_restarted_, copy.group().label(), restarted.error()));
      may_go_on = not_restarted_.empty() && (copied || copied.error() != ErrorCode::no_space);
    }
    co_return failed_.empty() ? folder_->finish() : Result<>{};
  }

  Output output() const {
    const ExportIndex& index = folder_->index();
    CHECK(index.is_complete == failed_.empty());
    Output output = describe_index(index);
    json::set(output.json, {"refreshed"}, true);
    json::set(output.json, {"failed"}, json::write_fields(failed_));
    json::set(output.json, {"notRestarted"}, json::write_fields(not_restarted_));
    output.exit_code = failed_.empty() && not_restarted_.empty() ? 0 : 1;
    output.text += titled_list("These applications are NOT back", not_restarted_);
    output.text += titled_list("These claims have FAILED", failed_);
    if (!index.is_complete) {
      output.text += std::format(
          "{} is NOT complete, so keep the cluster. Run the command again to continue.\n", path());
      return output;
    }
    output.text += describe_contents(source_.objects) + "\n";
    output.text += std::format(
        "{} is complete. It holds Secrets, so keep it private. {}\n"
        "What applications have written since their copy, or write from now on, is not in it.\n",
        path(), describe_age(index, context_.world.clock.wall_now()));
    return output;
  }

  CopyEnvironment environment_;
  Context& context_;
  const protocol::Export& request_;
  std::optional<ExportFolder>& folder_;
  SourceObjects source_;
  ExportIndex index_;  // with which this run begins
  TextList changes_;
  std::list<GroupCopy> copies_;
  std::vector<ExportOmission> failed_;
  std::vector<ExportOmission> not_restarted_;
};

Result<> check_flags(const protocol::Export& request) {
  if (request.manifests && !request.check) return refuse("--manifests: only with --check");
  if (request.paths.empty() && (request.manifests || !request.check))
    return refuse("too few arguments; expected FOLDER");
  if (request.paths.size() > 1 && !request.manifests)
    return refuse("unexpected argument \"{}\"; expected one FOLDER", request.paths[1]);
  if (std::ranges::contains(request.paths, "") || std::ranges::contains(request.paths, "-"))
    return refuse("expected the name of a FOLDER");
  if (request.namespaces && request.namespaces->empty())
    return refuse({.field = "namespace"}, "expected a name");
  if (request.image && request.image->empty()) return refuse({.field = "image"}, "expected a name");
  if (request.check && has_flags_for_copy(request))
    return refuse("{}: not with --check, which copies nothing", flags_for_copy);
  if (request.manifests && (request.namespaces || request.skipped_kinds ||
                            request.common.kubeconfig || request.common.context))
    return refuse(
        "--kubeconfig, --context, --namespace and --skip-kinds: not with --manifests, which reads "
        "no cluster");
  return {};
}

Command save_cluster(Context* context, protocol::Export request) {
  os::Storage& storage = context->world.storage;
  std::optional<ExportFolder> folder;
  if (storage.exists(request.paths.front()))
    folder.emplace(CO_TRY(ExportFolder::open_for_export(storage, request.paths.front())));
  if (folder && folder->index().is_complete)
    co_return co_await verify_complete(context, &*folder, request);
  const SourceCluster cluster = CO_TRY(co_await connect_to_source(context));
  const std::string image = request.image.value_or(std::string(default_transfer_image));
  Exporter exporter({*context, cluster.session, image}, request, folder);
  co_return co_await exporter.run(cluster);
}

}  // namespace
}  // namespace exporting

Command export_cluster(Context* context, protocol::Export request) {
  CO_TRY(exporting::check_flags(request));
  if (request.manifests)
    co_return exporting::check_manifest_paths(context->world.storage, request.paths);
  const auto operation = request.check ? exporting::check_source_cluster : exporting::save_cluster;
  co_return co_await operation(context, std::move(request));
}

}  // namespace tripod::operations
