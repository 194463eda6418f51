#include "firmware/operations/cluster/local_ca.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/admin/consoles/local_ca.h"
#include "firmware/operations/cluster/keys_plan.h"

namespace tripod::operations {
namespace {

Output output_with_authority(std::string text, const std::string& pem) {
  return {std::move(text),
          json::Object{{"authority", pem}, {"fingerprint", pki::certificate_fingerprint(pem)}}};
}

Command show_local_ca(Context* context) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  LocalCa local = CO_TRY(co_await fetch_local_ca(context, &cluster));
  if (!local && !context->checkpoint.is_on_board()) local = local_ca_at_home(*context);
  if (!local)
    co_return refuse({.remedies = {remedy::repair_local_ca()}},
                     "no board that answers has a local CA");
  const std::string& pem = local->pair().certificate_pem;
  context->progress("SHA-256 fingerprint: " + pki::certificate_fingerprint(pem));
  co_return output_with_authority(pem, pem);
}

}  // namespace

Command certs_local_ca(Context* context, protocol::ManageLocalCa request) {
  if (request.console && request.console != "local" && request.console != "cluster")
    co_return refuse({.field = "console"}, "expected local or cluster");
  const auto actions = std::ranges::count(
      std::array{request.repair, request.replace, request.console.has_value()}, true);
  if (actions > 1)
    co_return refuse("expected only one change at a time: a repair, a new CA, or the console's CA");
  if (actions == 0) co_return co_await show_local_ca(context);
  context->begin_step("Checking the boards");
  const Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  LocalCa local = CO_TRY(co_await fetch_local_ca(context, &cluster));
  LocalCa kept = newer_local_ca_at_home(*context, local);
  const Plan plan = CO_TRY(plan_local_ca(cluster, {local.has_value(), kept.has_value()}, request));
  if (request.dry_run) co_return dry_run_output(plan);
  if (plan.losses.empty()) {
    context->announce(plan);
  } else {
    CO_TRY(co_await context->confirm(plan));
  }
  if (request.console == "cluster") {
    CO_TRY(co_await renew_console_certificate(context, &cluster, ConsoleSigner::cluster_ca));
    co_return output_with_authority("The console uses the cluster's CA.\n",
                                    context->admin.certificate_authority_data);
  }
  if (kept) local = std::move(kept);
  const bool is_new = !local || request.replace;
  if (is_new) local = CO_TRY(make_local_ca(*context, local));
  context->begin_step("Giving the boards the certificate authority");
  CO_TRY(keep_local_ca_at_home(*context, *local));
  CO_TRY(co_await send_local_ca(context, &cluster, *local));
  CO_TRY(co_await renew_console_certificate(
      context, &cluster, request.console ? ConsoleSigner::local_ca : ConsoleSigner::unchanged));
  std::string text =
      request.console ? "The console uses the local CA." : "The local CA is in place.";
  if (is_new) text += " It is new: import it, and make a backup.";
  if (is_new && context->checkpoint.is_on_board()) text += " Save a new recovery kit, too.";
  co_return output_with_authority(text + "\n", local->pair().certificate_pem);
}

}  // namespace tripod::operations
