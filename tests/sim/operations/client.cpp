#include "tests/sim/operations/client.h"

#include <format>

#include "firmware/management/diagnostics/status.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/tls/stream.h"
#include "tests/sim/operations/laptop.h"

namespace tripod::operations::sim {
namespace {

using std::chrono::seconds;

constexpr Duration request_timeout = seconds(5);

template <typename T>
Task<void> store(Task<T> task, std::optional<T>* result) {
  result->emplace(co_await std::move(task));
}

}  // namespace

Client::Client(Machine& own, const Machine& laptop, std::vector<BoardMachine*> boards)
    : process_((own.power_on(), own.start_process("client"))),
      laptop_(laptop),
      boards_(std::move(boards)) {}

template <typename T>
T Client::wait_for(Task<T> task) {
  std::optional<T> result;
  process_.scope.spawn(store(std::move(task), &result));
  CHECK(process_.machine.lan().run_until([&] { return result.has_value(); }, 2 * request_timeout));
  return std::move(result).value();
}

void Client::start() {
  process_.scope.spawn(keep_writing());
}

bool Client::write() {
  // Each connection from before its board's last boot fails once.
  return std::ranges::any_of(boards_,
                             [this](const BoardMachine*) { return wait_for(write_once()); });
}

Task<void> Client::keep_writing() {
  Random& random = process_.machine.lan().random();
  while (co_await async::sleep_for(process_.clock, random.between(Milliseconds(50), seconds(6))))
    co_await write_once();
}

Task<bool> Client::write_once() {
  Lan& lan = process_.machine.lan();
  std::vector<BoardMachine*> ready = boards_;
  std::erase_if(ready, [](BoardMachine* each) { return !each->is_ready() || !each->has_api(); });
  if (ready.empty()) co_return false;
  BoardMachine* board = ready[lan.random().below(ready.size())];
  const int number = ++writes_;
  const bool is_safe = !awaits_restore;
  const json::Value object =
      json::Object{{"metadata", json::Object{{"name", name_of_write(number)}}}};
  if (!co_await send(board, "POST", json::serialize(object))) co_return false;
  lan.trace(std::format("{} has acknowledged {}", board->ip(), name_of_write(number)));
  if (is_safe && !awaits_restore) required.insert(number);
  co_return true;
}

Result<Writes> Client::read(BoardMachine& board) {
  Result<Bytes> body = wait_for(send(&board, "GET", {}));
  // A connection from before the board's last boot fails at its first use.
  if (!body) body = wait_for(send(&board, "GET", {}));
  const json::Value list = TRY(body.and_then([](const Bytes& text) { return json::parse(text); }));
  Writes writes;
  for (const json::Value& item : json::items_of(list, "items")) {
    const std::string_view name = json::get_string(item, "metadata", "name");
    if (const auto number = to_number<int>(name.substr(name.rfind('-') + 1)))
      writes.insert(*number);
  }
  return writes;
}

std::optional<protocol::MemberReport> Client::member_report(const BoardMachine& board) {
  std::optional<protocol::MemberReport> report;
  const os::Address address{board.ip(), board.config().value().metrics.listen.port};
  json::read_fields(wait_for(management::ask_server(process_.world(), address, {"GET", "/member"})),
                    report);
  return report;
}

Result<std::shared_ptr<const tls::Context>> Client::credentials() {
  if (const Bytes text = laptop_.read(kubeconfig_file); text != kubeconfig_) {
    const kube::Kubeconfig config = TRY(kube::Kubeconfig::parse(text));
    credentials_ =
        TRY(node::calling_context(process_.world(), config.certificate_authority_data,
                                  config.client_certificate_data, config.client_key_data));
    kubeconfig_ = text;
  }
  return credentials_;
}

Task<Result<Bytes>> Client::send(BoardMachine* board, std::string method, Bytes body) {
  if (!board->config()) co_return fail(ErrorCode::unavailable, "the board is blank");
  CO_TRY(credentials());
  const auto secure = [this, board](std::unique_ptr<os::Stream> lower) {
    return tls::connect(process_.world(), credentials_, std::move(lower), board->ip());
  };
  const http::NetworkOptions options{
      .host = board->ip(), .port = board->config()->apiserver.options.secure_port, .tls = secure};
  http::NetworkTransport& transport =
      transports_.try_emplace(board, process_.queue, process_.clock, process_.network, options)
          .first->second;
  http::RequestHead head{std::move(method), "/api/v1/namespaces/default/configmaps"};
  head.headers.add("content-type", "application/json");
  auto response = co_await async::with_timeout(
      process_.clock, request_timeout,
      http::fetch(transport, std::move(head), std::move(body), 4 << 20));
  if (!response || response->head.status / 100 != 2) transport.retire_connections();
  CO_TRY(response);
  if (response->head.status / 100 != 2) co_return fail(ErrorCode::unavailable, response->body);
  co_return std::move(response->body);
}

}  // namespace tripod::operations::sim
