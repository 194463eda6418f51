// `tripod volume replicate`.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/backup/namespaces/choose_backup.h"
#include "firmware/claims/volumes/claim_pause.h"
#include "firmware/claims/volumes/class_change_plan.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/health/survival.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/operations/apps/snapshot_reader.h"
#include "firmware/operations/volumes/class_change/commands.h"
#include "firmware/storage/api/objects.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

namespace class_change = kube::class_change;

/// For the boards to return after an interrupted change, and to delete its copy.
constexpr std::chrono::seconds interruption_timeout{90};

Result<> withdraw_change(json::Value& claim) {
  if (!class_change::pending_volume(claim).empty()) class_change::release(claim, "");
  json::erase(claim, {"metadata", "annotations", class_change::failure_annotation});
  return {};
}

class Replication {
 public:
  Replication(Context* context, protocol::ReplicateVolume request)
      : context_(context), request_(std::move(request)) {}

  Command run();

 private:
  Command cancel();
  Command change();
  Task<Result<ClassChangePlan>> check();
  Task<Result<>> check_boards();
  Task<Result<>> start(std::string volume, std::uint64_t size_bytes);
  /// Until the claim no longer moves to that volume.
  Task<Result<>> follow(std::string volume);
  void note_pending_change() const;
  /// Waits for the volume and the pods.
  Command finish();
  Task<Result<TextList>> observe_result(bool expects_pods);
  Command report(std::string text, json::Value claim, TextList boards);

  /// Without a `name`, it lists. Turns to another board if one fails, for at most the context's
  /// timeout.
  Task<Result<json::Value>> get(kube::Resource resource, std::string name = {});
  Task<Result<>> read_claim();
  Task<Result<>> read_pods();
  Task<Result<json::Value>> read_volume();
  std::string_view failure() const {
    return kube::annotation(facts_.claim, class_change::failure_annotation);
  }

  Context* context_;
  protocol::ReplicateVolume request_;
  std::string name_space_;
  std::string name_;
  std::optional<std::uint64_t> size_bytes_;
  Cluster cluster_;
  ClassChangeFacts facts_;
};

Task<Result<json::Value>> get_or_list(kube::Client client, kube::Resource resource,
                                      std::string name_space, std::string name) {
  if (name.empty()) co_return co_await list_as_document(client, resource, name_space);
  co_return co_await client.get(resource, name_space, name);
}

Task<Result<json::Value>> Replication::get(kube::Resource resource, std::string name) {
  const std::string name_space = resource.namespaced ? name_space_ : "";
  for (Wait wait(*context_);;) {
    Result<json::Value> answer = fail(ErrorCode::unavailable, "no board is ready");
    if (const Result<Session> session = cluster_.api(*context_))
      answer =
          co_await async::with_timeout(context_->world.clock, status_timeout,
                                       get_or_list(session->client(), resource, name_space, name));
    if (answer || answer.error() == ErrorCode::not_found || answer.error() == ErrorCode::invalid)
      co_return answer;
    CO_TRY(co_await wait.or_fail(refuse("{}", answer.error().message)));
    cluster_ = co_await survey(context_, Browse::if_missing);
  }
}

Task<Result<>> Replication::read_claim() {
  auto claim = co_await get(resources::claims, name_);
  if (!claim && claim.error() == ErrorCode::not_found)
    co_return refuse({.field = "NAMESPACE/CLAIM"}, "there is no claim {}", request_.claim);
  facts_.claim = CO_TRY(std::move(claim));
  co_return Result<>();
}

Task<Result<>> Replication::read_pods() {
  const json::Value all = CO_TRY(co_await get(resources::pods));
  facts_.pods.clear();
  for (const json::Value& pod : json::items_of(all, "items")) {
    if (kube::is_user_of_claim(pod, kube::name_of(facts_.claim)) && !kube::is_deleting(pod))
      facts_.pods.push_back(pod);
  }
  co_return Result<>();
}

Task<Result<json::Value>> Replication::read_volume() {
  const std::string_view name = class_change::bound_volume(facts_.claim);
  if (name.empty())
    co_return refuse({.field = "NAMESPACE/CLAIM"},
                     "{} has no volume yet, so there is nothing to copy; its events say why",
                     request_.claim);
  co_return co_await get(resources::volumes, std::string(name));
}

Command Replication::run() {
  const std::vector<std::string_view> parts = split(request_.claim, '/');
  if (parts.size() != 2 || parts[0].empty() || parts[1].empty())
    co_return refuse({.field = "NAMESPACE/CLAIM"},
                     "expected a namespace and a claim, for example shop/db");
  name_space_ = parts[0];
  name_ = parts[1];
  if (request_.cancel) co_return co_await cancel();
  if (request_.size) size_bytes_ = CO_TRY(parse_volume_size(*request_.size));
  context_->begin_step("Checking " + request_.claim);
  cluster_ = CO_TRY(co_await find_or_lock_cluster(context_, request_.dry_run));
  CO_TRY(cluster_.api(*context_));
  CO_TRY(co_await read_claim());
  if (const std::string pending(class_change::pending_volume(facts_.claim)); !pending.empty()) {
    if (request_.dry_run) co_return refuse("{} is already changing its class", request_.claim);
    context_->progress("a change is already under way");
    const Result<> followed = co_await follow(pending);
    if (failure().empty()) CO_TRY(followed);
  }
  const json::Value volume = CO_TRY(co_await read_volume());
  if (kube::replicated::volume_of(volume).empty()) co_return co_await change();
  if (size_bytes_ && *size_bytes_ != storage::requested_bytes(facts_.claim).value_or(0))
    co_return refuse(
        {.field = "size"},
        "{} is already replicated, with another size; to grow it, raise its storage request",
        request_.claim);
  if (request_.dry_run)
    co_return co_await report(request_.claim + " is already replicated.", facts_.claim, {});
  co_return co_await finish();
}

/// It takes no lock, because the command that watches the change holds that.
Command Replication::cancel() {
  if (request_.size || request_.dry_run)
    co_return refuse({.field = "cancel"}, "cancelling takes neither a size nor a dry run");
  context_->begin_step("Cancelling the change of " + request_.claim);
  cluster_ = CO_TRY(co_await find_cluster(context_));
  CO_TRY(co_await read_claim());
  const Session session = CO_TRY(cluster_.api(*context_));
  facts_.claim =
      CO_TRY(co_await modify_object(session.client(Retry::until_timeout), resources::claims,
                                    name_space_, name_, withdraw_change));
  const json::Value volume = CO_TRY(co_await read_volume());
  if (!kube::replicated::volume_of(volume).empty())
    co_return refuse("{} is already replicated", request_.claim);
  co_return Output{std::format("{} keeps its class and its data.\n", request_.claim),
                   json::Object{{"claim", request_.claim}}};
}

Task<Result<>> Replication::check_boards() {
  if (cluster_.is_external())
    co_return refuse("replicated volumes need the stacked topology, and this etcd is external");
  if (role_of(*context_, cluster_, facts_.board) == BoardRole::worker)
    co_return refuse(
        "its folder is on the worker {}, which cannot hold replicated volumes; back it up by "
        "restic, and restore it into a new claim of the class replicated",
        facts_.board);
  CO_TRY(check_holds_are_known(cluster_));
  const json::Value nodes = CO_TRY(co_await get(resources::nodes));
  facts_.nodes.clear();
  std::ranges::copy(json::items_of(nodes, "items"), std::back_inserter(facts_.nodes));
  const VolumeListing listing = CO_TRY(co_await list_volumes(context_, &cluster_));
  facts_.spare_bytes.clear();
  for (const Board& board : listing.supported)
    facts_.spare_bytes[board.name] =
        static_cast<std::uint64_t>(std::max<std::int64_t>(room_for_copies(board), 0));
  if (!facts_.spare_bytes.contains(facts_.board)) {
    const auto own = std::ranges::find(facts_.nodes, facts_.board, kube::name_of);
    const std::string problem(own == facts_.nodes.end()
                                  ? ""
                                  : kube::annotation(*own, kube::replicated::problem_annotation));
    co_return fail(ErrorCode::unavailable,
                   std::format("its folder is on {}, which {}", facts_.board,
                               problem.empty() ? "is down or cannot hold replicated volumes"
                                               : "cannot hold replicated volumes: " + problem));
  }
  if (listing.volumes.size() >= kube::replicated::volumes_max)
    co_return refuse("a cluster has at most {} replicated volumes", kube::replicated::volumes_max);
  for (const Volume& volume : listing.volumes) {
    if (volume.claim == request_.claim && !volume.has_data() && volume.primary() == facts_.board)
      co_return fail(ErrorCode::unavailable,
                     "the copy of an earlier attempt is still being deleted");
  }
  const json::Value storage_class =
      CO_TRY(co_await get(resources::storage_classes, std::string(storage::replicated_class)));
  if (text_at(storage_class, "provisioner") != kube::replicated::driver)
    co_return refuse("the class replicated has another provisioner than tripod's");
  co_return Result<>();
}

Task<Result<ClassChangePlan>> Replication::check() {
  cluster_ = co_await survey(context_, Browse::if_missing);
  CO_TRY(co_await read_claim());
  const json::Value volume = CO_TRY(co_await read_volume());
  const storage::LocalFolder folder =
      CO_TRY(explain({.field = "NAMESPACE/CLAIM"}, storage::movable_folder(facts_.claim, volume)));
  if (kube::is_claim_held(facts_.claim) ||
      !kube::annotation(facts_.claim, restoring_annotation).empty())
    co_return refuse("a restore of {} has not finished", request_.claim);
  facts_.board = folder.board;
  CO_TRY(co_await check_boards());
  const Board board = CO_TRY(cluster_.find(facts_.board));
  if (!board.status.has(protocol::Capability::class_changes))
    co_return refuse({.remedies = {remedy::update()}}, "{} has an older release; update it first",
                     board.name);
  const json::Value use = CO_TRY(co_await call(
      context_, board, "GET /v1/claim-folders/size?path=" + http::percent_encode(folder.path)));
  facts_.used_bytes = static_cast<std::uint64_t>(json::get_int(use, "bytes").value_or(0));
  facts_.files = static_cast<std::uint64_t>(json::get_int(use, "files").value_or(0));
  CO_TRY(co_await read_pods());
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context_, &cluster_));
  facts_.has_spare_vote = health::has_control_plane_without(snapshot.facts, facts_.board);
  CO_TRY(check_successors(apps::read_workloads(snapshot), facts_.claim));
  ClassChangePlan plan = CO_TRY(plan_class_change(facts_, size_bytes_));
  plan.plan.add(plan_giving_way_to_copy(board, static_cast<std::int64_t>(plan.size_bytes)));
  plan.plan.add(co_await losses_of_pods(context_, &cluster_, facts_.pods));
  // Quotas, limit ranges, policies and webhooks decide on the commit as they will later.
  CO_TRY(co_await read_claim());
  const Session session = CO_TRY(api_of(*context_, board));
  const auto admitted =
      co_await session.client()
          .with({.dry_run = true})
          .update(resources::claims,
                  storage::rebound_claim(facts_.claim, "pvc-dry-run", plan.size_bytes));
  if (!admitted) co_return wrap("the cluster would refuse the changed claim", admitted.error());
  co_return plan;
}

Command Replication::change() {
  Wait wait(*context_, std::min(context_->timeout, interruption_timeout));
  Result<ClassChangePlan> plan = co_await check();
  while (!plan && plan.error() == ErrorCode::unavailable && !failure().empty()) {
    CO_TRY(co_await wait.or_fail(std::unexpected(plan.error())));
    plan = co_await check();
  }
  CO_TRY(plan);
  std::array<std::byte, 16> random{};
  context_->world.entropy.fill(random);
  const std::string volume = "pvc-" + apiserver::make_uuid(random);
  Output preview = CO_TRY(co_await report(
      "", storage::rebound_claim(facts_.claim, volume, plan->size_bytes), {facts_.board}));
  if (const std::string_view advice = trim(preview.text); !advice.empty())
    plan->plan.notes.emplace_back(advice);
  if (request_.dry_run) {
    const Output shown = dry_run_output(plan->plan);
    preview.text = shown.text + "Nothing was changed.\n";
    json::merge_missing(preview.json, shown.json);
    co_return preview;
  }
  CO_TRY(co_await context_->confirm(plan->plan));
  CO_TRY(co_await renew_lock(context_));
  // The question may have been open for long.
  size_bytes_ = plan->size_bytes;
  if (!context_->options.yes) CO_TRY(co_await check());
  CO_TRY(co_await start(volume, plan->size_bytes));
  CO_TRY(co_await follow(volume));
  co_return co_await finish();
}

void Replication::note_pending_change() const {
  context_->begin_work(
      request_.claim,
      {std::format("the change of {} goes on, because the boards finish or undo it by themselves",
                   request_.claim),
       {},
       {remedy::cancel_class_change(request_.claim).after("to end it")}});
}

Task<Result<>> Replication::start(std::string volume, std::uint64_t size_bytes) {
  const Board board = CO_TRY(cluster_.find(facts_.board));
  const auto api = CO_TRY(VolumeApi::open(*context_, board));
  const json::Value body = json::Object{{"claim", request_.claim}, {"sizeBytes", size_bytes}};
  note_pending_change();
  // A second request must not use the same name.
  const auto begun =
      co_await api->send({"POST", "/" + volume + "/replicate", json::serialize(body)});
  co_await api->close();
  CO_TRY(co_await read_claim());
  if (class_change::pending_volume(facts_.claim) != volume &&
      class_change::bound_volume(facts_.claim) != volume && !begun) {
    context_->end_work(request_.claim);
    co_return std::unexpected(begun.error());
  }
  context_->progress(board.name + " has begun, and goes on if this is interrupted");
  co_return Result<>();
}

Task<Result<>> Replication::follow(std::string volume) {
  context_->begin_step("Stopping the pods that use " + request_.claim);
  note_pending_change();
  bool copies = false;
  for (Wait wait(*context_); class_change::pending_volume(facts_.claim) == volume;) {
    if (!copies) {
      const auto listing = co_await list_volumes(context_, &cluster_);
      copies = listing && std::ranges::contains(listing->volumes, volume, &Volume::name);
      if (copies) {
        context_->begin_step("Copying and comparing the files");
        context_->progress("copying and comparing the files");
      }
    }
    wait.restart();  // the board ends a change that makes no progress
    CO_TRY(co_await wait.next());
    CO_TRY(co_await read_claim());
  }
  context_->end_work(request_.claim);
  if (class_change::bound_volume(facts_.claim) == volume) co_return Result<>();
  co_return refuse("{} is not replicated, and its pods start again on the old data: {}",
                   request_.claim,
                   failure().empty() ? "the change was cancelled" : printable(failure()));
}

/// Returns the boards with the copies, or fails with what is still missing.
Task<Result<TextList>> Replication::observe_result(bool expects_pods) {
  CO_TRY(co_await read_claim());
  if (kube::is_deleting(facts_.claim)) co_return refuse("it is being deleted");
  const json::Value persistent = CO_TRY(co_await read_volume());
  if (!kube::annotation(persistent, class_change::source_annotation).empty())
    co_return refuse("its old volume is not released yet");
  CO_TRY(co_await read_pods());
  if (expects_pods && facts_.pods.empty()) co_return refuse("its pods have not come back");
  for (const json::Value& pod : facts_.pods) {
    if (!kube::is_pod_ready(pod)) co_return refuse("the pod {} is not ready", kube::name_of(pod));
  }
  cluster_ = co_await survey(context_, Browse::never);
  const Volume volume = find_volume(parse_volumes(observed_volumes(cluster_)),
                                    kube::replicated::volume_of(persistent))
                            .value_or(Volume{.state = "not listed"});
  if (volume.state != "Healthy") co_return refuse("its volume is {}", volume.state);
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context_, &cluster_));
  CO_TRY(check_no_pod_is_missing(apps::read_workloads(snapshot), facts_.claim));
  TextList holders;
  for (const Volume::Copy& copy : volume.copies) holders.emplace_back(copy.board);
  co_return holders;
}

Command Replication::finish() {
  context_->begin_step("Starting the pods on the replicated volume");
  context_->progress("the claim has its replicated volume; waiting for its pods");
  const bool expects_pods = std::ranges::any_of(facts_.pods, kube::may_delete_for_hold);
  const auto holders =
      co_await retry(context_, context_->timeout, [&] { return observe_result(expects_pods); });
  if (!holders)
    co_return refuse("{} has the class replicated now, but {}", request_.claim,
                     holders.error().message);
  std::string text =
      std::format("{} is replicated on {}.", request_.claim, join(*holders, " and "));
  if (facts_.pods.empty()) text += " No pod uses it now.";
  std::vector<Remedy> remedies;
  const json::Value kept = CO_TRY(co_await list_class_changes(context_, cluster_));
  for (const json::Value& old : json::items_of(kept, "oldData")) {
    if (text_at(old, "claim") != request_.claim) continue;
    text += std::format(
        "\nMake a backup now, because earlier ones have its old class.\nIts old data stay on {} "
        "until you remove them.",
        text_at(old, "board"));
    remedies = {remove_old_data_remedy(request_.claim)};
  }
  Output output = CO_TRY(co_await report(std::move(text), facts_.claim, *holders));
  output.remedies.insert(output.remedies.end(), remedies.begin(), remedies.end());
  co_return output;
}

Command Replication::report(std::string text, json::Value claim, TextList boards) {
  const json::Value sets = CO_TRY(co_await get(resources::stateful_sets));
  const json::Value classes = CO_TRY(co_await get(resources::storage_classes));
  const ManifestAdvice advice = manifest_advice(claim, sets, classes);
  for (const std::string& sentence : advice.sentences) text += "\n" + printable(sentence);
  TextList all = advice.sentences;
  for (const Remedy& each : advice.remedies) all.push_back(each.text());
  json::Array pods;
  for (const json::Value& pod : facts_.pods) pods.emplace_back(kube::name_of(pod));
  co_return Output{
      text + "\n",
      json::Object{{"claim", request_.claim},
                   {"size", text_at(claim, "spec", "resources", "requests", "storage")},
                   {"boards", json::write_fields(boards)},
                   {"pods", std::move(pods)},
                   {"dryRun", request_.dry_run},
                   {"advice", json::write_fields(all)}},
      0, advice.remedies};
}

}  // namespace

Command volume_replicate(Context* context, protocol::ReplicateVolume request) {
  Replication replication(context, std::move(request));
  co_return co_await replication.run();
}

}  // namespace tripod::operations
