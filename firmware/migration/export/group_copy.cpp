#include "firmware/migration/export/group_copy.h"

#include <algorithm>
#include <ranges>

#include "firmware/kube/client/objects.h"
#include "firmware/migration/export/hold.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"

namespace tripod::operations::exporting {
namespace {

/// If a webhook in a stopped pod blocks the release, the keepalives must end soon.
constexpr std::chrono::seconds release_timeout{30};
constexpr std::chrono::seconds pod_watch_interval{1};

/// Makes the pod meet the Pod Security level `restricted`.
void run_as(json::Value& manifest, const json::Value& user) {
  json::set(manifest, {"spec", "securityContext"}, user);
  json::set(manifest, {"spec", "securityContext", "runAsNonRoot"}, true);
  json::set(manifest, {"spec", "securityContext", "seccompProfile", "type"}, "RuntimeDefault");
  for (json::Value& container : json::ensure_array(manifest, {"spec", "containers"})) {
    for (const char* key : {"runAsUser", "runAsGroup", "runAsNonRoot"})
      json::erase(container, {"securityContext", key});
    json::erase(container, {"securityContext", "capabilities", "add"});
  }
}

std::string names_of_pods(Objects pods) {
  return join(pods | std::views::transform(kube::name_of), ", ");
}

}  // namespace

json::Value GroupCopy::manifest_on(const std::string& node, std::vector<std::string> claims) const {
  const std::string subject =
      std::format("{} {} {} {}", environment_.folder_id, group_.label(), node, join(claims, ","));
  json::Value manifest = transfer_pod_manifest({.name_space = group_.name_space,
                                                .name = transfer_pod_name("export", subject),
                                                .purpose = "export",
                                                .image = environment_.image,
                                                .claims = std::move(claims),
                                                .has_admin = true});
  kube::set_annotation(manifest, folder_annotation, environment_.folder_id);
  json::set(manifest, {"spec", "nodeName"}, json::Value(node));
  json::ensure_array(manifest, {"spec", "tolerations"})
      .push_back(json::Object{{"operator", "Exists"}});
  // For a critical pod, a full node would evict others. An equal priority prevents preemption, too.
  if (!plan_.priority_class.empty())
    json::set(manifest, {"spec", "priorityClassName"}, json::Value(plan_.priority_class));
  return manifest;
}

json::Value GroupCopy::hold_manifest() const {
  json::Value manifest = manifest_on(plan_.readers.front().node, {});
  add_hold(manifest, plan_.held);
  return manifest;
}

Task<Result<>> GroupCopy::check_admission(json::Value manifest) const {
  TransferPod pod(context_, environment_.session, std::move(manifest));
  co_return co_await pod.check_admission();
}

Task<Result<json::Value>> GroupCopy::reader_manifest(std::size_t index) const {
  const ReaderPlan& reader = plan_.readers[index];
  json::Value manifest = manifest_on(reader.node, {group_.claims[index].name});
  const Result<> as_root = co_await check_admission(manifest);
  if (as_root) co_return manifest;
  if (!reader.user.is_null() && as_root.error() != ErrorCode::unavailable) {
    run_as(manifest, reader.user);
    if (co_await check_admission(manifest)) co_return manifest;
  }
  co_return std::unexpected(as_root.error());
}

Task<Result<>> GroupCopy::rehearse_stop(json::Value pod) const {
  kube::Client dry = client_.with({.dry_run = true, .field_validation = "Warn"});
  CO_TRY(co_await delete_pod(dry, pod));
  // A policy may be newer than the pod. A quota would count the pod twice in this dry run.
  if (plan_.has_quota) co_return Result<>{};
  const std::string name(kube::name_of(pod));
  for (const char* key : {"name", "uid", "resourceVersion", "managedFields"})
    json::erase(pod, {"metadata", key});
  for (const char* key : {"nodeName", "priority", "overhead", "ephemeralContainers"})
    json::erase(pod, {"spec", key});
  json::set(pod, {"metadata", "generateName"}, "tripod-export-");
  const Result<json::Value> answer =
      co_await dry.create(resources::pods, group_.name_space, std::move(pod));
  if (answer || answer.error() != ErrorCode::denied) co_return Result<>{};
  co_return wrap(std::format("the pod {} could not start again", name), answer.error());
}

Task<Result<Plan>> GroupCopy::rehearse(Objects cluster) {
  if (auto plan = plan_copy(cluster, group_); plan || plan.error() != ErrorCode::unavailable) {
    plan_ = CO_TRY(std::move(plan));
  } else {
    CO_TRY(co_await update_plan());
  }
  for (std::size_t i = 0; i < group_.claims.size(); ++i) CO_TRY(co_await reader_manifest(i));
  if (!plan_.held.empty()) CO_TRY(co_await check_admission(hold_manifest()));
  for (const json::Value& pod : plan_.stopped) {
    if (!kube::is_deleting(pod)) CO_TRY(co_await rehearse_stop(pod));
  }
  co_return describe_copy(group_, plan_);
}

/// Hours may have passed since the objects were read.
Task<Result<>> GroupCopy::update_plan() {
  for (Wait wait(context_);;) {
    const auto cluster =
        CO_TRY(co_await objects::list_all(client_, planned_resources, group_.name_space));
    Result<> planned = plan_copy(cluster, group_).and_then([&](CopyPlan plan) {
      plan_ = std::move(plan);
      return check_start_order(cluster, plan_);
    });
    earlier_pods_.clear();
    for (const json::Value& object : cluster) {
      if (group_.conflicts_with(object)) earlier_pods_.emplace(kube::uid_of(object));
    }
    if (planned || planned.error() != ErrorCode::unavailable) co_return planned;
    wait.report(std::format("{}: {}; waiting", group_.label(), planned.error().message));
    CO_TRY(co_await wait.or_fail(std::unexpected(planned.error())));
  }
}

bool GroupCopy::must_wait_for_stop(const GroupedClaim& claim) const {
  return claim.is_exclusive && !plan_.stopped.empty();
}

Task<Result<>> GroupCopy::measure_one(std::size_t index) {
  const GroupedClaim& claim = group_.claims[index];
  json::Value manifest = manifest_on(plan_.readers[index].node, {});
  if (!must_wait_for_stop(claim)) manifest = CO_TRY(co_await reader_manifest(index));
  TransferPod& pod = readers_.emplace_back(context_, environment_.session, std::move(manifest));
  CO_TRY(co_await pod.start());
  if (index == 0 && !pod.tools().has_gnu_tar)
    context_.warn(
        std::format("{}: {} has no GNU tar, so the copy will lack extended attributes, ACLs, the "
                    "holes of sparse files, the owners of symbolic links and exact times; to keep "
                    "them, press Ctrl-C and name another image",
                    group_.label(), environment_.image),
        choose_other_image());
  if (must_wait_for_stop(claim)) {
    context_.warn(group_.key_of(claim) +
                  " has ReadWriteOncePod, so its size is not known before its pod stops");
    co_return Result<>{};
  }
  const std::uint64_t bytes = CO_TRY(co_await measure_claim(&pod, claim.name));
  measured_bytes_[claim.name] = bytes;
  co_return Result<>{};
}

Task<Result<std::uint64_t>> GroupCopy::measure(const ExportFolder* folder) {
  CO_TRY(co_await update_plan());
  std::uint64_t needed_bytes = 0;
  for (std::size_t i = 0; i < group_.claims.size(); ++i) {
    const std::string key = group_.key_of(group_.claims[i]);
    context_.progress(std::format("{}: measuring on {}", key, plan_.readers[i].node));
    const Result<> measured = co_await measure_one(i);
    co_await uncancelled(remove_transfer_pods());
    if (!measured) co_return std::unexpected(measured.error());
    std::uint64_t bytes = measured_bytes_[group_.claims[i].name];
    for (const std::string_view suffix : {std::string_view(), partial_download_suffix}) {
      if (const auto file =
              context_.world.storage.open_file(folder->archive_path(key).append(suffix)))
        bytes -= std::min(bytes, (*file)->size_bytes());
    }
    needed_bytes += bytes;
  }
  co_return needed_bytes;
}

/// All are created before the stop, because a stopped pod may serve a webhook or the registry. The
/// hold comes last: one that cannot start would not end by itself.
Task<Result<>> GroupCopy::start_transfer_pods() {
  CHECK(readers_.empty() && !hold_);
  for (std::size_t i = 0; i < group_.claims.size(); ++i) {
    json::Value manifest = CO_TRY(co_await reader_manifest(i));
    TransferPod& pod = readers_.emplace_back(context_, environment_.session, std::move(manifest));
    CO_TRY(co_await pod.create());
    if (!group_.claims[i].is_exclusive) CO_TRY(co_await pod.wait_until_running());
  }
  if (plan_.held.empty()) co_return Result<>{};
  co_return co_await hold_.emplace(context_, environment_.session, hold_manifest()).start();
}

Task<Result<bool>> GroupCopy::is_any_pod_running() {
  bool is_running = false;
  const auto pods = CO_TRY(co_await objects::list_all(client_, resources::pods, group_.name_space));
  for (const json::Value& pod : pods) {
    if (!group_.conflicts_with(pod)) continue;
    if (!earlier_pods_.contains(kube::uid_of(pod)))
      co_return fail(ErrorCode::conflict,
                     std::format("the pod {} has started during the copy", kube::name_of(pod)));
    is_running = is_running || !kube::is_pod_finished(pod);
  }
  co_return is_running;
}

Task<Result<>> GroupCopy::stop_pods() {
  // Pods could start until the hold ran.
  CO_TRY(co_await update_plan());
  if (plan_.stopped.empty()) co_return Result<>{};
  if (hold_) CO_TRY(co_await hold_->check_running());
  context_.progress(std::format("{}: stopping {}", group_.label(), names_of_pods(plan_.stopped)));
  std::chrono::seconds grace{0};
  for (const json::Value& pod : plan_.stopped) {
    const std::chrono::seconds own(
        json::get_int(pod, "spec", "terminationGracePeriodSeconds").value_or(0));
    grace = std::clamp<std::chrono::seconds>(own, grace, std::chrono::hours(1));
    if (kube::is_deleting(pod)) continue;
    CHECK(is_replaceable(pod));
    deleted_pods_.push_back(pod);
    CO_TRY(co_await delete_pod(client_, pod));
  }
  for (Wait wait(context_, grace + context_.timeout, stopped_poll_interval);;) {
    const bool is_running = CO_TRY(co_await is_any_pod_running());
    if (!is_running) co_return Result<>{};
    CO_TRY(co_await wait.or_fail(fail(ErrorCode::timeout, "its pods have not stopped in time")));
  }
}

Task<Result<>> GroupCopy::download(ExportFolder* folder, TransferPod* reader, GroupedClaim claim) {
  const std::string path = CO_TRY(folder->prepare_archive(group_.key_of(claim)));
  // Only a download tells what another tar loses.
  if (const auto earlier = archives_.find(claim.name);
      earlier != archives_.end() && reader->tools().has_gnu_tar) {
    const bool is_equal =
        CO_TRY(co_await claim_equals_archive(reader, claim.name, earlier->second));
    if (is_equal) co_return Result<>{};
  }
  // The room was computed without a second archive.
  os::Storage& storage = context_.world.storage;
  if (storage.exists(path) &&
      storage.free_bytes(path).value_or(0) < 2 * measured_bytes_[claim.name])
    CO_TRY(storage.remove_file(path));
  const DownloadOptions options{measured_bytes_[claim.name], group_.is_live, &losses_[claim.name]};
  ArchiveSummary archive = CO_TRY(co_await download_claim(reader, claim.name, path, options));
  archives_[claim.name] = std::move(archive);
  co_return Result<>{};
}

Task<void> GroupCopy::download_all(ExportFolder* folder, Scope* watch, Result<>* outcome) {
  for (auto&& [reader, claim] : std::views::zip(readers_, group_.claims)) {
    *outcome = co_await download(folder, &reader, claim);
    if (!*outcome) break;
  }
  watch->cancel();
}

/// A pod with a nodeName passes no scheduler, so the hold does not stop it.
Task<void> GroupCopy::watch_pods(Scope* download, Result<>* outcome) {
  while (co_await async::sleep_for(context_.world.clock, pod_watch_interval)) {
    const auto running = co_await is_any_pod_running();
    if (running || running.error() != ErrorCode::conflict) continue;
    *outcome = std::unexpected(running.error());
    download->cancel();
  }
}

Task<Result<>> GroupCopy::stop_and_download(ExportFolder* folder) {
  CO_TRY(co_await update_plan());
  CO_TRY(co_await start_transfer_pods());
  CO_TRY(co_await stop_pods());
  const std::string time = to_rfc3339(context_.world.clock.wall_now());
  for (auto&& [reader, claim] : std::views::zip(readers_, group_.claims)) {
    if (!claim.is_exclusive) continue;
    // Where the kubelet has let it start early, it may have ended for lack of keepalives.
    if (!co_await reader.wait_until_running()) CO_TRY(co_await reader.start());
  }
  Result<> undisturbed;
  Result<> downloaded;
  async::ChildScope scope(co_await async::current_scope());
  if (!group_.is_live) scope.spawn(watch_pods(&scope, &undisturbed));
  scope.spawn(download_all(folder, &scope, &downloaded));
  co_await scope.join();
  if (!undisturbed) co_return undisturbed;
  if (!downloaded) co_return downloaded;
  CO_TRY(co_await is_any_pod_running());
  if (hold_) CO_TRY(co_await hold_->check_running());

  ExportIndex index = folder->index();
  for (const GroupedClaim& claim : group_.claims) {
    CHECK(index.find_claim(group_.key_of(claim)) == nullptr);
    for (const std::string& loss : losses_[claim.name])
      index.not_saved.push_back({subject_of_losses(group_.key_of(claim)), loss});
    const ArchiveSummary& archive = archives_.at(claim.name);
    index.claims.push_back({.claim = group_.key_of(claim),
                            .uid = claim.uid,
                            .sha256 = archive.sha256,
                            .archive_bytes = archive.size_bytes,
                            .unpacked_bytes = archive.unpacked_bytes,
                            .files = archive.files,
                            .time = time,
                            .is_live = group_.is_live});
  }
  co_return folder->save_index(std::move(index));
}

Task<void> GroupCopy::remove_transfer_pods() {
  const auto warn_of = [&](const Result<>& removed) {
    if (!removed)
      context_.warn(std::format("{}: a transfer pod is left, which ends by itself within {}: {}",
                                group_.label(), transfer_keepalive_timeout,
                                removed.error().message));
  };
  if (hold_ && !hold_->object().is_null()) {
    if (!deleted_pods_.empty())
      context_.progress(group_.label() + ": letting its pods start again");
    warn_of(co_await async::with_timeout(context_.world.clock, release_timeout,
                                         release_hold(&context_, client_, hold_->object())));
  }
  if (hold_) warn_of(co_await hold_->remove());
  for (TransferPod& reader : readers_) warn_of(co_await reader.remove());
  hold_.reset();
  readers_.clear();
}

Task<Result<>> GroupCopy::copy(ExportFolder* folder) {
  // An interrupted run may have finished some archives of the group.
  for (const GroupedClaim& claim : group_.claims) {
    const std::string path = folder->archive_path(group_.key_of(claim));
    if (group_.is_live || !context_.world.storage.exists(path)) continue;
    const auto archive = co_await async::run_on(
        context_.world.storage_lane, [&] { return inspect_archive(context_.world.storage, path); });
    if (archive) archives_[claim.name] = *archive;
  }
  Result<> copied = co_await stop_and_download(folder);
  co_await uncancelled(remove_transfer_pods());
  co_return copied;
}

Task<Result<>> GroupCopy::wait_for_restart() {
  if (deleted_pods_.empty()) co_return Result<>{};
  for (Wait wait(context_, context_.timeout, stopped_poll_interval);;) {
    auto pods = CO_TRY(co_await objects::list_all(client_, resources::pods, group_.name_space));
    std::erase_if(pods, [&](const json::Value& pod) {
      return !group_.conflicts_with(pod) || !kube::is_pod_active(pod) || !is_replaceable(pod);
    });
    if (!pods.empty() && std::ranges::count_if(pods, kube::is_pod_ready) >=
                             std::ranges::count_if(deleted_pods_, kube::is_pod_ready))
      co_return Result<>{};
    CO_TRY(co_await wait.or_fail(
        fail(ErrorCode::timeout,
             std::format("no ready pod has replaced {} within {}; see the pods and events of {}",
                         names_of_pods(deleted_pods_), context_.timeout, group_.name_space))));
  }
}

}  // namespace tripod::operations::exporting
