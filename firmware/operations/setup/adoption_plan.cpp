#include "firmware/operations/setup/adoption_plan.h"

#include <algorithm>
#include <ranges>

#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/provisioning/topology.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

Result<std::size_t> find_witness(const protocol::Adopt& request, const std::vector<Board>& boards) {
  const std::string name = request.witness.value_or("");
  const auto found = std::ranges::find_if(boards, [&](const Board& board) {
    return board.host == name || board.fingerprint == lower(name);
  });
  if (found != boards.end()) return static_cast<std::size_t>(found - boards.begin());
  return refuse({.field = "witness", .remedies = {remedy::discover()}},
                "none of the boards to adopt has the address or fingerprint {}", name);
}

void move_board(std::vector<Board>& boards, std::size_t from, std::size_t to) {
  Board moved = std::move(boards.at(from));
  boards.erase(boards.begin() + static_cast<std::ptrdiff_t>(from));
  boards.insert(boards.begin() + static_cast<std::ptrdiff_t>(to), std::move(moved));
}

}  // namespace

Result<std::size_t> count_workers(const Context& context, const protocol::Adopt& request,
                                  const std::vector<Board>& blank) {
  const std::size_t boards = blank.size();
  CHECK(boards > 0);
  if (request.workers) {
    const std::int64_t workers = *request.workers;
    const std::size_t least = boards - std::min(boards, control_plane_max(request.topology));
    if (std::cmp_greater_equal(workers, least) && std::cmp_less(workers, boards))
      return static_cast<std::size_t>(workers);
    return refuse({.field = "workers"}, "expected {} to {} of the {} blank boards", least,
                  boards - 1, boards);
  }
  const std::size_t proposed = boards - std::min(boards, usual_control_plane(request.topology));
  const auto knows_workers = [](const Board& board) {
    return check_knows_workers(board).has_value();
  };
  const bool suits = !request.no_pods && std::ranges::all_of(blank, knows_workers);
  if (boards > members_max || request.witness || request.topology.is_external()) return proposed;
  if (!context.options.yes && suits) return proposed;
  if (proposed > 0 && suits) {
    context.progress(std::format(
        "note: all {} boards vote. Three are enough; --workers {} would make the others workers",
        boards, proposed));
  }
  return std::size_t{0};
}

Result<> order_for_witness(const protocol::Adopt& request, std::vector<Board>& blank,
                           std::size_t members) {
  if (!request.witness) return {};
  CHECK(members > 0 && members <= blank.size());
  move_board(blank, TRY(find_witness(request, blank)), members - 1);
  return {};
}

Result<> assign_witness(const protocol::Adopt& request, const std::vector<Member>& wanted,
                        std::vector<Board>& boards) {
  CHECK(wanted.size() == boards.size());
  const auto witness = std::ranges::find(wanted, BoardRole::witness, &Member::role);
  if (witness == wanted.end()) return {};
  const auto place = static_cast<std::size_t>(witness - wanted.begin());
  const bool has_its_address = !boards[place].prefix_of(witness->address).empty();
  if (!request.witness) {
    if (boards.size() == 1 || has_its_address) return {};
    return refuse({.field = "witness"}, "{} is to be the witness; name its board", witness->name);
  }
  const std::size_t named = TRY(find_witness(request, boards));
  if (named == place) return {};
  // The others keep their order, so those between the two places move by one.
  const std::size_t first = std::min(named, place);
  const std::size_t last = std::max(named, place);
  for (std::size_t i = first; i <= last; ++i) {
    if (boards[i].prefix_of(wanted[i].address).empty()) continue;
    return refuse(
        {.field = "address"},
        "{} has the address that is planned for {}; expected addresses that no blank board has",
        describe(boards[i]), wanted[i].name);
  }
  move_board(boards, named, place);
  return {};
}

Result<Plan> plan_adoption(const AdoptionFacts& facts) {
  CHECK(facts.wanted.size() == facts.boards.size());
  Plan plan{.action = "These boards get the keys of the cluster:"};
  std::string workers;
  const bool has_only_members = std::ranges::all_of(
      facts.wanted, [](const Member& each) { return each.role == BoardRole::member; });
  for (const auto& [member, board] : std::views::zip(facts.wanted, facts.boards)) {
    if (!has_only_members) TRY(check_knows_workers(board));
    if (protocol::is_of_external_topology(member.role)) TRY(check_knows_external_topology(board));
    (member.role == BoardRole::worker ? workers : plan.action) +=
        "\n  " + describe_place(member, board);
  }
  if (!workers.empty()) plan.action += "\nThese become workers, which only run pods:" + workers;
  if (!facts.has_run || !facts.found.members.empty() ||
      std::ranges::none_of(facts.wanted, protocol::votes, &Member::role))
    return plan;
  plan.losses.push_back(
      {.kind = LossKind::cluster_state, .text = "all objects that the cluster has had"});
  plan.notes.emplace_back(
      "The cluster of these keys has run before, but does not answer. This starts an empty one "
      "with the same keys, so its old boards must stay off.");
  plan.notes.emplace_back(
      "If one of them still has its data, recover the cluster from that board instead.");
  return plan;
}

std::string describe_place(const Member& member, const Board& board) {
  return std::format("{} at {}{}: {}", member.name, member.address,
                     member.role == BoardRole::witness ? ", the witness" : "", describe(board));
}

}  // namespace tripod::operations
