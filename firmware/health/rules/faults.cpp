// The faults that components report (firmware/protocol/faults.h).

#include "firmware/protocol/faults.h"

#include "firmware/health/rules/rules.h"
#include "firmware/protocol/requests/apps.h"
#include "platform/base/check.h"

namespace tripod::health {
namespace {

namespace faults = protocol::faults;

struct FaultRule {
  FaultId fault;
  std::string_view advice;
  Remedy (*command)(const std::string& board);  // null: the advice stands alone
  std::string_view external_command = {};
};

constexpr FaultRule fault_rules[] = {
    {faults::audit_log, "check the audit log's path, and the free space", remedy::show_disk},
    {faults::balancer, "check the balancer's backends and health checks", remedy::edit_settings},
    {faults::ca_file, "remove or replace that certificate, and set the file again", nullptr},
    {faults::certificate_reload, "put the right files back, or",
     [](const std::string&) { return remedy::renew_certificates(); }},
    {faults::common_name,
     "issue that server's certificate again with the subjectAltName DNS:HOST or IP:ADDRESS, and "
     "replace the old one if it is in a CA file; the warning ends with the next connection to "
     "that server, such as a test of the alerts",
     nullptr},
    {faults::console_certificate,
     "check the disk of the board that has refused it; the boards try again by themselves",
     nullptr},
    {faults::local_certificates,
     "change the quota or policy that refuses them; if the local CA is the cause",
     [](const std::string&) { return remedy::repair_local_ca(); }},
    {faults::etcd_upkeep, "check the folder of etcd's snapshots, and the free space",
     remedy::show_disk},
    {faults::file_system, "replace this card or disk, then", remedy::replace_board},
    {faults::garbage_collection, "repair or delete the add-on whose API does not answer", nullptr,
     "kubectl get apiservices"},
    {faults::history_conflict, "replace the board whose data you do not want; this names both",
     remedy::show_log},
    {faults::image_prefetch, "check its connection to the image's registry, and its free space",
     remedy::show_disk},
    {faults::ingress, "fix that cause; the events of the application traefik have the details",
     nullptr, "kubectl get events -n ingress"},
    {faults::kubelet, "fix the cause, then", remedy::reboot},
    {faults::local_name_conflict, "give that Ingress another host, or rename what has the name",
     nullptr},
    {faults::local_name_service,
     "free that port, or give the ingress controller its own address of the load balancer pool",
     nullptr},
    {faults::monitor, "the board keeps restarting its monitor; this shows why that fails",
     remedy::show_log},
    {faults::oidc_issuer, "start the issuer, or",
     [](const std::string&) {
       return remedy::choose_setting("apiserver.oidc-issuer-url", "URL", "name another issuer");
     }},
    {faults::plugin, "restart that driver's pod, or remove its socket if the driver is gone",
     nullptr},
    {faults::pod_network, "check the machine's firewall and kernel modules", remedy::show_log},
    {faults::quarantine, "change or delete that object, and report the crash", remedy::show_log},
    {faults::stalled_mount, "start the server of those files, or delete that pod", nullptr},
    {faults::static_pod, "correct or remove that file", nullptr},
    {faults::time_server, "name one that it can reach, or \"none\"",
     [](const std::string&) {
       return remedy::choose_setting("board.ntp-servers", "SERVER", "choose a time server");
     }},
    {faults::undecodable_object,
     "add its encryption key again, or delete it; this shows why it fails", remedy::show_log},
    {faults::watchdog, "a hung board stays down; to accept that",
     [](const std::string& board) {
       return remedy::set_setting("board.watchdog-timeout", "0s", "do without a watchdog", board);
     }},
    {faults::webhook, "start the webhook's server, or remove its configuration", nullptr},
};

Remedy remedy_of(const FaultRule& rule, const std::string& board) {
  if (rule.command != nullptr) return rule.command(board).after(rule.advice);
  const std::string advice(rule.advice);
  if (rule.external_command.empty()) return remedy::advice(advice);
  return remedy::external(std::string(rule.external_command), "look it up").after(advice);
}

/// The board's own listeners report with an item. Without one, the controller has found a mistake
/// in an Ingress, for which the board is not to blame.
Problem unserved_name(const std::string& board, const protocol::FaultReport& fault,
                      const FaultRule& rule) {
  if (!fault.item.empty())
    return with_cause({CheckId::local_name_not_served,
                       {board},
                       board + " cannot answer for the name of an application",
                       {remedy_of(rule, board)}},
                      fault.item + ": " + fault.detail);
  return {CheckId::local_name_not_served,
          {board},
          "an Ingress has a name that cannot be reached",
          {remedy::ready_to_run(protocol::ShowApps{}, "see which application it is"),
           remedy::advice("deploy it with the class of an ingress controller that runs, such as "
                          "traefik, or give the Service on port 53 an address of its own")},
          Severity::warning,
          fault.detail};
}

Problem problem_of(const std::string& board, const protocol::FaultReport& fault) {
  const auto* rule = std::ranges::find(fault_rules, fault.id,
                                       [](const FaultRule& each) { return each.fault.name; });
  if (rule == std::end(fault_rules)) {
    return with_cause({CheckId::facts_missing,
                       {board},
                       std::format("it reports {}, which this release does not know", fault.id),
                       {remedy::advice("use the same release everywhere")}},
                      fault.detail);
  }
  const Check* check = find_check(fault.id);
  CHECK(check != nullptr, fault.id);
  if (check->id == CheckId::local_name_not_served) return unserved_name(board, fault, *rule);
  return with_cause(
      {check->id, {board}, std::format("it {}", check->summary), {remedy_of(*rule, board)}},
      (fault.item.empty() ? "" : fault.item + ": ") + fault.detail);
}

}  // namespace

void check_faults(const BoardFacts& board, Problems& found) {
  for (const protocol::FaultReport& fault : board.status.faults)
    found.push_back(problem_of(board.name, fault));
  if (!board.status.server) return;
  for (const protocol::FaultReport& fault : board.status.server->faults) {
    const auto is_same = [&](const protocol::FaultReport& of_supervisor) {
      return of_supervisor.id == fault.id && of_supervisor.item == fault.item;
    };
    if (std::ranges::none_of(board.status.faults, is_same))
      found.push_back(problem_of(board.name, fault));
  }
}

}  // namespace tripod::health
