#include "firmware/update/rollout.h"

#include <algorithm>
#include <format>

#include "firmware/update/door.h"
#include "firmware/update/resyncs.h"
#include "platform/async/child_scope.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/json/json.h"

namespace tripod::update {
namespace {

namespace board_services = kube::board_services;

constexpr std::size_t answer_bytes_max = 64 * 1024;
constexpr std::size_t piece_bytes = 256 * 1024;
constexpr std::chrono::minutes transfer_timeout{30};
constexpr int ok_status = 200;
constexpr int not_found_status = 404;
constexpr std::size_t volume_list_bytes_max = 2 << 20;
/// A record lags behind a restart, and a volume that has just moved gets its replica in turns.
constexpr std::chrono::seconds volume_settling_time{15};

Result<> outcome_of(int status, BytesView body) {
  if (status == ok_status) return {};
  auto document = json::parse(body);
  std::string message =
      document ? std::string(json::get_string(*document, "message")) : std::string();
  if (message.empty()) message = std::format("it answered with the status {}", status);
  return fail(ErrorCode::denied, std::move(message));
}

Task<Result<Bytes>> read_answer(http::Call* call) {
  Bytes body;
  while (true) {
    auto piece = CO_TRY(co_await call->read());
    if (!piece) co_return body;
    body += *piece;
    if (body.size() > answer_bytes_max) {
      co_return fail(ErrorCode::too_large, "its answer is too long");
    }
  }
}

Task<Result<http::Response>> request(http::Transport* transport, kube::BoardService service,
                                     Bytes body) {
  http::RequestHead head{.method = std::string(service.method), .path = std::string(service.path)};
  co_return co_await http::fetch(*transport, std::move(head), std::move(body), answer_bytes_max);
}

Task<Result<>> upload(http::Transport* transport, const Bytes* file,
                      std::function<void(std::size_t)> on_sent) {
  http::RequestHead head{.method = std::string(board_services::update.method),
                         .path = std::string(board_services::update.path),
                         .headers = {{"content-type", std::string(boards::update_media_type)},
                                     {"content-length", std::to_string(file->size())}}};
  auto call = CO_TRY(co_await transport->open(std::move(head), std::nullopt));
  for (std::size_t at = 0; at < file->size(); at += piece_bytes) {
    // A board that has seen enough answers at once; its answer says more than the broken pipe.
    if (auto done = co_await call->write(file->substr(at, piece_bytes)); !done) break;
    on_sent(std::min(at + piece_bytes, file->size()));
  }
  call->finish();
  auto answer = CO_TRY(co_await call->head());
  auto body = CO_TRY(co_await read_answer(call.get()));
  co_return outcome_of(answer.status, body);
}

/// Null if the board has no replicated volumes.
Task<Result<json::Value>> list_volumes(http::Transport* transport) {
  http::RequestHead head{.method = "GET", .path = "/tripod/v1/volumes"};
  const auto answer =
      CO_TRY(co_await http::fetch(*transport, std::move(head), {}, volume_list_bytes_max));
  if (answer.head.status == not_found_status) co_return json::Value();
  CO_TRY(outcome_of(answer.head.status, answer.body));
  co_return json::parse(answer.body);
}

std::string text_of(const json::Value& document, std::string_view key) {
  return std::string(json::get_string(document, key));
}

}  // namespace

Result<BoardStatus> parse_status(BytesView text) {
  auto document = json::parse(text);
  if (!document || !document->is_object()) {
    return fail(ErrorCode::invalid, "its answer is not what a board says of itself");
  }
  BoardStatus out{.name = text_of(*document, "name"),
                  .board = text_of(*document, "board"),
                  .version = text_of(*document, "version"),
                  .slot = text_of(*document, "slot"),
                  .build = json::get_int(*document, "build").value_or(0),
                  .ready = json::get_bool(*document, "ready"),
                  .leader = json::get_bool(*document, "leader")};
  out.updatable = !out.board.empty();
  out.update_phase = json::get_string(*document, "update", "phase");
  out.update_version = json::get_string(*document, "update", "version");
  out.update_reason = json::get_string(*document, "update", "reason");
  out.update_build = json::get_int(*document, "update", "build").value_or(0);
  return out;
}

std::string describe(const BoardStatus& status) {
  if (!status.updatable) {
    return std::format("{}: runs under another operating system, which has to update it",
                       status.name);
  }
  std::string text =
      std::format("{}: {}, tripod {} (build {}) in slot {}, {}{}", status.name, status.board,
                  status.version, status.build, status.slot, status.ready ? "ready" : "not ready",
                  status.leader ? ", leads etcd" : "");
  if (status.update_phase == "failed") {
    text += std::format("; went back from {}: {}", status.update_version, status.update_reason);
  }
  if (status.update_phase == "trying") text += std::format("; tries {}", status.update_version);
  return text;
}

std::optional<std::size_t> next_board(const std::vector<RolloutChoice>& boards) {
  std::optional<std::size_t> leader;
  for (std::size_t i = 0; i < boards.size(); ++i) {
    if (boards[i].done) continue;
    if (!boards[i].leader) return i;
    leader = i;
  }
  return leader;
}

Result<boards::UpdateHead> check_update_file(BytesView file) {
  auto head = TRY(boards::decode_update_head(file));
  if (!head || file.size() - head->bytes != head->manifest.image_bytes) {
    return fail(ErrorCode::corrupt, "the update file is damaged: it is not as long as it says");
  }
  Sha256 hash;
  hash.update(file.substr(head->bytes));
  if (to_hex(hash.finish()) != head->manifest.image_sha256) {
    return fail(ErrorCode::corrupt,
                "the update file is damaged: its image is not the one that was signed");
  }
  return std::move(*head);
}

Rollout::Rollout(RolloutOptions options, os::Clock& clock)
    : options_(std::move(options)), clock_(clock) {
  for (const RolloutBoard& board : options_.boards) known_.push_back({board, {}});
}

bool Rollout::runs_it(const BoardStatus& status) const {
  return status.version == head_.manifest.version && status.build == head_.manifest.build &&
         status.update_phase != "trying";
}

bool Rollout::all_run_it() const {
  return std::ranges::all_of(known_, [this](const Known& each) { return runs_it(each.status); });
}

void Rollout::report(RolloutStage stage, const BoardStatus& board, std::size_t bytes_sent) const {
  const auto done =
      std::ranges::count_if(known_, [this](const Known& each) { return runs_it(each.status); });
  options_.on_progress(
      {stage, board.name, static_cast<std::size_t>(done), bytes_sent, file_for(board).size()});
}

Task<Result<BoardStatus>> Rollout::ask(http::Transport* transport) {
  auto answer = CO_TRY(co_await async::with_timeout(
      clock_, options_.request_timeout, request(transport, board_services::status, {})));
  CO_TRY(outcome_of(answer.head.status, answer.body));
  co_return parse_status(answer.body);
}

Task<Result<>> Rollout::ask_all() {
  for (Known& known : known_) {
    auto status = co_await ask(known.board.transport);
    if (!status) co_return wrap(known.board.address, status.error());
    known.status = std::move(*status);
  }
  co_return Result<>{};
}

Task<void> Rollout::ask_into(http::Transport* transport, Result<BoardStatus>* out) {
  *out = co_await ask(transport);
}

Task<std::vector<Result<BoardStatus>>> Rollout::statuses() {
  std::vector<Result<BoardStatus>> out(known_.size(), fail(ErrorCode::cancelled, "interrupted"));
  async::ChildScope scope(co_await async::current_scope());
  for (std::size_t i = 0; i < known_.size(); ++i) {
    scope.spawn(ask_into(known_[i].board.transport, &out[i]));
  }
  co_await scope.join();
  co_return out;
}

Task<Result<>> Rollout::run() {
  for (const auto& [kind, file] : options_.files_by_kind) head_ = CO_TRY(check_update_file(file));
  if (options_.files_by_kind.empty()) head_ = CO_TRY(check_update_file(options_.file));
  if (!options_.resumed_board.empty()) CO_TRY(co_await resume());
  CO_TRY(co_await ask_all());
  for (const Known& known : known_) {
    report(RolloutStage::checking, known.status);
    if (!known.status.ready) {
      co_return fail(
          ErrorCode::unavailable,
          std::format("{} is not ready; fix it before boards are updated", known.status.name));
    }
    // Of one that runs it already, too: it may be a file for other boards, or by another key.
    const Bytes& file = file_for(known.status);
    const auto head = CO_TRY(boards::decode_update_head(file));
    // The board checks this too, but an old release does not name the version to go through.
    const Result<> fits = boards::check_update_fits(head.value_or(head_).manifest,
                                                    known.status.board, known.status.version);
    if (known.status.updatable && !fits) co_return wrap(known.status.name, fits.error());
    report(RolloutStage::offering, known.status);
    auto answer =
        co_await async::with_timeout(clock_, options_.request_timeout,
                                     request(known.board.transport, board_services::check_update,
                                             file.substr(0, head.value_or(head_).bytes)));
    if (!answer) co_return wrap(known.status.name, answer.error());
    auto fine = outcome_of(answer->head.status, answer->body);
    if (!fine)
      co_return fail(fine.error().code,
                     std::format("{}: {}", known.status.name, fine.error().message));
  }
  if (options_.before_any_change && !all_run_it()) {
    std::vector<std::string> versions;
    for (const Known& known : known_) versions.push_back(known.status.version);
    CO_TRY(co_await options_.before_any_change(std::move(versions)));
    CO_TRY(co_await wait_until_all_ready());  // a question may have taken minutes
  }
  std::size_t sent = options_.resumed_board.empty() ? 0 : 1;
  for (;; ++sent) {
    if (options_.waits_for_resyncs && !all_run_it()) {
      CO_TRY(co_await wait_for_resyncs());
      CO_TRY(co_await wait_until_all_ready());
    }
    std::vector<RolloutChoice> choices;
    for (const Known& known : known_) {
      choices.push_back({runs_it(known.status), known.status.leader});
    }
    auto next = next_board(choices);
    if (!next) break;
    if (options_.before_each_board) CO_TRY(co_await options_.before_each_board());
    CO_TRY(co_await update(&known_[*next]));
    CO_TRY(co_await wait_until_all_ready());
  }
  // Version and build are all that boards know of what they run.
  options_.say(
      sent > 0 ? std::format("all {} boards run tripod {} (build {})", known_.size(),
                             head_.manifest.version, head_.manifest.build)
               : std::format("nothing was sent: all {} boards run tripod {} (build {}) already; "
                             "another image of it needs another commit, newer packages, or "
                             "SOURCE_DATE_EPOCH",
                             known_.size(), head_.manifest.version, head_.manifest.build));
  co_return Result<>{};
}

Task<Result<>> Rollout::resume() {
  CO_TRY(co_await wait_until_all_ready());
  for (Known& known : known_) {
    if (known.status.name != options_.resumed_board ||
        known.status.update_build != head_.manifest.build)
      continue;
    CO_TRY(co_await wait_until_kept(&known));
    options_.say(std::format("{}: healthy, keeps it", known.status.name));
  }
  co_return co_await wait_until_all_ready();
}

Task<Result<>> Rollout::update(Known* known) {
  const std::string name = known->status.name;
  if (options_.before_sending) CO_TRY(options_.before_sending(name));
  options_.say(std::format("{}: sending tripod {}", name, head_.manifest.version));
  report(RolloutStage::sending, known->status);
  if (auto sent = co_await send(known); !sent) {
    co_return fail(sent.error().code, std::format("{}: {}", name, sent.error().message));
  }
  options_.say(std::format("{}: restarts to try it", name));
  report(RolloutStage::restarting, known->status);
  CO_TRY(co_await wait_until_kept(known));
  options_.say(std::format("{}: healthy, keeps it", name));
  co_return Result<>{};
}

const Bytes& Rollout::file_for(const BoardStatus& status) const {
  const auto own = options_.files_by_kind.find(status.board);
  return own == options_.files_by_kind.end() ? options_.file : own->second;
}

Task<Result<>> Rollout::send(const Known* known) {
  const auto on_sent = [this, known](std::size_t bytes) {
    report(RolloutStage::sending, known->status, bytes);
  };
  co_return co_await async::with_timeout(
      clock_, transfer_timeout, upload(known->board.transport, &file_for(known->status), on_sent));
}

Task<Result<>> Rollout::wait_until_kept(Known* known) {
  const MonotonicTime deadline = clock_.now() + options_.board_timeout;
  std::string last = "it has not answered since";
  while (clock_.now() < deadline) {
    CO_TRY(co_await async::sleep_for(clock_, options_.poll_interval));
    auto status = co_await ask(known->board.transport);
    if (!status) continue;  // it restarts
    const bool ours = status->update_build == head_.manifest.build &&
                      status->update_version == head_.manifest.version;
    if (ours && status->update_phase == "failed") {
      co_return fail(ErrorCode::unavailable,
                     std::format("{} went back to what it had: {}; the other boards were left as "
                                 "they are",
                                 known->status.name, status->update_reason));
    }
    if (runs_it(*status) && status->update_phase == "kept") {
      known->status = std::move(*status);
      co_return Result<>{};
    }
    last = describe(*status);
  }
  co_return fail(ErrorCode::timeout,
                 std::format("{} did not come back within {} s: {}", known->status.name,
                             options_.board_timeout.count(), last));
}

Task<Result<>> Rollout::wait_for_resyncs() {
  const MonotonicTime began = clock_.now();
  MonotonicTime unsettled_at = began;
  std::chrono::seconds duration_max{0};
  std::string said;
  while (true) {
    Resyncs resyncs;
    std::string obstacle;
    bool has_volumes = false;
    for (const Known& known : known_) {
      const auto list = co_await async::with_timeout(clock_, options_.request_timeout,
                                                     list_volumes(known.board.transport));
      if (!list)
        obstacle = std::format("the volumes of {}: {}", known.status.name, list.error().message);
      const json::Array* volumes = list ? json::get_array(*list, "volumes") : nullptr;
      if (volumes == nullptr || volumes->empty()) continue;
      has_volumes = true;
      if (resyncs.claims.empty()) resyncs = find_resyncs(*list);
    }
    if (!resyncs.claims.empty())
      obstacle = "a second current copy of " + join(resyncs.claims, ", ");
    duration_max = std::max(duration_max, resyncs.duration_max);
    if (!obstacle.empty()) {
      unsettled_at = clock_.now();
      report(RolloutStage::resyncing);
    }
    if (obstacle.empty() && (!has_volumes || clock_.now() >= unsettled_at + volume_settling_time)) {
      if (!resyncs.single.empty())
        options_.warn("there is only one copy of " + join(resyncs.single, ", "));
      co_return Result<>{};
    }
    if (!obstacle.empty() && clock_.now() >= began + options_.board_timeout + duration_max) {
      co_return fail(ErrorCode::timeout,
                     std::format("no further board was updated, after waiting for {}", obstacle));
    }
    if (!obstacle.empty() && std::exchange(said, obstacle) != obstacle)
      options_.say(std::format("waiting for {}; --force goes on without", obstacle));
    CO_TRY(co_await async::sleep_for(clock_, options_.poll_interval));
  }
}

Task<Result<>> Rollout::wait_until_all_ready() {
  report(RolloutStage::settling);
  const MonotonicTime deadline = clock_.now() + options_.board_timeout;
  while (true) {
    auto asked = co_await ask_all();
    std::string missing = asked ? "" : asked.error().message;
    for (const Known& known : known_) {
      if (asked && !known.status.ready) missing = std::format("{} is not ready", known.status.name);
    }
    if (missing.empty()) co_return Result<>{};
    if (clock_.now() >= deadline) co_return fail(ErrorCode::timeout, missing);
    CO_TRY(co_await async::sleep_for(clock_, options_.poll_interval));
  }
}

}  // namespace tripod::update
