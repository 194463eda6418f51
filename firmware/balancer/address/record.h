#pragma once
// The record by which boards agree who has the shared address. It is kept where all boards see it,
// and written only when something changes:
//
//   holder board-1 192.168.1.11:6444 5f3a90c2
//   leaving
//   claimant board-2 192.168.1.12:6444 77e1b004
//   preferred
//
// Releases up to 0.2.0 cannot read further words or lines. So an extension is part of the holder's
// last word: its top bit is set, the next seven bits are the seconds, and the rest is the tenure.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace tripod::balancer {

/// One tenure of a board. A board that gave the address up, or started anew, is another candidate
/// than before, so that what the old one still had under way counts for nobody.
struct Candidate {
  /// A process numbers its tenures below this.
  static constexpr std::uint64_t tenure_limit = std::uint64_t{1} << 56U;

  std::string board;   // empty: nobody
  std::string server;  // its API server, "192.168.1.11:6444": who answers there is alive
  std::uint64_t tenure = 0;

  bool nobody() const { return board.empty(); }
  friend bool operator==(const Candidate&, const Candidate&) = default;
};

struct Record {
  static constexpr std::chrono::seconds extension_max{9};

  Candidate holder;
  bool leaving = false;  // the holder stops or is too slow, and wants a successor
  Candidate claimant;    // wants to be the next one
  /// The designated board claims the address back. Without a claimant: the holder is a designated
  /// board, and has refused another one.
  bool preferred = false;
  /// The holder's kernel may keep the address so much longer after each renewal than usual.
  std::chrono::seconds extension{0};

  friend bool operator==(const Record&, const Record&) = default;
};

std::string to_text(const Record& record);
/// What cannot be read has a holder that is nobody's board: it counts as one that says nothing.
Record to_record(std::string_view text);

}  // namespace tripod::balancer
