#include "firmware/operations/cluster/keys_plan.h"

#include <algorithm>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/operations/provisioning/steps.h"

namespace tripod::operations {
namespace {

Loss loss_of_credentials(std::string text) {
  return {.kind = LossKind::credentials, .text = std::move(text)};
}

Plan plan_browsers_warn(std::string action, std::string browsers) {
  return {.action = std::move(action),
          .losses = {loss_of_credentials("the trust of " + std::move(browsers))}};
}

Plan plan_local_ca_change(LocalCaFacts facts, const protocol::ManageLocalCa& request) {
  if (request.console == "cluster")
    return plan_browsers_warn(
        "The console gets its certificates from the cluster's certificate authority.",
        "browsers that have imported only the local one");
  if (!facts.is_on_boards && !facts.is_newer_at_home)
    return plan_browsers_warn("No local certificate authority was found, so a new one is made.",
                              "browsers, until you import it");
  if (request.replace)
    return plan_browsers_warn(
        "The local certificate authority is replaced. Remove the old one from each browser.",
        "browsers, until you import the new one");
  Plan plan{.action = "The boards that lack the local certificate authority get it."};
  if (facts.is_on_boards && facts.is_newer_at_home)
    plan = plan_browsers_warn(
        "The local CA in your folder is newer than that of the boards, and replaces it.",
        "browsers that have imported only the older one");
  if (request.console == "local") {
    plan.action += " The console gets its certificates from the local certificate authority.";
    plan.losses.push_back(
        loss_of_credentials("the trust of browsers and scripts that have not imported it"));
  }
  return plan;
}

}  // namespace

Result<Plan> plan_renewal(const Cluster& cluster, std::vector<Change> expired,
                          const std::vector<Change>& rolling, Overrides overrides) {
  // The boards whose certificates have expired, or that are down, bring their votes back first.
  const auto voter = std::ranges::find_if_not(rolling, &Board::is_worker, &Change::board);
  if (expired.empty() && voter != rolling.end())
    TRY(cluster.check_spare_vote(voter->board.name, overrides));
  const bool stops_ready_boards =
      expired.size() > 1 && std::ranges::any_of(expired, &Board::is_ready, &Change::board);
  std::vector<Change> all = std::move(expired);
  all.insert(all.end(), rolling.begin(), rolling.end());
  Plan plan = plan_roll_out(cluster, all);
  if (stops_ready_boards && !std::ranges::contains(plan.pauses, PauseKind::api, &Pause::kind))
    plan.pauses.push_back({PauseKind::api, "", false, "the Kubernetes API, while they restart"});
  plan.action = std::format("This renews your certificate, and those of {} board{}.", all.size(),
                            all.size() == 1 ? "" : "s");
  return plan;
}

Result<Plan> plan_rotation(const Cluster& cluster, const std::vector<Change>& changes,
                           const protocol::RotateCertificates& request) {
  for (const Change& change : changes)
    TRY(cluster.check_spare_vote(change.board.name, request.overrides));
  Plan plan = plan_roll_out(cluster, changes);
  if (!request.finish) {
    plan.action =
        "Each board restarts its server, and then also trusts two new CAs. All that works now "
        "keeps working until you take the second step.";
    return plan;
  }
  plan.action =
      "All certificates of the old CAs stop working. Each board restarts its server twice.";
  plan.losses = {
      loss_of_credentials("every other kubeconfig and recovery kit that was saved before"),
      loss_of_credentials("the certificates of nodes that joined by kubeadm; they must join again"),
      loss_of_credentials("the API access of pods that have not restarted since the first step"),
      loss_of_credentials("the trust of browsers, until you import the new CA")};
  plan.notes.emplace_back("Make a new backup afterwards.");
  return plan;
}

Result<Plan> plan_local_ca(const Cluster& cluster, LocalCaFacts facts,
                           const protocol::ManageLocalCa& request) {
  Plan plan = plan_local_ca_change(facts, request);
  for (const Board& board : cluster.boards) {
    if (board.is_worker() || board.is_removed || board.status.local_ca) continue;
    const bool is_current = board.status.has(protocol::Capability::local_ca);
    const char* lack = is_current ? "needs valid settings" : "needs an update";
    const char* why = board.answers() ? lack : "does not answer";
    // Consoles that differ would all go back to the local CA.
    if (request.console)
      return refuse("{} {}, and all consoles must change together", board.label(), why);
    plan.notes.push_back(std::format("{} {}, and is left out for now.", board.label(), why));
  }
  if (std::ranges::none_of(cluster.boards,
                           [](const Board& board) { return board.status.local_ca.has_value(); }))
    return refuse("no board can take the local CA");
  if (request.console && updatable_consoles(cluster).empty())
    return refuse({.remedies = {remedy::enable_console()}}, "the console is off");
  return plan;
}

Result<Plan> plan_console_disable(const std::vector<Board>& boards, bool has_only_update_key,
                                  Overrides overrides) {
  const bool may_discard = overrides.may_discard_console_data();
  Plan plan{.action = "This turns the console off.",
            .losses = {loss_of_credentials("the console's password and its sessions")}};
  if (has_only_update_key && !may_discard)
    return refuse({.field = "dir", .override_flag = "force"},
                  "the console may have the only copy of the key for updates. Save its recovery "
                  "kit, and name that folder");
  if (has_only_update_key)
    plan.losses.push_back(loss_of_credentials("the key for updates, if you have no copy of it"));
  for (const Board& board : boards) {
    const std::string& name = board.label();
    const protocol::ConsoleStatus console =
        board.status.console.value_or(protocol::ConsoleStatus());
    if (console.has_unsaved_file && !may_discard)
      return refuse({.override_flag = "force"},
                    "the console has a file on {} that nobody has saved", name);
    if (console.job_is_running && !may_discard)
      return refuse({.override_flag = "force"}, "the console runs an operation on {}", name);
    if (console.has_unsaved_file)
      plan.losses.push_back(
          {.kind = LossKind::files, .board = name, .text = "the unsaved file on " + name});
    if (console.job_is_running)
      plan.notes.push_back(std::format("The console's operation on {} is interrupted.", name));
  }
  return plan;
}

}  // namespace tripod::operations
