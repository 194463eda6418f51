#pragma once
// Steps that several commands take: claiming blank boards, changing one board after another, and
// telling clients where the cluster is.

#include "firmware/admin/changes/profiles.h"

namespace tripod::operations {

/// "192.168.1.103 (raspberry-pi-4, fingerprint ...)", or its name.
std::string describe(const Board& board);

/// Which blank boards an operation may take.
struct SpareChoice {
  std::optional<TextList> with = {};  // by address or fingerprint; else all
  std::vector<Remedy> remedies = {};  // further ones, if boards are missing
};
Result<std::vector<Board>> chosen_spares(const SpareChoice& choice, const Cluster& cluster);
/// A board for each of `wanted`: the one of that name if it answers, else a blank one.
Result<std::vector<Board>> assign_boards(const SpareChoice& choice, const Cluster& cluster,
                                         const std::vector<Member>& wanted);
/// Fails for the first and the last address of a board's IPv4 network. The command line, which has
/// always taken those, gets a warning.
Result<> check_host_address(const Context& context, std::string_view address,
                            const std::vector<Board>& boards);
/// Fails if a machine that is none of `boards` has that address.
Task<Result<>> check_address_free(Context* context, std::string address, std::vector<Board> boards);
/// The same for each address in a value of [balancer] virtual-ip.
Task<Result<>> check_virtual_ip_free(Context* context, std::string addresses,
                                     std::vector<Board> boards);

/// Applies each SECTION.KEY=VALUE; to a worker, only its own.
Result<> assign_all(const Context& context, Profile& profile, const TextList& settings);
/// Warns of each setting in [board] that `after` changes, if that board is no card. Release 0.3.0
/// accepts them on every machine, so they are not refused.
void warn_of_card_settings(const Context& context, const Board& board, BytesView before,
                           BytesView after);
/// Claims the board if it is unclaimed, and has it validate the change to `profile`.
/// `settings` are assigned to the profile first.
Task<Result<Change>> prepare_board(Context* context, Board board, Profile profile, std::string data,
                                   TextList settings);

/// After a question, which a person may have left open while another board failed.
Task<Result<>> recheck_spare_vote(Context* context, Board board, Overrides overrides);
/// The pauses of restarting those boards' servers one after another. Pure.
Plan plan_roll_out(const Cluster& cluster, const std::vector<Change>& changes);
/// Validates all, then applies one after another. Returns the names of those that changed.
Task<Result<std::vector<std::string>>> roll_out(Context* context, std::vector<Change> changes,
                                                protocol::ChangeOptions options);
/// Applies all at once, and waits until the members are ready. Workers need announce() first.
Task<Result<Cluster>> start_together(Context* context, std::vector<Change> changes);
/// The second half of start_together().
Task<Result<Cluster>> wait_for_members(Context* context, std::vector<Board> boards);

}  // namespace tripod::operations
