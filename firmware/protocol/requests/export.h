#pragma once
// The request that exports a cluster. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct Export {
  static constexpr std::string_view command = "export";
  static constexpr std::string_view summary =
      "Save the objects and the claims' files of any Kubernetes cluster.";
  static constexpr std::string_view example = "tripod export homelab --kubeconfig k3s.yaml";

  TextList paths = {};
  bool check = {};
  bool manifests = {};
  std::optional<TextList> namespaces = {};
  std::optional<TextList> skipped_claims = {};
  std::optional<TextList> external_claims = {};
  std::optional<TextList> live_claims = {};
  std::optional<TextList> skipped_kinds = {};
  std::optional<std::string> image = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FOLDER", &self.paths,
                   "Save into this folder, or continue the export that it has. With --manifests, "
                   "read these folders or files.",
                   trait::file | trait::optional);
    visit.flag("check", &self.check, "Report what a move to tripod needs, and change nothing.");
    visit.flag("manifests", &self.manifests,
               "With --check, read YAML files, such as a Git repository, instead of a cluster.");
    visit.flag("namespace", "NAME,...", &self.namespaces,
               "Take only these namespaces, and the cluster-wide objects that belong to them.",
               trait::short_form);
    visit.flag("skip-claims", "NAMESPACE/NAME,...", &self.skipped_claims,
               "Do not save the files of these claims.");
    visit.flag("copy-claims", "NAMESPACE/NAME,...", &self.external_claims,
               "Also save the files of these claims, although they are on a file server.");
    visit.flag("live", "NAMESPACE/NAME,...", &self.live_claims,
               "Copy these claims while their pods run. The copy of a database may be damaged.");
    visit.flag("skip-kinds", "PLURAL.GROUP,...", &self.skipped_kinds,
               "Do not save the objects of these kinds.");
    visit.flag("image", "IMAGE", &self.image,
               "Run tar in pods of this image instead of debian:13-slim.");
    CommonOptions::fields(self.common, visit,
                          with::kubeconfig | with::output | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
