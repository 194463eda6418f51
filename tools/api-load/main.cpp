// api-load: one kind of request, again and again, on the pods of one namespace of any server of the
// Kubernetes API. Prints {"begin": true} when the measured part starts and a line of results when
// it has ended. An answer that is not the expected one, or a watch that ends, is a failed run: exit
// code 1.

#include "platform/async/sync.h"
#include "platform/http/network_transport.h"
#include "tools/api-load/options.h"
#include "tools/api-load/pods.h"
#include "tools/load/program.h"
#include "tools/load/report.h"

namespace tripod::load {
namespace {

constexpr std::size_t answer_bytes_max = 256 * 1024 * 1024;
constexpr std::chrono::seconds preparation_max{120};
constexpr std::string_view name_space = "api-load";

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
    std::vector<std::unique_ptr<http::Call>> watches;
    for (int i = 0; i < options_.watchers + options_.narrow_watchers; ++i) {
      std::string query = std::format("watch=1&resourceVersion={}", version_);
      if (i >= options_.watchers) {
        const int number = (i - options_.watchers) % options_.pods;
        query += std::format("&fieldSelector=metadata.name%3Dpod-{}", number);
      }
      auto call = co_await open_watch(*lines_[static_cast<std::size_t>(options_.clients + i)],
                                      std::move(query));
      if (!call) {
        report_.failed("watch", call.error().message);
        break;
      }
      watches.push_back(std::move(*call));
      watching.spawn(count_events(watches.back().get()));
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
    constexpr std::string_view mark = "\"resourceVersion\":\"";
    auto list = co_await http::fetch(*lines_[0],
                                     {.method = "GET",
                                      .path = std::format("/api/v1/namespaces/{}/pods", name_space),
                                      .query = "limit=1"},
                                     {}, answer_bytes_max);
    const std::size_t at = list ? list->body.find(mark) : std::string::npos;
    if (at == std::string::npos) {
      report_.failed("the first list", list ? list->body.substr(0, 500) : list.error().message);
      co_return;
    }
    const std::size_t begin = at + mark.size();
    version_ = list->body.substr(begin, list->body.find('"', begin) - begin);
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

  Task<Result<std::unique_ptr<http::Call>>> open_watch(http::Transport& line, std::string query) {
    auto call =
        CO_TRY(co_await line.open({.method = "GET",
                                   .path = std::format("/api/v1/namespaces/{}/pods", name_space),
                                   .query = std::move(query)},
                                  Bytes()));
    const auto head = CO_TRY(co_await call->head());
    if (head.status != 200) {
      co_return fail(ErrorCode::unavailable, std::format("status {}", head.status));
    }
    co_return call;
  }

  Task<void> count_events(http::Call* call) {
    while (true) {
      auto piece = co_await call->read();
      if (!piece || !*piece) {
        // A server that sheds its watchers would look cheap.
        if (!over_)
          report_.failed("a watch", piece ? "the server ended it" : piece.error().message);
        co_return;
      }
      for (std::ptrdiff_t lines = std::ranges::count(**piece, '\n'); lines > 0; --lines) {
        report_.event();
      }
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
  auto tls = TRY(make_tls(world, options, linux_os::Machine::has_aes_instructions()));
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
