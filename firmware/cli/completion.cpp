#include "firmware/cli/completion.h"

#include <algorithm>
#include <set>

#include "firmware/node/config/config.h"
#include "platform/base/text.h"

namespace tripod::cli {
namespace {

constexpr std::string_view word_letters = "abcdefghijklmnopqrstuvwxyz-";
constexpr std::string_view bash_script = R"sh(_tripod() {
  local offers=$("${COMP_WORDS[0]}" __complete "${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}")
  COMPREPLY=($(compgen -W "$offers" -- "${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _tripod tripod
)sh";

/// "  config set KEY ..." -> config, set.
std::vector<std::string_view> command_words(std::string_view entry) {
  std::vector<std::string_view> words = split(entry.substr(2), ' ');
  words.erase(std::ranges::find_if(words,
                                   [](std::string_view word) {
                                     return word.empty() || word[0] == '-' ||
                                            word.find_first_not_of(word_letters) !=
                                                std::string_view::npos;
                                   }),
              words.end());
  return words;
}

}  // namespace

Result<std::string> completion_script(std::string_view shell) {
  if (shell == "bash") return std::string(bash_script);
  if (shell == "zsh")
    return "autoload -U +X bashcompinit && bashcompinit\n" + std::string(bash_script);
  if (shell == "fish")
    return "complete -c tripod -a '(tripod __complete (commandline -opc)[2..])'\n";
  return fail(ErrorCode::invalid, "expected bash, zsh or fish");
}

std::string complete(std::string_view usage, std::span<const std::string> words) {
  std::set<std::string> offers;
  bool matches = false;
  if (!words.empty() && words.back() == "-o") return "json\n";
  for (const std::string_view line : split(usage, '\n')) {
    if (!line.starts_with("   ")) {
      matches = false;
      if (!line.starts_with("  ")) continue;
      const auto command = command_words(line);
      const auto [next, typed] = std::ranges::mismatch(command, words);
      matches = next == command.end();
      if (!matches && typed == words.end()) offers.emplace(*next);
    }
    if (!matches) continue;
    if (words.back().starts_with("--") && line.contains(words.back() + " ")) return "";  // a value
    for (std::size_t at = 0; (at = line.find("--", at)) != std::string_view::npos; at += 2)
      offers.emplace(line.substr(at, line.find_first_not_of(word_letters, at) - at));
    if (!line.contains("SECTION.KEY")) continue;
    for (const ini::Setting& setting : node::config_keys())
      offers.insert(std::format("{}.{}", setting.section, setting.key));
  }
  return join(offers, "\n") + "\n";
}

}  // namespace tripod::cli
