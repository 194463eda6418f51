#pragma once
// The requests about applications. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct ShowApps {
  static constexpr std::string_view command = "apps";
  static constexpr std::string_view summary =
      "Show the applications, and whether each survives a dead board.";
  static constexpr std::string_view example = "tripod apps --namespace shop";

  std::optional<std::string> app = {};
  std::optional<std::string> name_space = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("APP", &self.app,
                   "Show all about this application: NAME, NAMESPACE/NAME or NAMESPACE/KIND/NAME.");
    visit.flag("namespace", "NAME", &self.name_space, "Show only this namespace.",
               trait::short_form);
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct AcceptRisk {
  static constexpr std::string_view command = "apps accept";
  static constexpr std::string_view summary =
      "Accept an application's risk. A worse one shows again.";
  static constexpr std::string_view example = "tripod apps accept home/zigbee stops";

  std::string app = {};
  std::string verdict = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("APP", &self.app,
                   "Name the application: NAME, NAMESPACE/NAME or NAMESPACE/KIND/NAME.",
                   trait::console);
    visit.argument("VERDICT", &self.verdict,
                   "Accept unknown, stops or loses-data. With dependency, let the boards depend on "
                   "it. With none, accept no risk any more.",
                   trait::console);
    CommonOptions::fields(self.common, visit, with::management);
  }
};

/// What the requests that change an application have in common.
struct AppTarget {
  std::string app = {};
  std::optional<std::string> name_space = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("APP", &self.app,
                   "Name the application: NAME, NAMESPACE/NAME or NAMESPACE/KIND/NAME.",
                   trait::console);
    if constexpr (requires { self.tag; }) {
      visit.argument("TAG", &self.tag, "Run the image with this tag.", trait::console);
      visit.flag("container", "NAME", &self.container,
                 "Change this container's image, if the pod has several images.", trait::console);
    }
    visit.flag("namespace", "NAME", &self.name_space, "Look for it in this namespace.",
               trait::short_form);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct RestartApp : AppTarget {
  static constexpr std::string_view command = "apps restart";
  static constexpr std::string_view summary = "Replace an application's pods with new ones.";
  static constexpr std::string_view example = "tripod apps restart shop/web";
};

struct StopApp : AppTarget {
  static constexpr std::string_view command = "apps stop";
  static constexpr std::string_view summary = "Stop an application. Its claims stay.";
  static constexpr std::string_view example = "tripod apps stop shop/web";
};

struct StartApp : AppTarget {
  static constexpr std::string_view command = "apps start";
  static constexpr std::string_view summary = "Start a stopped application.";
  static constexpr std::string_view example = "tripod apps start shop/web";
};

struct RemoveApp : AppTarget {
  static constexpr std::string_view command = "apps remove";
  static constexpr std::string_view summary =
      "Delete an application with its Services and Ingresses. Its claims stay.";
  static constexpr std::string_view example = "tripod apps remove shop/web";
};

struct ChangeTag : AppTarget {
  static constexpr std::string_view command = "apps change-tag";
  static constexpr std::string_view summary = "Change the tag of an application's image.";
  static constexpr std::string_view example = "tripod apps change-tag shop/web 1.29";

  std::string tag = {};
  std::optional<std::string> container = {};
};

struct DeleteClaim {
  static constexpr std::string_view command = "apps delete-claim";
  static constexpr std::string_view summary = "Delete a claim that no pod uses, with its data.";
  static constexpr std::string_view example = "tripod apps delete-claim shop/db";

  std::string claim = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, "Delete this claim.", trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
