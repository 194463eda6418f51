#include "firmware/migration/import/import.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/apps/model/workloads.h"
#include "firmware/claims/objects/executor.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/migration/import/run.h"
#include "firmware/migration/transfer/pod_manifest.h"
#include "platform/base/text.h"
#include "platform/ini/document.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace importing {
namespace {

constexpr std::chrono::seconds starting_board_timeout{30};

void add_node(Target& target, const json::Value& object, const Cluster& cluster) {
  for (const json::Value& each : json::items_of(object, "status", "addresses"))
    target.destination.addresses.node_addresses.push_back(text_at(each, "address"));
  TargetNode node{object, kube::condition_status(object, "Ready") == "True"};
  if (const auto board = std::ranges::find(cluster.boards, kube::name_of(object), &Board::name);
      board != cluster.boards.end()) {
    if (!protocol::may_run_pods(board->role) || board->is_removed) return;
    node.is_ready = node.is_ready && board->is_ready();
    node.room_bytes = std::max<std::int64_t>(room_for_files(*board), 0);
    node.copy_room_bytes = std::max<std::int64_t>(room_for_copies(*board), 0);
    if (board->answers() && !board->status.has(protocol::Capability::kept_modes))
      target.can_keep_modes = false;
  }
  target.nodes.push_back(std::move(node));
}

/// A worker is not ready for some seconds after the `config set` that the plan asks for. A board
/// that stays so gets no claims.
Task<void> await_starting_boards(Context* context, Cluster* cluster) {
  Context briefly = *context;
  briefly.timeout = std::min(context->timeout, starting_board_timeout);
  for (Board& board : cluster->boards) {
    if (!board.answers() || board.is_ready() || board.is_removed) continue;
    auto ready = co_await wait_ready(&briefly, board);
    if (ready) board.status = std::move(ready->status);
  }
}

Task<Result<Target>> read_target(Run* run, const Cluster* cluster, const Selection* selection) {
  const kube::Client& client = run->client;
  Target target;
  target.destination = CO_TRY(co_await objects::read_destination(client, &selection->objects));
  const Board* board = cluster->ready_board();
  CHECK(board != nullptr);
  const Profile profile = CO_TRY(co_await fetch_profile(run->context, *board));
  const node::Config config = CO_TRY(profile.config());
  target.destination.addresses.pool =
      CO_TRY(controllers::AddressPool::parse(config.controller_manager.load_balancer_pool));
  const auto entries = CO_TRY(ini::parse(profile.settings, profile.settings_file));
  for (const ini::Entry& entry : entries)
    target.settings[entry.section + "." + entry.key] = entry.value;
  const auto nodes = CO_TRY(co_await objects::list_all(client, resources::nodes));
  for (const json::Value& node : nodes) add_node(target, node, *cluster);
  target.classes = CO_TRY(co_await objects::list_all(client, resources::storage_classes));
  target.volumes = CO_TRY(co_await objects::list_all(client, resources::volumes));
  target.ingresses = CO_TRY(co_await objects::list_all(client, resources::ingresses));
  target.workloads = CO_TRY(co_await objects::list_all(client, resources::pods));
  std::erase_if(target.workloads,
                [](const json::Value& pod) { return !kube::label(pod, transfer_label).empty(); });
  auto workloads = CO_TRY(co_await objects::list_all(client, apps::workload_resources));
  std::ranges::move(workloads, std::back_inserter(target.workloads));
  co_return target;
}

/// Changes nothing.
Task<Result<>> plan_and_check(Run* run, const Cluster* cluster, const Source* source,
                              Selection selection) {
  Target target = CO_TRY(co_await read_target(run, cluster, &selection));
  Plan& plan = run->plan;
  plan = CO_TRY(make_plan(*source, std::move(selection), target, *run->request));
  add_definitions(*source, target.destination);
  CO_TRY(co_await objects::check_plan(run->context, run->session, &target.destination, &plan,
                                      objects::NotedWarnings::all));
  for (const Board& board : cluster->boards) {
    std::int64_t bytes = 0;
    for (const ClaimImport& claim : plan.claims) {
      if (claim.board == board.name && !claim.has_volume)
        bytes += std::max(claim.data_bytes, claim.replicated_bytes);
    }
    plan.giving_way.add(plan_giving_way(board, bytes));
  }
  const json::Value system =
      CO_TRY(co_await find_object(run->client, resources::namespaces, "", "kube-system"));
  if (kube::uid_of(system) == source->index.cluster_uid)
    plan.warnings.emplace_back(
        "this is the cluster that was exported; what you have deleted since comes back");
  // Reading the archives may take an hour, so the other obstacles are named first.
  if (obstacles_of(plan).empty()) CO_TRY(co_await check_claim_data(run));
  const std::vector<std::string> obstacles = obstacles_of(plan);
  if (obstacles.empty()) co_return Result<>{};
  const auto example = std::ranges::find(plan.objects, Action::refuse, &PlannedObject::action);
  const std::string skipped = example != plan.objects.end()
                                  ? printable(objects::identity_of(example->saved))
                                  : "pvc/NAMESPACE/NAME";
  co_return refuse({.remedies = {remedy::advice(
                        "to leave an object out, add a flag such as --skip " + skipped)}},
                   "nothing was changed, because these objects cannot be imported:\n  {}",
                   printable(join(obstacles, "\n  ")));
}

bool changes_anything(const Plan& plan) {
  return !plan.phases.empty() || !plan.board_labels.empty() || !plan.ingress_address.empty();
}

Task<Result<>> import_and_wait(Run* run) {
  if (changes_anything(run->plan)) {
    CO_TRY(co_await renew_lock(run->context));
    const Result<> usable = co_await try_transfer_image(run);
    if (!usable) co_return wrap("nothing was imported", usable.error());
    CO_TRY(co_await carry_out(run));
  }
  // A workload may need a setting that the user gives it during the wait.
  co_await release_lock(run->context);
  co_return co_await objects::await_workloads(run->context, run->client, &run->plan,
                                              &run->workloads);
}

Command plan_and_import(Run* run, const Cluster* cluster, const Source* source,
                        Selection selection) {
  CO_TRY(co_await plan_and_check(run, cluster, source, std::move(selection)));
  if (run->request->dry_run) co_return report(*run);
  if (changes_anything(run->plan))
    CO_TRY(co_await run->context->confirm(describe_plan(run->plan, source->index)));
  run->context->console.catch_interruptions();
  const Result<> done = co_await import_and_wait(run);
  // The report says how to go on.
  const bool is_interrupted = (co_await async::current_scope()).cancelled();
  if (!done) run->errors.push_back(is_interrupted ? "interrupted" : done.error().message);
  Output output = report(*run);
  if (!done) output.remedies = details_of(done.error()).remedies;
  co_return output;
}

/// Fails if the kubeconfig leads to the exported cluster.
Task<Result<>> check_not_source(Context* context, const ExportIndex* index) {
  CO_TRY(context->log_in_to_api());
  const Session session = CO_TRY(context->server());
  const auto system = co_await session.client().get(resources::namespaces, "", "kube-system");
  constexpr std::string_view advice = "name the new cluster's admin.conf";
  if (system && kube::uid_of(*system) == index->cluster_uid)
    co_return refuse({.field = "kubeconfig"},
                     "{} is a kubeconfig of the cluster that was exported; {}", session.file,
                     advice);
  if (!system && session.url == index->server)
    co_return refuse(
        {.field = "kubeconfig",
         .remedies = {remedy::show_status().after("if the new cluster has the same address")}},
        "{} names {}, the server that was exported; {}", session.file, session.url, advice);
  co_return Result<>{};
}

Task<Result<Cluster>> find_target(Context* context, const protocol::Import* request,
                                  const ExportIndex* index) {
  auto finding = request->dry_run ? find_cluster(context) : lock_cluster(context);
  auto cluster = co_await std::move(finding);
  // An import into the exported cluster is fine if that has boards.
  if (cluster || !context->confirmed_id.empty()) co_return cluster;
  if (cluster.error() == ErrorCode::unavailable || context->admin.client_certificate_data.empty())
    CO_TRY(co_await check_not_source(context, index));
  co_return cluster;
}

}  // namespace
}  // namespace importing

Command import_cluster(Context* context, protocol::Import request) {
  if (request.image == "") co_return refuse({.field = "image"}, "expected the name of an image");
  const ExportFolder folder = CO_TRY(ExportFolder::open_for_import(
      context->world.storage, request.folder,
      request.incomplete ? IncompleteExport::accepted : IncompleteExport::refused));
  if (!folder.is_private())
    context->warn(request.folder + " holds Secrets, and other users can read it",
                  {.remedies = {remedy::external("chmod 700 " + request.folder,
                                                 "close the folder to other users")}});
  ExportContents contents = CO_TRY(
      folder.read_contents(request.accept_edits ? ExportEdits::accepted : ExportEdits::refused));
  for (const std::string& edit : contents.edits) context->progress(printable(edit));
  const importing::Source source{std::move(contents.objects), folder.index(),
                                 std::move(contents.edited)};
  importing::Selection selection = CO_TRY(importing::select_objects(source, request));
  Cluster cluster = CO_TRY(co_await importing::find_target(context, &request, &source.index));
  if (request.dry_run) context->confirmed_id.clear();
  co_await importing::await_starting_boards(context, &cluster);
  const Session session = CO_TRY(cluster.api(*context));
  importing::Run run{context, &request, &folder, session, session.client(Retry::until_timeout)};
  co_return co_await importing::plan_and_import(&run, &cluster, &source, std::move(selection));
}

}  // namespace tripod::operations
