#include "platform/boards/update/boot_settings.h"

#include <algorithm>
#include <format>

#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::boards {
namespace {

/// With the image's own, they must fit into the one sector of a UEFI boot entry.
constexpr std::size_t kernel_arguments_bytes_max = 256;
constexpr std::size_t usb_quirks_bytes_max = 127;    // usb-storage does not load with more
constexpr std::size_t firmware_line_bytes_max = 98;  // the firmware ignores the rest
constexpr std::string_view command_line_mark = " tripod.settings=";
constexpr std::string_view firmware_config_mark = "\n# [board] firmware-config\n[all]\n";
constexpr std::string_view reserved_kernel_arguments[] = {"--",       "init",  "initrd",
                                                          "noinitrd", "panic", "rdinit"};
constexpr std::string_view reserved_firmware_keys[] = {
    "arm_64bit", "cmdline",        "device_tree",    "kernel", "kernel_watchdog_timeout",
    "os_prefix", "overlay_prefix", "upstream_kernel"};

std::vector<std::string> blank_separated(std::string_view text) {
  std::string plain(text);
  std::ranges::replace_if(plain, [](char c) { return c == '\t' || c == '\n' || c == '\r'; }, ' ');
  std::vector<std::string> words;
  for (const std::string_view word : split(plain, ' '))
    if (!word.empty()) words.emplace_back(word);
  return words;
}

/// The kernel takes - and _ alike.
std::string name_in_word(std::string_view word) {
  std::string name(word.substr(0, word.find('=')));
  if (name != "--") std::ranges::replace(name, '-', '_');
  return name;
}

std::unexpected<Error> refuse_word(std::string_view word, std::string_view why) {
  return fail(ErrorCode::invalid, std::format("\"{}\": {}", word, why));
}

Result<> check_word(std::string_view word) {
  if (std::ranges::any_of(word, [](char c) { return c < '!' || c > '~' || c == '"' || c == '\''; }))
    return refuse_word(
        word, "expected ASCII without quotes; pasted text may have an invisible character");
  if (word.ends_with(',') || word.starts_with('=') || word.starts_with(','))
    return refuse_word(word,
                       "expected items such as NAME=VALUE, with blanks and no commas between them");
  return {};
}

Result<> check_usb_quirks(std::string_view word) {
  const std::string_view list = word.substr(word.find('=') + 1);
  if (list.size() > usb_quirks_bytes_max)
    return refuse_word("usb-storage.quirks",
                       "expected at most 127 characters; name only your own disk");
  if (list.empty()) return {};
  const auto is_id = [](std::string_view id) {
    return !id.empty() && id.find_first_not_of("0123456789abcdefABCDEFx") == std::string_view::npos;
  };
  for (const std::string_view quirk : split(list, ',')) {
    const auto parts = split(quirk, ':');
    if (parts.size() != 3 || !is_id(parts[0]) || !is_id(parts[1]))
      return refuse_word(quirk, "expected the ids of the disk and flags, as in 152d:0578:u");
  }
  return {};
}

}  // namespace

std::string BootSettings::digest() const {
  if (*this == BootSettings()) return "";
  return to_hex(sha256(join(kernel_arguments, " ") + "\n" + join(firmware_lines, " ")))
      .substr(0, 8);
}

Result<std::vector<std::string>> parse_kernel_arguments(std::string_view text) {
  std::vector<std::string> words = blank_separated(text);
  for (const std::string& word : words) {
    TRY(check_word(word));
    const std::string name = name_in_word(word);
    if (name.starts_with("tripod.") || std::ranges::contains(reserved_kernel_arguments, name))
      return refuse_word(word, "the image needs its own value to start and to fall back");
    if (name.starts_with("root"))
      return refuse_word(word,
                         "a card has no root file system; expected only the arguments to add");
    if (name.starts_with("sysctl.")) return refuse_word(word, "expected it in sysctls");
    if (name == "dtoverlay" || name == "dtparam")
      return refuse_word(word, "expected it in firmware-config");
    if (name != "usb_storage.quirks") continue;
    if (std::ranges::count(words, name, name_in_word) > 1)
      return refuse_word(name, "expected it once, with commas between the disks");
    TRY(check_usb_quirks(word));
  }
  if (join(words, " ").size() > kernel_arguments_bytes_max)
    return fail(ErrorCode::invalid,
                std::format("expected at most {} characters", kernel_arguments_bytes_max));
  return words;
}

Result<std::vector<std::string>> parse_firmware_lines(std::string_view text) {
  std::vector<std::string> words = blank_separated(text);
  for (const std::string& word : words) {
    TRY(check_word(word));
    const std::string name = lower(name_in_word(word));
    if (name == "[tryboot]")
      return refuse_word(word, "the trial must boot with what is kept afterwards");
    if (word.starts_with('[') && word.ends_with(']')) continue;
    if (!word.contains('=') || word.size() > firmware_line_bytes_max)
      return refuse_word(word,
                         "expected KEY=VALUE of at most 98 characters, or a filter such as [pi4]");
    if (std::ranges::contains(reserved_firmware_keys, name))
      return refuse_word(word, "the image needs its own value to start and to fall back");
    if (word.find('=', word.find(',')) != std::string_view::npos && name != "dtoverlay" &&
        name != "dtparam" && name != "gpio")
      return refuse_word(word, "expected blanks between the lines, and no commas");
    if (name == "dtparam") return refuse_word(word, "Debian's device trees have no parameters");
  }
  return words;
}

BootSettings settings_in(const SlotTexts& texts) {
  BootSettings settings;
  if (const std::size_t at = texts.command_line.find(command_line_mark); at != std::string::npos) {
    settings.kernel_arguments = blank_separated(texts.command_line.substr(at));
    settings.kernel_arguments.erase(settings.kernel_arguments.begin());
  }
  if (const std::size_t at = texts.firmware_config.find(firmware_config_mark);
      at != std::string::npos)
    settings.firmware_lines =
        blank_separated(texts.firmware_config.substr(at + firmware_config_mark.size()));
  return settings;
}

SlotTexts with_settings(const SlotTexts& texts, const BootSettings& settings) {
  SlotTexts next{
      std::string(trim(texts.command_line.substr(0, texts.command_line.find(command_line_mark)))),
      texts.firmware_config.substr(0, texts.firmware_config.find(firmware_config_mark))};
  if (settings != BootSettings())
    next.command_line += std::string(command_line_mark) + settings.digest();
  for (const std::string& argument : settings.kernel_arguments) next.command_line += " " + argument;
  next.command_line += '\n';
  if (!settings.firmware_lines.empty())
    next.firmware_config +=
        std::string(firmware_config_mark) + join(settings.firmware_lines, "\n") + "\n";
  return next;
}

std::string module_parameters_in(std::string_view command_line, std::string_view module) {
  const std::string prefix = name_in_word(module) + ".";
  std::vector<std::string> parameters;
  for (const std::string& word : blank_separated(command_line))
    if (name_in_word(word).starts_with(prefix)) parameters.push_back(word.substr(prefix.size()));
  return join(parameters, " ");
}

}  // namespace tripod::boards
