#include "firmware/claims/volumes/pod_files.h"

#include <format>

#include "firmware/admin/api/requests.h"
#include "firmware/admin/text.h"
#include "firmware/apps/report.h"
#include "platform/async/child_scope.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds pod_files_timeout{5};

Task<Result<json::Value>> read_page(kube::Client client, std::string path) {
  co_return CO_TRY(co_await client.get_raw(std::move(path)));
}

Task<void> add_files_of_node(Context* context, kube::Client client, std::string node,
                             kube::PodFilesReport* report) {
  const std::string path =
      kube::path_of(resources::nodes, {}, node, "proxy") + std::string(kube::pod_files_path);
  const auto answer = co_await async::with_timeout(context->world.clock, pod_files_timeout,
                                                   read_page(client, path));
  if (!answer) co_return;
  report->nodes.insert(node);
  for (const json::Value& item : json::items_of(*answer, "items")) {
    kube::PodFiles& files = report->items.emplace_back();
    json::read_fields(item, files);
    files.board = node;
  }
}

void add_file_loss(const kube::PodFiles& files, Plan& plan) {
  if (plan.losses.empty())
    plan.notes.emplace_back(
        "To keep the files of a pod, copy them out first, and mount a claim at their path. Most "
        "charts have a value named persistence for that.");
  plan.losses.push_back(
      {.kind = LossKind::files,
       .subject = files.pod,
       .board = files.board,
       .bytes = files.bytes,
       .text = printable(std::format("the files of the pod {} in {}, which are erased with it",
                                     files.pod, apps::describe_files(files)))});
}

void note_unknown_files(const json::Value& pod, Plan& plan) {
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    const std::string_view path = kube::data_path_of(pod, volume);
    if (path.empty()) continue;
    plan.notes.push_back(printable(
        std::format("The pod {} loses any files in {}, an emptyDir. {} has not said what is there.",
                    kube::key_of(pod), path, json::get_string(pod, "spec", "nodeName"))));
  }
}

}  // namespace

Task<kube::PodFilesReport> read_pod_files(Context* context, const Cluster* cluster) {
  kube::PodFilesReport report;
  const Result<Session> session = cluster->api(*context);
  if (!session) co_return report;
  async::ChildScope scope(co_await async::current_scope());
  for (const Board& board : cluster->boards) {
    if (board.is_ready() && protocol::may_run_pods(board.role) &&
        board.status.has(protocol::Capability::pod_files))
      scope.spawn(add_files_of_node(context, session->client(), board.name, &report));
  }
  co_await scope.join();
  std::ranges::sort(report.items, {},
                    [](const kube::PodFiles& each) { return std::tie(each.pod, each.path); });
  co_return report;
}

Plan plan_pod_file_losses(const kube::PodFilesReport& report, const std::vector<EndingPod>& pods) {
  Plan plan;
  for (const auto& [pod, is_deleted] : pods) {
    const std::string_view node = json::get_string(*pod, "spec", "nodeName");
    if (node.empty() || kube::is_pod_finished(*pod)) continue;
    if (is_deleted && !report.nodes.contains(node)) note_unknown_files(*pod, plan);
    for (const kube::PodFiles& files : report.items) {
      if (files.pod == kube::key_of(*pod) && files.board == node &&
          (is_deleted || files.is_image_volume))
        add_file_loss(files, plan);
    }
  }
  return plan;
}

Plan plan_container_file_losses(const kube::PodFilesReport& report) {
  Plan plan;
  for (const kube::PodFiles& files : report.items) {
    if (files.is_image_volume) add_file_loss(files, plan);
  }
  return plan;
}

Task<Plan> losses_of_pods(Context* context, const Cluster* cluster, json::Array pods) {
  if (pods.empty()) co_return Plan();
  std::vector<EndingPod> ending;
  for (const json::Value& pod : pods) ending.push_back({&pod, true});
  co_return plan_pod_file_losses(co_await read_pod_files(context, cluster), ending);
}

Task<Plan> losses_of_pods_on(Context* context, const Cluster* cluster, std::string board) {
  const Result<Session> session = cluster->api(*context);
  if (!session || !cluster->find(board).value_or(Board()).is_ready()) co_return Plan();
  kube::ListOptions on_node;
  on_node.field_selector = "spec.nodeName=" + board;
  auto pods = co_await list_objects(session->client(), resources::pods, "", on_node);
  if (!pods)
    co_return Plan{.notes = {std::format("It is not known which files the pods of {} have: {}.",
                                         board, printable(pods.error().message))}};
  co_return co_await losses_of_pods(context, cluster, std::move(*pods));
}

}  // namespace tripod::operations
