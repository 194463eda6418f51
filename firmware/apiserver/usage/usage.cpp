#include "firmware/apiserver/usage/usage.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/values/quantity.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::apiserver::usage {

namespace {

using Nodes = std::set<std::string, std::less<>>;

constexpr int asked_at_once_max = 16;
constexpr std::size_t answer_bytes_max = 8 * 1024 * 1024;
constexpr Duration answer_patience = std::chrono::seconds(5);
constexpr Duration silence_max = std::chrono::seconds(3);  // before others get their answer
constexpr Duration interval = std::chrono::seconds(10);    // kubelets look no more often
constexpr Duration pause = std::chrono::seconds(3);        // until one has looked again
constexpr int looks_max = 6;
constexpr Duration memory = std::chrono::minutes(2);
constexpr std::size_t turn_objects = 100;

Task<Result<Reading>> read(http::Transport* kubelet, WallTime now) {
  http::RequestHead head{
      .method = "GET", .path = "/metrics/resource", .query = {}, .authority = {}, .headers = {}};
  const auto call = CO_TRY(co_await kubelet->open(std::move(head), Bytes()));
  const http::ResponseHead answer = CO_TRY(co_await call->head());
  if (answer.status != 200)
    co_return fail(ErrorCode::unavailable, std::format("it answers with {}", answer.status));
  ReadingParser parser(now);
  std::size_t bytes = 0;
  while (true) {
    const std::optional<Bytes> piece = CO_TRY(co_await call->read());
    if (!piece) break;
    bytes += piece->size();
    if (bytes > answer_bytes_max) co_return fail(ErrorCode::too_large, "response too large");
    parser.add(*piece);
  }
  co_return std::move(parser).take();
}

std::string_view field_of(const Resource& row, const StoredObject& object, std::string_view path) {
  const auto at = std::ranges::find(row.fields, path, &SelectableField::path);
  CHECK(at != row.fields.end());
  return object.fields[static_cast<std::size_t>(at - row.fields.begin())];
}

/// The node that tells what the object uses; empty for pods that do not run.
std::string_view node_of(const Resource& row, const StoredObject& object) {
  if (!row.namespaced) return object.name;
  const bool runs = field_of(row, object, "status.phase") == "Running";
  return runs ? field_of(row, object, "spec.nodeName") : std::string_view();
}

json::Value amounts(const Rate& rate) {
  const auto cpu = kube::Quantity::parse(std::format("{}n", rate.cpu_nanocores));
  CHECK(cpu.has_value());
  return json::Object{
      {"cpu", cpu->to_string()},
      {"memory",
       kube::Quantity::from_int(rate.memory_bytes, kube::QuantityFormat::binary_si).to_string()}};
}

void set_window(json::Value& document, const Rate& rate) {
  const auto window = std::chrono::duration_cast<std::chrono::milliseconds>(rate.window);
  json::set(document, {"timestamp"}, json::Value(to_rfc3339(rate.taken)));
  json::set(document, {"window"},
            json::Value(std::format("{}s", static_cast<double>(window.count()) / 1000)));
}

}  // namespace

Usage::Usage(Scope& scope, const Backend& backend, Outside outside)
    : scope_(scope),
      backend_(backend),
      outside_(std::move(outside)),
      log_(backend.world.log, "apiserver.usage") {}

bool Usage::is_elsewhere(const Neighbours& neighbours) {
  return std::ranges::any_of(neighbours,
                             [](const Neighbour& one) { return leads({one.group, one.version}); });
}

Task<Result<Reading>> Usage::ask(std::string node) {
  const os::World& world = backend_.world;
  if (!outside_.secure) co_return fail(ErrorCode::unsupported, "there is no way to kubelets");
  const CatalogRef catalog = backend_.catalog;
  const CacheRef cache = backend_.caches.use(*catalog, catalog->must_find("", "v1", "nodes"));
  ObjectRef object = cache->find({}, node);
  if (!object) {  // the cache may have begun just now
    (void)co_await backend_.caches.catch_up(cache);
    object = cache->find({}, node);
  }
  if (!object) co_return fail(ErrorCode::not_found, "there is no such node");
  const json::Value document = CO_TRY(json::parse(*object->json.read()));
  const auto target = kubelet_of(document);
  if (!target) co_return fail(ErrorCode::unavailable, std::string(target.error().message()));
  http::NetworkTransport kubelet(world.executor, world.clock, world.network,
                                 way_to(outside_, *target));
  auto reading = co_await read(&kubelet, world.clock.wall_now());
  co_await kubelet.drain();
  co_return reading;
}

/// Until it has looked twice at all that it has: of a node that nobody asked for lately there is
/// no CPU before.
Task<void> Usage::follow(std::string node, KubeletRef kubelet) {
  os::Clock& clock = backend_.world.clock;
  for (int look = 1; look <= looks_max; ++look) {
    while (asked_now_ >= asked_at_once_max && co_await free_.wait()) {
    }
    ++asked_now_;
    if (look == 1 && !kubelet->silent) kubelet->until = clock.now() + silence_max;
    auto reading = co_await async::with_timeout(clock, answer_patience, ask(node));
    --asked_now_;
    free_.notify();
    kubelet->silent = !reading;
    if (!reading) {
      log_.debug("a kubelet does not say what is used", LogField("node", node),
                 LogField("why", reading.error().message));
      break;
    }
    kubelet->until = MonotonicTime::max();
    kubelet->meter.add(std::move(*reading));
    if (kubelet->meter.is_settled() || !co_await async::sleep_for(clock, pause)) break;
  }
  kubelet->busy = false;
  kubelet->due = clock.now() + interval;
  changed_.notify();
}

Task<bool> Usage::measure(Nodes nodes) {
  os::Clock& clock = backend_.world.clock;
  std::vector<KubeletRef> asked;
  for (const std::string& node : nodes) {
    KubeletRef& kubelet = kubelets_[node];
    if (!kubelet) kubelet = std::make_shared<Kubelet>();
    if (!kubelet->busy && clock.now() >= kubelet->due) {
      kubelet->busy = true;
      kubelet->until = kubelet->silent ? MonotonicTime() : MonotonicTime::max();
      scope_.spawn(follow(node, kubelet));
    }
    asked.push_back(kubelet);
  }
  forgetting_ = clock.call_at(clock.now() + memory, [this] { kubelets_.clear(); });
  const auto is_awaited = [&clock](const KubeletRef& one) {
    return one->busy && clock.now() < one->until;
  };
  while (std::ranges::any_of(asked, is_awaited)) {
    constexpr Duration step = std::chrono::milliseconds(500);
    const auto woken = co_await async::with_timeout(clock, step, changed_.wait());
    if (!woken && woken.error() == ErrorCode::cancelled) co_return false;
  }
  co_return true;
}

json::Value Usage::describe(const Call& call, const StoredObject& object,
                            std::string_view node) const {
  const auto found = kubelets_.find(node);
  if (found == kubelets_.end()) return nullptr;
  const Meter& meter = found->second->meter;
  json::Value document = kube::make_object(call.row->kind, object.name_space, object.name);
  json::set(document, {"metadata", "creationTimestamp"}, json::Value(to_rfc3339(call.render.now)));
  object.labels.each(
      [&](std::string_view key, std::string_view value) { kube::set_label(document, key, value); });
  if (!call.row->namespaced) {
    const auto rate = meter.node();
    if (!rate) return nullptr;
    set_window(document, *rate);
    json::set(document, {"usage"}, amounts(*rate));
    return document;
  }
  const auto rates = meter.pod(object.name_space, object.name);
  if (rates.empty()) return nullptr;
  json::Array containers;
  for (const auto& [name, rate] : rates)
    containers.push_back(json::Object{{"name", name}, {"usage", amounts(rate)}});
  set_window(document, std::ranges::min_element(rates, {}, [](const auto& one) {
                         return one.second.taken;
                       })->second);
  json::set(document, {"containers"}, std::move(containers));
  return document;
}

Task<kube::Outcome<Reply>> Usage::answer(const Call* call) {
  // The objects of the core group that bear the same names.
  Call meant = *call;
  meant.row = &call->catalog->must_find("", "v1", call->row->plural);
  auto options = CO_TRY(parse_list_options(*meant.row, call->info));
  Page page = CO_TRY(co_await read_page(&backend_, &meant, std::move(options)));
  const bool is_one = call->info.verb == "get";
  if (is_one && page.objects.empty())
    co_return std::unexpected(
        kube::errors::not_found(meant.row->group_resource(), call->info.name));
  Nodes nodes;
  for (const ObjectRef& object : page.objects) nodes.emplace(node_of(*meant.row, *object));
  nodes.erase("");
  if (!co_await call->wait(measure(std::move(nodes))))
    co_return std::unexpected(kube::errors::timeout("request was cancelled"));
  Page measured{.objects = {}, .next = std::move(page.next), .remaining = page.remaining};
  for (std::size_t i = 0; i < page.objects.size(); ++i) {
    if (i % turn_objects == turn_objects - 1)
      (void)co_await async::sleep_for(backend_.world.clock, Duration::zero());
    const StoredObject& object = *page.objects[i];
    json::Value document = describe(*call, object, node_of(*meant.row, object));
    if (document.is_null()) continue;
    auto item = std::make_shared<StoredObject>();
    item->name_space = object.name_space;
    item->name = object.name;
    item->json = CompressibleText(json::serialize(document));
    measured.objects.push_back(std::move(item));
  }
  if (is_one && measured.objects.empty()) {
    const std::string name = call->info.name_space.empty()
                                 ? call->info.name
                                 : std::format("{}/{}", call->info.name_space, call->info.name);
    co_return std::unexpected(
        kube::errors::not_found({call->row->kind.group, call->row->singular}, name));
  }
  Reply reply = is_one ? object_reply(*call, *json::parse(*measured.objects.front()->json.read()))
                       : list_reply(*call, std::move(measured));
  reply.only_json = true;
  co_return reply;
}

}  // namespace tripod::apiserver::usage
