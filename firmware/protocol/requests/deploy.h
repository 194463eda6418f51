#pragma once
// The request that deploys a manifest. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct Deploy {
  static constexpr std::string_view command = "deploy";
  static constexpr std::string_view summary =
      "Check all objects of a manifest, and then apply them.";
  static constexpr std::string_view example = "tripod deploy notes.yaml --namespace notes";

  std::string path = {};
  std::optional<std::string> name_space = {};
  bool dry_run = {};
  bool force_conflicts = {};
  bool remove = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE", &self.path, "Read the objects from this YAML or JSON file.",
                   trait::console | trait::file);
    visit.flag("namespace", "NAME", &self.name_space,
               "Put the objects into this namespace instead of default, and create it if need be.",
               trait::console | trait::short_form);
    visit.flag("dry-run", &self.dry_run, "Check the objects, and change nothing.");
    visit.flag("force-conflicts", &self.force_conflicts,
               "Also change fields that another tool has set.", trait::console);
    visit.flag("remove", &self.remove,
               "Delete the objects instead. Claims, volumes, namespaces and definitions stay.",
               trait::console);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
