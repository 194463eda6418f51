#pragma once
// Which of the blank boards become members, the witness and workers. Pure.

#include "firmware/operations/provisioning/steps.h"
#include "firmware/protocol/requests/setup.h"

namespace tripod::operations {

/// By --workers. Without it, all boards after the third, unless --yes stands for an owner who has
/// not seen that proposal: scripts for earlier releases expect members.
Result<std::size_t> count_workers(const Context& context, const protocol::Adopt& request,
                                  const std::vector<Board>& blank);
/// Moves the board that --witness names to the place of the last member.
Result<> order_for_witness(const protocol::Adopt& request, std::vector<Board>& blank,
                           std::size_t members);
/// `boards` has one for each of `wanted`. Gives the witness the board that --witness names.
Result<> assign_witness(const protocol::Adopt& request, const std::vector<Member>& wanted,
                        std::vector<Board>& boards);

struct AdoptionFacts {
  Cluster found;
  std::vector<Member> wanted;
  std::vector<Board> boards;  // one for each of `wanted`
  bool has_run = false;       // the folder has recorded the id of a cluster
};
Result<Plan> plan_adoption(const AdoptionFacts& facts);
/// "board-1 at 192.168.1.11: the blank ...".
std::string describe_place(const Member& member, const Board& board);

}  // namespace tripod::operations
