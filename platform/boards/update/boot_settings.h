#pragma once
// The owner's kernel arguments and firmware lines, as a boot slot has them: behind the image's own
// text in cmdline.txt and config.txt. Pure.

#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::boards {

/// On the kernel's command line: the digest of the settings that the slot has.
inline constexpr std::string_view settings_digest_argument = "tripod.settings";

struct BootSettings {
  std::vector<std::string> kernel_arguments = {};
  std::vector<std::string> firmware_lines = {};

  /// Empty without any.
  std::string digest() const;
  friend bool operator==(const BootSettings&, const BootSettings&) = default;
};

/// Both take words with blanks between them. They refuse what would change which system starts, or
/// would keep the board from falling back.
Result<std::vector<std::string>> parse_kernel_arguments(std::string_view text);
Result<std::vector<std::string>> parse_firmware_lines(std::string_view text);

struct SlotTexts {
  std::string command_line;
  std::string firmware_config;  // empty on a board without config.txt
};
BootSettings settings_in(const SlotTexts& texts);
/// In place of the settings that they have.
SlotTexts with_settings(const SlotTexts& texts, const BootSettings& settings);

/// The words MODULE.PARAMETER of the command line, as finit_module(2) takes them. The kernel
/// applies them by itself only to modules that are built in.
std::string module_parameters_in(std::string_view command_line, std::string_view module);

}  // namespace tripod::boards
