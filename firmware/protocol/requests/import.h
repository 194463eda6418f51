#pragma once
// The request that imports the folder of an export. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct Import {
  static constexpr std::string_view command = "import";
  static constexpr std::string_view summary =
      "Create the objects and the claims' files of an export in this cluster.";
  static constexpr std::string_view example = "tripod import old-cluster --dry-run";

  std::string folder = {};
  bool dry_run = {};
  std::optional<TextList> namespaces = {};
  std::optional<TextList> skip = {};
  std::optional<TextList> nodes = {};
  std::optional<TextList> classes = {};
  std::optional<TextList> without_data = {};
  std::optional<std::string> image = {};
  bool accept_edits = {};
  bool incomplete = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FOLDER", &self.folder, "Read this folder of `tripod export`.", trait::file);
    visit.flag("dry-run", &self.dry_run, "Show the plan, and change nothing.");
    visit.flag("namespace", "NAME,...", &self.namespaces,
               "Import only these namespaces, and the cluster-scoped objects that they need.",
               trait::short_form);
    visit.flag("skip", "KIND[/NAME],...", &self.skip,
               "Leave these objects out. A name may have the form NAMESPACE/NAME.");
    visit.flag("node", "OLD=BOARD,...", &self.nodes,
               "Let this board take the place of that old node.");
    visit.flag("class", "OLD=NEW,...", &self.classes,
               "Give the claims of that old StorageClass volumes of this class.");
    visit.flag("without-data", "NAMESPACE/CLAIM,...", &self.without_data,
               "Copy no files into these claims, and start their pods all the same.");
    visit.flag("image", "IMAGE", &self.image,
               "Unpack the files with the tar of this image instead of debian:13-slim.");
    visit.flag("accept-edits", &self.accept_edits,
               "Take the changes that you have made to the folder's YAML files.");
    visit.flag("incomplete", &self.incomplete, "Import what an unfinished export has saved.");
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
