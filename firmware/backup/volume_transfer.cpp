#include "firmware/backup/volume_transfer.h"

#include <algorithm>

#include "firmware/admin/boards/jobs.h"
#include "firmware/claims/volumes/room.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::size_t import_bytes_max = 256 << 10;
constexpr std::size_t start_field_bytes = 8;
/// For requests that make the board sync or copy a volume.
constexpr Duration disk_work_timeout = std::chrono::minutes(20);
constexpr Duration cleanup_timeout = std::chrono::seconds(20);
/// The lines also tell the schedule that its job is not stuck.
constexpr Duration progress_interval = std::chrono::seconds(15);

void report_offset(const Context& context, Transfer& transfer, std::int64_t offset) {
  context.console.advance_step(static_cast<std::uint64_t>(offset),
                               static_cast<std::uint64_t>(transfer.size_bytes),
                               ProgressUnit::bytes);
  const MonotonicTime now = context.world.clock.now();
  if (now - transfer.reported < progress_interval) return;
  transfer.reported = now;
  context.progress(std::format("{}: {} of {}", transfer.claim, human_size(offset),
                               human_size(transfer.size_bytes)));
}

bool is_all_zeros(BytesView data) {
  return data.find_first_not_of('\0') == BytesView::npos;
}

/// A conflict may be the transfer of an interrupted command, which expires.
bool may_start_later(const Error& error) {
  return error == ErrorCode::conflict || error == ErrorCode::unavailable ||
         error == ErrorCode::closed;
}

Task<Result<Transfer>> start_transfer(Context* context, Result<Board> board, Volume volume,
                                      std::string kind, Bytes body) {
  if (!board) co_return refuse("{}", board.error().message);
  auto api = CO_TRY(VolumeApi::open(*context, *board));
  const std::string path = std::format("/{}/{}", http::percent_encode(volume.name), kind);
  const auto reply = co_await api->send({"POST", path, std::move(body), disk_work_timeout});
  const auto started = reply.and_then([](const Bytes& text) { return json::parse(text); });
  if (!started) {
    co_await api->close();
    co_return std::unexpected(started.error());
  }
  co_return Transfer{*board,
                     std::move(api),
                     path + "/" + http::percent_encode(text_at(*started, "id")),
                     volume.claim,
                     json::get_int(*started, "sizeBytes").value_or(0),
                     context->world.clock.now()};
}

Result<VolumePiece> decode_piece(BytesView reply, std::int64_t offset, std::int64_t size_bytes) {
  if (reply.size() >= start_field_bytes) {
    std::uint64_t field = 0;
    for (const char byte : reply.substr(0, start_field_bytes))
      field = field << 8U | static_cast<unsigned char>(byte);
    const auto start = static_cast<std::int64_t>(field);
    const BytesView data = reply.substr(start_field_bytes);
    if (start >= offset && start <= size_bytes - std::ssize(data) &&
        start + std::ssize(data) > offset && data.size() <= volume_piece_bytes_max) {
      return VolumePiece{start, Bytes(data)};
    }
  }
  return refuse("the board sent invalid data for offset {}", offset);
}

Task<Result<>> download_snapshot(Context* context, Transfer* snapshot, std::string name,
                                 BackupWriter* writer) {
  if (snapshot->size_bytes <= 0) co_return refuse("the board gave no size for its snapshot");
  for (std::int64_t offset = 0; offset < snapshot->size_bytes;) {
    const Bytes reply =
        CO_TRY(co_await snapshot->api->send_with_retries({"GET", snapshot->path_at(offset)}));
    VolumePiece piece = CO_TRY(decode_piece(reply, offset, snapshot->size_bytes));
    offset = piece.offset + std::ssize(piece.data);
    report_offset(*context, *snapshot, offset);
    if (is_all_zeros(piece.data)) continue;
    // The write may upload a whole part to a slow server.
    CO_TRY(co_await with_keepalive(
        context, [=] { return snapshot->touch(false); },
        writer->add_piece(name, std::move(piece))));
  }
  co_return Result<>{};
}

Task<Result<>> upload_pieces(Context* context, Transfer* upload, BackupReader* reader) {
  while (true) {
    const std::optional<VolumePiece> piece = CO_TRY(reader->next_piece());
    if (!piece) co_return Result<>{};
    for (std::size_t at = 0; at < piece->data.size(); at += import_bytes_max) {
      Bytes data = piece->data.substr(at, import_bytes_max);
      if (is_all_zeros(data)) continue;
      const std::string path = upload->path_at(piece->offset + static_cast<std::int64_t>(at));
      CO_TRY(co_await upload->api->send_with_retries({"PUT", path, std::move(data)}));
    }
    report_offset(*context, *upload, piece->offset);
  }
}

Task<Result<>> commit_import(Context* context, Transfer* upload) {
  context->begin_work(upload->path, {std::format("{} may have committed the import of {} already",
                                                 upload->board.name, upload->claim)});
  const auto committed =
      co_await upload->api->send_with_retries({"POST", upload->path, {}, disk_work_timeout});
  if (!(co_await async::current_scope()).cancelled()) context->end_work(upload->path);
  if (!committed && committed.error() == ErrorCode::closed)
    co_return wrap("the import may or may not have been committed", committed.error());
  CO_TRY(committed);
  co_return Result<>{};
}

Task<Result<>> import_on(Context* context, Board board, Volume volume, ImportSource source) {
  if (source.prepare) CO_TRY(source.prepare());
  context->begin_step("Restoring " + volume.claim);
  context->progress(std::format("{}: restoring {} onto {}", volume.claim,
                                human_size(source.size_bytes), board.name));
  const Bytes request = json::serialize(json::Object{{"sizeBytes", source.size_bytes}});
  for (Wait wait(*context);;) {
    auto upload = co_await start_transfer(context, board, volume, "import", request);
    if (upload) {
      upload->size_bytes = source.size_bytes;
      Result<> done = co_await source.fill(&*upload);
      if (done) done = co_await commit_import(context, &*upload);
      if (!done) co_await upload->discard();
      co_await upload->api->close();
      co_return done;
    }
    if (!may_start_later(upload.error())) co_return std::unexpected(upload.error());
    wait.report(upload.error().message + "; retrying");
    CO_TRY(co_await wait.or_fail(std::unexpected(upload.error())));
  }
}

Task<void> delete_transfer(const Transfer* transfer) {
  std::ignore = co_await transfer->api->send({"DELETE", transfer->path, {}, cleanup_timeout});
}

/// Only a preference: without an answer, the pod waits for a copy on its board.
Task<std::set<std::string>> find_user_nodes(Context* context, std::vector<Board> boards,
                                            Volume volume) {
  for (const Board& board : boards) {
    const Result<Session> session = api_of(*context, board);
    if (!session) continue;
    if (const auto pods =
            co_await list_objects(session->client(), resources::pods, volume.name_space()))
      co_return nodes_of_users(*pods, volume);
  }
  co_return std::set<std::string>();
}

}  // namespace

Task<Result<>> Transfer::touch(bool is_import) const {
  CO_TRY(co_await api->send({is_import ? "PUT" : "GET", path_at(0)}));
  co_return Result<>{};
}

Task<void> Transfer::discard() const {
  return uncancelled(delete_transfer(this));
}

Task<Result<std::optional<Transfer>>> start_snapshot(Context* context, const Cluster* cluster,
                                                     Volume volume) {
  for (Wait wait(*context);;) {
    if (const auto listing = co_await list_volumes(context, cluster)) {
      const auto now = find_volume(listing->volumes, volume.name);
      if (!now && !listing->supported.empty()) co_return std::nullopt;
      volume = now.value_or(volume);
    }
    if (volume.is_offline()) co_return refuse("it is {}", volume.state);
    auto started =
        co_await start_transfer(context, cluster->find(volume.primary()), volume, "snapshot", {});
    if (started) co_return std::move(*started);
    if (!may_start_later(started.error()) || !cluster->has_quorum())
      co_return std::unexpected(started.error());
    wait.report(started.error().message + "; retrying");
    CO_TRY(co_await wait.or_fail(std::unexpected(started.error())));
  }
}

Task<Result<>> save_snapshot(Context* context, Transfer* snapshot, SavedVolume saved,
                             BackupWriter* writer) {
  context->progress(std::format("{}: saving {}", saved.claim, human_size(snapshot->size_bytes)));
  saved.size_bytes = snapshot->size_bytes;
  const Result<> read = co_await download_snapshot(context, snapshot, saved.name, writer);
  if (!read) saved.error = read.error().message;
  co_return writer->end_volume(std::move(saved));
}

ImportSource import_of_file(Context* context, BackupReader* reader, const SavedVolume& saved) {
  return {saved.size_bytes, [=] { return reader->seek(saved); },
          [=](Transfer* upload) { return upload_pieces(context, upload, reader); }};
}

Task<Result<std::string>> import_from(Context* context, const VolumeListing* listing, Volume volume,
                                      ImportSource source) {
  const auto user_nodes = co_await find_user_nodes(context, listing->supported, volume);
  auto boards = rank_for_import(listing->supported, listing->volumes, volume, user_nodes);
  if (boards.empty()) co_return refuse("no board that is ready can hold replicated volumes");
  const std::int64_t size_bytes = std::max(source.size_bytes, volume.size_bytes);
  std::ranges::stable_partition(
      boards, [&](const Board& board) { return free_room_for_copies(board) >= size_bytes; });
  std::vector<std::string> refusals;
  for (const Board& board : boards) {
    // The board itself keeps 15 % free, and knows which images it can remove for that.
    if (const std::int64_t lacking = size_bytes - room_for_files(board);
        lacking > 0 && board.status.disk.eviction_bytes) {
      refusals.push_back(std::format("{} lacks {} of room", board.name, human_size(lacking)));
      continue;
    }
    const Result<> done = co_await import_on(context, board, volume, source);
    if (done) co_return board.name;
    if (done.error() != ErrorCode::no_space) co_return std::unexpected(done.error());
    refusals.push_back(done.error().message);
  }
  co_return fail(ErrorCode::no_space, join(refusals, "; "));
}

}  // namespace tripod::operations
