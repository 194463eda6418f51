#include "firmware/cli/manage/manage.h"

#include <algorithm>

#include "firmware/cli/loop_task.h"
#include "firmware/cli/manage/commands.h"
#include "platform/base/text.h"

namespace tripod::cli::manage {
namespace {

constexpr std::size_t any_count = 1000;

/// The flags of a command are those that its synopsis shows.
struct Row {
  std::string_view name;
  Command (*run)(Context*);
  std::size_t arguments_min;
  std::size_t arguments_max;
  std::string_view synopsis;
  std::string_view summary;  // empty: for the program itself
};

#define NETWORK_FLAGS                                                                  \
  " [--virtual-ip IP] [--gateway IP] [--nameservers IP,...] [--ntp-servers NAME,...] " \
  "[--load-balancer-pool FIRST-LAST,...]"
#define CHANGE_FLAGS " [--dry-run] [--no-rollback] [--force] [--timeout 5m]"

constexpr Row rows[] = {
    {"board remove", board_remove, 1, 1, "NAME [--force]",
     "remove its member and Node, without a drain"},
    {"board reset", board_reset, 1, 1, "BOARD [--no-drain] [--force] [--yes] [--timeout 5m]",
     "remove a board from the cluster and erase it"},
    {"board replace", board_replace, 1, any_count,
     "NAME [SECTION.KEY=VALUE...] [--with BOARD] [--address IP] [--dir DIR] [--no-drain] [--force] "
     "[--yes] [--timeout 5m]",
     "let a blank board take the place of NAME"},
    {"status", status, 0, 0, "", "boards and problems; exit code 1 on errors"},
    {"logs", logs, 1, 1, "BOARD [-f] [--follow] [--kernel] [--previous] [--changes] [--tail N]",
     "a board's log; --previous: before its reboot"},
    {"dashboard", dashboard, 0, 0, "[--port N] [--no-browser]", "show the cluster in the browser"},
    {"config get", config_get, 0, 1, "[SECTION.KEY] [--board BOARD] [--content]",
     "print settings; --content: the file it names"},
    {"config set", config_set, 1, any_count, "SECTION.KEY=VALUE... [--board BOARD]" CHANGE_FLAGS,
     "KEY=@FILE uploads a file, KEY- removes a key"},
    {"config edit", config_edit, 1, 1, "BOARD" CHANGE_FLAGS, "edit its tripod.ini in $EDITOR"},
    {"config apply", config_apply, 2, 2, "BOARD FILE|FOLDER" CHANGE_FLAGS,
     "replace its tripod.ini, and files in pki/"},
    {"reboot", reboot, 0, any_count, "BOARD... [--all] [--no-drain] [--force] [--timeout 5m]",
     "drain and reboot, one board at a time"},
    {"shutdown", shutdown, 0, 1, "BOARD [--all] [--no-drain] [--force] [--yes] [--timeout 5m]",
     "drain and power off"},
    {"disk usage", disk_usage, 1, 2, "BOARD [PATH]", "what fills the data directory"},
    {"disk remove", disk_remove, 2, 2, "BOARD PATH [--yes]", "delete a file or folder there"},
    {"volume list", volume_list, 0, 0, "", "replicated volumes and their copies"},
    {"volume restore", volume_restore, 2, 2,
     "NAMESPACE/CLAIM FILE [--from NAMESPACE/CLAIM] [--passphrase-file FILE] [--yes] [--timeout "
     "5m]",
     "replace a volume's data by those in a backup"},
    {"volume promote", volume_promote, 1, 1, "NAMESPACE/CLAIM [--yes] [--timeout 5m]",
     "go on from a stale copy; loses newer writes"},
    {"volume repair", volume_repair, 2, 2,
     "NAMESPACE/CLAIM FILE [--passphrase-file FILE] [--yes] [--timeout 5m]",
     "save it to FILE, then repair its file system"},
    {"discover", discover, 0, 0, "", "list the boards on the local network"},
    {"adopt", adopt, 0, any_count,
     "--dir DIR [SECTION.KEY=VALUE...] [--with BOARD,...] [--address IP/PREFIX]" NETWORK_FLAGS
     " [--names NAME,...] [--service-cidr RANGE] [--encrypt-secrets] [--no-pods] [--yes] "
     "[--timeout 5m]",
     "make the blank boards a new cluster"},
    {"backup", backup, 1, 1,
     "FILE [--passphrase-file FILE] [--no-volumes] [--dir DIR] [--yes] [--timeout 5m]",
     "save state, keys, settings and volumes"},
    {"restore", restore, 1, any_count,
     "FILE --dir DIR [SECTION.KEY=VALUE...] [--passphrase-file FILE] [--with BOARD,...] [--address "
     "IP/PREFIX]" NETWORK_FLAGS " [--keys-only] [--no-volumes] [--yes] [--timeout 5m]",
     "restore a backup onto its own or blank boards"},
    {"recover", recover, 0, 1, "[SURVIVOR] [--with BOARD,...] [--dir DIR] [--yes] [--timeout 5m]",
     "rebuild a lost majority from one board"},
    {"move", move_cluster, 0, 0,
     "--address IP/PREFIX" NETWORK_FLAGS " [--dir DIR] [--yes] [--timeout 5m]",
     "give all boards new addresses"},
    {"certs check", certs_check, 0, 0, "", "expiry dates; exit code 1 within 30 days"},
    {"certs renew", certs_renew, 0, any_count,
     "[BOARD...] [--all] [--dir DIR] [--force] [--timeout 5m]",
     "your certificate, and boards' that are due"},
    {"certs rotate", certs_rotate, 0, 0, "[--finish] [--dir DIR] [--force] [--yes] [--timeout 5m]",
     "replace the CAs, in two steps"},
    {"kubeconfig", kubeconfig, 1, 1, "USER [--group GROUP] [--ttl 8760h] [--dir DIR]",
     "print a kubeconfig for another user"},
    {"support", support, 0, 1, "[FILE] [--yes]", "save an archive for a bug report"},
    {"backup-job", backup_job, 1, 1, "SETTINGS", ""},
};

std::string synopsis_of(const Row& row) {
  const bool has_kubeconfig = row.run != adopt && row.run != restore;
  return std::format("{} {}{}[-o json] [--boards IP,...]{}", row.name, row.synopsis,
                     row.synopsis.empty() ? "" : " ",
                     has_kubeconfig ? " [--kubeconfig admin.conf]" : "");
}

std::string usage_entry(const Row& row) {
  constexpr std::size_t columns = 96;
  constexpr std::size_t summary_column = 50;
  std::string rest = "  " + synopsis_of(row);
  std::string text;
  while (rest.size() > columns) {
    const std::size_t cut = rest.rfind(" [", columns);
    text += rest.substr(0, cut) + "\n";
    rest = "      " + rest.substr(cut);
  }
  return std::format("{}{}\n{:{}}{}\n", text, rest, "", summary_column, row.summary);
}

Result<Flags> parse_row_flags(const Row& row, std::span<const std::string> arguments) {
  const std::string synopsis = synopsis_of(row);
  std::vector<std::string_view> with_value = {"output", "context"};
  std::vector<std::string_view> switches;
  for (std::string_view word : split(synopsis, ' ')) {
    if (!word.contains("--")) continue;
    word.remove_prefix(word.find("--") + 2);
    (word.ends_with(']') ? switches : with_value).push_back(word.substr(0, word.find(']')));
  }
  std::vector<std::string> words(arguments.begin(), arguments.end());
  for (const auto& [brief, whole] :
       {std::pair("-o", "--output"), std::pair("-ojson", "--output=json"),
        std::pair("-o=json", "--output=json"), std::pair("-y", "--yes"),
        std::pair("-f", "--follow")}) {
    std::ranges::replace(words, std::string(brief), std::string(whole));
  }
  Flags flags = TRY(parse_listed_arguments(words, with_value, switches));
  if (flags.get("output", "json") != "json")
    return refuse("-o {}: expected json", flags.get("output"));
  if (flags.plain().size() < row.arguments_min) return refuse("too few arguments");
  if (flags.plain().size() > row.arguments_max)
    return refuse("unexpected argument \"{}\"", flags.plain()[row.arguments_max]);
  for (const std::string& extra : std::span(flags.plain()).subspan(row.arguments_min)) {
    if (row.synopsis.contains("[SECTION.KEY=") && !extra.contains('='))
      return refuse("\"{}\": expected SECTION.KEY=VALUE; --with chooses boards", extra);
  }
  return flags;
}

Result<Output> execute(const Row& row, const Flags& flags) {
  const auto timeout = ini::parse_duration(flags.get("timeout", "5m"));
  if (!timeout || *timeout < std::chrono::seconds(5) || *timeout > std::chrono::hours(1))
    return refuse("--timeout: expected 5s to 1h");
  const auto machine = linux_os::Machine::create(LogLevel::error);
  Context context{*machine, machine->world(), flags,
                  std::chrono::floor<std::chrono::seconds>(*timeout)};
  TRY(context.log_in(kube::Kubeconfig()));
  return run_task(*machine, row.run(&context));
}

int run_row(const Row& row, std::span<const std::string> arguments) {
  const auto flags = parse_row_flags(row, arguments);
  if (!flags) {
    progress(std::format("tripod: {}: {}\nusage: tripod {}", row.name, flags.error().message,
                         trim(usage_entry(row))));
    return 2;
  }
  auto output = execute(row, *flags);
  if (!output) {
    progress(std::format("tripod: {}: {}", row.name, output.error().message));
    output = Output{"", json::Object{{"error", printable(output.error().message)}}, 1};
  }
  if (output->json.is_null()) output->json = json::Object{{"message", trim(output->text)}};
  write_output(flags->has("output") ? json::serialize(output->json) + "\n"
                                    : printable(output->text));
  return output->exit_code;
}

}  // namespace

std::string usage() {
  std::string text;
  for (const Row& row : rows) text += row.summary.empty() ? "" : usage_entry(row);
  return text;
}

std::optional<int> run(std::span<const std::string> arguments) {
  std::vector<std::string_view> verbs;
  for (const Row& row : rows) {
    const auto words = split(row.name, ' ');
    if (words[0] != arguments[0]) continue;
    if (words.size() == 1 || (arguments.size() > 1 && arguments[1] == words[1]))
      return run_row(row, arguments.subspan(words.size()));
    verbs.push_back(words[1]);
  }
  if (verbs.empty()) return std::nullopt;
  progress(std::format("tripod: {0}: expected one of {1}; see `tripod help {0}`", arguments[0],
                       join(verbs, ", ")));
  return 2;
}

}  // namespace tripod::cli::manage
