#pragma once
// os::PacketFilter on Linux: a table of nftables for each family, and conntrack, over netlink.
// `nft list table ip NAME` shows what is there. The tables outlive this process.

#include "platform/boards/system/files.h"
#include "platform/os/packet_filter.h"

struct nlmsghdr;

namespace tripod::boards {

class Nftables final : public os::PacketFilter {
 public:
  /// The chains of a fallback run after those of other tables, and the kernel removes its tables
  /// when this object or the process ends.
  explicit Nftables(std::string table, bool is_fallback = false)
      : table_(std::move(table)), is_fallback_(is_fallback) {}

  Result<> apply(std::span<const os::filter::Change> changes) override;
  bool is_in_place(os::filter::Family family) override;
  Result<std::size_t> forget_flows(
      os::filter::Family family,
      const std::function<bool(const os::filter::Flow&)>& which) override;

 private:
  using Receiver = std::function<void(const nlmsghdr&)>;

  /// Sends messages and hands each answer to `each`, errors too. The kernel works within the call,
  /// so all answers are there afterwards.
  Result<> exchange(BytesView request, const Receiver& each);

  std::string table_;
  bool is_fallback_;
  Descriptor socket_;  // kept: closing one waits until the kernel has freed what was removed
};

}  // namespace tripod::boards
