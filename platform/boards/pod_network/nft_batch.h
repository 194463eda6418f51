#pragma once
// Changes of os::filter as one transaction of nftables: netlink messages that the kernel carries
// out all together or not at all. Encoding only; nftables.h sends them.

#include "platform/os/packet_filter.h"

struct nlmsghdr;

namespace tripod::boards {

/// A chain that every table has. It holds one rule and sees no packets: where that rule is gone,
/// somebody has flushed the table.
inline constexpr const char* witness_chain = "in-place";

class NftBatch {
 public:
  /// `is_fallback`: as for Nftables.
  NftBatch(std::string table, std::span<const os::filter::Change> changes, bool is_fallback);

  BytesView bytes() const { return bytes_; }
  /// The chain or set that the message with this sequence number is about.
  std::string_view subject_of(std::uint32_t sequence) const;

 private:
  void add(const os::filter::Change& change);
  void add_table(std::uint16_t verb);
  void add_chain(std::uint16_t verb, const std::string& name, os::filter::Hook hook);
  /// Without a rule: removes all rules of the chain.
  void add_rule(const std::string& chain, const os::filter::Rule* rule);
  /// Without a set: removes it.
  void add_set(const std::string& name, const os::filter::Set* set);
  void add_elements(std::uint16_t verb, const os::filter::Sets& sets);
  nlmsghdr* begin(std::uint16_t verb, std::uint16_t flags, const std::string& subject);
  void end(const nlmsghdr* message);

  std::string table_;
  bool is_fallback_;
  os::filter::Family family_ = os::filter::Family::ipv4;
  std::vector<std::uint32_t> message_;  // the one being made
  Bytes bytes_;
  std::vector<std::string> subjects_;  // by sequence number
};

}  // namespace tripod::boards
