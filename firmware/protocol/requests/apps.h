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
                   "Accept unknown, stops or loses-data. With none, accept no risk any more.",
                   trait::console);
    CommonOptions::fields(self.common, visit, with::management);
  }
};

}  // namespace tripod::protocol
