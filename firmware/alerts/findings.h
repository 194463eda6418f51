#pragma once
// What is wrong, by the facts that one board has: few things, each one that a person has to look
// after. Pure.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firmware/alerts/checks.h"
#include "platform/base/time.h"

namespace tripod::alerts {

/// A board of the cluster.
struct Neighbour {
  std::uint64_t id = 0;  // of its etcd member
  std::string name;
  bool answers = true;
};

/// A replicated volume, as /tripod/v1/volumes lists it.
struct VolumeFacts {
  std::string claim, state, message;
  std::string warnings = {};  // those of this board, as sentences
};

/// What a board knows.
struct Facts {
  Neighbour self;
  std::vector<Neighbour> others;
  bool has_leader = true;
  bool leads = false;                // this board does
  std::vector<std::string> damaged;  // boards whose data are not as the others' are
  BoardFacts board;
  std::vector<VolumeFacts> volumes;
  bool knows_volumes = true;
};

/// What an alert is about. There is one at a time of each.
struct Subject {
  Kind kind = Kind::board_gone;
  std::string board;       // empty: the whole cluster
  std::string claim = {};  // of a volume: "namespace/name"

  friend auto operator<=>(const Subject&, const Subject&) = default;
};

struct Finding {
  Subject subject;
  std::string detail = {};  // for people
  bool own = false;         // nobody else can know
};

std::vector<Finding> find(const Facts& facts, WallTime now);

}  // namespace tripod::alerts
