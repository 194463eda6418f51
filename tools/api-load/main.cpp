// api-load: one kind of request, again and again, on the pods of one namespace of any server of the
// Kubernetes API. Prints {"begin": true} when the measured part starts and a line of results when
// it has ended. An answer that is not the expected one is a failed run: exit code 1.

#include <cstdio>

#include "platform/async/sync.h"
#include "platform/http/network_transport.h"
#include "tools/api-load/options.h"
#include "tools/api-load/pods.h"
#include "tools/load/program.h"
#include "tools/load/report.h"

namespace tripod::load {
namespace {

constexpr std::size_t answer_bytes_max = 256 * 1024 * 1024;
constexpr std::size_t list_head_bytes = 4096;
constexpr std::chrono::seconds preparation_max{120};
constexpr std::chrono::milliseconds relist_backoff{800};
constexpr std::string_view name_space = "api-load";

/// The first one in a list or an event; empty if it has none.
std::string resource_version_of(std::string_view json) {
  constexpr std::string_view mark = "\"resourceVersion\":\"";
  const std::size_t at = json.find(mark);
  if (at == std::string_view::npos) return "";
  json.remove_prefix(at + mark.size());
  return std::string(json.substr(0, json.find('"')));
}

struct Watch {
  http::Transport* connection = nullptr;
  std::string selector;  // as "&fieldSelector=..."
  std::string version;   // empty after an ERROR event
  std::unique_ptr<http::Call> call;
};

class Run {
 public:
  Run(os::World world, const Options& options, const TlsConnect& tls)
      : world_(world), options_(options) {
    for (int i = 0; i < options.clients + options.watchers + options.narrow_watchers; ++i) {
      const os::Address& endpoint =
          options.endpoints[static_cast<std::size_t>(i) % options.endpoints.size()];
      http::NetworkOptions network{.host = endpoint.ip, .port = endpoint.port};
      network.limits.stream_window_bytes = options.window_bytes;
      if (tls) {
        network.tls = [tls, host = endpoint.ip](std::unique_ptr<os::Stream> lower) {
          return tls(std::move(lower), host);
        };
      }
      lines_.push_back(std::make_unique<http::NetworkTransport>(world.executor, world.clock,
                                                                world.network, std::move(network)));
    }
  }

  Report& report() { return report_; }

  Task<void> measure() {
    co_await prepare();
    Scope watching(world_.executor);
    for (int i = 0; i < options_.watchers + options_.narrow_watchers; ++i) {
      Watch watch{.connection = lines_[static_cast<std::size_t>(options_.clients + i)].get(),
                  .version = version_};
      if (i >= options_.watchers) {
        const int number = (i - options_.watchers) % options_.pods;
        watch.selector = std::format("&fieldSelector=metadata.name%3Dpod-{}", number);
      }
      if (const auto opened = co_await open_watch(&watch); !opened) {
        report_.failed("watch", opened.error().message);
        break;
      }
      watching.spawn(follow(std::move(watch)));
    }
    print_line(R"({"begin":true})");
    report_.begin(world_.clock.now());
    begun_ = world_.clock.now();
    Scope clients(world_.executor);
    for (int i = 0; i < options_.clients; ++i) {
      clients.spawn(client(lines_[static_cast<std::size_t>(i)].get()));
    }
    co_await clients.join();
    report_.end(world_.clock.now());
    over_ = true;
    watching.cancel();
    co_await watching.join();
  }

  Task<void> drain() {
    for (const auto& line : lines_) co_await line->drain();
  }

 private:
  /// The namespace is there, and each client has a connection that answered.
  Task<void> prepare() {
    http::RequestHead head{.method = "POST", .path = "/api/v1/namespaces"};
    head.headers.add("content-type", "application/json");
    const Bytes body = std::format(
        R"({{"apiVersion":"v1","kind":"Namespace","metadata":{{"name":"{}"}}}})", name_space);
    auto made = co_await http::fetch(*lines_[0], std::move(head), body, answer_bytes_max);
    if (!made || (made->head.status != 201 && made->head.status != 409)) {
      report_.failed("the namespace", made ? made->body : made.error().message);
    }
    for (int i = 0; i < options_.clients && report_.errors() == 0; ++i) {
      auto answer =
          co_await http::fetch(*lines_[static_cast<std::size_t>(i)],
                               {.method = "GET", .path = "/version"}, {}, answer_bytes_max);
      if (!answer) report_.failed("connecting", answer.error().message);
    }
    if (report_.errors() == 0) co_await learn_version();
  }

  /// Watches begin here, so that they are told of changes only.
  Task<void> learn_version() {
    const auto version = co_await list_version(lines_[0].get(), "limit=1");
    if (!version) report_.failed("the first list", version.error().message);
    version_ = version.value_or("");
  }

  static Task<Result<std::string>> list_version(http::Transport* connection, std::string query) {
    http::RequestHead head{.method = "GET",
                           .path = std::format("/api/v1/namespaces/{}/pods", name_space),
                           .query = std::move(query)};
    const auto call = CO_TRY(co_await connection->open(std::move(head), Bytes()));
    CO_TRY(co_await call->head());
    Bytes beginning;  // a thousand watchers may list everything at once
    while (true) {
      const auto piece = CO_TRY(co_await call->read());
      if (!piece) break;
      if (beginning.size() < list_head_bytes) beginning += *piece;
    }
    std::string version = resource_version_of(beginning);
    if (version.empty()) co_return fail(ErrorCode::unavailable, beginning.substr(0, 500));
    co_return version;
  }

  Task<void> client(http::Transport* line) {
    while (report_.errors() == 0) {
      const MonotonicTime start =
          options_.rate > 0 ? begun_ + Duration(std::chrono::seconds(next_)) / options_.rate
                            : world_.clock.now();
      const bool in_time = start < begun_ + std::chrono::seconds(options_.seconds);
      if (options_.operations > 0 ? next_ >= options_.operations : !in_time) break;
      const int number = next_++ % options_.pods;
      Bytes body;
      auto head = request(number, body);
      if (start > world_.clock.now() && !co_await async::sleep_until(world_.clock, start)) break;
      auto answer = co_await http::fetch(*line, std::move(head), std::move(body), answer_bytes_max);
      if (!answer) {
        report_.failed(options_.operation->name, answer.error().to_string());
      } else if (answer->head.status != options_.operation->status) {
        report_.failed(options_.operation->name, std::format("status {}: {}", answer->head.status,
                                                             answer->body.substr(0, 500)));
      } else {
        report_.answered(world_.clock.now() - start);
      }
    }
  }

  http::RequestHead request(int number, Bytes& body) const {
    const Operation& operation = *options_.operation;
    http::RequestHead head{.method = std::string(operation.method),
                           .path = std::format("/api/v1/namespaces/{}/pods", name_space),
                           .query = std::string(operation.query)};
    head.headers.add("accept-encoding", "gzip");  // as client-go does
    if (operation.on_one) head.path += std::format("/pod-{}{}", number, operation.subresource);
    if (!operation.content_type.empty()) {
      head.headers.add("content-type", std::string(operation.content_type));
      // With the version, so that no patch says what one of an earlier run said.
      body = operation.on_one
                 ? std::format(R"({{"status":{{"message":"{}-{}"}}}})", version_, next_)
                 : pod(options_.shape, number, static_cast<std::size_t>(options_.object_bytes));
    }
    return head;
  }

  static Task<Result<>> open_watch(Watch* watch) {
    if (watch->version.empty()) {
      watch->version =
          CO_TRY(co_await list_version(watch->connection, "resourceVersion=0" + watch->selector));
    }
    http::RequestHead request{
        .method = "GET",
        .path = std::format("/api/v1/namespaces/{}/pods", name_space),
        .query = std::format("watch=1&resourceVersion={}{}", watch->version, watch->selector)};
    watch->call = CO_TRY(co_await watch->connection->open(std::move(request), Bytes()));
    const auto head = CO_TRY(co_await watch->call->head());
    if (head.status != 200) {
      co_return fail(ErrorCode::unavailable, std::format("status {}", head.status));
    }
    co_return Result<>();
  }

  /// As client-go's reflector: a watch that ends is resumed after its last event, or after a new
  /// list if that version has expired.
  Task<void> follow(Watch watch) {
    while (true) {
      co_await count_events(&watch);
      if (over_) co_return;
      const bool relists = watch.version.empty();
      std::fputs(relists ? "api-load: a watcher lists again\n" : "api-load: a watch is resumed\n",
                 stderr);
      if (relists && !co_await async::sleep_for(world_.clock, relist_backoff)) co_return;
      if (const auto opened = co_await open_watch(&watch); !opened) {
        if (!over_) report_.failed("resuming a watch", opened.error().message);
        co_return;
      }
    }
  }

  Task<void> count_events(Watch* watch) {
    Bytes unread;
    while (true) {
      auto piece = co_await watch->call->read();
      if (!piece || !*piece) co_return;
      unread += **piece;
      std::size_t begin = 0;
      for (std::size_t end = 0; (end = unread.find('\n', begin)) != Bytes::npos; begin = end + 1) {
        watch->version = resource_version_of(std::string_view(unread).substr(begin, end - begin));
        if (!watch->version.empty()) report_.event();
      }
      unread.erase(0, begin);
    }
  }

  os::World world_;
  const Options& options_;
  std::vector<std::unique_ptr<http::NetworkTransport>> lines_;
  Report report_;
  MonotonicTime begun_;
  int next_ = 0;
  bool over_ = false;
  std::string version_;
};

Result<bool> run(linux_os::Machine& machine, const Options& options) {
  const os::World world = machine.world();
  auto tls = TRY(make_tls(world, options));
  Run all(world, options, tls);
  Scope running(machine.loop());
  Scope closing(machine.loop());
  const Duration limit = 3 * std::chrono::seconds(options.seconds) + preparation_max;
  auto guard = world.clock.call_at(world.clock.now() + limit, [&] {
    all.report().failed("the run", "no end in sight");
    running.cancel();
  });
  running.spawn(all.measure());
  running.when_idle([&] {
    closing.spawn(all.drain());
    closing.when_idle([&] { machine.loop().stop(); });
  });
  machine.loop().run();
  print_line(all.report().to_json(options.operation->name));
  return all.report().errors() == 0 && all.report().operations() > 0;
}

}  // namespace
}  // namespace tripod::load

int main(int count, char** values) {
  using namespace tripod;
  return load::run_program("api-load", std::span(values, static_cast<std::size_t>(count)),
                           load::usage(), load::parse_options, load::run);
}
