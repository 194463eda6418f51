#pragma once
// The requests about updates of cards. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct Update {
  static constexpr std::string_view command = "update";
  static constexpr std::string_view summary = "Update the cards, one after another.";
  static constexpr std::string_view example = "tripod update tripod-0.5.0-raspberry-pi-4.img.xz";

  std::string path = {};
  std::optional<std::string> key = {};
  Overrides overrides = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE|FOLDER|URL", &self.path,
                   "Install this .img.xz or update file, the images in this folder, or the signed "
                   "release at this URL.",
                   trait::console | trait::file | trait::web_url);
    visit.flag("key", "FILE", &self.key,
               "Verify the release at the URL with this release.pub, not with the boards' key.",
               trait::file);
    visit.flag("boards", "IP[:6444],...", &self.common.boards,
               "Update only the boards at these addresses.");
    visit.flag("force", &self.overrides.force,
               "Do not wait for volumes to resync, and go on even if a reboot costs the quorum.",
               trait::console);
    visit.flag("dry-run", &self.dry_run,
               "Only check the upgrade notes, and say which applications would pause.");
    CommonOptions::fields(self.common, visit,
                          with::kubeconfig | with::dir | with::yes | with::timeout);
  }
};

struct ShowUpdateStatus {
  static constexpr std::string_view command = "update status";
  static constexpr std::string_view summary =
      "Show what the boards run, and how their last update ended.";
  static constexpr std::string_view example = "tripod update status";

  Overrides overrides = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.flag("boards", "IP[:6444],...", &self.common.boards,
               "Ask only the boards at these addresses.");
    visit.flag("force", &self.overrides.force,
               "This flag is refused, because it belongs to an update.", trait::hidden);
    CommonOptions::fields(self.common, visit, with::kubeconfig);
  }
};

struct PackUpdateFile {
  static constexpr std::string_view command = "update-file pack";
  static constexpr std::string_view summary = "Sign the image of a boot slot, as tools/image does.";
  static constexpr std::string_view example =
      "tripod update-file pack --board qemu-virt --build 1798586573 --image slot.img --key "
      "update.key --output new.update";

  std::string board = {};
  std::optional<std::int64_t> build = {};
  std::string image = {};
  std::string key = {};
  std::string output = {};
  std::optional<std::string> version = {};

  static void fields(auto& self, auto visit) {
    visit.flag("board", "KIND", &self.board,
               "Make the update for this kind of board, such as raspberry-pi-4.", trait::required);
    visit.flag("build", "SECONDS", &self.build,
               "Use this time, in seconds since 1970, as the build number.", trait::required);
    visit.flag("image", "FILE", &self.image, "Pack the boot slot's file system in this file.",
               trait::required | trait::file);
    visit.flag("key", "FILE", &self.key, "Sign with this update.key.",
               trait::required | trait::file);
    visit.flag("output", "FILE", &self.output, "Write the update to this file.",
               trait::required | trait::file);
    visit.flag("version", "X.Y.Z", &self.version,
               "Label the update with this version. The default is this program's.");
  }
};

struct ShowUpdateFile {
  static constexpr std::string_view command = "update-file show";
  static constexpr std::string_view summary =
      "Show what an update file holds, and whether it is intact.";
  static constexpr std::string_view example =
      "tripod update-file show new.update --key home/pki/update.pub";

  std::string file = {};
  std::optional<std::string> key = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE", &self.file, "Read this update file.", trait::file);
    visit.flag("key", "FILE", &self.key, "Verify the signature with this update.pub.", trait::file);
  }
};

}  // namespace tripod::protocol
