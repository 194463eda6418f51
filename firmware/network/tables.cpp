#include "firmware/network/tables.h"

namespace tripod::network {
namespace {

/// The change of one part of a table. `held` becomes `wanted`, if that is given.
filter::Change replace(filter::Family family, Ruleset& held, std::optional<Ruleset> wanted,
                       bool anew) {
  filter::Change change{.family = family};
  if (wanted && !anew) change = change_between(family, held, *wanted);
  if (wanted) held = std::move(*wanted);
  return anew ? change_between(family, {}, held) : change;
}

}  // namespace

Result<> Tables::apply(const Update& update) {
  std::vector<filter::Change> changes;
  large_policies_.clear();
  for (Table& table : tables_) {
    const filter::Family family = table.family;
    for (const auto& [owner, frontends] : update.frontends) table.services.set(owner, frontends);
    table.used = table.used || update.families.contains(family);
    if (table.in_place && update.check) table.in_place = kernel_.is_in_place(family);
    const bool anew = !table.in_place;
    // Also for a family that is not used yet, so that its table is whole when it comes.
    filter::Change node = replace(
        family, table.node,
        update.node.transform([family](const auto& input) { return node_rules(family, input); }),
        anew && table.used);
    filter::Change policies =
        replace(family, table.policies, update.policies.transform([&](const auto& input) {
          return policy_rules(family, input, &large_policies_);
        }),
                anew && table.used);
    if (!table.used) continue;
    auto [services, moved] = table.services.take(anew);
    table.moved = std::move(moved);
    for (filter::Change* change : {&services, &node, &policies})
      if (!change->empty()) changes.push_back(std::move(*change));
  }
  const Result<> applied = changes.empty() ? Result<>() : kernel_.apply(changes);
  for (Table& table : tables_) table.in_place = table.used && applied;
  return applied;
}

Result<> Tables::move_flows(const Update& update, std::span<const Bytes> own) {
  const bool others = update.retry_unanswered || !update.new_addresses.empty();
  for (Table& table : tables_) {
    if (!table.in_place || (table.moved.empty() && !others)) continue;
    const MovedFlows moved = std::exchange(table.moved, {});
    TRY(kernel_.forget_flows(table.family, [&](const filter::Flow& flow) {
      const bool waits = !flow.answered && flow.destination != flow.real_destination;
      return (waits && update.retry_unanswered) || update.new_addresses.contains(flow.source) ||
             update.new_addresses.contains(flow.real_destination) || moved.is_stale(flow, own);
    }));
  }
  return {};
}

}  // namespace tripod::network
