#include "firmware/operations/setup/restore_plan.h"

#include <algorithm>
#include <ranges>

#include "firmware/claims/volumes/volume.h"
#include "firmware/operations/setup/adoption_plan.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

SpareChoice spares_for_restore(const protocol::Restore& request, const Cluster& found,
                               const std::vector<Member>& wanted) {
  std::vector<std::string> absent;
  for (const Member& member : wanted) {
    if (!found.find(member.name)) absent.push_back(member.name);
  }
  protocol::Restore onto_fewer = request;
  onto_fewer.with = {"BOARD,..."};
  return {
      .with = request.with,
      .remedies = {remedy::advice("switch on a board that is only off: " + join(absent, ", ")),
                   remedy::with_placeholder(onto_fewer, "choose the boards")
                       .after("to restore onto fewer boards"),
                   remedy::advice("name a board that is restored already by its present address")}};
}

Result<std::vector<Member>> leave_out_boards(const protocol::Restore& request, const Cluster& found,
                                             Site& site, std::vector<Member>& wanted) {
  if (!request.with) return {};
  std::vector<Board> spares = TRY(chosen_spares(spares_for_restore(request, found, wanted), found));
  std::vector<bool> has_board;
  for (const Member& member : wanted) {
    const auto has_address = [&](const Board& spare) {
      return !spare.prefix_of(member.address).empty();
    };
    has_board.push_back(found.find(member.name) || std::erase_if(spares, has_address) > 0);
  }
  std::vector<Member> kept;
  std::vector<Member> voters;
  std::vector<Member> left_out;
  std::vector<Profile> profiles;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (!has_board[i] && spares.empty()) {
      left_out.push_back(wanted[i]);
      continue;
    }
    if (!has_board[i]) spares.pop_back();
    kept.push_back(wanted[i]);
    if (protocol::votes(wanted[i].role)) {
      voters.push_back(wanted[i]);
      voters.back().peer_url =
          TRY(site.profiles[i].config()).etcd.options.initial_advertise_peer_urls[0];
    }
    profiles.push_back(site.profiles[i]);
  }
  if (left_out.empty()) return left_out;
  if (kept.empty()) return refuse({.field = "with"}, "expected at least one blank board");
  if (voters.empty())
    return refuse({.field = "with"}, "no board would run etcd; expected a board for {}",
                  left_out.back().name);
  if (std::ranges::none_of(kept, protocol::serves_api, &Member::role))
    return refuse({.field = "with"},
                  "only {} would be restored, which serves no API; expected a board for {}",
                  kept[0].role == BoardRole::witness ? "the witness" : "etcd", left_out[0].name);
  const auto balances = [](const Profile& profile) {
    return profile.config()->has(node::Role::balancer);
  };
  if (site.virtual_ip.empty() && std::ranges::none_of(profiles, balances) &&
      std::ranges::any_of(site.profiles, balances))
    return refuse({.field = "with"}, "the cluster has no virtual IP, so it needs {}, at {}",
                  left_out[0].name, left_out[0].address);
  if (auto server = node::parse_endpoint(site.server);
      server && std::ranges::contains(left_out, server->host, &Member::address)) {
    const auto balancer = std::ranges::find_if(profiles, balances);
    const Profile& entry = balancer == profiles.end() ? profiles.front() : *balancer;
    server->host = TRY(entry.config()).address();
    site.server = node::url_of(*server);
  }
  for (Profile& profile : profiles) {
    if (profile.config()->has(node::Role::etcd)) TRY(set_members(profile, voters, "new"));
  }
  site.profiles = std::move(profiles);
  wanted = std::move(kept);
  return left_out;
}

/// The boards that have a copy of the cluster's state, as far as can be seen.
TextList holders_of_state(const Cluster& found) {
  TextList names;
  for (const Board& board : found.boards) {
    if (board.answers() && protocol::votes(board.role) && !board.is_removed)
      names.push_back(board.label());
  }
  return names;
}

void add_state_losses(const RestoreFacts& facts, Plan& plan) {
  const TextList holders = holders_of_state(facts.found);
  // Blank boards do not show what the boards that are off have written since the backup.
  if (facts.copy_note.empty() || !holders.empty())
    plan.losses.push_back({.kind = LossKind::cluster_state,
                           .text = "all changes to the cluster's objects since then"});
  for (const Board& board : facts.boards) {
    if (board.name.empty()) continue;
    plan.losses.push_back(
        {.kind = LossKind::board_data,
         .subject = board.name,
         .board = board.name,
         .text =
             std::format("the settings of {}, and its copy of the cluster's state", board.name)});
  }
  if (facts.found.has_quorum()) {
    plan.pauses.push_back(
        {.kind = PauseKind::api, .text = "the API, until the boards have started again"});
    plan.notes.emplace_back("These boards are a running cluster. It loses all changes since then.");
  } else if (!holders.empty()) {
    plan.notes.push_back(
        std::format("There may be newer data than the backup's on {}. To keep them, recover the "
                    "cluster instead.",
                    join(holders, ", ")));
  }
}

void add_volume_losses(const RestoreFacts& facts, Plan& plan) {
  if (!facts.repository_targets.empty())
    plan.notes.push_back(
        std::format("No folder of a local-path claim is deleted. For claims whose data are gone, "
                    "the boards must reach {}.",
                    join(facts.repository_targets, " and ")));
  if (!facts.unsaved_folders.empty())
    plan.notes.push_back(
        std::format("The backup has no files of {}. The cluster forgets the claims that are newer "
                    "than the backup, but does not delete their data.",
                    join(facts.unsaved_folders, ", ")));
  if (!facts.saved.empty())
    plan.notes.emplace_back(
        "Replicated volumes with a current copy keep their data. The others get the data of the "
        "backup, in place of any stale copy.");
  TextList unsaved;
  for (const Volume& volume : parse_volumes(reported_volumes(facts.found))) {
    if (std::ranges::contains(facts.saved, volume.name, &SavedVolume::name)) continue;
    unsaved.push_back(volume.claim);
    plan.losses.push_back(
        {.kind = LossKind::claim_data,
         .subject = volume.claim,
         .text = std::format("the replicated volume of {}, if it is newer than the backup",
                             volume.claim)});
  }
  if (!unsaved.empty())
    plan.notes.push_back(
        std::format("Of these volumes, the cluster forgets those that are newer than the backup: "
                    "{}. A claim that was local-path then goes back to its old folder, without "
                    "what it has written since it became replicated.",
                    join(unsaved, ", ")));
}

}  // namespace

Result<> choose_restore_targets(const protocol::Restore& request, Site& site, RestoreFacts& facts) {
  const Cluster& found = facts.found;
  for (const std::string& name : holders_of_state(found)) {
    if (std::ranges::contains(facts.wanted, name, &Member::name)) continue;
    // Without a quorum, it may have the last copy of the cluster's state.
    if (!found.has_quorum())
      return refuse({.remedies = {remedy::shut_down(name)}},
                    "{} is not in the backup; switch it off first", name);
    return refuse({.remedies = {remedy::reset_board(name)}},
                  "{} is not in the backup; switch it off or reset it first", name);
  }
  facts.left_out = TRY(leave_out_boards(request, found, site, facts.wanted));
  for (const Board& board : found.boards) {
    const auto owner = std::ranges::find(facts.wanted, board.address, &Member::address);
    if (board.answers() && owner != facts.wanted.end() &&
        !std::ranges::contains(facts.wanted, board.name, &Member::name))
      return refuse({.remedies = {remedy::shut_down(board.name)}},
                    "{} is not in the backup, and has the address of {}; switch it off first",
                    board.name, owner->name);
  }
  facts.boards =
      TRY(assign_boards(spares_for_restore(request, found, facts.wanted), found, facts.wanted));
  return {};
}

Result<Plan> plan_restore(const RestoreFacts& facts) {
  CHECK(facts.wanted.size() == facts.boards.size());
  Plan plan{.action = std::format("The cluster goes back to its state and settings of {}, on:",
                                  to_rfc3339(facts.backup_time))};
  for (const auto& [member, board] : std::views::zip(facts.wanted, facts.boards)) {
    if (!board.is_card() && board.prefix_of(member.address).empty())
      return refuse(
          {.field = "address",
           .remedies = {remedy::shut_down(board.label())
                            .after("or, to restore onto a blank machine at that address, first")}},
          "{} does not have {}; give the present addresses{}", member.name, member.address,
          facts.found.spares.empty() ? "" : ", or a new folder for a copy on the blank boards");
    plan.action += "\n  " + describe_place(member, board);
  }
  for (const Member& member : facts.left_out) {
    plan.losses.push_back(
        {.kind = LossKind::board_data,
         .subject = member.name,
         .board = member.name,
         .text = member.name + " is left out. The cluster forgets it, and its copies of volumes"});
  }
  add_state_losses(facts, plan);
  add_volume_losses(facts, plan);
  if (!facts.copy_note.empty()) plan.notes.push_back(facts.copy_note);
  return plan;
}

std::unexpected<Error> offer_recovery(const Cluster& found, Error refusal) {
  std::vector<Remedy> remedies = details_of(refusal).remedies;
  if (const TextList holders = holders_of_state(found); !holders.empty() && !found.has_quorum())
    remedies.insert(remedies.begin(),
                    remedy::recover().after(std::format("if the newer data on {} are to be kept",
                                                        join(holders, ", "))));
  return explain({.remedies = std::move(remedies)}, std::move(refusal));
}

}  // namespace tripod::operations
