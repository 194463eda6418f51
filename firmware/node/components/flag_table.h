#pragma once
// What tripod does with upstream's flags that are no keys of the component's own section. Pure.

#include "firmware/node/components/flags.h"

namespace tripod::node {

enum class FlagUse : std::uint8_t {
  alias,     // of the setting in `detail`
  process,   // the process honours it
  inherent,  // tripod always does what the values in `detail` ask, and refuses others
  tuning,    // of upstream's internals; it gets a warning, with the reason in `detail` if any
  refused,   // for the reason in `detail`
};

struct FlagRow {
  unsigned components = 0;  // a bit for each Component
  std::string_view flag;
  FlagUse use = FlagUse::tuning;
  std::string_view detail = {};  // values are separated by '|'
  bool is_switch = false;        // it needs no value

  bool is_of(Component component) const {
    return (components >> std::to_underlying(component) & 1U) != 0;
  }
};

std::span<const FlagRow> flag_rows();

}  // namespace tripod::node
