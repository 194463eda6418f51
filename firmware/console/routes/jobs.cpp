// The routes of jobs and their files. Handler::route() has checked the caller.

#include "firmware/backup/backup.h"
#include "firmware/console/cluster_login.h"
#include "firmware/console/handler.h"
#include "firmware/console/jobs/uploads.h"
#include "firmware/console/pages.h"
#include "platform/async/sync.h"
#include "platform/os/file_reader.h"

namespace tripod::console {

/// A browser may not read the refusal of an upload that it still sends, so the page asks first.
Handler::Answer Handler::post_upload_plan(Request* request) {
  const auto bytes = json::get_int(request->body, "bytes");
  if (!bytes || *bytes < 0) co_return refuse({.field = "bytes"}, "expected the bytes of all files");
  const json::Value* keep = json::find(request->body, "keep");
  if (keep != nullptr && !keep->is_array())
    co_return refuse({.field = "keep"}, "expected a list of uploads");
  std::vector<std::string> wanted;
  if (keep != nullptr) json::read_fields(*keep, wanted);
  CO_TRY(jobs_.check_idle());
  jobs_.kept_uploads().keep_only(wanted);
  CO_TRY(check_room(board_, static_cast<std::uint64_t>(*bytes)));
  co_return json::Object{{"kept", json::write_fields(jobs_.kept_uploads().ids())}};
}

Handler::Answer Handler::put_upload(Request* request) {
  const std::string id = CO_TRY(co_await receive_upload(&board_, request->exchange));
  co_return json::Object{{"id", id}};
}

Handler::Answer Handler::post_job(Request* request) {
  const JobRecord record = CO_TRY(jobs_.begin(request->body));
  audit(*request, std::format("began `{}`", record.title));
  co_return co_await get_job(request);
}

Handler::Answer Handler::get_job(Request*) {
  json::Value shown = json::write_fields(JobRecord::read(board_));
  const auto config = own_profile(board_).config();
  json::set(shown, {"board"}, json::Value(config ? config->name : ""));
  json::set(shown, {"stopping"}, json::Value(jobs_.is_stopping()));
  co_return shown;
}

Handler::Answer Handler::post_answer(Request* request) {
  const bool yes = json::get_bool(request->body, "yes");
  CO_TRY(jobs_.answer(text_at(request->body, "question"), yes));
  audit(*request, yes ? "answered yes" : "answered no");
  co_return json::Object();
}

Handler::Answer Handler::post_retry(Request* request) {
  CO_TRY(jobs_.retry(json::get_string(request->body, "id")));
  audit(*request, "resumed the set-up");
  co_return json::Object();
}

Handler::Answer Handler::post_cancel(Request* request) {
  CO_TRY(jobs_.cancel(json::get_string(request->body, "id")));
  audit(*request, "stopped the operation");
  co_return json::Object();
}

Handler::Answer Handler::post_download(Request* request) {
  const JobRecord record = CO_TRY(jobs_.find(json::get_string(request->body, "id")));
  if (record.is_running || record.download.empty())
    co_return fail(ErrorCode::not_found, "that operation has no file");
  const auto file = CO_TRY(board_.world.storage.open_file(board_.paths.download()));
  audit(*request, "asked for " + record.download);
  http::ResponseHead head{
      200, {{"content-type", binary_type}, {"content-length", std::to_string(file->size_bytes())}}};
  operations::add_page_headers(head.headers);
  request->exchange->respond(std::move(head));
  while (true) {
    auto piece =
        co_await async::run_on(board_.world.storage_lane, [&] { return file->read(256 << 10); });
    if (piece && piece->empty()) request->exchange->finish();
    if (!piece || piece->empty()) co_return nullptr;
    if (!co_await request->exchange->write(share(std::move(*piece)))) co_return nullptr;
  }
}

/// Only the owner knows that the file is saved, and only then does a backup count.
Handler::Answer Handler::post_received(Request* request) {
  JobRecord record = CO_TRY(jobs_.find(json::get_string(request->body, "id")));
  if (record.is_running || record.download.empty())
    co_return fail(ErrorCode::not_found, "that operation has no file");
  record.is_downloaded = true;
  CO_TRY(record.write(board_));
  if (!record.backup) co_return json::Object();
  const auto view = CO_TRY(co_await cluster_view());
  operations::Cluster cluster =
      co_await operations::survey(&view->context, operations::Browse::never);
  std::erase_if(cluster.boards, [&](const operations::Board& board) {
    return board.status.last_backup && board.status.last_backup->time > record.backup->time;
  });
  co_await operations::record_backup(&view->context, cluster.boards, *record.backup, false);
  co_return json::Object();
}

Handler::Answer Handler::post_discard(Request* request) {
  CO_TRY(jobs_.discard_download(json::get_string(request->body, "id")));
  audit(*request, "deleted the file of the last operation");
  co_return json::Object();
}

}  // namespace tripod::console
