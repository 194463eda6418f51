// Applications that are down, and those that the boards themselves need.

#include <map>

#include "firmware/health/diagnose.h"
#include "firmware/health/rules/rules.h"
#include "firmware/protocol/faults.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

using protocol::AppTrouble;
using protocol::HostedServer;
using protocol::TroubledApp;

constexpr std::size_t listed_apps_max = 8;  // a phone shows little

bool has_ingress_fault(const ClusterFacts& facts) {
  return std::ranges::any_of(facts.boards, [](const BoardFacts& board) {
    return board.status.server &&
           std::ranges::contains(board.status.server->faults, protocol::faults::ingress.name,
                                 &protocol::FaultReport::id);
  });
}

bool can_be_stopped(const TroubledApp& app) {
  return std::ranges::any_of(
      std::array{"/Deployment/", "/StatefulSet/", "/DaemonSet/", "/CronJob/"},
      [&app](const char* kind) { return app.id.contains(kind); });
}

Problem problem_of_app(const TroubledApp& app) {
  const bool is_batch = app.wanted == 0;
  Problem problem{is_batch        ? CheckId::job_failing
                  : app.is_down() ? CheckId::app_down
                                  : CheckId::app_degraded,
                  {.app = app.id},
                  describe_trouble(app),
                  {remedy::show_app(app.id)}};
  problem.cause = app.trouble == AppTrouble::node_lost ? "" : app.cause;
  if (!can_be_stopped(app)) return problem;
  if (app.trouble == AppTrouble::cannot_pull)
    problem.remedies.push_back(remedy::change_tag(app.id).after("if the image's tag is wrong"));
  if (app.trouble == AppTrouble::crashing || app.trouble == AppTrouble::not_ready)
    problem.remedies.push_back(remedy::restart_app(app.id).after("if the cause is gone"));
  if (app.id != protocol::bundled_ingress_app)
    problem.remedies.push_back(remedy::stop_app(app.id).after("if you do not need it now"));
  return problem;
}

std::string shortened_list(std::vector<std::string> names) {
  if (names.size() <= listed_apps_max) return join(names, ", ");
  const std::size_t more = names.size() - listed_apps_max;
  names.resize(listed_apps_max);
  return std::format("{}, and {} more", join(names, ", "), more);
}

/// Empty until the Node's status knows of the death.
std::string impact_of_death(const ClusterFacts& facts, const protocol::AppReport& report,
                            const std::string& board) {
  const auto is_lost = [&](const protocol::NodeReport& node) {
    return node.name == board && !node.is_ready;
  };
  if (report.count == 0 || facts.nodes() == nullptr ||
      std::ranges::none_of(*facts.nodes(), is_lost))
    return {};
  std::vector<std::string> down;
  for (const TroubledApp& app : report.troubled) {
    if (app.is_down()) down.push_back(protocol::short_app_name(app.id));
  }
  std::vector<std::string> moved;
  for (const protocol::MovedApp& app : report.moved) {
    if (app.from == board)
      moved.push_back(std::format("{} to {}", protocol::short_app_name(app.id), app.to));
  }
  return (down.empty() ? "No application is down." : "Down now: " + shortened_list(down) + ".") +
         (moved.empty() ? "" : "\nMoved: " + shortened_list(moved) + ".");
}

Problem dependency_problem(const HostedServer& server, const std::string& need,
                           std::string_view consequence, std::vector<Remedy> remedies) {
  Problem problem{
      CheckId::circular_dependency,
      {.app = server.app},
      std::format("{} runs in this cluster{}; while it is down, {}", need,
                  server.app.empty() ? "" : ", as " + protocol::short_app_name(server.app),
                  consequence),
      std::move(remedies)};
  if (!server.app.empty())
    problem.remedies.push_back(remedy::accept_dependency(server.app).after("or"));
  return problem;
}

/// The setting replaces a card's name servers and reboots it, so it is only for cards of `users`.
std::vector<Remedy> name_server_remedies(const ClusterFacts& facts, const std::string& server,
                                         const std::vector<const BoardFacts*>& users) {
  const std::string advice = "add a name server outside the cluster";
  const auto add_to = [&](const std::string& label, const std::string& board) {
    return remedy::choose_setting("board.nameservers", server + ",IP", label, board);
  };
  const bool are_cards = std::ranges::all_of(users, &BoardFacts::is_card);
  if (are_cards &&
      std::ssize(users) == std::ranges::count(facts.boards, false, &BoardFacts::is_removed))
    return {add_to(advice, "")};
  std::vector<Remedy> remedies;
  for (const BoardFacts* board : users) {
    if (board->is_card()) remedies.push_back(add_to(advice + " to " + board->name, board->name));
  }
  if (!are_cards) remedies.push_back(remedy::advice(advice + " in the machines' network settings"));
  return remedies;
}

/// A board is fine if one of its name servers is elsewhere.
void check_name_servers(const ClusterFacts& facts, const protocol::AppReport& report,
                        Problems& found) {
  const auto find_server = [&](std::string_view address) -> const HostedServer* {
    const auto server = std::ranges::find_if(report.servers, [&](const HostedServer& each) {
      return each.use == HostedServer::Use::name_server && each.host == trim(address);
    });
    return server == report.servers.end() ? nullptr : &*server;
  };
  std::map<const HostedServer*, std::vector<const BoardFacts*>> users;
  for (const BoardFacts& board : facts.boards) {
    const std::vector<std::string_view> addresses = split(board.status.network.nameservers, ',');
    if (!board.is_removed && !addresses.empty() && std::ranges::all_of(addresses, find_server))
      users[find_server(addresses.front())].push_back(&board);
  }
  for (const auto& [server, boards] : users) {
    if (server->is_accepted) continue;
    std::vector<std::string> names;
    std::ranges::transform(boards, std::back_inserter(names), &BoardFacts::name);
    found.push_back(dependency_problem(
        *server, std::format("the name server {} of {}", server->host, join(names, ", ")),
        "no image can be pulled, perhaps not even its own",
        name_server_remedies(facts, server->host, boards)));
  }
}

void check_hosted_server(const HostedServer& server, Problems& found) {
  if (server.is_accepted) return;
  switch (server.use) {
    case HostedServer::Use::name_server: return;
    case HostedServer::Use::registry:
      return found.push_back(dependency_problem(
          server, "the registry " + server.host, "no board gets an image from it",
          {remedy::advice("keep those images in a registry outside the cluster")}));
    case HostedServer::Use::alerts:
      return found.push_back(dependency_problem(
          server, std::format("the server for alerts, {},", server.host), "no alert says so",
          {remedy::choose_setting("alerts.webhook", "URL",
                                  "choose a server outside the cluster")}));
    case HostedServer::Use::backups:
      return found.push_back(
          dependency_problem(server, "the backup target " + server.host,
                             "nothing can be restored, and the backups are lost with the cluster",
                             {remedy::choose_setting("backup.target", "TARGET",
                                                     "choose a target outside the cluster")}));
  }
}

}  // namespace

std::string describe_trouble(const TroubledApp& app) {
  const std::string pod = app.ready == 0 ? "its pod" : "one of its pods";
  switch (app.trouble) {
    case AppTrouble::starting: return pod + " has not finished starting";
    case AppTrouble::not_ready: return pod + " runs, but is not ready";
    case AppTrouble::node_lost:
      return std::format("{} is on {}, which is not ready", pod, app.lost_node);
    case AppTrouble::no_pod: return "its controller has made no pod";
    case AppTrouble::pending: return "no board takes " + pod;
    case AppTrouble::cannot_start: return pod + " cannot be started";
    case AppTrouble::cannot_pull: return "the image of " + pod + " cannot be pulled";
    case AppTrouble::crashing: return pod + " keeps crashing";
    case AppTrouble::runs_fail: return "its last runs have failed";
  }
  std::unreachable();
}

void check_apps(const ClusterFacts& facts, Problems& found) {
  const protocol::AppReport* report = facts.apps();
  if (report == nullptr) return;
  for (Problem& problem : found) {
    if (problem.id == CheckId::board_gone)
      problem.impact = impact_of_death(facts, *report, problem.subject.name);
  }
  for (const TroubledApp& app : report->troubled) {
    const bool is_explained = facts.is_down(app.lost_node) ||
                              (facts.is_in_maintenance() && app.trouble <= AppTrouble::pending) ||
                              (app.id == protocol::bundled_ingress_app && has_ingress_fault(facts));
    if (app.is_lasting && !app.is_muted && !is_explained) found.push_back(problem_of_app(app));
  }
  check_name_servers(facts, *report, found);
  for (const HostedServer& server : report->servers) check_hosted_server(server, found);
}

}  // namespace tripod::health
