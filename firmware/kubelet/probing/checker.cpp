#include "firmware/kubelet/probing/checker.h"

#include <format>

#include "firmware/kube/values/seconds.h"
#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/probing/backup_pause.h"
#include "firmware/kubelet/probing/count.h"
#include "firmware/kubelet/probing/http_get.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/grpc/channel.h"
#include "platform/http/network_transport.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t said_bytes_max = 1024;
constexpr std::size_t body_bytes_max = 1024 * 1024;
constexpr std::size_t bundle_bytes_max = 1024 * 1024;

/// Collects what a command says.
class Listening final : public os::ProgramObserver {
 public:
  void on_output(bool errors, BytesView data) override {
    std::string& to = errors ? errors_ : said;
    to += data.substr(0, said_bytes_max - to.size());
  }
  void on_taken() override {}
  void on_ended(int code) override {
    said += errors_;
    ended.set(code);
  }

  std::string said;  // its output, and at its end also its errors
  async::Oneshot<int> ended;

 private:
  std::string errors_;
};

/// A probe's command may refer to the variables that have a plain value in the container's spec.
Result<std::vector<std::string>> exec_command(const json::Value& action,
                                              const CheckedContainer& container) {
  std::optional<Variables> variables;
  std::vector<std::string> command;
  std::size_t bytes = 0;
  for (const json::Value& item : json::items_of(action, "exec", "command")) {
    const std::string_view word = json::as_string(item);
    if (!variables && !container.is_hook && word.contains('$')) {
      variables.emplace();
      for (const json::Value& entry : json::items_of(container.spec, "env"))
        variables->set(json::get_string(entry, "name"),
                       std::string(json::get_string(entry, "value")));
    }
    bytes += command.emplace_back(variables ? expand(word, *variables) : word).size();
    if (bytes > words_bytes_max) return fail(ErrorCode::too_large, "argument list too long");
  }
  return command;
}

Result<> unknown_port(Checker::Attempt* attempt) {
  attempt->is_inconclusive = true;
  return fail(ErrorCode::invalid, "the container has no port of that name");
}

/// grpc.health.v1.HealthCheckRequest.
Bytes health_request(std::string_view service) {
  Bytes message;
  if (!service.empty()) {
    message += '\x0a';
    std::size_t size = service.size();  // as a varint
    for (; size >= 0x80; size >>= 7) message += static_cast<char>(size | 0x80);
    message += static_cast<char>(size);
    message += service;
  }
  return message;
}

}  // namespace

ProbeTimes times_of(const json::Value& probe) {
  ProbeTimes times;
  const auto seconds = [&](std::string_view field, Duration otherwise) -> Duration {
    const auto given = json::get_int(probe, field);
    return given && *given > 0 ? kube::saturating_seconds(*given) : otherwise;
  };
  times.delay = seconds("initialDelaySeconds", times.delay);
  times.period = seconds("periodSeconds", times.period);
  times.timeout = seconds("timeoutSeconds", times.timeout);
  times.successes = static_cast<int>(json::get_int(probe, "successThreshold").value_or(1));
  times.failures = static_cast<int>(json::get_int(probe, "failureThreshold").value_or(3));
  return times;
}

std::uint16_t port_of(const json::Value& port, const json::Value& container) {
  if (const auto number = json::as_int(port)) return static_cast<std::uint16_t>(*number);
  const std::string_view name = json::as_string(port);
  const json::Array* ports = json::get_array(container, "ports");
  for (std::size_t i = 0; ports != nullptr && i < ports->size(); ++i) {
    if (json::get_string((*ports)[i], "name") == name) {
      return static_cast<std::uint16_t>(json::get_int((*ports)[i], "containerPort").value_or(0));
    }
  }
  return to_number<std::uint16_t>(name).value_or(0);
}

Task<Result<>> Checker::check(const json::Value* action, const CheckedContainer* container,
                              Duration timeout, Attempt* attempt) {
  const std::string id = container->folder.substr(container->folder.rfind('/') + 1);
  // A probe may depend on another container, such as a database. A hook may have effects, so it is
  // repeated only for its own container.
  const std::string cause = container->is_hook ? id : "";
  while (true) {
    const std::uint64_t mark = CO_TRY(co_await wait_until_thawed(&commons_, id));
    Attempt own;
    const Result<> result = co_await async::with_timeout(commons_.world.clock, timeout,
                                                         check_now(action, container, &own));
    if (attempt != nullptr) *attempt = own;
    if (result || result.error() == ErrorCode::cancelled ||
        !was_frozen_since(commons_, cause, mark))
      co_return result;
    CO_TRY(co_await wait_until_thawed(&commons_, cause));
  }
}

Task<Result<>> Checker::check_now(const json::Value* action, const CheckedContainer* container,
                                  Attempt* attempt) {
  if (json::find(*action, "exec") != nullptr) co_return co_await run(action, container, attempt);
  if (json::find(*action, "httpGet") != nullptr)
    co_return co_await ask_web(action, container, attempt);
  if (json::find(*action, "grpc") != nullptr) co_return co_await ask_health(action, container);
  if (const auto seconds = json::get_int(*action, "sleep", "seconds"))
    co_return co_await async::sleep_for(commons_.world.clock, kube::saturating_seconds(*seconds));
  const json::Value* port = json::find(*action, "tcpSocket", "port");
  if (port == nullptr) co_return fail(ErrorCode::unsupported, "no action that this node knows");
  std::string host(json::get_string(*action, "tcpSocket", "host"));
  if (host.empty()) host = container->ip;
  const std::uint16_t number = port_of(*port, container->spec);
  if (number == 0) co_return unknown_port(attempt);
  CO_TRY(co_await connect_to_host(commons_.world, std::move(host), number));
  co_return Result<>{};
}

Task<Result<>> Checker::run(const json::Value* action, const CheckedContainer* container,
                            Attempt* attempt) {
  const std::string& folder = container->folder;
  const std::string process =
      std::format("{}/probe-{:016x}.json", folder, commons_.world.entropy.next());
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    const std::vector<std::string> command = TRY(exec_command(*action, *container));
    auto bundle = TRY(commons_.ground.read_piece(folder + "/config.json", 0, bundle_bytes_max));
    const json::Value config = TRY(json::parse(bundle.bytes));
    return commons_.ground.write_file(
        process, json::serialize(make_process(config, command, false)), 0600, {});
  }));
  Listening listening;
  auto program = commons_.containers.execute(folder, process, false, false, listening);
  Result<int> code = program ? co_await listening.ended : std::unexpected(program.error());
  std::ignore = co_await commons_.on_lane([&] { return commons_.ground.remove_tree(process); });
  if (!code) co_return std::unexpected(code.error());
  attempt->is_inconclusive = !(*program)->was_started();
  if (container->is_hook && trim(listening.said).empty())
    listening.said = std::format("exit code {}", *code);
  if (*code != 0) co_return fail(ErrorCode::invalid, to_utf8(trim(listening.said)));
  co_return Result<>{};
}

Task<Result<>> Checker::ask_web(const json::Value* action, const CheckedContainer* container,
                                Attempt* attempt) {
  const json::Value& get = *json::find(*action, "httpGet");
  const json::Value* port = json::find(get, "port");
  const std::uint16_t number = port == nullptr ? std::uint16_t{0} : port_of(*port, container->spec);
  if (number == 0) co_return unknown_port(attempt);
  const std::string_view host = json::get_string(get, "host");
  HttpGetResponse response;
  const Result<> received = co_await http_get(
      commons_.world,
      probe_url(host.empty() ? container->ip : std::string(host), number,
                json::get_string(get, "scheme") == "HTTPS", json::get_string(get, "path")),
      &get, container->is_hook, &response);
  if (container->is_hook && response.status != 0) co_return Result<>{};
  attempt->is_inconclusive = !received && response.status != 0;
  CO_TRY(received);
  if (response.status < 200 || response.status >= 400) {
    co_return fail(ErrorCode::invalid,
                   std::format("HTTP probe failed with statuscode: {}", response.status));
  }
  if (response.status >= 300 && container->on_warning)
    container->on_warning("Probe terminated redirects, Response body: " +
                          to_utf8(response.body.substr(0, said_bytes_max)));
  co_return Result<>{};
}

Task<Result<>> Checker::ask_health(const json::Value* action, const CheckedContainer* container) {
  const os::World world = commons_.world;
  http::NetworkTransport transport(
      world.executor, world.clock, world.network,
      {.host = container->ip,
       .port = static_cast<std::uint16_t>(json::get_int(*action, "grpc", "port").value_or(0)),
       .http2_without_tls = true});
  grpc::Channel channel(world.clock, transport, {.message_bytes_max = body_bytes_max});
  const auto reply = co_await channel.unary(
      "/grpc.health.v1.Health/Check", health_request(json::get_string(*action, "grpc", "service")));
  co_await transport.drain();
  if ((co_await async::current_scope()).cancelled())
    co_return fail(ErrorCode::cancelled, "cancelled");
  if (!reply) {
    co_return fail(ErrorCode::unavailable,
                   std::format("error: health rpc probe failed: rpc error: code = {} desc = {}",
                               grpc::name_of(reply.error().code), to_utf8(reply.error().message)));
  }
  constexpr std::uint64_t serving = 1;
  if (CO_TRY(PluginMessage::parse(*reply)).field(1).value == serving) co_return Result<>{};
  co_return fail(ErrorCode::invalid, "service unhealthy");
}

}  // namespace tripod::kubelet
