#pragma once
// Bounds what one object, one namespace and all of them put into the packet filter of a node. A
// unit is about one element of a map: 400 bytes of this program's memory while it is written. Pure.

#include <cstdint>
#include <map>
#include <string>

namespace tripod::network {

class RuleBudget {
 public:
  static constexpr std::uint64_t object_units_max = 32'768;
  static constexpr std::uint64_t namespace_units_max = 65'536;
  static constexpr std::uint64_t node_units_max = 131'072;
  /// The last quarter of a namespace's and of the node's units is for objects up to this size.
  static constexpr std::uint64_t small_units_max = 256;
  /// A namespace gets this much even if others have used up the node's units.
  static constexpr std::uint64_t guaranteed_units = 1024;

  /// The most that `owner` may have in place of what it has now.
  std::uint64_t allowance(std::string_view name_space, std::string_view owner) const;
  /// Checks nothing. An owner is always of the same namespace; 0 forgets it.
  void set(std::string_view name_space, const std::string& owner, std::uint64_t units);
  std::uint64_t units_of(std::string_view owner) const;

 private:
  using Units = std::map<std::string, std::uint64_t, std::less<>>;
  Units owners_;
  Units namespaces_;
  std::uint64_t all_ = 0;
};

}  // namespace tripod::network
