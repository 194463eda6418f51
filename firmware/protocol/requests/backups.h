#pragma once
// The requests about backups and volumes. Pure.

#include "firmware/protocol/requests/options.h"

namespace tripod::protocol {

struct MakeBackup {
  static constexpr std::string_view command = "backup";
  static constexpr std::string_view summary =
      "Save the cluster's state, keys, settings and replicated volumes.";
  static constexpr std::string_view example =
      "tripod backup lab.backup --passphrase-file passphrase.txt";

  std::string file = {};
  bool now = {};
  std::optional<std::string> passphrase_file = {};
  bool no_volumes = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE", &self.file, "Write the backup to this file.", trait::file);
    visit.flag("now", &self.now,
               "Write no file, but let a board make its scheduled backup to backup.target now.",
               trait::console | trait::replaces_arguments);
    visit.flag("passphrase-file", "FILE", &self.passphrase_file, help::encrypt_backup,
               trait::console | trait::file);
    visit.flag("no-volumes", &self.no_volumes, "Leave out the data of volumes.", trait::console);
    CommonOptions::fields(self.common, visit,
                          with::management | with::dir | with::yes | with::timeout);
  }
};

struct ListBackups {
  static constexpr std::string_view command = "backup list";
  static constexpr std::string_view summary = "List the backups in a target.";
  static constexpr std::string_view example = "tripod backup list";

  std::optional<std::string> source = {};
  bool contents = {};
  TargetOptions target = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument(
        "TARGET", &self.source,
        "Look in this folder or at this URL. The default is the cluster's backup.target.",
        trait::file | trait::backup_target);
    visit.flag("contents", &self.contents,
               "Also list the namespaces of each backup. That may download a part of it.");
    TargetOptions::fields(self.target, visit);
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct Restore {
  static constexpr std::string_view command = "restore";
  static constexpr std::string_view summary =
      "Restore a cluster onto its own or blank boards, or one namespace.";
  static constexpr std::string_view example =
      "tripod restore lab.backup --dir home --passphrase-file passphrase.txt";

  std::string source = {};
  TextList settings = {};
  bool keys_only = {};
  bool no_volumes = {};
  bool keep_folders = {};
  std::optional<TextList> with = {};
  std::optional<std::string> address = {};
  std::optional<std::string> backup = {};
  std::optional<std::string> name_space = {};
  std::optional<std::string> new_name = {};
  std::optional<TextList> skip = {};
  TargetOptions target = {};
  NetworkOptions network = {};
  bool dry_run = {};
  CommonOptions common = {};
  /// The file with the password that the set-up page was given. It is no flag.
  std::string console_credentials_file = {};

  static void fields(auto& self, auto visit) {
    visit.argument("FILE|TARGET", &self.source,
                   "Restore this file, or a backup in this folder or at this URL. With "
                   "--namespace, the default is the cluster's backup.target.",
                   trait::console | trait::file | trait::backup_target | trait::optional);
    visit.argument("SECTION.KEY=VALUE", &self.settings,
                   "Use these settings in place of the backup's. KEY=@FILE uploads a file.",
                   trait::assignment);
    visit.flag("dir", "DIR", &self.common.dir,
               "Write the cluster's keys and its kubeconfig to this folder. A whole restore needs "
               "it. With --namespace, the folder is only read.",
               trait::file);
    visit.flag("keys-only", &self.keys_only,
               "Verify the backup and write the folder, but change no board.");
    visit.flag("no-volumes", &self.no_volumes, "Do not restore the data of volumes.",
               trait::console);
    visit.flag("keep-folders", &self.keep_folders,
               "Use the folders of claims that blank boards have, whatever their origin.",
               trait::console);
    visit.flag("with", "BOARD,...", &self.with,
               "Take only the blank boards with these addresses or fingerprints. They may be fewer "
               "than the backup has.",
               trait::console);
    visit.flag("address", "IP/PREFIX", &self.address,
               "Give the first board this address, and the others those after it. The default is "
               "the addresses in the backup.",
               trait::console);
    visit.flag("backup", "NAME", &self.backup, help::chosen_backup, trait::console);
    visit.flag("namespace", "NAME", &self.name_space,
               "Bring only this namespace's objects and claims back into the running cluster, from "
               "the newest backup that has it. Nothing that exists is overwritten.",
               trait::console);
    visit.flag("as", "NAME", &self.new_name, "Give the namespace this name.", trait::console);
    visit.flag("skip", "KIND[/NAME],...", &self.skip, "Leave out these objects of the namespace.",
               trait::console);
    TargetOptions::fields(self.target, visit, trait::console);
    NetworkOptions::fields(self.network, visit, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct ListVolumes {
  static constexpr std::string_view command = "volume list";
  static constexpr std::string_view summary =
      "List the replicated volumes, and the data that restores have replaced.";
  static constexpr std::string_view example = "tripod volume list";

  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    CommonOptions::fields(self.common, visit, with::management);
  }
};

struct RestoreVolume {
  static constexpr std::string_view command = "volume restore";
  static constexpr std::string_view summary = "Replace a claim's data by those in a backup.";
  static constexpr std::string_view example = "tripod volume restore shop/db lab.backup";

  std::string claim = {};
  std::optional<std::string> source = {};
  std::optional<std::string> from = {};
  bool if_lost = {};
  bool stop_pods = {};
  std::optional<std::string> backup = {};
  TargetOptions target = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, help::claim, trait::console);
    visit.argument("FILE|TARGET", &self.source,
                   "Read this file, or a backup in this folder or at this URL. The default is the "
                   "cluster's backup.target.",
                   trait::console | trait::file | trait::backup_target);
    visit.flag("from", "NAMESPACE/CLAIM", &self.from,
               "Take the data that the backup has for this other claim.", trait::console);
    visit.flag("if-lost", &self.if_lost,
               "Replace no data that have survived. If the claim's board does not answer, move the "
               "claim to another.",
               trait::console);
    visit.flag("stop-pods", &self.stop_pods,
               "Delete the pods that use the claim, and let their successors wait for the data.",
               trait::console);
    visit.flag("backup", "NAME", &self.backup, help::chosen_backup, trait::console);
    TargetOptions::fields(self.target, visit, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct UndoVolume {
  static constexpr std::string_view command = "volume undo";
  static constexpr std::string_view summary =
      "Give a claim the data back that a restore has replaced.";
  static constexpr std::string_view example = "tripod volume undo shop/db --stop-pods";

  std::string claim = {};
  std::optional<std::string> id = {};
  bool stop_pods = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, "Undo a restore of this claim.", trait::console);
    visit.flag("id", "ID", &self.id,
               "Take the data with this id in `volume list`. The default is those that were "
               "replaced last.",
               trait::console);
    visit.flag("stop-pods", &self.stop_pods,
               "Delete the pods that use the claim, and let their successors wait for the data.",
               trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct PromoteVolume {
  static constexpr std::string_view command = "volume promote";
  static constexpr std::string_view summary =
      "Go on with a volume's stale copy, and lose the newer writes.";
  static constexpr std::string_view example = "tripod volume promote shop/db";

  std::string claim = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, help::claim, trait::console);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

struct RepairVolume {
  static constexpr std::string_view command = "volume repair";
  static constexpr std::string_view summary = "Save a volume, and then repair its file system.";
  static constexpr std::string_view example = "tripod volume repair shop/db before-repair.backup";

  std::string claim = {};
  std::string file = {};
  std::optional<std::string> passphrase_file = {};
  bool dry_run = {};
  CommonOptions common = {};

  static void fields(auto& self, auto visit) {
    visit.argument("NAMESPACE/CLAIM", &self.claim, help::claim, trait::console);
    visit.argument("FILE", &self.file, "Save the volume to this new file before the repair.",
                   trait::file);
    visit.flag("passphrase-file", "FILE", &self.passphrase_file, help::encrypt_backup,
               trait::console | trait::file);
    visit.flag("dry-run", &self.dry_run, help::dry_run);
    CommonOptions::fields(self.common, visit, with::management | with::yes | with::timeout);
  }
};

}  // namespace tripod::protocol
