#pragma once
// What a board answers to whom about its name. Whoever asks without end, or asks the same thing a
// hundred times in one packet, gets no more than anybody else. Pure.

#include <string>

#include "platform/base/time.h"
#include "platform/boards/net/mdns/mdns_message.h"

namespace tripod::boards {

class MdnsAnswers {
 public:
  static constexpr Duration pause = std::chrono::seconds(1);  // RFC 6762, section 6

  /// `name`: "board-1.local", in lower case.
  explicit MdnsAnswers(std::string name, bool denies_other_types = false)
      : name_(std::move(name)), denies_other_types_(denies_other_types) {}

  const std::string& name() const { return name_; }
  void set_addresses(std::vector<Ip> addresses) { addresses_ = std::move(addresses); }
  const std::vector<Ip>& addresses() const { return addresses_; }
  void set_owner(std::optional<MdnsOwner> owner) { owner_ = std::move(owner); }
  const std::optional<MdnsOwner>& owner() const { return owner_; }

  /// For everybody on the segment, asked or not. Nothing without an address.
  std::optional<Bytes> announcement(MonotonicTime now);
  struct Answer {
    Bytes message;
    bool to_everyone = false;  // or to who asked
  };
  /// `plain`: it comes from another port than that of multicast DNS.
  std::optional<Answer> answer(const MdnsMessage& question, bool plain, MonotonicTime now);
  /// Addresses under the board's name that are not the board's.
  std::vector<Ip> conflicts(const MdnsMessage& answer) const;

 private:
  Bytes records() const;

  std::string name_;
  bool denies_other_types_;
  std::vector<Ip> addresses_;
  std::optional<MdnsOwner> owner_;
  std::optional<MonotonicTime> told_at_;  // everybody
};

}  // namespace tripod::boards
