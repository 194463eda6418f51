#include "tests/property/cluster.h"

#include "firmware/apiserver/server.h"
#include "firmware/controllers/manager.h"
#include "firmware/kube/client/resource.h"
#include "firmware/scheduler/scheduler.h"
#include "platform/http/in_process.h"
#include "platform/json/items.h"
#include "tests/unit/firmware/apiserver/memory_etcd.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::property {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t response_bytes_max = std::size_t{256} << 20U;

/// One component's view of the loop: its callbacks count under its name.
class MeteredLoop final : public os::Executor, public os::Clock {
 public:
  MeteredLoop(test::VirtualLoop& loop, Budget& budget, test::TestWorld& base, std::string_view name)
      : world{*this,     *this,     base.network, base.storage, base.lane,
              base.lane, base.lane, base.entropy, base.board,   base.log},
        loop_(loop),
        budget_(budget),
        name_(name) {}

  void post(os::Callback callback) override { loop_.post(metered(std::move(callback))); }
  MonotonicTime now() const override { return loop_.now(); }
  WallTime wall_now() const override { return loop_.wall_now(); }
  std::unique_ptr<os::Operation> call_at(MonotonicTime when, os::Callback callback) override {
    return loop_.call_at(when, metered(std::move(callback)));
  }

  os::World world;

 private:
  os::Callback metered(os::Callback callback) {
    return [this, callback = std::move(callback)]() mutable {
      budget_.run_turn(name_, [&callback] { callback(); });
    };
  }

  test::VirtualLoop& loop_;
  Budget& budget_;
  std::string_view name_;
};

/// Adds etcd's limit on the size of a request, and keeps stored values out of the budget.
class LimitedEtcd final : public etcd::Client {
 public:
  LimitedEtcd(os::Executor& executor, Budget& budget) : store_(executor), budget_(budget) {}

  Task<etcd::Reply<etcd::TxnResponse>> txn(etcd::TxnRequest request) override {
    std::size_t bytes = 0;
    for (const etcd::RequestOp& operation : request.success) {
      if (const auto* put = std::get_if<etcd::PutRequest>(&operation.request))
        bytes += put->value.size();
    }
    if (bytes > request_bytes_max)
      co_return grpc::reject(grpc::StatusCode::invalid_argument,
                             "etcdserver: request is too large");
    auto reply = co_await store_.txn(std::move(request));
    // MemoryEtcd keeps each value in the key's history and in its log.
    if (reply && reply->succeeded) budget_.exclude_bytes(2 * static_cast<std::int64_t>(bytes));
    co_return reply;
  }
  Task<etcd::Reply<etcd::RangeResponse>> range(etcd::RangeRequest request) override {
    return store_.range(std::move(request));
  }
  Task<etcd::Reply<etcd::PutResponse>> put(etcd::PutRequest request) override {
    return store_.put(std::move(request));
  }
  Task<etcd::Reply<etcd::DeleteRangeResponse>> delete_range(
      etcd::DeleteRangeRequest request) override {
    return store_.delete_range(std::move(request));
  }
  Task<etcd::Reply<etcd::CompactionResponse>> compact(etcd::CompactionRequest request) override {
    return store_.compact(request);
  }
  Task<etcd::Reply<etcd::LeaseGrantResponse>> lease_grant(
      etcd::LeaseGrantRequest request) override {
    return store_.lease_grant(request);
  }
  Task<etcd::Reply<etcd::LeaseRevokeResponse>> lease_revoke(
      etcd::LeaseRevokeRequest request) override {
    return store_.lease_revoke(request);
  }
  Task<etcd::Reply<etcd::LeaseKeepAliveResponse>> lease_keep_alive(
      etcd::LeaseKeepAliveRequest request) override {
    return store_.lease_keep_alive(request);
  }
  Task<etcd::Reply<etcd::StatusResponse>> status() override { return store_.status(); }
  Task<etcd::Reply<etcd::Revision>> read_revision() override { return store_.read_revision(); }
  bool hears_leader() const override { return store_.hears_leader(); }
  std::unique_ptr<etcd::Watch> watch(etcd::WatchCreateRequest request,
                                     etcd::WatchObserver& observer) override {
    return store_.watch(std::move(request), observer);
  }

 private:
  static constexpr std::size_t request_bytes_max = 1536 * 1024;

  test::MemoryEtcd store_;
  Budget& budget_;
};

controllers::Config controller_config(const kube::SharedTexts& texts) {
  controllers::Config config;
  config.node_monitor_grace_period = 24h;  // no kubelet renews a lease
  config.load_balancer_pool = {"192.0.2.0/28"};
  config.root_ca_pem = "certificate";
  config.texts = &texts;
  return config;
}

Task<void> start(apiserver::Server* server) {
  const Result<> started = co_await server->start();
  CHECK(started.has_value(), started.error().message);
}

Task<void> exchange(http::Transport* transport, http::RequestHead head, Bytes body,
                    Cluster::Response* out) {
  auto response =
      co_await http::fetch(*transport, std::move(head), std::move(body), response_bytes_max);
  CHECK(response.has_value(), response.error().message);
  *out = {.status = response->head.status, .body = std::move(response->body)};
}

}  // namespace

struct Cluster::Parts {
  explicit Parts(Budget& its_budget) : budget(its_budget) {}

  void run(Task<void> task) {
    Scope scope(loop);
    scope.spawn(std::move(task));
    CHECK(loop.run_until([&] { return scope.idle(); }, 120s));
  }
  http::InProcessTransport transport(std::string user, std::string group = "system:authenticated") {
    return {api_loop, server, std::move(user), {std::move(group)}};
  }

  Budget& budget;
  test::VirtualLoop loop;
  test::TestWorld base{loop, "board"};
  MeteredLoop api_loop{loop, budget, base, "apiserver"};
  MeteredLoop controller_loop{loop, budget, base, "controllers"};
  MeteredLoop scheduler_loop{loop, budget, base, "scheduler"};
  LimitedEtcd etcd{api_loop, budget};
  metrics::Registry metrics;
  apiserver::Server server{{.advertise_address = "127.0.0.11"}, etcd, api_loop.world, metrics};
  kube::SharedTexts texts = [this](const kube::Resource& resource, const json::Value& object) {
    return server.text_of(resource.group, resource.version, resource.plural, object);
  };
  http::InProcessTransport admin = transport("admin", "system:masters");
  http::InProcessTransport editor = transport("editor");
  http::InProcessTransport of_controllers = transport("system:kube-controller-manager");
  http::InProcessTransport of_scheduler = transport("system:kube-scheduler");
  controllers::ControllerManager controllers{of_controllers, controller_loop.world,
                                             controller_config(texts), nullptr};
  scheduler::Scheduler scheduler{of_scheduler, scheduler_loop.world, {.texts = &texts}, nullptr};
  Scope controller_scope{controller_loop};
  Scope scheduler_scope{scheduler_loop};
};

Cluster::Cluster(Budget& budget, const json::Value& setup)
    : parts_(std::make_unique<Parts>(budget)) {
  Parts& parts = *parts_;
  parts.run(start(&parts.server));
  CHECK(parts.loop.run_until([&] { return parts.server.ready(); }, 10s));
  for (const json::Value& step : json::items_of(setup)) {
    const Response response =
        send(Caller::admin, {.method = "POST",
                             .path = std::string(json::get_string(step, "collection")),
                             .body = json::serialize(*json::find(step, "object"))});
    CHECK(response.status == 201, response.body);
  }
  parts.controller_scope.spawn(parts.controllers.run());
  parts.scheduler_scope.spawn(parts.scheduler.run());
  CHECK(parts.loop.run_until([&] { return has_leaders(); }, 30s));
  run_for(2s);
}

Cluster::~Cluster() {
  Parts& parts = *parts_;
  parts.budget.begin_phase("");
  parts.controller_scope.cancel();
  parts.scheduler_scope.cancel();
  CHECK(parts.loop.run_until(
      [&] { return parts.controller_scope.idle() && parts.scheduler_scope.idle(); }, 60s));
  for (auto* transport : {&parts.admin, &parts.editor, &parts.of_controllers, &parts.of_scheduler})
    parts.run(transport->drain());
  parts.run(parts.server.stop());
  run_for(1ms);
}

Cluster::Response Cluster::send(Caller caller, const Request& request) {
  http::RequestHead head;
  head.method = request.method;
  head.path = request.path;
  head.query = request.query;
  head.headers.add("accept", request.accept);
  if (!request.body.empty()) head.headers.add("content-type", request.content_type);
  Response response;
  parts_->run(exchange(caller == Caller::admin ? &parts_->admin : &parts_->editor, std::move(head),
                       Bytes(request.body), &response));
  return response;
}

json::Array Cluster::list(std::string path) {
  const Response response = send(Caller::admin, {.path = std::move(path)});
  CHECK(response.status == 200, response.body);
  auto list = json::parse(response.body, {.bytes_max = response_bytes_max});
  CHECK(list.has_value(), list.error().message);
  return std::move(json::ensure_array(*list, {"items"}));
}

void Cluster::run_for(Duration duration) {
  parts_->loop.run_for(duration);
}

bool Cluster::has_leaders() const {
  return parts_->controllers.elector().leading() && parts_->scheduler.elector().leading();
}

}  // namespace tripod::property
