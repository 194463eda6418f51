#include "tests/sim/failover/owner.h"

#include <format>

#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::storage::sim {

Result<Routes::Reply> Owner::request(Board* board, std::string method, std::string path,
                                     Bytes body) {
  if (board == nullptr || board->server == nullptr) return fail(ErrorCode::refused, "no server");
  const auto answer = std::make_shared<std::optional<Result<Routes::Reply>>>();
  cluster_.note(std::format("the owner asks {}: {} {}", board->name, method, path));
  board->server->request(std::move(method), std::move(path), std::move(body),
                         [answer](Result<Routes::Reply> reply) { *answer = std::move(reply); });
  if (!cluster_.run_until([&] { return answer->has_value(); }, std::chrono::seconds(30)))
    return fail(ErrorCode::timeout, "no answer");
  return std::move(**answer);
}

Result<> Owner::back_up(const std::function<void()>& meanwhile) {
  Board* board = cluster_.find(cluster_.record().primary.board);
  const Routes::Reply begun = TRY(request(board, "POST", "/snapshot"));
  const std::string path = std::format("/snapshot/{}", json::get_string(begun.document, "id"));
  Blocks read{};
  Result<Routes::Reply> piece;
  for (std::size_t block = 0; block < block_count && piece; ++block) {
    if (block == block_count / 2) meanwhile();
    piece = request(board, "GET", std::format("{}/{}", path, block * block_spacing_bytes));
    if (piece) read[block] = to_number<std::int64_t>(piece->binary.substr(8)).value();
  }
  std::ignore = request(board, "DELETE", path);
  if (!piece) return std::unexpected(piece.error());
  backup_ = read;
  return {};
}

Result<> Owner::restore(Board& board, const std::function<void()>& meanwhile) {
  const Routes::Reply begun = TRY(
      request(&board, "POST", "/import", std::format(R"({{"sizeBytes":{}}})", first_size_bytes)));
  const std::string path = std::format("/import/{}", json::get_string(begun.document, "id"));
  for (std::size_t block = 0; block < block_count; ++block) {
    if (block == block_count / 2) meanwhile();
    TRY(request(&board, "PUT", std::format("{}/{}", path, block * block_spacing_bytes),
                std::to_string(backup_[block])));
  }
  TRY(request(&board, "POST", path));
  return {};
}

Result<> Owner::promote() {
  const json::Value volume = cluster_.board(0).server->describe_volume();
  json::Array copies = *json::get_array(volume, "copies");
  if (copies.size() > 1) std::swap(copies[0], copies[1]);
  for (const json::Value& copy : copies) {
    Board* board = cluster_.find(json::get_string(copy, "board"));
    for (const auto& [id, file] : board->kernel.card.files) file->owner_chose_it = true;
    const bool is_promoted = request(board, "POST", "/promote").has_value();
    for (const auto& [id, file] : board->kernel.card.files)
      if (!is_promoted || id != cluster_.record().primary.id) file->owner_chose_it = false;
    if (is_promoted) return {};
  }
  return fail(ErrorCode::conflict, "no board has a complete copy");
}

Result<> Owner::repair() {
  Board* board = cluster_.find(cluster_.record().primary.board);
  Routes::Reply reply = TRY(request(board, "POST", "/repair"));
  for (int polls = 0; polls < 100 && json::get_string(reply.document, "state") == "running";
       ++polls)
    reply = TRY(request(board, "GET", "/repair"));
  if (json::get_string(reply.document, "state") == "succeeded") return {};
  return fail(ErrorCode::io, json::serialize(reply.document));
}

void Owner::rescue() {
  if (promote()) return;
  for (const Board* board : cluster_.boards()) {
    for (const auto& [id, file] : board->kernel.card.files) {
      cluster_.checker().require(!file->was_current || !file->header.consistent,
                                 "a complete copy is there, but no command can use it");
    }
  }
  for (Board* board : cluster_.boards())
    if (restore(*board)) return;
}

}  // namespace tripod::storage::sim
