#include "firmware/operations/cluster/local_ca.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/admin/consoles/local_ca.h"

namespace tripod::operations {
namespace {

Output output_with_authority(std::string text, const std::string& pem) {
  return {std::move(text),
          json::Object{{"authority", pem}, {"fingerprint", pki::certificate_fingerprint(pem)}}};
}

Command show_local_ca(Context* context) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  LocalCa local = CO_TRY(co_await fetch_local_ca(context, &cluster));
  if (!local && !context->console.is_page()) local = local_ca_at_home(*context);
  if (!local)
    co_return refuse(
        {.reason = "No board that answers has a local certificate authority."},
        "no board that answers has a local CA; `tripod certs local-ca --repair` makes one");
  const std::string& pem = local->pair().certificate_pem;
  context->progress("SHA-256 fingerprint: " + pki::certificate_fingerprint(pem));
  co_return output_with_authority(pem, pem);
}

Result<> check_local_ca_boards(const Context& context, const Cluster& cluster,
                               const protocol::ManageLocalCa& request) {
  for (const Board& board : cluster.boards) {
    if (board.is_worker() || board.is_removed || board.status.local_ca) continue;
    const char* why = board.answers() ? "needs an update or valid settings" : "does not answer";
    // Consoles that differ would all go back to the local CA.
    if (request.console)
      return refuse("{} {}, and all consoles must change together", board.label(), why);
    context.warn(std::format("{} {}, and is left out for now.", board.label(), why));
  }
  if (std::ranges::none_of(cluster.boards,
                           [](const Board& board) { return board.status.local_ca.has_value(); }))
    return refuse("no board can take the local CA");
  if (request.console && updatable_consoles(cluster).empty())
    return refuse("the console is off; `tripod console enable` turns it on");
  return {};
}

/// Empty if browsers will notice nothing.
std::string local_ca_question(bool exists, const protocol::ManageLocalCa& request) {
  if (!exists)
    return "No local certificate authority was found, so a new one is made. Browsers warn until "
           "you import it.";
  if (request.replace)
    return "The local certificate authority is replaced. Browsers warn until you import the new "
           "one. Remove the old one from each of them.";
  if (request.console == "local")
    return "The console gets its certificates from the local certificate authority. Browsers and "
           "scripts must trust that one from now on.";
  return "";
}

}  // namespace

Command certs_local_ca(Context* context, protocol::ManageLocalCa request) {
  if (request.console && request.console != "local" && request.console != "cluster")
    co_return refuse({"console", "Choose the local or the cluster's certificate authority."},
                     "--console: expected local or cluster");
  const auto actions = std::ranges::count(
      std::array{request.repair, request.replace, request.console.has_value()}, true);
  if (actions > 1)
    co_return refuse({.reason = "Choose one change at a time."},
                     "expected only one of --repair, --replace and --console");
  if (actions == 0) co_return co_await show_local_ca(context);
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  CO_TRY(check_local_ca_boards(*context, cluster, request));
  if (request.console == "cluster") {
    CO_TRY(co_await context->confirm_text(
        "The console gets its certificates from the cluster's certificate authority. Browsers that "
        "have imported only the local one will warn."));
    CO_TRY(co_await renew_console_certificate(context, &cluster, ConsoleSigner::cluster_ca));
    co_return output_with_authority("The console uses the cluster's CA.\n",
                                    context->admin.certificate_authority_data);
  }
  LocalCa local = CO_TRY(co_await fetch_local_ca(context, &cluster));
  if (LocalCa kept = newer_local_ca_at_home(*context, local)) {
    if (local && !request.replace)
      CO_TRY(co_await context->confirm_text(
          "The local CA in your folder is newer than that of the boards, and replaces it. Browsers "
          "that have imported only the older one will warn."));
    local = std::move(kept);
  }
  const bool is_new = !local || request.replace;
  if (const std::string question = local_ca_question(local.has_value(), request); !question.empty())
    CO_TRY(co_await context->confirm_text(question));
  if (is_new) local = CO_TRY(make_local_ca(*context, local));
  context->begin_step("Giving the boards the certificate authority");
  CO_TRY(keep_local_ca_at_home(*context, *local));
  CO_TRY(co_await send_local_ca(context, &cluster, *local));
  CO_TRY(co_await renew_console_certificate(
      context, &cluster, request.console ? ConsoleSigner::local_ca : ConsoleSigner::unchanged));
  std::string text =
      request.console ? "The console uses the local CA." : "The local CA is in place.";
  if (is_new)
    text +=
        context->words(" It is new: import what `tripod certs local-ca` prints, and make a backup.",
                       " It is new: import it, save a new recovery kit, and make a backup.");
  co_return output_with_authority(text + "\n", local->pair().certificate_pem);
}

}  // namespace tripod::operations
