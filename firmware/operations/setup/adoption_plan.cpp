#include "firmware/operations/setup/adoption_plan.h"

#include <algorithm>

#include "firmware/operations/setup/init.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::size_t proposed_members = 3;

Result<std::size_t> find_witness(const Flags& flags, const std::vector<Board>& boards) {
  const std::string name = flags.get("witness");
  const auto found = std::ranges::find_if(boards, [&](const Board& board) {
    return board.host == name || board.fingerprint == lower(name);
  });
  if (found != boards.end()) return static_cast<std::size_t>(found - boards.begin());
  return refuse(
      "--witness {}: none of the boards to adopt has this address or fingerprint; see `tripod "
      "discover`",
      name);
}

}  // namespace

Result<std::size_t> count_workers(const Context& context, std::size_t boards) {
  CHECK(boards > 0);
  if (context.flags.has("workers")) {
    const auto workers = to_number<std::size_t>(context.flags.get("workers"));
    const std::size_t least = boards - std::min(boards, members_max);
    if (workers && *workers >= least && *workers < boards) return *workers;
    return refuse("--workers: expected {} to {} of the {} blank boards", least, boards - 1, boards);
  }
  const std::size_t proposed = boards - std::min(boards, proposed_members);
  const bool runs_pods = !context.flags.on("no-pods");
  if (boards > members_max || context.flags.has("witness")) return proposed;
  if (!context.flags.on("yes") && runs_pods) return proposed;
  if (proposed > 0 && runs_pods) {
    context.progress(std::format(
        "note: all {} boards vote. Three are enough; --workers {} would make the others workers",
        boards, proposed));
  }
  return std::size_t{0};
}

Result<> order_for_witness(const Flags& flags, std::vector<Board>& blank, std::size_t members) {
  if (!flags.has("witness")) return {};
  CHECK(members > 0 && members <= blank.size());
  const auto at = static_cast<std::ptrdiff_t>(TRY(find_witness(flags, blank)));
  Board witness = *(blank.begin() + at);
  blank.erase(blank.begin() + at);
  blank.insert(blank.begin() + static_cast<std::ptrdiff_t>(members - 1), std::move(witness));
  return {};
}

Result<> assign_witness(const Flags& flags, const std::vector<Member>& wanted,
                        std::vector<Board>& boards) {
  CHECK(wanted.size() == boards.size());
  const auto witness = std::ranges::find(wanted, BoardRole::witness, &Member::role);
  if (witness == wanted.end()) return {};
  const auto place = static_cast<std::size_t>(witness - wanted.begin());
  const bool has_its_address = !boards[place].prefix_of(witness->address).empty();
  if (!flags.has("witness")) {
    if (boards.size() == 1 || has_its_address) return {};
    return refuse("{} is to be the witness; name its board by --witness", witness->name);
  }
  const std::size_t named = TRY(find_witness(flags, boards));
  if (named == place) return {};
  if (has_its_address || !boards[named].prefix_of(wanted[named].address).empty()) {
    return refuse(
        "the witness would get {}, but another board has that address or the witness has "
        "another's; "
        "expected an --address outside the range of DHCP",
        witness->address);
  }
  std::swap(boards[named], boards[place]);
  return {};
}

}  // namespace tripod::operations
