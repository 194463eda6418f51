// The routes of the page Settings. Handler::route() has checked the caller.

#include "firmware/console/handler.h"
#include "firmware/operations/settings/listing.h"
#include "firmware/operations/settings/preview.h"

namespace tripod::console {

Handler::Answer Handler::get_settings(Request* request) {
  if (board_.state().mode == ConsoleMode::cluster) co_return co_await get_dashboard(request);
  Context context = board_.process;
  co_return co_await operations::list_settings(&context, {});
}

Handler::Answer Handler::post_settings_preview(Request* request) {
  const auto view = CO_TRY(co_await cluster_view());
  co_return co_await operations::preview_settings(&view->context, std::move(request->body));
}

}  // namespace tripod::console
