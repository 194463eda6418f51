#include "firmware/cli/help.h"

#include <format>

#include "firmware/cli/commands/address.h"
#include "firmware/cli/commands/api.h"
#include "firmware/cli/commands/image.h"
#include "firmware/cli/commands/install.h"
#include "firmware/cli/commands/reset.h"
#include "firmware/cli/commands/snapshot.h"
#include "firmware/cli/commands/update.h"
#include "firmware/cli/manage/manage.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::cli {
namespace {

struct HelpTopic {
  std::string_view title;
  std::string_view commands;
};

constexpr HelpTopic help_topics[] = {
    {"Installing", "discover adopt init install"},
    {"Status and troubleshooting", "status dashboard logs disk support"},
    {"Settings", "config check-config address"},
    {"Boards and updates", "reboot shutdown board token reset update update-file"},
    {"Backup and restore", "backup restore recover move volume snapshot"},
    {"Certificates and keys", "certs kubeconfig secrets pki"},
    {"Container images", "image"},
    {"Other", "run supervise completion version help"},
};

constexpr std::string_view basic_usage =
    "  run --config FILE [--section.key=value ...]     run this board\n"
    "  supervise [--config FILE] [--listen IP] [--shared-machine]\n"
    "                                                  run this board with the management API;\n"
    "                                                  --shared-machine: refuse reboot and "
    "shutdown\n"
    "  check-config FILE [--no-files] [--section.key=value ...]\n"
    "                                                  validate a configuration; --no-files:\n"
    "                                                  without the files that it names\n"
    "  init --dir DIR --address IP/PREFIX[,IP/PREFIX...] [--boards N] [--gateway IP]\n"
    "       [--nameservers IP,...] [--ntp-servers NAME,...] [--names NAME,...]\n"
    "       [--service-cidr 10.96.0.0/16] [--token tripod] [--signers N]\n"
    "       [--virtual-ip IP] [--load-balancer-pool FIRST-LAST,...] [--encrypt-secrets] [--pods]\n"
    "                                                  write keys and settings for a new cluster;\n"
    "                                                  --signers: only N boards get the CA keys;\n"
    "                                                  --pods: the boards run pods themselves\n"
    "  pki init --dir DIR --board NAME=IP[,NAME=IP...] [--service-cidr 10.96.0.0/16]\n"
    "           [--names NAME,...] [--lifetime 8760h]  create CAs and certificates\n"
    "  pki update-key --dir DIR                        create the key that signs updates\n"
    "  completion SHELL                                print the script for bash, zsh or fish\n"
    "  version                                         print the version and the commit\n"
    "  help [COMMAND]                                  list all commands, or show one\n";

constexpr std::string_view about_kubeconfig =
    "Without --kubeconfig: the files that KUBECONFIG lists, else admin.conf, else ~/.kube/config.\n"
    "--context NAME chooses a context.\n";

std::string all_entries() {
  return std::format("{}{}{}{}{}{}{}{}{}", basic_usage, install_usage, api_usage, address_usage,
                     image_usage, reset_usage, snapshot_usage, update_usage, manage::usage());
}

std::string entries_of(std::string_view entries, std::string_view command) {
  std::string out;
  bool inside = false;
  for (const std::string_view line : split(entries, '\n')) {
    if (!line.starts_with("   ")) inside = line.starts_with(std::format("  {} ", command));
    if (inside) out += std::format("{}\n", line);
  }
  return out;
}

}  // namespace

std::string whole_usage() {
  const std::string entries = all_entries();
  std::string out = "usage: tripod COMMAND\n";
  std::size_t listed_bytes = 0;
  for (const HelpTopic& topic : help_topics) {
    std::string text;
    for (const std::string_view command : split(topic.commands, ' '))
      text += entries_of(entries, command);
    listed_bytes += text.size();
    out += std::format("\n{}:\n{}", topic.title, text);
  }
  CHECK(listed_bytes == entries.size());  // every command has a topic
  return std::format("{}\n{}", out, about_kubeconfig);
}

std::string usage_of(std::string_view command) {
  const std::string entries = entries_of(all_entries(), command);
  if (entries.empty()) return "";
  return std::format("usage: tripod ...\n{}{}", entries,
                     entries.contains("--kubeconfig") ? about_kubeconfig : "");
}

std::string hint_of_help() {
  std::vector<std::string> names;
  for (const HelpTopic& topic : help_topics)
    names.push_back(join(split(topic.commands, ' '), ", "));
  return std::format("commands: {}; `tripod help COMMAND` shows one, `tripod help` all\n",
                     join(names, ", "));
}

}  // namespace tripod::cli
