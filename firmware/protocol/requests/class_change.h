#pragma once
// The requests that move a claim from the class local-path to replicated. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct ReplicateVolume {
  static constexpr std::string_view command = "volume replicate";
  static constexpr std::string_view summary = "Move a local-path claim to a replicated volume.";
  static constexpr std::string_view example = "tripod volume replicate shop/db --size 5Gi";

  std::string claim = {};
  std::optional<std::string> size = {};
  bool dry_run = {};
  bool cancel = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, "Change the class of this claim.",
                   trait::console);
    visit.flag("size", "SIZE", &self.size,
               "Give the volume this size, such as 5Gi. The default is what the claim requests, or "
               "more if its files need more.",
               trait::console);
    visit.flag("dry-run", &self.dry_run, "Check everything and show the plan, but change nothing.",
               trait::console);
    visit.flag("cancel", &self.cancel,
               "End a change that is under way or has failed. The claim keeps its old data.",
               trait::console);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct RemoveOldVolume {
  static constexpr std::string_view command = "volume remove-old";
  static constexpr std::string_view summary =
      "Delete the old data that a claim has kept from before it was replicated.";
  static constexpr std::string_view example = "tripod volume remove-old shop/db";

  std::string claim = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, "Delete the old data of this claim.",
                   trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
