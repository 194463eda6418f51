#include "firmware/network/filter/rule_budget.h"

#include <algorithm>
#include <utility>

namespace tripod::network {
namespace {

std::uint64_t left_of(std::uint64_t whole, std::uint64_t used) {
  return whole - std::min(whole, used);
}

}  // namespace

std::uint64_t RuleBudget::units_of(std::string_view owner) const {
  const auto found = owners_.find(owner);
  return found == owners_.end() ? 0 : found->second;
}

std::uint64_t RuleBudget::allowance(std::string_view name_space, std::string_view owner) const {
  const std::uint64_t own = units_of(owner);
  const auto found = namespaces_.find(name_space);
  const std::uint64_t of_namespace = left_of(found == namespaces_.end() ? 0 : found->second, own);
  const std::uint64_t of_node = all_ - own;
  const std::uint64_t large =
      std::min({object_units_max, left_of(namespace_units_max / 4 * 3, of_namespace),
                left_of(node_units_max / 4 * 3, of_node)});
  const std::uint64_t small = std::min({small_units_max, left_of(namespace_units_max, of_namespace),
                                        left_of(node_units_max, of_node)});
  // What has fitted goes on fitting, whatever has come since.
  return std::max(
      {large, small, left_of(guaranteed_units, of_namespace), std::min(own, object_units_max)});
}

void RuleBudget::set(std::string_view name_space, const std::string& owner, std::uint64_t units) {
  const std::uint64_t before = std::exchange(owners_[owner], units);
  if (units == 0) owners_.erase(owner);
  all_ = all_ - before + units;
  const auto of_namespace = namespaces_.try_emplace(std::string(name_space)).first;
  of_namespace->second = of_namespace->second - before + units;
  if (of_namespace->second == 0) namespaces_.erase(of_namespace);
}

}  // namespace tripod::network
