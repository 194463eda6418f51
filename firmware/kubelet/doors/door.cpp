#include "firmware/kubelet/doors/door.h"

#include <algorithm>
#include <format>

#include "firmware/kube/diagnostics/zpages.h"
#include "firmware/kubelet/doors/image_sharing.h"
#include "firmware/kubelet/doors/logs.h"
#include "firmware/kubelet/doors/node_logs.h"
#include "firmware/kubelet/doors/streams.h"
#include "firmware/kubelet/node/configuration.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/probing/backup_pause.h"
#include "firmware/kubelet/usage/meter.h"
#include "firmware/kubelet/usage/pod_files.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t bundle_bytes_max = 1024 * 1024;

Task<void> say(http::Exchange* exchange, int status, std::string text,
               std::string type = "text/plain") {
  co_await http::send(*exchange, {status, {{"content-type", std::move(type)}}},
                      share(std::move(text)));
}

std::optional<kube::ZPage> page_about_node(const Commons& commons,
                                           const http::RequestHead& request) {
  static constexpr std::string_view paths[] = {"/configz", "/flagz", "/healthz", "/metrics"};
  const Options& options = commons.options;
  if (request.path == "/configz") {
    json::Object page;
    page["kubeletconfig"] = kubelet_configuration(options, commons.machine);
    return kube::ZPage{200, "application/json", json::serialize(page)};
  }
  return kube::answer_zpage(request.path, request.headers.get("accept"),
                            {"kubelet", options.version, commons.started, options.flags, paths},
                            commons.world.clock.wall_now());
}

}  // namespace

/// A container that somebody asks for.
struct Door::Place {
  kube::ObjectPtr pod;
  std::string container;
  const ContainerView* view = nullptr;
};

Task<void> Door::handle(std::unique_ptr<http::Exchange> exchange) {
  if (image_sharing_ != nullptr && exchange->request().path.starts_with(peer_path_prefix))
    co_return co_await image_sharing_->serve(exchange.get());
  if (const int status = co_await access_.judge(exchange.get()); status != 200) {
    co_await say(exchange.get(), status, status == 401 ? "Unauthorized" : "Forbidden");
    co_return;
  }
  Path path;
  for (std::string_view part : split(exchange->request().path, '/'))
    if (!part.empty()) path.emplace_back(part);
  co_await serve(exchange.get(), &path);
}

Task<void> Door::serve(http::Exchange* exchange, const Path* path) {
  const std::string what = path->empty() ? "" : path->front();
  if (*path == Path{"images"}) co_return co_await image_upload_.serve(exchange);
  if (what == "logs") co_return co_await serve_node_logs(&kubelet_.commons(), exchange);
  if (what == "checkpoint")
    co_return co_await say(exchange, 501, "checkpoints of containers are not supported\n");
  if (what == "healthz") co_return co_await say(exchange, 200, "ok");
  if (auto page = page_about_node(kubelet_.commons(), exchange->request()))
    co_return co_await say(exchange, page->status, std::move(page->body),
                           std::move(page->content_type));
  if (what == "pods" || what == "runningpods")
    co_return co_await say(exchange, 200, pod_list(), "application/json");
  if (exchange->request().path == kube::pod_files_path)
    co_return co_await serve_pod_files(exchange);
  if (what == "metrics" || what == "stats") co_return co_await serve_usage(exchange, path);
  if (what == "portForward" && path->size() >= 3) co_return co_await serve_ports(exchange, path);
  const bool known = what == "containerLogs" || what == "exec" || what == "attach";
  if (!known || path->size() < 4) co_return co_await say(exchange, 404, "404 page not found\n");
  co_await serve_container(exchange, path);
}

Task<void> Door::serve_usage(http::Exchange* exchange, const Path* path) {
  const std::string page = join(*path, "/");
  const bool summary = page == "stats/summary";
  const bool containers = page == "metrics/cadvisor";
  const bool probes = page == "metrics/probes";
  if (!summary && !containers && !probes && page != "metrics" && page != "metrics/resource")
    co_return co_await say(exchange, 404, "404 page not found\n");
  const bool brief = exchange->request().query.contains("only_cpu_and_memory=true");
  Commons& commons = kubelet_.commons();
  std::vector<PodSample> pods;
  for (const PodWorker* pod : kubelet_.pods()) {
    if (!pod->view().placed) continue;
    PodSample& sample = pods.emplace_back(empty_sample(commons, pod->object(), pod->view()));
    for (const auto& [volume, claim] : pod->volumes().claims())
      if (!pod->volumes().is_block(volume))
        sample.claims.push_back({volume, claim, pod->volumes().path_of(volume)});
  }
  const Measures measures{.groups = page != "metrics" && !probes,
                          .folders = summary && !brief,
                          .traffic = containers || (summary && !brief),
                          .claims = page == "metrics" || (summary && !brief)};
  NodeSample node = co_await measure_node(&commons, std::move(pods), measures);
  node.image_bytes = kubelet_.image_bytes();
  if (summary)
    co_return co_await say(exchange, 200, json::serialize(summary_.of(node, brief)),
                           "application/json");
  std::string text = containers          ? container_metrics(node)
                     : page == "metrics" ? kubelet_metrics(node, kubelet_.guard().evictions())
                     : probes            ? probe_metrics(node)
                                         : resource_metrics(node);
  if (page == "metrics") text += commons.metrics->registry().expose();
  co_await say(exchange, 200, std::move(text), "text/plain; version=0.0.4");
}

Task<void> Door::serve_pod_files(http::Exchange* exchange) {
  std::vector<std::pair<kube::ObjectPtr, PodView>> pods;
  for (const PodWorker* pod : kubelet_.pods()) {
    if (pod->view().placed) pods.emplace_back(pod->object(), pod->view());
  }
  json::Array items;
  for (auto& [pod, view] : pods) {
    const auto found = co_await find_pod_files(&kubelet_.commons(), pod, std::move(view));
    for (const kube::PodFiles& files : found) items.push_back(json::write_fields(files));
  }
  co_await say(exchange, 200, json::serialize(json::Object{{"items", std::move(items)}}),
               "application/json");
}

/// It parses one retired pod at a time, because there may be many.
std::string Door::pod_list() const {
  std::string text = R"({"kind":"PodList","apiVersion":"v1","metadata":{},"items":[)";
  for (const PodWorker* one : kubelet_.pods()) text += json::serialize(one->pod()) + ",";
  for (const std::string& key : kubelet_.retired_keys())
    if (const auto pod = kubelet_.find_retired(key)) text += json::serialize(*pod) + ",";
  if (text.ends_with(',')) text.pop_back();
  return std::move(text) + "]}";
}

/// .../NAMESPACE/POD[/UID]/CONTAINER
Task<void> Door::serve_container(http::Exchange* exchange, const Path* path) {
  const std::string& what = path->front();
  auto query = http::parse_query(exchange->request().query);
  if (!query) co_return co_await say(exchange, 400, query.error().message);
  const PodWorker* worker = kubelet_.find((*path)[1], (*path)[2]);
  Place place{.pod = worker != nullptr
                         ? worker->object()
                         : kubelet_.find_retired(kube::make_key((*path)[1], (*path)[2])),
              .container = path->back()};
  if (place.pod == nullptr) {
    co_return co_await say(exchange, 404, std::format("pod \"{}\" cannot be found", (*path)[2]));
  }
  const PodView retired = worker != nullptr ? PodView() : view_of_status(*place.pod);
  place.view = &(worker != nullptr ? worker->view() : retired).of(place.container);
  if (what == "containerLogs") co_return co_await serve_log(exchange, &place, std::move(*query));
  if (!place.view->runs()) {
    co_return co_await say(exchange, 404,
                           std::format("container not found (\"{}\")", place.container));
  }
  if (what == "exec") co_return co_await serve_exec(exchange, &place, std::move(*query));
  Commons& commons = kubelet_.commons();
  const std::string folder = commons.container_folder(place.view->latest->id);
  co_await serve_program(
      exchange, std::move(*query),
      [&](os::ProgramObserver& observer) { return commons.containers.attach(folder, observer); },
      false);
}

Task<void> Door::serve_log(http::Exchange* exchange, const Place* place, Query query) {
  Commons& commons = kubelet_.commons();
  const json::Value& pod = *place->pod;
  const ContainerView& view = *place->view;
  if (!view.latest && kube::is_pod_finished(pod) &&
      json::items_of(pod, "status", "containerStatuses").empty()) {
    co_return co_await say(exchange, 400,
                           std::format("container \"{}\" in pod \"{}\" is not available",
                                       place->container, kube::name_of(pod)));
  }
  // While it waits for its next run, the latest one is what its status calls the last state.
  const bool previous = find(query, "previous") == "true" && !(view.latest && view.waiting);
  if (previous && !view.before) {
    co_return co_await say(
        exchange, 400,
        std::format("previous terminated container \"{}\" in pod \"{}\" not found",
                    place->container, kube::name_of(pod)));
  }
  if (!view.latest) {
    const bool has_init = !json::items_of(pod, "spec", "initContainers").empty();
    const std::string reason = view.waiting ? view.waiting->reason
                               : has_init   ? "PodInitializing"
                                            : "ContainerCreating";
    const std::string_view why = reason == "ErrImagePull"       ? "image can't be pulled"
                                 : reason == "ImagePullBackOff" ? "trying and failing to pull image"
                                                                : std::string_view(reason);
    co_return co_await say(exchange, 400,
                           std::format("container \"{}\" in pod \"{}\" is waiting to start: {}",
                                       place->container, kube::name_of(pod), why));
  }
  const std::string id = view.latest->id;
  const int attempt = view.latest->attempt - (previous ? 1 : 0);
  const std::string name_space(kube::namespace_of(pod));
  const std::string name(kube::name_of(pod));
  const LogSource source{.ground = commons.ground,
                         .lane = commons.lane,
                         .clock = world_.clock,
                         .file = Starter::log_file(commons, pod, place->container, attempt),
                         .runs = [&, container = place->container] {
                           // The pod may have gone meanwhile.
                           const PodWorker* now = kubelet_.find(name_space, name);
                           if (now == nullptr || previous) return false;
                           const ContainerView& own = now->view().of(container);
                           return own.runs() && own.latest->id == id;
                         }};
  co_await kubelet::serve_log(exchange, &source, std::move(query));
}

Task<void> Door::serve_exec(http::Exchange* exchange, const Place* place, Query query) {
  Commons& commons = kubelet_.commons();
  const std::string folder = commons.container_folder(place->view->latest->id);
  const bool terminal = find(query, "tty") == "1";
  const bool input = find(query, "input") == "1";
  const std::string process = std::format("{}/exec-{:016x}.json", folder, world_.entropy.next());
  const std::vector<std::string> command = find_all(query, "command");
  if (!co_await wait_until_thawed(&commons, place->view->latest->id)) co_return;
  auto written = co_await commons.on_lane([&]() -> Result<> {
    auto bundle = TRY(commons.ground.read_piece(folder + "/config.json", 0, bundle_bytes_max));
    const json::Value config = TRY(json::parse(bundle.bytes));
    return commons.ground.write_file(
        process, json::serialize(make_process(config, command, terminal)), 0600, {});
  });
  if (!written) co_return co_await say(exchange, 500, written.error().message);
  co_await serve_program(
      exchange, std::move(query),
      [&](os::ProgramObserver& observer) {
        return commons.containers.execute(folder, process, input, terminal, observer);
      },
      true);
  std::ignore = co_await commons.on_lane([&] { return commons.ground.remove_tree(process); });
}

Task<void> Door::serve_ports(http::Exchange* exchange, const Path* path) {
  const PodWorker* pod = kubelet_.find((*path)[1], (*path)[2]);
  if (pod == nullptr || !pod->view().placed)
    co_return co_await say(exchange, 404, std::format("pod not found (\"{}\")", (*path)[2]));
  Commons& commons = kubelet_.commons();
  if (json::get_bool(pod->pod(), "spec", "hostNetwork"))
    co_return co_await serve_port_forward(exchange, &world_.network);
  auto network = commons.containers.network_of(commons.run_folder(kube::uid_of(pod->pod())));
  co_await serve_port_forward(exchange, network.get());
}

}  // namespace tripod::kubelet
